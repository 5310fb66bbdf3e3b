import { describeRun } from '@themisdb/kv';
import {
  type Env,
  equalBytes,
  hasCode,
  prefetch,
  type TimerHandle,
  utf8Encode,
  TimeSlice,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { ConfState, Snapshot } from '@themisdb/raft';
import type { HeldState, StateMachine } from '@themisdb/storage';
import type { SnapshotRequest } from '../contract/contract.ts';
import { decodeMembership } from '../log/membership.ts';
import { encodeChunk, encodeEnd, encodeHead } from './snapshot-chunks.ts';

export interface OutgoingOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'log'>;
  readonly machine: StateMachine;
  /** The membership to report until the store has one. */
  readonly confState: ConfState;
  readonly bytesPerSecond: number;
  readonly chunkBytes: number | undefined;
  /** A snapshot is released when no peer has read from it for this long. */
  readonly idleMs: number;
}

interface PinnedSnapshot {
  readonly id: string;
  readonly state: HeldState;
  readonly snapshot: Snapshot;
  readers: number;
  timer: TimerHandle | undefined;
}

/**
 * Snapshots that this replica pins for peers to fetch. The core gets the metadata immediately. The data
 * is streamed from the pinned state on request, at a limited rate. An interrupted peer can resume
 * after its last file for as long as the snapshot is pinned.
 */
export class OutgoingSnapshots {
  readonly #options: OutgoingOptions;
  readonly #held = new Map<string, PinnedSnapshot>();
  #latest: PinnedSnapshot | undefined;

  constructor(options: OutgoingOptions) {
    this.#options = options;
  }

  /**
   * Returns a snapshot to send to a peer. The latest snapshot is reused if the retained log, which starts at
   * `firstIndex`, continues it without a gap. The membership must also be unchanged, because a replica
   * rejects a snapshot that does not list it. Otherwise a new snapshot is taken.
   */
  snapshot(firstIndex: number): Snapshot {
    const latest = this.#latest;
    if (latest !== undefined && latest.snapshot.metadata.index >= firstIndex - 1) {
      const { membership } = this.#options.machine;
      if (isSame(latest.state.membership, membership)) return latest.snapshot;
    }
    const { machine } = this.#options;
    const state = machine.hold();
    const { index, term } = state.applied;
    const confState =
      state.membership === undefined
        ? this.#options.confState
        : decodeMembership(state.membership).confState;
    const id = `${index}-${term}-${this.#options.env.random.u32().toString(36)}`;
    const snapshot = { metadata: { index, term, confState }, data: utf8Encode(id) };
    const held: PinnedSnapshot = { id, state, snapshot, readers: 0, timer: undefined };
    this.#held.set(id, held);
    this.#latest = held;
    this.#armIdleTimer(held);
    return snapshot;
  }

  /**
   * Streams a pinned snapshot, or the current state if `id` is absent.
   * @throws SNAPSHOT_GONE if it was released.
   */
  async *serve(
    { id, after }: Omit<SnapshotRequest, 'shard'>,
    signal: AbortSignal,
  ): AsyncIterable<Uint8Array> {
    if (id === undefined) this.snapshot(this.#options.machine.applied.index + 1);
    const held = id === undefined ? this.#latest : this.#held.get(id);
    if (held === undefined) throw gone(id);
    held.readers++;
    held.timer?.cancel();
    try {
      yield encodeHead({ id: held.id, ...held.snapshot.metadata });
      let count = 0;
      this.#mustHold(held);
      const { clock } = this.#options.env;
      let sinceMs = clock.monotonicMs();
      for await (const chunk of prefetch(held.state.runs(after, this.#options.chunkBytes))) {
        signal.throwIfAborted();
        this.#mustHold(held);
        count += describeRun(chunk.file).entries;
        const bytes = encodeChunk(chunk);
        yield bytes;
        await this.#pause(bytes.length, clock.monotonicMs() - sinceMs, signal);
        sinceMs = clock.monotonicMs();
      }
      this.#mustHold(held);
      yield encodeEnd(count);
    } catch (error) {
      // A repair does not reach the pinned state, so the peer needs a new one.
      if (hasCode(error, 'DATA_CORRUPT')) this.#drop(held);
      throw error;
    } finally {
      held.readers--;
      this.#armIdleTimer(held);
    }
  }

  /** Whether a peer is currently reading the snapshot at `index`. */
  isRead(index: number): boolean {
    for (const { snapshot, readers } of this.#held.values())
      if (snapshot.metadata.index === index && readers > 0) return true;
    return false;
  }

  close(): void {
    for (const held of Array.from(this.#held.values())) this.#drop(held);
  }

  /**
   * Pauses after a chunk to stay within the rate limit. The time spent reading and sending the chunk is
   * deducted.
   */
  #pause(bytes: number, tookMs: number, signal: AbortSignal): Promise<void> {
    const { env, bytesPerSecond } = this.#options;
    const pauseMs = (1000 * bytes) / bytesPerSecond - tookMs;
    return pauseMs > 0 ? env.timers.sleep(pauseMs, signal) : TimeSlice.urgent(env).pause();
  }

  /** Throws if the snapshot has been released, for example because the replica closed. */
  #mustHold({ id }: PinnedSnapshot): void {
    if (!this.#held.has(id)) throw gone(id);
  }

  #armIdleTimer(held: PinnedSnapshot): void {
    if (!this.#held.has(held.id)) return;
    const { env, idleMs } = this.#options;
    held.timer?.cancel();
    held.timer = env.timers.after(idleMs, () => {
      if (held.readers === 0) this.#drop(held);
    });
  }

  #drop(held: PinnedSnapshot): void {
    held.timer?.cancel();
    if (!this.#held.delete(held.id)) return;
    if (this.#latest === held) this.#latest = undefined;
    held.state.release();
  }
}

function gone(id: string | undefined): Error {
  return themisError('SNAPSHOT_GONE', { message: `snapshot ${id} is not held here` });
}

function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === b || (a !== undefined && b !== undefined && equalBytes(a, b));
}
