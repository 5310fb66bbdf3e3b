import { describeRun, verifyRun, type PackedRun } from '@themisdb/kv';
import {
  compareBytes,
  hasCode,
  readFile,
  writeFile,
  type Disk,
  type DiskFile,
  type Env,
  TimeSlice,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { SentRun, StateMachine } from '@themisdb/storage';
import type { RaftTransport } from '../contract/contract.ts';
import {
  decodeChunk,
  encodeChunk,
  encodeEnd,
  encodeHead,
  verifiedChunk,
  type Chunk,
  type SnapshotHead,
} from './snapshot-chunks.ts';

type SnapshotSource = Pick<RaftTransport, 'fetchSnapshot'>;

const folder = 'snapshots';
const lengthBytes = 4;
/** One sync of a whole snapshot would hold up the syncs of the log on the same disk. */
const unsyncedBytesMax = 2 * 2 ** 20;

/**
 * A snapshot being downloaded. Its chunks are verified and written to a file, which is used only once it
 * is complete and durable, so an interrupted fetch changes nothing. The next attempt resumes where the
 * last one ended. After a disk error the download restarts with a new file, because the old file's
 * contents are unknown.
 *
 * A run that the engine keeps as a file is stored beside its chunk, in a file of its own. The installation gives that file
 * a second name, so its bytes are verified once and written once.
 */
export class IncomingSnapshot {
  readonly file: string;
  /** The estimated share that has been downloaded. */
  share = 0;
  readonly #disk: Disk;
  readonly #slice: TimeSlice;
  readonly #machine: Pick<StateMachine, 'keepsFile'> | undefined;
  readonly #shard: number;
  readonly #id: string | undefined;
  #head: SnapshotHead | undefined;
  #position = 0;
  #runBytes = 0;
  #count = 0;
  #after: Uint8Array | undefined;

  constructor(
    env: Pick<Env, 'disk' | 'clock' | 'timers'>,
    place: { readonly shard: number; readonly id: string | undefined },
    machine?: Pick<StateMachine, 'keepsFile'>,
  ) {
    this.#slice = TimeSlice.urgent(env);
    this.#machine = machine;
    this.#disk = env.disk;
    this.#shard = place.shard;
    this.#id = place.id;
    this.file = snapshotFile(place.shard, place.id ?? 'rebuild');
  }

  /** The size of the runs that were downloaded so far. */
  get bytes(): number {
    return this.#runBytes;
  }

  /** The part of `bytes` that an installation has to copy. It only links the other runs, which are files of their own. */
  get copiedShare(): number {
    return Math.min(1, this.#position / Math.max(1, this.#runBytes));
  }

  /** Resolves with the snapshot's header once the whole snapshot is durable. */
  async fetch(transport: SnapshotSource, from: number, signal: AbortSignal): Promise<SnapshotHead> {
    try {
      return await this.#fetch(transport, from, signal);
    } catch (error) {
      if (hasCode(error, 'DISK_FULL', 'DISK_IO')) await this.#forget();
      throw error;
    }
  }

  async #fetch(
    transport: SnapshotSource,
    from: number,
    signal: AbortSignal,
  ): Promise<SnapshotHead> {
    await this.#disk.makeDirectory(folder);
    const file = await this.#disk.open(this.file, { create: true });
    try {
      await file.truncate(this.#position);
      this.#count = 0;
      const id = this.#id ?? this.#head?.id;
      const request = { shard: this.#shard, id, after: this.#after };
      let synced = this.#position;
      for await (const bytes of transport.fetchSnapshot(from, request, signal)) {
        const chunk = await verifiedChunk(bytes, () => this.#slice.pause());
        const isEnd = this.#check(chunk);
        await this.#write(
          file,
          chunk.type === 'run' ? await this.#storeRun(chunk.run, bytes) : bytes,
        );
        if (!isEnd && this.#position - synced < unsyncedBytesMax) continue;
        synced = this.#position;
        await file.datasync();
        if (!isEnd) continue;
        await this.#disk.syncDirectory(folder);
        // The folder may be new, so its directory entry must be synced too.
        await this.#disk.syncDirectory('');
        return this.#head!;
      }
    } finally {
      await file.close();
    }
    throw themisError('SNAPSHOT_GONE', { message: `snapshot ${this.#id} is truncated` });
  }

  async #forget(): Promise<void> {
    this.#head = this.#after = undefined;
    this.#position = this.#runBytes = this.#count = this.share = 0;
    await removeFiles(this.#disk, (snapshot) => snapshot === this.file);
  }

  /** Returns what remains to be written of the chunk. */
  async #storeRun(run: SentRun, chunk: Uint8Array): Promise<Uint8Array> {
    this.#runBytes += run.file.length;
    if (this.#machine?.keepsFile(run) !== true) return chunk;
    const path = runFile(this.file, this.#position);
    // The engine may share the file of an earlier attempt.
    await this.#disk.remove(path);
    await writeFile(this.#disk, path, run.file);
    return chunk.subarray(0, -run.file.length);
  }

  #check(chunk: Chunk): boolean {
    if (chunk.type === 'run') {
      this.#checkRun(chunk.run);
      this.share = Math.max(this.share, chunk.run.share ?? 0);
      return false;
    }
    if (chunk.type === 'head') {
      if (this.#head !== undefined && this.#head.id !== chunk.head.id)
        throw this.#corrupt(`became ${chunk.head.id}`);
      this.#head = chunk.head;
      return false;
    }
    if (this.#head === undefined) throw this.#corrupt('has no head');
    if (chunk.count !== this.#count)
      throw this.#corrupt(`has ${this.#count} of ${chunk.count} entries`);
    this.share = 1;
    return true;
  }

  #checkRun({ position, file }: SentRun): void {
    if (this.#after && compareBytes(position, this.#after) <= 0)
      throw this.#corrupt('is out of order');
    this.#count += describeRun(file).entries;
    this.#after = Uint8Array.from(position);
  }

  async #write(file: DiskFile, bytes: Uint8Array): Promise<void> {
    const length = new Uint8Array(lengthBytes);
    new DataView(length.buffer).setUint32(0, bytes.length);
    await file.write(this.#position, length);
    await file.write(this.#position + lengthBytes, bytes);
    this.#position += lengthBytes + bytes.length;
  }

  #corrupt(how: string): Error {
    return themisError('DATA_CORRUPT', { message: `snapshot ${this.#id} ${how}` });
  }
}

/**
 * Writes a small, locally built snapshot for `finishInstall`. Resolves with its path once it is durable.
 */
export async function writeSnapshotFile(
  env: Pick<Env, 'disk' | 'clock' | 'timers'>,
  shard: number,
  { head, entries }: { readonly head: SnapshotHead; readonly entries: PackedRun },
): Promise<string> {
  const incoming = new IncomingSnapshot(env, { shard, id: head.id });
  const chunks = [
    encodeHead(head),
    encodeChunk({ ...entries, position: entries.region }),
    encodeEnd(describeRun(entries.file).entries),
  ];
  const source = {
    async *fetchSnapshot() {
      yield* chunks;
    },
  };
  await incoming.fetch(source, 0, new AbortController().signal);
  return incoming.file;
}

export function snapshotFile(shard: number, id: string): string {
  return `${folder}/${shard}-${id}`;
}

function runFile(snapshot: string, chunkPosition: number): string {
  return `${snapshot}.${chunkPosition}`;
}

/**
 * Reads the runs of a complete snapshot file, without verifying them again.
 * @throws DATA_CORRUPT if the file is truncated or damaged.
 */
export async function* readSnapshotFile(
  disk: Disk,
  path: string,
  onProgress?: (bytes: number) => void,
): AsyncIterable<PackedRun> {
  const file = await disk.open(path, { readOnly: true });
  try {
    let runBytes = 0;
    for (let position = 0; ;) {
      const head = await file.read(position, lengthBytes);
      if (head.length < lengthBytes)
        throw themisError('DATA_CORRUPT', { message: `${path} is truncated` });
      const length = new DataView(head.buffer, head.byteOffset).getUint32(0);
      const chunk = decodeChunk(await file.read(position + lengthBytes, length));
      if (chunk.type === 'end') return;
      if (chunk.type === 'run') {
        const own = runFile(path, position);
        const run =
          chunk.run.file.length > 0
            ? chunk.run
            : { ...chunk.run, path: own, file: await readFile(disk, own) };
        yield run;
        runBytes += run.file.length;
        onProgress?.(runBytes);
      }
      position += lengthBytes + length;
    }
  } finally {
    await file.close();
  }
}

/** Whether the snapshot file exists and is complete and undamaged. */
export async function isSnapshotIntact(disk: Disk, path: string): Promise<boolean> {
  try {
    for await (const { file } of readSnapshotFile(disk, path))
      await verifyRun(file, () => Promise.resolve());
    return true;
  } catch (error) {
    if (hasCode(error, 'FILE_NOT_FOUND', 'DATA_CORRUPT')) return false;
    throw error;
  }
}

/** Removes the shard's abandoned and installed snapshot files, except `keep`. */
export function removeSnapshotFiles(disk: Disk, shard: number, keep?: string): Promise<void> {
  return removeFiles(disk, (each) => each.startsWith(snapshotFile(shard, '')) && each !== keep);
}

async function removeFiles(disk: Disk, isRemoved: (snapshot: string) => boolean): Promise<void> {
  for (const name of await disk.list(folder)) {
    const path = `${folder}/${name}`;
    if (isRemoved(path.split('.', 1)[0]!)) await disk.remove(path, { gradually: true });
  }
}
