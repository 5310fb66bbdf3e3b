import { failShared } from '@themisdb/base/shared-state';
import { hasCode, type DiskFile, type Holder, type Lease, type Quota } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { SpillFiles, SpillOptions } from '../../contract/query-engine.ts';

const folder = 'spill';

/** Spilling stops this far short of a full disk, so that writes to the database can continue. */
export const diskReserveBytes: number = 256 * 1024 * 1024;
/** The free space is checked each time that the queries have written this much. */
const checkedAfterBytes = 8 * 1024 * 1024;

/** Removes the files that a crashed process has left. Call it at startup, once the data folder is locked. */
export async function removeSpillFiles(options: SpillOptions): Promise<void> {
  await options.disk.remove(folder).catch((error: unknown) => notRemoved(options, error));
}

function notRemoved({ log }: SpillOptions, error: unknown): void {
  log.write('warn', 'temporary files of queries could not be removed', { error });
}

/** The folder with the temporary files of all queries of an engine. */
export class SpillFolder implements SpillFiles {
  readonly options: SpillOptions;
  /** See `QueryLimits.spillThresholdBytes`. */
  readonly thresholdBytes: number;
  /** The queries whose files have not been removed yet. */
  readonly queries: Set<QueryFiles> = new Set();
  writtenBytes = 0;
  isClosed = false;
  readonly #space: Quota;
  #checkedUntil = 0;
  #lastId = 0;

  constructor(options: SpillOptions, space: Quota, thresholdBytes: number) {
    this.options = options;
    this.#space = space;
    this.thresholdBytes = thresholdBytes;
  }

  get usedBytes(): number {
    return this.#space.used;
  }

  forQuery(holder: Holder | undefined): QueryFiles {
    return new QueryFiles(this, this.#space.lease(holder));
  }

  async open(): Promise<DiskFile> {
    const { disk } = this.options;
    await disk.makeDirectory(folder);
    return disk.open(`${folder}/${++this.#lastId}`, { create: true });
  }

  /** Throws DISK_FULL if writing `bytes` would use up the reserve. */
  async mustHaveRoom(bytes: number): Promise<void> {
    if (this.writtenBytes + bytes <= this.#checkedUntil) return;
    const room = (await this.options.disk.availableBytes(folder)) - diskReserveBytes;
    if (room < bytes) throw diskFull();
    this.#checkedUntil = this.writtenBytes + Math.min(room, checkedAfterBytes);
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all([...this.queries].map((files) => files.removeAll()));
  }
}

/** The temporary files of one execution, and its share of `spillBytesMax`. */
export class QueryFiles {
  readonly folder: SpillFolder;
  readonly space: Lease;
  readonly files: Set<TemporaryFile> = new Set();
  #isClosed = false;

  constructor(parent: SpillFolder, space: Lease) {
    this.folder = parent;
    this.space = space;
    parent.queries.add(this);
  }

  create(): TemporaryFile {
    if (this.#isClosed || this.folder.isClosed) throw ended();
    return new TemporaryFile(this);
  }

  /** Removes the files in the background. */
  close(): void {
    this.removeAll().catch(failShared);
  }

  async removeAll(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.files].map((file) => file.remove()));
    this.folder.queries.delete(this);
  }
}

/** The location of a block in its file. */
export interface Extent {
  readonly position: number;
  readonly length: number;
}

/** An append-only file of encrypted blocks. It is never synced, because it is of no use after a crash. */
export class TemporaryFile {
  readonly #query: QueryFiles;
  #opening: Promise<DiskFile> | undefined;
  #removing: Promise<void> | undefined;
  #size = 0;

  constructor(query: QueryFiles) {
    this.#query = query;
    query.files.add(this);
  }

  /** @throws QUERY_MEMORY or TOO_MANY_REQUESTS past `spillBytesMax`; DISK_FULL; DISK_IO. */
  async append(text: Uint8Array): Promise<Extent> {
    const { folder: parent, space } = this.#query;
    const bytes = parent.options.cipher.encrypt(text);
    this.#mustExist();
    if (!space.tryCharge(bytes.length)) throw overSpillLimit(space);
    const position = this.#size;
    this.#size += bytes.length;
    try {
      const file = await (this.#opening ??= parent.open());
      await parent.mustHaveRoom(bytes.length);
      this.#mustExist();
      await file.write(position, bytes);
    } catch (error) {
      throw hasCode(error, 'DISK_FULL') ? diskFull() : error;
    }
    parent.writtenBytes += bytes.length;
    return { position, length: bytes.length };
  }

  /** @throws DISK_IO, also for a block that was damaged. */
  async read({ position, length }: Extent): Promise<Uint8Array> {
    const file = await this.#opening!;
    this.#mustExist();
    const bytes = await file.read(position, length);
    try {
      return this.#query.folder.options.cipher.decrypt(bytes);
    } catch (cause) {
      throw themisError('DISK_IO', {
        message: `The temporary file ${file.path} of the query is damaged at byte ${position}: check the disk, and run the query again.`,
        cause,
      });
    }
  }

  /** Never rejects, and may be called repeatedly. */
  remove(): Promise<void> {
    return (this.#removing ??= this.#remove());
  }

  async #remove(): Promise<void> {
    const { folder: parent, space, files } = this.#query;
    const failed = (error: unknown): void => notRemoved(parent.options, error);
    // The caller of `append` has received the error of a failed open.
    const file = await this.#opening?.catch(() => undefined);
    if (file !== undefined) {
      await file.close().catch(failed);
      await parent.options.disk.remove(file.path).catch(failed);
    }
    space.add(-this.#size);
    files.delete(this);
  }

  #mustExist(): void {
    if (this.#removing !== undefined) throw ended();
  }
}

function ended(): Error {
  return themisError('QUERY_KILLED', { message: 'The query was killed.' });
}

function diskFull(): Error {
  return themisError('DISK_FULL', {
    message: `The disk has no room for the temporary files of the query, which leave ${diskReserveBytes} bytes free for writes: free some space, filter more, or raise memoryLimit.`,
    details: { limit: 'spill' },
  });
}

function overSpillLimit(space: Lease): Error {
  const { quota, used } = space;
  const details = { limit: 'spill', spillBytesMax: quota.max };
  if (!space.mayFitLater(0) || quota.used === used) {
    return themisError('QUERY_MEMORY', {
      message: `The query needs more than the ${quota.leaseMax} bytes of temporary files allowed: filter more, limit, or raise query.spillBytesMax.`,
      details,
    });
  }
  return themisError('TOO_MANY_REQUESTS', {
    message: `Queries share ${quota.max} bytes of temporary files, and this caller's share is used up: retry when other queries have finished, filter more, or raise query.spillBytesMax.`,
    details,
    retryAfterMs: 1000,
  });
}
