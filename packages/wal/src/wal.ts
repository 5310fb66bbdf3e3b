import { emptyBytes, hasCode, type Env } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { themisError } from '@themisdb/protocol';
import { CommitQueue } from './commit-queue.ts';
import type { Wal, WalRecord, WalStats } from './contract.ts';
import {
  appendBytesMax,
  frameBytes,
  frameType,
  headerBlockBytes,
  payloadBytesMax,
  storeIdBytes,
  type FrameFields,
} from './format.ts';
import { GroupTails } from './group-tails.ts';
import type { LogIndex } from './log-index.ts';
import { recover, type Recovered } from './recovery.ts';
import { readGroups } from './read-groups.ts';
import { readRun, runFrom } from './replay.ts';
import { Retention } from './retention.ts';
import { Segments } from './segments.ts';

export interface WalOptions {
  /** Folder of the segments, relative to the disk's root; made when absent. */
  readonly directory: string;
  /**
   * A 16-byte store id, recorded in every segment. A log with another id is rejected with
   * `CONFIG_INVALID`. By default zeros are written and any log is accepted.
   */
  readonly storeId?: Uint8Array;
  /** Size of a segment file. Default 32 MiB, because a restart reads whole segments. */
  readonly segmentBytes?: number;
  /** The size of the first segment, which keeps an empty log small. Default 4 MiB. */
  readonly firstSegmentBytes?: number;
}

/**
 * Opens the write-ahead log in `options.directory`, or creates an empty one. A directory must not be
 * opened twice.
 *
 * @throws LOG_CORRUPT if the log is damaged other than by a torn tail.
 * @throws FORMAT_UNKNOWN if a newer version wrote it.
 * @throws CONFIG_INVALID if it belongs to another store.
 * @example
 * const wal = await openWal(env, { directory: 'log' });
 * await wal.append([{ group: 1, index: 1, term: 1, kind: 0, payload }]);
 */
export async function openWal(env: Env, options: WalOptions): Promise<Wal> {
  const { directory: folder, storeId, segmentBytes = 32 * 1024 * 1024 } = options;
  const firstSegmentBytes = Math.min(options.firstSegmentBytes ?? 4 * 1024 * 1024, segmentBytes);
  assert(storeId === undefined || storeId.length === storeIdBytes, 'a store id has 16 bytes');
  assert(firstSegmentBytes >= 2 * headerBlockBytes, 'a segment has at least 8192 bytes');
  const recovered = await recover(env, { folder, storeId });
  const segments = new Segments(
    env,
    { folder, storeId: storeId ?? new Uint8Array(storeIdBytes) },
    { segmentBytes, firstSegmentBytes },
    recovered.segments,
  );
  if (recovered.segments.length === 0) await segments.roll(0);
  return new SegmentedWal(env, segments, recovered);
}

class SegmentedWal implements Wal {
  readonly #segments: Segments;
  readonly #index: LogIndex;
  readonly #tails: GroupTails;
  readonly #queue: CommitQueue;
  readonly #retention: Retention;
  readonly #tornBytes: number;
  readonly #isMarked: boolean;
  #closed = false;

