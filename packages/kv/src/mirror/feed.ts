// The feed is a sequence of records in files that are never synced. Each file is a segment.
//
// A record is `[length u32][bytes]`. The length 0 ends a segment, and the next segment exists by then.
import { ByteWriter, type Disk, type DiskFile } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';

/** A place between two records. */
export interface FeedPosition {
  readonly segment: number;
  readonly offset: number;
}

export interface FeedOptions {
  /** A folder on `Env.disk` that has nothing else. */
  readonly folder: string;
  /** A segment ends once it has this size. */
  readonly segmentBytes: number;
}

const lengthBytes = 4;
const endOfSegment = new Uint8Array(lengthBytes);
const bufferBytes = 256 * 1024;

const pathOf = (folder: string, segment: number): string => `${folder}/${segment}.feed`;

/** Appends records without waiting, so that a reader can find each of them as soon as `append` has returned. */
export class FeedWriter {
  /** The size of all records so far. */
  bytesWritten = 0;
  readonly #disk: Disk;
  readonly #options: FeedOptions;
  readonly #buffer = new Uint8Array(bufferBytes);
  /** The value of `bytesWritten` at the start of each segment that is kept, oldest first. */
  readonly #starts = new Map<number, number>([[0, 0]]);
  #file: DiskFile;
  #segment = 0;
  #offset = 0;
  /** The next segment is opened in advance, because that takes time. */
  #next: DiskFile | 'opening' | undefined;
  /** The changes to the folder, which run one at a time. */
  #background: Promise<unknown> = Promise.resolve();

  private constructor(disk: Disk, options: FeedOptions, file: DiskFile) {
    this.#disk = disk;
    this.#options = options;
    this.#file = file;
  }

  /** Removes what an earlier feed has left in the folder. @throws DISK_FULL, DISK_IO */
  static async open(disk: Disk, options: FeedOptions): Promise<FeedWriter> {
    await disk.remove(options.folder);
    await disk.makeDirectory(options.folder);
    const file = await disk.open(pathOf(options.folder, 0), { create: true });
    return new FeedWriter(disk, options, file);
  }

  get end(): FeedPosition {
    return { segment: this.#segment, offset: this.#offset };
  }

  /** The number of bytes from the start of a segment that is kept to the end of the feed. */
  bytesSince(segment: number): number {
    return this.bytesWritten - this.#starts.get(segment)!;
  }

  get oldestSegment(): number {
    return this.#starts.keys().next().value!;
  }

  /** Resolves when the files of the segments before `oldestSegment` are gone. */
  async removed(): Promise<void> {
    await this.#background;
  }

  /**
   * Appends the record that `fill` writes, which must not be empty.
   * @throws DISK_FULL, DISK_IO. The feed may then end within a record, so it must not be used again.
   */
  append(fill: (out: ByteWriter) => void): void {
    const out = new ByteWriter(this.#buffer);
    out.u32(0);
    fill(out);
    const { bytes, length } = out;
    for (let i = 0; i < lengthBytes; i++) bytes[i] = (length - lengthBytes) >>> (24 - 8 * i);
    this.#file.writeNow!(this.#offset, out.subarray());
    this.#offset += length;
    this.bytesWritten += length;
    if (this.#offset >= this.#options.segmentBytes) this.endSegment();
  }

  /** Removes the segments before this one. */
  removeBefore(segment: number): void {
    for (const old of this.#starts.keys()) {
      if (old >= segment) return;
      this.#starts.delete(old);
      this.#inBackground(() => this.#disk.remove(pathOf(this.#options.folder, old)));
    }
  }

  /** Removes the feed. */
  async close(): Promise<void> {
    await this.#background;
    for (const file of [this.#file, this.#next])
      if (typeof file === 'object') await file.close().catch(() => undefined);
    await this.#disk.remove(this.#options.folder).catch(() => undefined);
  }

  /** The segment goes on growing until the next one is open, and this is called again. @throws DISK_FULL, DISK_IO */
  endSegment(): void {
    const next = this.#next;
    if (next === 'opening') return;
    if (next === undefined) return this.#openNext();
    const ended = this.#file;
    ended.writeNow!(this.#offset, endOfSegment);
    this.#inBackground(() => ended.close());
    this.#file = next;
    this.#next = undefined;
    this.#offset = 0;
    this.#starts.set(++this.#segment, this.bytesWritten);
  }

  #openNext(): void {
    const path = pathOf(this.#options.folder, this.#segment + 1);
    this.#next = 'opening';
    this.#inBackground(async () => {
      this.#next = await this.#disk.open(path, { create: true }).catch(() => undefined);
    });
  }

  /** A file that cannot be closed or removed goes with the folder. */
  #inBackground(work: () => Promise<void>): void {
    this.#background = this.#background.then(work).catch(() => undefined);
  }
}

/** The result of `FeedReader.read`. */
export interface FeedChunk {
  readonly records: readonly Uint8Array[];
  /** What follows them: nothing yet, further records, or the end of the segment. */
  readonly next: 'nothing' | 'records' | 'segment';
}

const noChunk: FeedChunk = { records: [], next: 'nothing' };

/** Follows the feed of another process. */
export class FeedReader {
  segment: number;
  readonly #disk: Disk;
  readonly #folder: string;
  readonly #buffer = new Uint8Array(bufferBytes);
  #file: DiskFile;
  #offset: number;
  /** The size of the next record with its length, if that is known to exceed the buffer. */
  #largeBytes = 0;

  private constructor(disk: Disk, folder: string, file: DiskFile, start: FeedPosition) {
    this.#disk = disk;
    this.#folder = folder;
    this.#file = file;
    this.segment = start.segment;
    this.#offset = start.offset;
  }

  static async open(disk: Disk, folder: string, start: FeedPosition): Promise<FeedReader> {
    const file = await disk.open(pathOf(folder, start.segment), { readOnly: true });
    return new FeedReader(disk, folder, file, start);
  }

  /**
   * Reads the next records with one call of the operating system. They stay valid. A record that is still being written
   * is left for later, which is safe because the writer has told nobody of it yet.
   */
  read(): FeedChunk {
    const target = this.#largeBytes > 0 ? new Uint8Array(this.#largeBytes) : this.#buffer;
    const count = this.#file.readNow!(this.#offset, target);
    if (count === 0) return noChunk;
    const bytes = target === this.#buffer ? target.slice(0, count) : target;
    const view = new DataView(bytes.buffer);
    const records: Uint8Array[] = [];
    let start = 0;
    let next: FeedChunk['next'] = count < target.length ? 'nothing' : 'records';
    this.#largeBytes = 0;
    while (start + lengthBytes <= count) {
      const end = start + lengthBytes + view.getUint32(start);
      if (end === start + lengthBytes) next = 'segment';
      if (end > count && end - start > bufferBytes) this.#largeBytes = end - start;
      if (end > count || next === 'segment') break;
      records.push(bytes.subarray(start + lengthBytes, end));
      start = end;
    }
    this.#offset += start;
    return { records, next };
  }

  /** Call this after a chunk whose `next` is `segment`. */
  async openNextSegment(): Promise<void> {
    assert(this.#largeBytes === 0, 'a segment ends between two records');
    const ended = this.#file;
    this.#file = await this.#disk.open(pathOf(this.#folder, this.segment + 1), { readOnly: true });
    this.segment++;
    this.#offset = 0;
    await ended.close();
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
