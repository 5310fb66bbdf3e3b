// A run file can have a second copy on the same disk: the log keeps the file of an entry, and the engine links or copies it.
// Each may be missing or damaged on its own, so the intact parts of both are combined before either is deleted.
import {
  emptyBytes,
  equalBytes,
  hasCode,
  writeFile,
  type Disk,
  type DiskFile,
} from '@themisdb/base';
import {
  damagedPartsOf,
  fileLengthOf,
  isIntact,
  takeIntactParts,
  type RunSummary,
} from './run-format.ts';

/** The ending of a file that is about to replace another one. The owner of the folder removes it after a crash. */
export const mendingEnding = '.mending';

export interface MendOptions {
  readonly path: string;
  readonly summary: RunSummary;
  /** The paths of the files that may be copies. */
  readonly candidates: readonly string[];
  readonly pause: () => Promise<void>;
}

export interface MendedRun {
  /** Zeros stand for the bytes that no file has. */
  readonly bytes: Uint8Array;
  readonly isIntact: boolean;
  readonly wasReplaced: boolean;
}

/**
 * Reads a run file. If copies have parts that it lacks, it is replaced atomically and durably, and never modified in place.
 * @throws DISK_FULL
 */
export async function mendRun(disk: Disk, options: MendOptions): Promise<MendedRun> {
  const { path, summary, pause } = options;
  const bytes = new Uint8Array(fileLengthOf(summary));
  bytes.set(await readStart(disk, path, bytes.length));
  const verify = async (): Promise<boolean> =>
    (await damagedPartsOf(bytes, summary, pause)).length === 0;
  if (await verify()) return { bytes, isIntact: true, wasReplaced: false };
  let wasReplaced = false;
  for (const candidate of options.candidates) {
    const copy = await readStart(disk, candidate, bytes.length, (file) => mayBeCopy(file, summary));
    if (!takeIntactParts(bytes, copy, summary)) continue;
    await replace(disk, path, bytes, equalBytes(bytes, copy) ? candidate : undefined);
    wasReplaced = true;
    if (await verify()) return { bytes, isIntact: true, wasReplaced };
  }
  return { bytes, isIntact: false, wasReplaced };
}

/** Spares reading the files of other runs. A copy that was cut or extended is known by its index. */
async function mayBeCopy(file: DiskFile, summary: RunSummary): Promise<boolean> {
  const { indexAt, filterAt, checksum } = summary;
  const length = filterAt - indexAt;
  return (
    (await file.size()) === fileLengthOf(summary) ||
    isIntact(await file.read(indexAt, length), 0, length, checksum)
  );
}

/** Returns no bytes if the file is missing, unreadable or unwanted. */
async function readStart(
  disk: Disk,
  path: string,
  length: number,
  isWanted?: (file: DiskFile) => Promise<boolean>,
): Promise<Uint8Array> {
  const file = await disk.open(path, { readOnly: true }).catch((error: unknown) => {
    if (!hasCode(error, 'FILE_NOT_FOUND')) throw error;
  });
  if (file === undefined) return emptyBytes;
  try {
    return (await isWanted?.(file)) === false ? emptyBytes : await file.read(0, length);
  } catch (error) {
    // A disk reports a bad sector as an I/O error.
    if (hasCode(error, 'DISK_IO')) return emptyBytes;
    throw error;
  } finally {
    await file.close();
  }
}

async function replace(
  disk: Disk,
  path: string,
  bytes: Uint8Array,
  copy: string | undefined,
): Promise<void> {
  const temporary = path + mendingEnding;
  await disk.remove(temporary);
  await linkOrWrite(disk, temporary, bytes, copy);
  await disk.rename(temporary, path);
  await disk.syncDirectory(path.slice(0, path.lastIndexOf('/')));
}

/** Creates a file. A link to a durable copy takes no space, but the file system may refuse it. */
export function linkOrWrite(
  disk: Disk,
  path: string,
  bytes: Uint8Array,
  copy: string | undefined,
): Promise<void> {
  return copy === undefined
    ? writeFile(disk, path, bytes)
    : disk.link(copy, path).catch(() => writeFile(disk, path, bytes));
}