  constructor(env: Env, segments: Segments, { index, tornBytes, isMarked }: Recovered) {
    this.#segments = segments;
    this.#index = index;
    this.#tornBytes = tornBytes;
    this.#isMarked = isMarked;
    this.#tails = new GroupTails(index);
    this.#queue = new CommitQueue(env, segments, index, {
      idle: () => this.#tails.settled(),
      lost: (lost, waiting) => this.#tailsAfter(lost, waiting),
      committed: () => this.#retention.start(),
    });
    this.#retention = new Retention(segments, index, this.#queue, env.log);
  }

  append(records: readonly WalRecord[]): Promise<void> {
    try {
      this.#mustBeOpen();
      let bytes = 0;
      for (const record of records) bytes += checkedBytes(record);
      if (bytes > appendBytesMax) throw tooLarge('append', bytes, appendBytesMax);
      if (!this.#tails.tryAppend(records)) throw followsFailed();
    } catch (error) {
      return Promise.reject(error as Error);
    }
    return this.#queue.add(records.map(frameOf), true);
  }

  reserve(bytes: number): Promise<void> | undefined {
    this.#mustBeOpen();
    return this.#queue.reserve(bytes);
  }

  async *replay(group: number, fromIndex = 1): AsyncIterableIterator<WalRecord[]> {
    for (let index = fromIndex; ;) {
      this.#mustBeOpen();
      const records = this.#index.group(group);
      if (records === undefined) return;
      index = Math.max(index, records.first);
      if (index > records.last) return;
      const run = runFrom(records, index);
      const segment = this.#segments.get(run.places[0]!.segment);
      assert(segment !== undefined, () => `no segment ${run.places[0]!.segment}`);
      const batch = await readRun(segment, group, run);
      yield batch;
      index += batch.length;
    }
  }

  readGroups(groups: readonly number[]): Promise<ReadonlyMap<number, readonly WalRecord[]>> {
    this.#mustBeOpen();
    return readGroups(groups, { segments: this.#segments.all, index: this.#index });
  }

  bounds(group: number): { readonly first: number; readonly last: number } | undefined {
    const records = this.#index.group(group);
    return records && { first: records.first, last: records.last };
  }

  groups(): number[] {
    return this.#index.groups();
  }

  // Not `async`, which would acknowledge a truncation after the appends that follow it.
  truncateBefore(group: number, index: number): Promise<void> {
    try {
      this.#mustBeOpen();
      assert(isU53(index), () => `truncate before ${index}`);
      this.#tails.truncateBefore(group, index);
    } catch (error) {
      return Promise.reject(error as Error);
    }
    return this.#queue.add([mark(frameType.truncated, group, index)], false);
  }

  async purge(): Promise<void> {
    this.#mustBeOpen();
    const last = this.#segments.active.number;
    // A segment begins with its first frame, and this one truncates nothing.
    while (this.#segments.active.number === last) {
      this.#queue.endSegment();
      await this.truncateBefore(0, 0);
    }
    await this.#retention.removeUpTo(last);
  }

  stats(): WalStats {
    let [bytes, liveBytes] = [0, 0];
    for (const segment of this.#segments.all) {
      bytes += segment.usedBytes;
      liveBytes += this.#index.liveBytes(segment.number);
    }
    const segments = this.#segments.all.length;
    return { ...this.#queue.counts, segments, bytes, liveBytes, tornBytes: this.#tornBytes };
  }

  async close(): Promise<void> {
    assert(!this.#closed, 'the log is closed');
    this.#closed = true;
    await this.#retention.stop();
    await this.#queue.drained();
    if (!this.#isMarked || this.#queue.counts.syncs > 0) await this.#markClosed();
    await this.#segments.close();
  }

  async #markClosed(): Promise<void> {
    if (this.#queue.failure !== undefined) return;
    try {
      await this.#queue.add([mark(frameType.closed, 0, 0)], false);
    } catch (error) {
      // The log is intact without the marker, but damage to its last batch would look like a torn write.
      if (!hasCode(error, 'DISK_FULL', 'STORE_FAILED')) throw error;
    }
    await this.#queue.drained();
  }

  #mustBeOpen(): void {
    assert(!this.#closed, 'the log is closed');
    const { failure } = this.#queue;
    if (failure !== undefined) throw failure;
  }

  #tailsAfter(lost: readonly FrameFields[], waiting: readonly FrameFields[]): void {
    this.#tails.failed(lost.filter(({ type }) => type === frameType.record));
    for (const { group, index } of waiting) this.#tails.truncateBefore(group, index);
  }
}

function frameOf(record: WalRecord): FrameFields {
  const { group, index, term, kind, payload } = record;
  return { type: frameType.record, group, index, term, kind, payload };
}

function mark(type: number, group: number, index: number): FrameFields {
  return { type, group, index, term: 0, kind: 0, payload: emptyBytes };
}

/** The size of a record's frame; asserts that its fields fit into it. */
function checkedBytes({ group, index, term, kind, payload }: WalRecord): number {
  assert(group >>> 0 === group, () => `group ${group} is not a u32`);
  assert(index > 0 && isU53(index), () => `index ${index} is not from 1 to 2^53 - 1`);
  assert(isU53(term), () => `term ${term} is not below 2^53`);
  assert((kind & 0xff) === kind, () => `kind ${kind} is not a u8`);
  if (payload.length > payloadBytesMax) throw tooLarge('record', payload.length, payloadBytesMax);
  return frameBytes(payload.length);
}

function isU53(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

function tooLarge(what: string, bytes: number, bytesMax: number): Error {
  return themisError('LIMIT_EXCEEDED', {
    message: `a log ${what} of ${bytes} bytes; ${bytesMax} are allowed`,
    details: { bytes, bytesMax },
  });
}

function followsFailed(): Error {
  return themisError('DISK_FULL', {
    message: 'an append before this one in the same group failed because the disk is full',
  });
}
