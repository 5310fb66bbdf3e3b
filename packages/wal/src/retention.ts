import { hasCode, type Log } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Relocation, CommitQueue } from './commit-queue.ts';
import { frameType } from './format.ts';
import type { LogIndex } from './log-index.ts';
import { scanFrames } from './scan.ts';
import type { Segment } from './segment.ts';
import type { Segments } from './segments.ts';

// The most bytes moved in one batch, so that appends do not wait long for it.
const relocatedBytesMax: number = 1024 * 1024;

/**
 * Removes old segments that have no live records. If less than half of the data in the closed segments is
 * live, the live records of the oldest segment are relocated to the end of the log, so that the segment can
 * be removed too. The log thus stays below twice its live size, plus the active and the spare segment. For
 * each byte that is relocated, at least one byte is freed.
 */
export class Retention {
  readonly #segments: Segments;
  readonly #index: LogIndex;
  readonly #queue: CommitQueue;
  readonly #log: Log;
  #running: Promise<void> | undefined;
  #stopped = false;
  /**
   * A summary of the log at the last check. While the summary is unchanged, no segment can have become
   * removable.
   */
  #seen = '';

  constructor(segments: Segments, index: LogIndex, queue: CommitQueue, log: Log) {
    this.#segments = segments;
    this.#index = index;
    this.#queue = queue;
    this.#log = log;
  }

  /** Starts a round, unless one is running or there is nothing to do. */
  start(): void {
    if (this.#running !== undefined || this.#stopped) return;
    const state = `${this.#index.freedBytes} ${this.#segments.active.number}`;
    if (state === this.#seen) return;
    this.#seen = state;
    if (this.#next() !== undefined) this.#running = this.#run();
  }

  /** Removes the closed segments up to this number, however much of them is live. */
  async removeUpTo(number: number): Promise<void> {
    while (this.#running !== undefined) await this.#running;
    const remove = async (): Promise<void> => {
      for (let oldest; (oldest = this.#segments.all[0]!).number <= number;) {
        if (this.#stopped) throw themisError('SHUTTING_DOWN', { message: 'the log is closing' });
        await (this.#index.liveBytes(oldest.number) === 0
          ? this.#remove(oldest)
          : this.#relocate(oldest));
      }
    };
    const removing = remove().finally(() => (this.#running = undefined));
    this.#running = removing.catch(() => undefined);
    await removing;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    try {
      for (let step = this.#next(); step !== undefined && !this.#stopped; step = this.#next()) {
        await step();
      }
    } catch (error) {
      // The next truncation tries again. Nothing is lost by keeping a segment.
      const level = hasCode(error, 'DISK_FULL') ? 'warn' : 'error';
      this.#log.write(level, 'an old log segment could not be removed', { error });
    }
    this.#running = undefined;
  }

  #next(): (() => Promise<void>) | undefined {
    const closed = this.#segments.all.slice(0, -1);
    const oldest = closed[0];
    if (oldest === undefined) return undefined;
    if (this.#index.liveBytes(oldest.number) === 0) return () => this.#remove(oldest);
    let [used, live] = [0, 0];
    for (const segment of closed) {
      used += segment.usedBytes;
      live += this.#index.liveBytes(segment.number);
    }
    return closed.length > 1 && 2 * live < used ? () => this.#relocate(oldest) : undefined;
  }

  async #remove(segment: Segment): Promise<void> {
    await this.#segments.removeOldest();
    this.#index.forgetSegment(segment.number);
  }

  /** Writes the segment's live records again at the end of the log, so that it can be removed. */
  async #relocate(segment: Segment): Promise<void> {
    let found: Relocation[] = [];
    let bytes = 0;
    const flush = async (): Promise<void> => {
      const records = found;
      [found, bytes] = [[], 0];
      await this.#queue.relocate(records);
    };
    const end = await scanFrames(segment, ({ header, offset, payload, bytes: size }) => {
      if (!this.#index.isAt(header.group, header.index, segment.number, offset)) return;
      const frame = { ...header, type: frameType.relocated, payload: payload.slice() };
      found.push({ frame, segment: segment.number, offset });
      bytes += size;
      return bytes < relocatedBytesMax ? undefined : flush();
    });
    if (end !== segment.end) throw segment.corrupt(end, 'damaged record');
    if (found.length > 0) await flush();
  }
}
