import { themisError } from '@themisdb/protocol';
import {
  ByteWriter,
  toHex,
  type Cipher,
  type Disk,
  type DiskFile,
  type Env,
  type TimeSlice,
} from '@themisdb/base';
import type { KvBlock } from '../engine.ts';
import { liveBlocks } from './merge.ts';
import { RadixSort } from './radix-sort.ts';
import { readRun, RunWriter } from './run-format.ts';

const folder = 'sort';
const chunkBytes = 128 * 1024;
/** This many spills of one size are merged into one, which bounds the memory and the open files of a merge. */
const fanIn = 64;
/** The memory for sorting an entry. */
const entryBytes = 24;

/** A sorted part of the input on disk, as a sequence of small run files. */
interface Spill {
  readonly file: DiskFile;
  readonly lengths: number[];
  readonly level: number;
  readonly cipher: Cipher | undefined;
}

/** Removes the files that sorters left behind in a crash. */
export async function removeSortFiles(disk: Disk): Promise<void> {
  for (const name of await disk.list(folder)) await disk.remove(`${folder}/${name}`);
}

/** Creates a file that `removeSortFiles` removes at the latest. */
export async function createTemporaryFile({
  disk,
  random,
}: Pick<Env, 'disk' | 'random'>): Promise<DiskFile> {
  await disk.makeDirectory(folder);
  return await disk.open(`${folder}/${toHex(random.bytes(12))}`, { create: true });
}

export async function removeTemporaryFile(disk: Disk, file: DiskFile): Promise<void> {
  await file.close().catch(() => undefined);
  await disk.remove(file.path);
}

/**
 * An external merge sort of keys and values. Equal keys keep their order. It must be closed.
 *
 * @example
 * sorter.add(key, value);
 * if (sorter.bytes > limit) await sorter.spill();
 * for await (const block of sorter.sorted()) use(block);
 */
export class Sorter {
  /** To add an entry without copying it, append its key and its value here, and call `endEntry`. */
  readonly out: ByteWriter = new ByteWriter();
  readonly #env: Pick<Env, 'disk' | 'random' | 'temporaryCipher'>;
  readonly #slice: TimeSlice;
  /** The start and the end of each key. The value reaches to the next start. */
  #offsets = new Uint32Array(16);
  #count = 0;
  #spilledBytes = 0;
  #order: Uint32Array | undefined;
  readonly #spills: Spill[] = [];

  constructor(env: Pick<Env, 'disk' | 'random' | 'temporaryCipher'>, slice: TimeSlice) {
    this.#env = env;
    this.#slice = slice;
  }

  /** The memory that `spill` frees. */
  get bytes(): number {
    return this.out.length + this.#count * entryBytes;
  }

  add(key: Uint8Array, value: Uint8Array): void {
    this.out.raw(key);
    this.out.raw(value);
    this.endEntry(key.length);
  }

