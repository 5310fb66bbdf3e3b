import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Returns the id of the process that has locked a data folder. Works only on Linux; otherwise undefined.
 */
export function lockHolder(folder: string): number | undefined {
  try {
    const { ino } = statSync(join(folder, 'state/LOCK'));
    // A line of /proc/locks looks like this: 1: POSIX  ADVISORY  WRITE 4711 08:01:1835017 0 EOF
    const line = readFileSync('/proc/locks', 'utf8')
      .split('\n')
      .find((text) => text.includes(`:${ino} `));
    const pid = Number(line?.trim().split(/\s+/)[4]);
    return pid > 0 ? pid : undefined;
  } catch {
    return undefined;
  }
}
