import { replaceTextFile, type Disk } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/**
 * The marker file of a restore in progress. It is created before the first write and removed after the
 * last.
 */
const file = 'restore-incomplete';

/** Runs a restore. Unless it succeeds, the folder stays marked as incomplete, even across a crash. */
export async function whileRestoring<Result>(
  disk: Disk,
  restore: () => Promise<Result>,
): Promise<Result> {
  await disk.makeDirectory('');
  await replaceTextFile(disk, file, 'A restore into this folder has not finished.\n');
  const result = await restore();
  await disk.remove(file);
  await disk.syncDirectory('');
  return result;
}

/** @throws RESTORE_INCOMPLETE */
export async function mustNotBeHalfRestored(disk: Disk): Promise<void> {
  if (!(await disk.exists(file))) return;
  throw themisError('RESTORE_INCOMPLETE', {
    message: `the restore into ${disk.nativePath('')} has not finished, so data is missing: wait for it, or delete the folder and restore again`,
  });
}
