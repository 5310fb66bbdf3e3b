import type { Clock } from '@themisdb/base';
import { shardName } from '@themisdb/sharding';
import type { Move } from '../placement/next-move.ts';
import type { Survey } from '../placement/survey.ts';
import { nodeChangeOf } from '../state/node-change.ts';

/** The progress of the replicas that are being copied to other nodes. All figures are estimates. */
export interface CopyProgress {
  readonly bytes: number;
  readonly totalBytes: number;
  readonly bytesPerSecond: number;
  readonly leftMs: number | undefined;
}

/** A new replica that has its snapshot normally catches up within seconds. */
const catchUpMsMax = 30_000;
const setupMsMax = 5000;
const observedShareMin = 0.1;

/** Follows a series of replica moves, from the first move until none is left, to report its progress. */
export class ReplicaProgress {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #startMs: number | undefined;
  #finishedBytes = 0;
  /** The first progress that was seen. */
  #first: { readonly share: number; readonly spentMs: number } | undefined;
  /** For each shard whose new replica has installed a snapshot, the time at which that was first observed. */
  readonly #installedMs = new Map<number, number>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Records the moves that are running, and those that have finished since the last call. */
  note(seen: Survey, running: readonly Move[], finished: readonly Move[]): void {
    const nowMs = this.#clock.monotonicMs();
    for (const move of finished) this.#finishedBytes += bytesToCopy(seen, move);
    if (running.length === 0)
      [this.#startMs, this.#first, this.#finishedBytes] = [undefined, undefined, 0];
    else this.#startMs ??= nowMs;
    for (const shard of this.#installedMs.keys())
      if (
        !running.some((move) => move.shard === shard) ||
        finished.some((move) => move.shard === shard)
      )
        this.#installedMs.delete(shard);
    for (const move of running)
      if (hasReplica(seen, move) && !this.#installedMs.has(move.shard))
        this.#installedMs.set(move.shard, nowMs);
  }

  /** Returns undefined if no shard that is large enough to be measured is being copied. */
  of(seen: Survey, remaining: readonly Move[]): CopyProgress | undefined {
    let [bytes, totalBytes] = [this.#finishedBytes, this.#finishedBytes];
    for (const move of remaining) {
      const size = bytesToCopy(seen, move);
      const received = seen.statuses.get(targetOf(move))?.received_shares?.[move.shard];
      totalBytes += size;
      bytes += Math.round(size * (received ?? (hasReplica(seen, move) ? 1 : 0)));
    }
    if (this.#startMs === undefined || totalBytes === this.#finishedBytes) return undefined;
    const spentMs = Math.max(1, this.#clock.monotonicMs() - this.#startMs);
    return {
      bytes,
      totalBytes,
      bytesPerSecond: Math.round((1000 * bytes) / spentMs),
      leftMs: bytes === 0 ? undefined : Math.round(this.#leftMs(bytes / totalBytes, spentMs)),
    };
  }

  /** The changes of membership before the first byte say nothing about the rate. Those after the last take about as long. */
  #leftMs(share: number, spentMs: number): number {
    if (this.#first === undefined || share < this.#first.share) this.#first = { share, spentMs };
    const first = this.#first;
    if (share - first.share < observedShareMin) return (spentMs * (1 - share)) / share;
    const copyMs = (spentMs - first.spentMs) / (share - first.share);
    return (1 - share) * copyMs + Math.min(setupMsMax, Math.max(0, spentMs - share * copyMs));
  }

  /** Explains a running move that cannot finish, because its target is down or slower than the writes. */
  problemOf(seen: Survey, running: readonly Move[]): string | undefined {
    for (const move of running) {
      const [id, name] = [targetOf(move), shardName(move.shard)];
      if (seen.statuses.has(id) && seen.statuses.get(id) === undefined)
        return `node ${id}, which is receiving ${name}, does not respond: start it, or run themisdb node remove ${id}`;
      const behindMs = this.#clock.monotonicMs() - (this.#installedMs.get(move.shard) ?? Infinity);
      if (behindMs > catchUpMsMax)
        return `node ${id} received ${name} ${Math.round(behindMs / 1000)} s ago, but has not caught up with the later writes yet: if this persists, check the disk and the network of that node, or reduce the load`;
    }
    return undefined;
  }
}

/** Returns the node that gains a replica, or 0 if the move only removes one. */
function targetOf({ change }: Move): number {
  return nodeChangeOf(change).comes ?? 0;
}

function bytesToCopy(seen: Survey, move: Move): number {
  return targetOf(move) === 0 ? 0 : (seen.shardBytes.get(move.shard) ?? 0);
}

/** A node lists a shard once it has installed a snapshot that names it as a member. */
function hasReplica({ statuses }: Survey, move: Move): boolean {
  const name = shardName(move.shard);
  return statuses.get(targetOf(move))?.shards.some(({ shard_id }) => shard_id === name) === true;
}
