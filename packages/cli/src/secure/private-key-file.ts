import { themisError } from '@themisdb/protocol';
import { isPrivateFile } from '@themisdb/server/env';

/** CONFIG_INVALID if others can read the key that the flag or variable `source` names. */
export function mustBePrivate(source: string, path: string): void {
  if (isPrivateFile(path)) return;
  throw themisError('CONFIG_INVALID', {
    message: `${source}: others can read ${path}; run: chmod 600 ${path}`,
  });
}
