import { appended, emptyBytes, hasCode, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { BatchWriter } from './batch.ts';
import {
  frameBytes,
  frameHeaderBytes,
  frameType,
  headerBlockBytes,
  type FrameFields,
} from './format.ts';
import type { LogIndex } from './log-index.ts';
import type { Segment } from './segment.ts';
import type { Segments } from './segments.ts';

// The most bytes in one write, unless a single append is larger.
const batchBytesMax: number = 4 * 1024 * 1024;

/** A record to be relocated, and its current location. */
export interface Relocation {
  readonly frame: FrameFields;
  readonly segment: number;
  readonly offset: number;
}

export interface QueueCounts {
  appends: number;
  records: number;
  syncs: number;
  writtenBytes: number;
  waitingAppends: number;
  waitingBytes: number;
  relocatedRecords: number;
}

interface Waiting {
  readonly frames: readonly FrameFields[];
  readonly bytes: number;
  readonly isAppend: boolean;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

interface QueuedRelocation {
  readonly records: readonly Relocation[];
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export interface QueueEvents {
  /** Called when all waiting appends are durable or have failed. */
  readonly idle: () => void;
  /**
   * Called when a batch has failed. The frames in `lost` will never be written, while those in `waiting`
   * remain queued.
   */
  readonly lost: (lost: readonly FrameFields[], waiting: readonly FrameFields[]) => void;
  /** Called after each batch, since it may have freed a segment. */
  readonly committed: () => void;
}

/**
 * Group commit. The order of the queue is the order of the log.
 *
 * 1. Appends queue up while the previous batch is in flight.
 * 2. The queued frames are written as one batch at the end of the active segment.
 * 3. The write returns when the batch is durable (`DiskFile.writeDurably`). This is the commit point.
 * 4. The index is updated and the appends are acknowledged.
 *
 * A crash before step 3 completes leaves a torn tail, of which recovery keeps a prefix of whole records
 * (see `recovery.ts`). A crash after it preserves the batch, even if it was never acknowledged.
 * Invariants:
 *
 * 1. A batch is written only after the previous one is durable.
 * 2. No append is acknowledged before it is durable.
 * 3. A failed sync is never retried. It stops the log.
 */
export class CommitQueue {
  readonly counts: QueueCounts = {
    appends: 0,
    records: 0,
    syncs: 0,
    writtenBytes: 0,
    waitingAppends: 0,
    waitingBytes: 0,
    relocatedRecords: 0,
  };
  readonly #env: Env;
  readonly #segments: Segments;
  readonly #index: LogIndex;
  readonly #events: QueueEvents;
  readonly #writer: BatchWriter = new BatchWriter();
  #waiting: Waiting[] = [];
  #relocations: QueuedRelocation[] = [];
  #isRunning = false;
  #endedSegment: Segment | undefined;
  readonly #idlers: (() => void)[] = [];
  #failure: { readonly cause: unknown } | undefined;

  constructor(env: Env, segments: Segments, index: LogIndex, events: QueueEvents) {
    this.#env = env;
    this.#segments = segments;
    this.#index = index;
    this.#events = events;
  }

  /** The error with which every call rejects after the log has failed; undefined until then. */
  get failure(): Error | undefined {
    return this.#failure && storeFailed(this.#failure.cause);
  }

  /**
   * Appends the frames. The promises resolve in the order of the calls, once the frames are durable.
   */
  add(frames: readonly FrameFields[], isAppend: boolean): Promise<void> {
    const bytes = sizeOf(frames);
    return new Promise((resolve, reject) => {
      this.#waiting = appended(this.#waiting, { frames, bytes, isAppend, resolve, reject });
      this.counts.waitingBytes += bytes;
      if (isAppend) this.counts.waitingAppends++;
      this.#start();
    });
  }

  /**
   * Allocates space for this many bytes in addition to the waiting appends; returns undefined if there
   * is enough.
   */
  reserve(bytes: number): Promise<void> | undefined {
    const { end, allocated } = this.#segments.active;
    const free = allocated - end - frameHeaderBytes - this.#segments.reservedBytes;
    const needed = this.counts.waitingBytes + bytes;
    return needed <= free ? undefined : this.#segments.prepareFor(needed);
  }

  /**
   * Rewrites records at the end of the log, unless they have been truncated or replaced in the meantime.
   */
  relocate(records: readonly Relocation[]): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#relocations.push({ records, resolve, reject });
      this.#start();
    });
  }

  /** Makes the next batch begin a new segment. */
  endSegment(): void {
    this.#endedSegment = this.#segments.active;
  }

  /** Waits until the queue is empty. */
  async drained(): Promise<void> {
    while (this.#isRunning) await new Promise<void>((resolve) => this.#idlers.push(resolve));
  }

  #start(): void {
    if (!this.#isRunning) this.#continue();
  }

  #continue(): void {
    this.#isRunning = this.#waiting.length > 0 || this.#relocations.length > 0;
    // More appends may follow in the same turn of the event loop.
    if (this.#isRunning) return this.#env.timers.defer(this.#commitOne);
    this.#events.idle();
    while (this.#idlers.length > 0) this.#idlers.shift()!();
  }

  readonly #commitOne = (): void => {
    // Relocated records go first, because their locations are valid only until this batch is applied.
    const relocated = this.#relocations.splice(0, 1);
    const frames = relocated.length === 0 ? [] : this.#stillLive(relocated[0]!.records);
    const movedCount = frames.length;
    const { batch, rolls } = this.#take(sizeOf(frames));
    for (const waiting of batch) for (const frame of waiting.frames) frames.push(frame);
    const done = (): void => {
      this.counts.relocatedRecords += movedCount;
      for (const { resolve } of relocated) resolve();
      for (const waiting of batch) this.#acknowledge(waiting);
      this.#events.committed();
      this.#continue();
    };
    const failed = (error: unknown): void => {
      this.#fail(relocated, batch, error);
      this.#continue();
    };
    if (frames.length === 0) done();
    else if (!rolls) this.#write(this.#segments.active, frames, done, failed);
    else this.#roll(sizeOf(frames)).then((next) => this.#write(next, frames, done, failed), failed);
  };

  #stillLive(records: readonly Relocation[]): FrameFields[] {
    const isThere = ({ frame, segment, offset }: Relocation): boolean =>
      this.#index.isAt(frame.group, frame.index, segment, offset);
    return records.filter(isThere).map(({ frame }) => frame);
  }

  /**
   * Selects the appends that fit into the active segment together with the relocated records. If not even
   * the first one fits, the batch goes into a new segment.
   */
  #take(movedBytes: number): { readonly batch: Waiting[]; readonly rolls: boolean } {
    const { end, allocated } = this.#segments.active;
    const free = allocated - end - frameHeaderBytes - movedBytes;
    const freeForRecords = free - this.#segments.reservedBytes;
    const room = (waiting: Waiting): number => (waiting.isAppend ? freeForRecords : free);
    const first = this.#waiting[0];
    const rolls =
      this.#endedSegment === this.#segments.active ||
      (movedBytes > 0 && freeForRecords < 0) ||
      (first !== undefined && first.bytes > room(first));
    let count = 0;
    for (let bytes = 0; count < this.#waiting.length; count++) {
      const waiting = this.#waiting[count]!;
      bytes += waiting.bytes;
      if (bytes > (rolls ? batchBytesMax : Math.min(room(waiting), batchBytesMax)) && count > 0)
        break;
    }
    return { batch: this.#waiting.splice(0, count), rolls };
  }

  #write(
    segment: Segment,
    frames: readonly FrameFields[],
    done: () => void,
    failed: (error: unknown) => void,
  ): void {
    const all = segment.isEmpty ? [...this.#rolledFrame(segment), ...frames] : frames;
    const bytes = this.#writer.encode(all, sizeOf(all), segment);
    segment.file.writeDurably(segment.end, bytes).then(
      () => {
        this.counts.syncs++;
        this.counts.writtenBytes += bytes.length;
        for (const frame of all) this.#apply(frame, segment);
        this.#segments.prepare();
        done();
      },
      (error: unknown) => {
        if (!hasCode(error, 'DISK_FULL')) return failed(error);
        truncateFailedWrite(segment).then(
          () => failed(error),
          (cause: unknown) => failed(new FatalFailure(cause)),
        );
      },
    );
  }

  async #roll(bytes: number): Promise<Segment> {
    const segment = await this.#segments.roll(bytes + frameHeaderBytes);
    this.counts.writtenBytes += headerBlockBytes;
    return segment;
  }

  #rolledFrame(segment: Segment): FrameFields[] {
    const before = this.#segments.all.findLast((other) => other !== segment && !other.isEmpty);
    if (before === undefined) return [];
    const { number: group, end: index } = before;
    return [{ type: frameType.rolled, group, index, term: 0, kind: 0, payload: emptyBytes }];
  }

  #apply(frame: FrameFields, segment: Segment): void {
    const bytes = frameBytes(frame.payload.length);
    const place = { segment: segment.number, offset: segment.end, bytes };
    this.#index.apply(frame, place);
    segment.end += bytes;
  }

  #acknowledge(waiting: Waiting): void {
    this.#forget(waiting);
    if (waiting.isAppend) {
      this.counts.appends++;
      this.counts.records += waiting.frames.length;
    }
    waiting.resolve();
  }

  #fail(relocated: readonly QueuedRelocation[], batch: readonly Waiting[], error: unknown): void {
    const all = [...batch, ...this.#waiting];
    if (!hasCode(error, 'DISK_FULL')) {
      this.#failure = { cause: error instanceof FatalFailure ? error.cause : error };
      for (const { reject } of [...relocated, ...this.#relocations.splice(0)]) reject(this.failure);
      this.#lose(all, [], this.failure);
    } else if (relocated.length > 0) {
      // The appends may fit without the relocated records, so retry them on their own.
      for (const { reject } of relocated) reject(error);
      this.#waiting = all;
    } else {
      this.#refuse(batch, all, error);
    }
  }

  /**
   * Fails all waiting appends when the disk is full, because writing a later append of the same group would
   * leave a gap. Truncations stay queued, because they fit into the reserved space and will free more space.
   */
  #refuse(batch: readonly Waiting[], all: readonly Waiting[], error: unknown): void {
    const hasAppends = batch.some(({ isAppend }) => isAppend);
    const stays = ({ isAppend }: Waiting): boolean => hasAppends && !isAppend;
    this.#lose(
      all.filter((waiting) => !stays(waiting)),
      all.filter(stays),
      error,
    );
  }

  #lose(lost: readonly Waiting[], waiting: readonly Waiting[], reason: unknown): void {
    this.#waiting = [...waiting];
    for (const entry of lost) {
      this.#forget(entry);
      entry.reject(reason);
    }
    this.#events.lost(
      lost.flatMap(({ frames }) => frames),
      waiting.flatMap(({ frames }) => frames),
    );
  }

  #forget(waiting: Waiting): void {
    this.counts.waitingBytes -= waiting.bytes;
    if (waiting.isAppend) this.counts.waitingAppends--;
  }
}

/** An error that stops the log, because the content of its end is unknown. */
class FatalFailure extends Error {
  constructor(cause: unknown) {
    super('the log failed', { cause });
  }
}

/**
 * Truncates the remains of a failed write, so that they are never read. The segment then counts as full.
 */
async function truncateFailedWrite(segment: Segment): Promise<void> {
  await segment.file.truncate(segment.end);
  await segment.file.datasync();
  segment.allocated = segment.end;
}

function storeFailed(cause: unknown): Error {
  return themisError('STORE_FAILED', {
    message: 'the log stopped after a failed write or sync; it must be opened again',
    cause,
  });
}

function sizeOf(frames: readonly FrameFields[]): number {
  let bytes = 0;
  for (const { payload } of frames) bytes += frameBytes(payload.length);
  return bytes;
}
