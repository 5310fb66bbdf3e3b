import { themisError } from '@themisdb/protocol';
import { isPrivateFile } from '@themisdb/server/env';

/**
 * Throws CONFIG_INVALID if other users can read the key file. `source` is the flag or environment variable
 * that named the file.
 * @throws CONFIG_INVALID if other users can read the key file. `source` is the flag or variable that
 * named it.
 */
export function mustBePrivate(source: string, path: string): void {
  if (isPrivateFile(path)) return;
  throw themisError('CONFIG_INVALID', {
    message: `${source}: others can read ${path}; run: chmod 600 ${path}`,
  });
}