  endEntry(keyBytes: number): void {
    const at = 2 * this.#count++;
    const old = this.#offsets;
    if (at + 2 >= old.length) (this.#offsets = new Uint32Array(2 * old.length)).set(old);
    this.#offsets[at + 1] = old[at]! + keyBytes;
    this.#offsets[at + 2] = this.out.length;
    this.#order = undefined;
  }

  /** Moves the entries in memory to disk. @throws DISK_FULL */
  async spill(): Promise<void> {
    // The result is going to need as much space as the spills, so a sort never fills the disk.
    await mustHaveRoom(
      this.#env.disk,
      (this.#spilledBytes += this.out.length) + 2 * this.out.length,
    );
    await this.#write(this.#inMemory(), 0);
    this.out.length = this.#count = 0;
    this.#order = undefined;
    const spills = this.#spills;
    for (let level = 0; spills.at(-fanIn)?.level === level; level++) {
      await this.#write(
        liveBlocks(spills.slice(-fanIn).map(readSpill), { keepsEqual: true }),
        level + 1,
      );
      await this.#remove(spills.splice(-fanIn - 1, fanIn));
    }
  }

  /** Yields all entries in key order. It can be called again. The blocks are valid until the next `spill`. */
  sorted(): AsyncGenerator<KvBlock, void> {
    return liveBlocks([...this.#spills.map(readSpill), this.#inMemory()], { keepsEqual: true });
  }

  close(): Promise<void> {
    return this.#remove(this.#spills.splice(0));
  }

  async *#inMemory(): AsyncGenerator<KvBlock, void> {
    if (this.#order === undefined) {
      const sort = new RadixSort(this.out.bytes, this.#offsets, this.#count);
      for (const _ of sort.steps()) await this.#slice.next();
      this.#order = sort.order;
    }
    for (let next = 0; next < this.#count; await this.#slice.next()) {
      const places = placesOf(this.#order.subarray(next, next + 1024), this.#offsets);
      next += places.length / 4;
      prefetch(this.out.bytes, places);
      yield { bytes: this.out.bytes, places };
    }
  }

  async #write(blocks: AsyncIterable<KvBlock>, level: number): Promise<void> {
    const file = await createTemporaryFile(this.#env);
    const lengths: number[] = [];
    const cipher = this.#env.temporaryCipher;
    this.#spills.push({ file, lengths, level, cipher });
    const writer = new RunWriter(false, chunkBytes);
    let position = 0;
    const flush = async (): Promise<void> => {
      const run = writer.finish();
      const chunk = cipher?.encrypt(run) ?? run;
      await file.write(position, chunk);
      position += chunk.length;
      lengths.push(chunk.length);
      await this.#slice.next();
    };
    for await (const block of blocks) {
      writer.addBlock(block, 0);
      if (writer.bytes >= chunkBytes) await flush();
    }
    if (writer.bytes > 0) await flush();
  }

  async #remove(spills: readonly Spill[]): Promise<void> {
    await Promise.allSettled(spills.map(({ file }) => removeTemporaryFile(this.#env.disk, file)));
  }
}

/** Returns the places of as many of the entries as make a chunk. */
function placesOf(entries: Uint32Array, offsets: Uint32Array): Uint32Array {
  const places = new Uint32Array(4 * entries.length);
  let to = 0;
  for (let bytes = 0; to < places.length && bytes < chunkBytes; to += 4) {
    const at = 2 * entries[to >> 2]!;
    places[to + 1] = places[to + 2] = offsets[at + 1]!;
    bytes += (places[to + 3] = offsets[at + 2]!) - (places[to] = offsets[at]!);
  }
  return places.subarray(0, to);
}

const prefetched = new Int32Array(1);

/** Sorted entries are scattered over the memory. In a loop as short as this, their cache misses overlap. */
function prefetch(bytes: Uint8Array, places: Uint32Array): void {
  let sum = 0;
  for (let at = 0; at < places.length; at += 4)
    sum +=
      bytes[places[at]!]! +
      bytes[(places[at]! + places[at + 3]!) >>> 1]! +
      bytes[places[at + 3]! - 1]!;
  prefetched[0] = sum;
}

async function* readSpill({ file, lengths, cipher }: Spill): AsyncGenerator<KvBlock, void> {
  let position = 0;
  for (const length of lengths) {
    let chunk = await file.read(position, length);
    try {
      chunk = cipher?.decrypt(chunk) ?? chunk;
    } catch (cause) {
      throw themisError('DISK_IO', {
        message: `the temporary file ${file.path} is damaged at byte ${position}; check the disk`,
        cause,
      });
    }
    yield readRun(chunk);
    position += length;
  }
}

/** @throws DISK_FULL */
export async function mustHaveRoom(disk: Disk, bytes: number): Promise<void> {
  const free = await disk.availableBytes('');
  if (free < bytes)
    throw themisError('DISK_FULL', {
      message: `the sorted data needs at least ${bytes} bytes of disk space, and ${free} are free; drop or truncate a table or collection, or enlarge the disk`,
    });
}
