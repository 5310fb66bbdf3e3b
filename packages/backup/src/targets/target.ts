import type { ThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/**
 * A place that stores the files of backups. A name is `file` or `folder/file`. Files are never modified.
 * Every method rejects with BACKUP_TARGET_FAILED if the target cannot be used.
 */
export interface BackupTarget {
  /** The location for messages. It contains no secret. */
  readonly description: string;
  /** Stores a file of any size durably. The file becomes visible only when it is complete. */
  write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Like `write` for a small file, but returns false and changes nothing if the name is taken. */
  create(name: string, bytes: Uint8Array): Promise<boolean>;
  /** @throws BACKUP_CORRUPT if the file does not exist. */
  read(name: string): AsyncIterable<Uint8Array>;
  /** Lists a folder, or the top level for `''`. A folder that does not exist is empty. */
  list(folder: string): Promise<Listing>;
  /** Removes a file, if it exists. */
  remove(name: string): Promise<void>;
  /** Removes a folder with its files, including unfinished ones. */
  removeFolder(folder: string): Promise<void>;
}

export interface Listing {
  /** The size of each file in bytes, by its name within the folder. */
  readonly files: ReadonlyMap<string, number>;
  readonly folders: readonly string[];
}

export type FailureReason = 'denied' | 'full' | 'unavailable' | 'invalid';

const remedies: Readonly<Record<FailureReason, string>> = {
  denied: 'check the credentials and the permissions',
  full: 'free some space, or shorten the retention',
  unavailable: 'check the target and the connection to it, and try again',
  invalid: 'check the address of the target',
};

/** Returns the error for a target that cannot be used. `problem` names the file and the failure. */
export function targetFailed(reason: FailureReason, problem: string, cause?: unknown): ThemisError {
  const message = `${problem}; ${remedies[reason]}`;
  return themisError('BACKUP_TARGET_FAILED', { message, details: { reason }, cause });
}

/** Returns the error for a file that is missing or altered. */
export function damagedFile(
  { description }: Pick<BackupTarget, 'description'>,
  name: string,
  problem: string,
): ThemisError {
  return themisError('BACKUP_CORRUPT', {
    message: `${description}/${name} ${problem}; restore an earlier time or another copy, and take a new full backup`,
    details: { file: name },
  });
}
