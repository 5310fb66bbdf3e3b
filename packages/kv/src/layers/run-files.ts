import { failShared } from '@themisdb/base/shared-state';
import {
  andThen,
  hasCode,
  isThemisError,
  type Awaitable,
  type Disk,
  type DiskFile,
  type Env,
  type Log,
  emptyBytes,
  orElse,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { KvBlock } from '../engine.ts';
import { linkOrWrite, mendingEnding, mendRun } from '../runs/mend.ts';
import {
  BlockIndex,
  checkedPart,
  describeRun,
  fileLengthOf,
  isIntact,
  type Placement,
  type RunSummary,
  damagedPartsOf,
  failedChecksum,
  type DamagedPart,
} from '../runs/run-format.ts';
import { Cached, type BlockCache } from './block-cache.ts';

/** A file of a sorted run. Several regions can share it. */
export class RunFile {
  readonly id: number;
  readonly summary: RunSummary;
  readonly index: Cached<BlockIndex> = new Cached();
  readonly filter: Cached<Uint8Array> = new Cached();
  /** The number of extents of the current manifest in this file. */
  extents = 0;
  /** The manifests with a number in [addedIn, droppedIn) name the file. */
  addedIn: number = Infinity;
  droppedIn: number = Infinity;
  /** The result of the last inspection. Undefined if none has ever found damage. */
  damage: readonly DamagedPart[] | undefined;
  inspecting: Promise<void> | undefined;
  /** How often the file was mended from a copy. */
  mends = 0;

  constructor(id: number, summary: RunSummary) {
    this.id = id;
    this.summary = summary;
  }

  get hasFilter(): boolean {
    return this.summary.summaryAt - this.summary.filterAt > 4;
  }
}

/** A file as one region sees it. */
export interface PlacedFile extends Placement {
  readonly file: RunFile;
  readonly blocks: Map<number, Cached<KvBlock>>;
}

/** See `LayersOptions`. */
interface RunFilesOptions {
  readonly folder: string;
  readonly listCopies?: (() => Promise<string[]>) | undefined;
  readonly openFilesMax: number;
  /** Given in a mirror, which only reads the files. */
  readonly owner?: { inspect(file: number): Promise<void> } | undefined;
}

interface Handle {
  file: Awaitable<DiskFile>;
  reads: number;
}

/** A larger read always goes through another thread. */
const scratch = new Uint8Array(32 * 1024);
const markerEnding = '.damaged';

/** Whether an error comes from a run file, and not from the inner engine. */
export function isDamagedRun(error: unknown): error is Error {
  return hasCode(error, 'DATA_CORRUPT') && error.details?.['runFile'] !== undefined;
}

/**
 * Creates, reads and removes the run files of a folder. A read of a damaged or missing file records the damage, and
 * then rejects with DATA_CORRUPT. An empty marker file beside it tells the next start to inspect the file again.
 */
export class RunFiles {
  readonly all: Map<number, RunFile> = new Map();
  readonly cache: BlockCache;
  bytesWritten = 0;
  readonly damaged: Set<RunFile> = new Set();
  onDamage: (() => void) | undefined;
  /** The paths of the files that the manifest did not name at the start. */
  leftovers: readonly string[] = [];
  readonly #disk: Disk;
  readonly #log: Log;
  readonly #folder: string;
  readonly #listCopies: RunFilesOptions['listCopies'];
  readonly #owner: RunFilesOptions['owner'];
  readonly #openMax: number;
  /** In the order of their opening. */
  readonly #handles = new Map<RunFile, Handle>();
  /** The hashes of the blocks that `tryReadOnce` has read lately. */
  readonly #readOnce = new Int32Array(1024);
  #nextId = 1;
  #isClosed = false;

  constructor(
    { disk, log }: Pick<Env, 'disk' | 'log'>,
    cache: BlockCache,
    options: RunFilesOptions,
  ) {
    this.#disk = disk;
    this.#log = log;
    this.#folder = options.folder;
    this.#listCopies = options.listCopies;
    this.#owner = options.owner;
    this.cache = cache;
    this.#openMax = options.openFilesMax;
  }

  /** Compares the folder with `all`. The other files become `leftovers`. */
  async recover(): Promise<void> {
    const names = await this.#disk.list(this.#folder);
    if (names.length === 0) await this.#makeFolder();
    const ids = new Set(
      names.filter((name) => /^\d+\.run$/.test(name)).map((name) => parseInt(name)),
    );
    for (const id of [...ids, ...this.all.keys()]) this.#nextId = Math.max(this.#nextId, id + 1);
    const marked = new Set(
      names.filter((name) => name.endsWith(markerEnding)).map((name) => parseInt(name)),
    );
    for (const id of marked) await this.#disk.remove(this.pathOf(id) + markerEnding);
    for (const name of names)
      if (name.endsWith(mendingEnding)) await this.#disk.remove(`${this.#folder}/${name}`);
    for (const [id, file] of this.all)
      if (!ids.delete(id) || marked.has(id)) await this.inspect(file);
    this.leftovers = [...ids].map((id) => this.pathOf(id));
  }

  /** See `KvDamage.findMissing`. */
  async findMissing(): Promise<void> {
    const files = [...this.all.values()];
    const paths = new Set(
      (await this.#disk.list(this.#folder)).map((name) => `${this.#folder}/${name}`),
    );
    for (const file of files)
      if (file.extents > 0 && !paths.has(this.pathOf(file.id))) await this.inspect(file);
  }

  /** @param flush Makes the recovered manifest durable, because an earlier one may name these files. */
  async removeLeftovers(flush: () => Promise<void>): Promise<void> {
    const paths = this.leftovers;
    this.leftovers = [];
    if (paths.length > 0) await flush();
    for (const path of paths) await this.#disk.remove(path);
  }

  /**
   * Resolves when the file and its name are durable. After an error, it is removed.
   * @param copy See `PackedRun.path`.
   */
  async create(bytes: Uint8Array, copy?: string): Promise<RunFile> {
    const disk = this.#disk;
    const file = new RunFile(this.#nextId++, describeRun(bytes));
    try {
      await linkOrWrite(disk, this.pathOf(file.id), bytes, copy);
      await disk.syncDirectory(this.#folder);
    } catch (error) {
      await this.remove(file);
      throw error;
    }
    this.bytesWritten += bytes.length;
    this.all.set(file.id, file);
    return file;
  }

  /** A file that cannot be removed is left to the next start. */
  async remove(file: RunFile): Promise<void> {
    this.all.delete(file.id);
    await this.#closeHandle(file);
    if (this.#owner !== undefined) return;
    await this.#disk.remove(this.pathOf(file.id), { gradually: true }).catch(() => undefined);
    if (this.damaged.delete(file))
      await this.#disk.remove(this.pathOf(file.id) + markerEnding).catch(() => undefined);
  }

  /** Reads a whole file, mends it if the log has a copy, and records which parts remain damaged. */
  inspect(file: RunFile, pause: () => Promise<void> = () => Promise.resolve()): Promise<void> {
    return (file.inspecting ??= this.#inspect(file, pause).finally(
      () => (file.inspecting = undefined),
    ));
  }

  async #inspect(file: RunFile, pause: () => Promise<void>): Promise<void> {
    if (this.#owner !== undefined) return await this.#inspectAtOwner(file, this.#owner);
    // An open handle would still read a file that has been removed or replaced.
    if (this.#handles.get(file)?.reads === 0) await this.#closeHandle(file);
    const bytes = await orElse(
      () => this.#read(file, 0, fileLengthOf(file.summary)),
      (error) => {
        if (hasCode(error, 'DATA_CORRUPT')) return emptyBytes;
        throw error;
      },
    );
    let parts = await damagedPartsOf(bytes, file.summary, pause);
    const mended = parts.length === 0 ? undefined : await this.#mend(file, pause);
    if (mended !== undefined) parts = await damagedPartsOf(mended, file.summary, pause);
    if (!this.all.has(file.id) || (parts.length === 0 && file.damage === undefined)) return;
    file.damage = parts;
    this.damaged.add(file);
    // Without the marker, a read or a scrub finds the damage again.
    await this.#disk
      .open(this.pathOf(file.id) + markerEnding, { create: true })
      .then((marker) => marker.close())
      .catch(() => undefined);
    this.onDamage?.();
  }

  /** The owner may replace the file, so each failed read gets one more attempt with a new handle. */
  async #inspectAtOwner(
    file: RunFile,
    owner: NonNullable<RunFilesOptions['owner']>,
  ): Promise<void> {
    await owner.inspect(file.id);
    await this.#closeHandle(file);
  }

  /** Returns the new bytes of the file, if it was replaced. */
  async #mend(file: RunFile, pause: () => Promise<void>): Promise<Uint8Array | undefined> {
    if (this.#listCopies === undefined) return undefined;
    const { summary } = file;
    const path = this.pathOf(file.id);
    try {
      const candidates = await this.#listCopies();
      const { bytes, wasReplaced } = await mendRun(this.#disk, {
        path,
        summary,
        candidates,
        pause,
      });
      if (!wasReplaced) return undefined;
      this.#log.write('warn', 'a damaged sorted run was mended from the log', { path });
      file.mends++;
      await (this.all.has(file.id) ? this.#closeHandle(file) : this.remove(file));
      return bytes;
    } catch (error) {
      if (!isThemisError(error)) throw error;
      this.#log.write('warn', 'a damaged sorted run could not be mended', { path, error });
      return undefined;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#handles.keys()].map((file) => this.#closeHandle(file)));
  }

  indexOf(file: RunFile): Awaitable<BlockIndex> {
    return used(file.index) ?? this.#loadIndex(file);
  }

  filterOf(file: RunFile): Awaitable<Uint8Array> {
    return used(file.filter) ?? this.#loadFilter(file);
  }

  /** Reads one block through the cache. */
  block(placed: PlacedFile, index: BlockIndex, number: number): Awaitable<KvBlock> {
    return used(placed.blocks.get(number)) ?? this.#loadBlock(placed, index, number);
  }

  /**
   * Returns the verified bytes of a block that is not worth caching, because it was not needed lately. They are valid until the
   * next read. Returns undefined if the caller has to use `block`, which also reports damage.
   */
  tryReadOnce(
    { file, blocks }: PlacedFile,
    index: BlockIndex,
    number: number,
  ): Uint8Array | undefined {
    const hash = (Math.imul(file.id, 0x9e37_79b1) + number) | 0;
    const slot = (hash >>> 0) % this.#readOnce.length;
    if (blocks.has(number) || this.#readOnce[slot] === hash) return undefined;
    this.#readOnce[slot] = hash;
    const start = index.startOf(number);
    const stored = this.#tryReadScratch(file, start, index.startOf(number + 1));
    return stored && isIntact(stored, 0, stored.length, start) ? stored : undefined;
  }

  /** Reads the blocks [first, end) as one, past the cache. */
  blocks(placed: PlacedFile, index: BlockIndex, first: number, end: number): Awaitable<KvBlock> {
    return this.#decode(placed.file, index.startOf(first), index.startOf(end), (stored) =>
      index.decode(stored, first, end, placed),
    );
  }

  /** Reads and verifies a whole file. */
  async whole(file: RunFile, pause: () => Promise<void>): Promise<Uint8Array> {
    return await this.#decode(file, 0, fileLengthOf(file.summary), async (bytes) => {
      if ((await damagedPartsOf(bytes, file.summary, pause)).length === 0) return bytes;
      throw failedChecksum(this.pathOf(file.id));
    });
  }

  /** Reads the bytes [start, end) of a file. `decode` verifies them. */
  #decode<Item>(
    file: RunFile,
    start: number,
    end: number,
    decode: (stored: Uint8Array) => Awaitable<Item>,
    mayRetry: boolean = this.#owner !== undefined,
  ): Awaitable<Item> {
    const { mends } = file;
    return orElse(
      () => andThen(this.#read(file, start, end), decode),
      async (cause) => {
        if (!hasCode(cause, 'DATA_CORRUPT')) throw cause;
        if (file.damage?.some((part) => part.start < end && start < part.end) !== true)
          await this.inspect(file);
        if (file.mends > mends || mayRetry)
          return await this.#decode(file, start, end, decode, false);
        throw themisError('DATA_CORRUPT', {
          message: cause.message,
          details: { runFile: this.pathOf(file.id) },
        });
      },
    );
  }

  #loadIndex(file: RunFile): Awaitable<BlockIndex> {
    const { summary, id } = file;
    const reading = this.#decode(
      file,
      summary.indexAt,
      summary.filterAt,
      (stored) => new BlockIndex(stored, summary, this.pathOf(id)),
    );
    return this.#keep(file.index, reading, () => summary.filterAt - summary.indexAt);
  }

  #loadFilter(file: RunFile): Awaitable<Uint8Array> {
    const { summary, id } = file;
    const reading = this.#decode(file, summary.filterAt, summary.summaryAt, (stored) =>
      checkedPart(stored, summary, this.pathOf(id)),
    );
    return this.#keep(file.filter, reading, ({ length }) => length);
  }

  #loadBlock(placed: PlacedFile, index: BlockIndex, number: number): Awaitable<KvBlock> {
    const place = new Cached<KvBlock>();
    placed.blocks.set(number, place);
    place.onEvicted = () => placed.blocks.delete(number);
    return this.#keep(
      place,
      this.blocks(placed, index, number, number + 1),
      ({ bytes }) => bytes.buffer.byteLength,
    );
  }

  #keep<Item>(
    place: Cached<Item>,
    reading: Awaitable<Item>,
    sizeOf: (item: Item) => number,
  ): Awaitable<Item> {
    const kept = andThen(reading, (item) => this.cache.add(place, item, sizeOf(item)));
    return kept instanceof Promise
      ? (place.loading = kept.finally(() => (place.loading = undefined)))
      : kept;
  }

  #read(file: RunFile, start: number, end: number): Awaitable<Uint8Array> {
    if (this.#isClosed)
      throw themisError('STORE_FAILED', { message: 'The key-value engine is closed.' });
    return this.#tryReadScratch(file, start, end)?.slice() ?? this.#readLater(file, start, end);
  }

  /** The result is valid until the next call. */
  #tryReadScratch(file: RunFile, start: number, end: number): Uint8Array | undefined {
    const open = this.#handles.get(file)?.file;
    if (open instanceof Promise || end - start > scratch.length) return undefined;
    const bytes = scratch.subarray(0, end - start);
    return open?.tryRead?.(start, bytes) === true ? bytes : undefined;
  }

  async #readLater(file: RunFile, start: number, end: number): Promise<Uint8Array> {
    const handle = this.#handles.get(file) ?? this.#open(file);
    handle.reads++;
    try {
      return await (handle.file = await handle.file).read(start, end - start);
    } catch (error) {
      const isOpen = !(handle.file instanceof Promise);
      if (!isOpen && this.#handles.get(file) === handle) this.#handles.delete(file);
      // A disk reports a bad sector as an I/O error. Opening a file can also fail for a lack of descriptors.
      if (this.#isClosed || !hasCode(error, isOpen ? 'DISK_IO' : 'FILE_NOT_FOUND')) throw error;
      throw themisError('DATA_CORRUPT', {
        message: `${this.pathOf(file.id)} ${isOpen ? `cannot be read: ${error.message}` : 'is missing'}`,
      });
    } finally {
      handle.reads--;
    }
  }

  #open(file: RunFile): Handle {
    for (const [other, { reads }] of this.#handles) {
      if (this.#handles.size < this.#openMax) break;
      if (reads === 0) this.#closeHandle(other).catch(failShared);
    }
    const handle = { file: this.#disk.open(this.pathOf(file.id), { readOnly: true }), reads: 0 };
    this.#handles.set(file, handle);
    return handle;
  }

  async #closeHandle(file: RunFile): Promise<void> {
    const handle = this.#handles.get(file);
    this.#handles.delete(file);
    await Promise.resolve(handle?.file)
      .then((open) => open?.close())
      .catch(() => undefined);
  }

  /** Only at the start. Later, this would hide the loss of the parent folder from the inner engine. */
  async #makeFolder(): Promise<void> {
    await this.#disk.makeDirectory(this.#folder);
    const names = this.#folder.split('/');
    while (names.pop() !== undefined) await this.#disk.syncDirectory(names.join('/'));
  }

  pathOf(id: number): string {
    return `${this.#folder}/${String(id).padStart(6, '0')}.run`;
  }
}

function used<Item>(place: Cached<Item> | undefined): Awaitable<Item> | undefined {
  if (place?.item === undefined) return place?.loading;
  place.wasUsed = true;
  return place.item;
}
