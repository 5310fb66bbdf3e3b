// The file `owner` in a data folder tells other processes how to reach the folder's owner. Only the holder of the folder's lock
// writes it. It stays behind after a crash, so it proves nothing: a reader connects, and otherwise tries to get the lock.
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { themisError, version } from '@themisdb/protocol';
import { identityOf } from '../env/folder-guard.ts';

const name = 'owner';

/** Every version must be able to read `version`, `pid` and `folder`. */
export interface OwnerFile {
  readonly version: string;
  readonly pid: number;
  /** The result of `identityOf`. A copy of the folder has the file too, but not its owner. */
  readonly folder: string;
  readonly invitation?: Invitation | undefined;
  /** With an invitation. See `folder-options.ts`. */
  readonly options?: PublishedOptions | undefined;
  /** Instead of an invitation: what the owner is, such as "a server that requires a login". */
  readonly refusal?: string | undefined;
}

export type PublishedOptions = Readonly<Record<string, string>>;

/** Each side sends one secret, which shows that it can read the folder. */
export interface Invitation {
  readonly address: string;
  readonly guestSecret: string;
  readonly ownerSecret: string;
}

/** @throws CONFIG_INVALID if the folder belongs to another user. */
export function readOwnerFile(folder: string): OwnerFile | undefined {
  try {
    const file = JSON.parse(readFileSync(join(folder, name), 'utf8')) as OwnerFile;
    return file.folder === identityOf(folder) ? file : undefined;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'EACCES') return undefined;
    throw themisError('CONFIG_INVALID', {
      message: `the folder ${folder} belongs to another user; run the program as that user, or choose another folder`,
      cause,
    });
  }
}

export function writeOwnerFile(
  folder: string,
  offer: Pick<OwnerFile, 'invitation' | 'options' | 'refusal'>,
): void {
  const file: OwnerFile = { version, pid: process.pid, folder: identityOf(folder)!, ...offer };
  const partial = join(folder, `${name}.partial`);
  writeFileSync(partial, `${JSON.stringify(file)}\n`, { mode: 0o600 });
  renameSync(partial, join(folder, name));
}

export function removeOwnerFile(folder: string): void {
  rmSync(join(folder, name), { force: true });
}
