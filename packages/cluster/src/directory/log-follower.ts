import { failShared } from '@themisdb/base/shared-state';
import { hasCode, isThemisError, Serial, type Env, type TimerHandle } from '@themisdb/base';
import { metadataOf, type MetadataRecords, type Timestamp } from '@themisdb/storage';
import { catalogShardId } from '@themisdb/sharding';
import type { Leadership } from '../leadership/leadership.ts';
import { tryClusterState } from '../state/cluster-state.ts';
import { provesRemoval, recordName, type ShardDirectory } from '../state/shard-directory.ts';
import type { StateCopy } from '../state/state-copy.ts';

export interface LogFollowerDeps {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly shards: ReadonlyMap<number, Leadership>;
  readonly copy: StateCopy;
  readonly onDirectory: (directory: ShardDirectory) => void;
}

const pollMs = 200;
const awaitPollMs = 10;
const awaitMsMax = 500;

/**
 * Applies the cluster state and the shard directory that the manager has committed to shard 1. It reads the
 * local replica, so it needs neither a leader nor an RPC.
 *
 * Invariants:
 * 1. A node accepts a cluster state or a shard directory only if it comes from the log of shard 1.
 * 2. A node deletes one of its replicas only if that log lists the shard's members without the replica, and
 *    the list was written after the replica was added.
 */
export class LogFollower {
  readonly #deps: LogFollowerDeps;
  readonly #first: Leadership;
  readonly #records: MetadataRecords;
  readonly #serial = new Serial();
  #directory: ShardDirectory = {};
  #seenIndex = -1;
  #seenWrite: Timestamp = 0n;
  #problem: string | undefined;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(deps: LogFollowerDeps) {
    this.#deps = deps;
    this.#first = deps.shards.get(catalogShardId)!;
    this.#records = metadataOf(this.#first.replica.store);
    this.#schedule(0);
  }

  get directory(): ShardDirectory {
    return this.#directory;
  }

  /** Applies what the local replica holds now. A failure is logged, and the next call tries again. */
  refresh(): Promise<void> {
    return this.#serial.run(async () => {
      try {
        if (!this.#isClosed) await this.#read();
        this.#problem = undefined;
      } catch (error) {
        if (this.#isClosed || hasCode(error, 'SHUTTING_DOWN', 'STORE_FAILED')) return;
        if (!isThemisError(error)) throw error;
        if (error.message !== this.#problem)
          this.#deps.env.log.write('warn', 'could not apply the cluster state', {
            reason: error.message,
          });
        this.#problem = error.message;
      }
    });
  }

  /** Resolves when this node has applied the given version of the cluster state, or after half a second. */
  async awaitState(version: number): Promise<void> {
    const { env, copy } = this.#deps;
    const endMs = env.clock.monotonicMs() + awaitMsMax;
    const isDue = (): boolean =>
      (copy.state?.version ?? 0) < version &&
      this.#first.isMember &&
      env.clock.monotonicMs() < endMs;
    while (isDue() && !this.#isClosed) {
      const pause = env.timers.sleep(awaitPollMs);
      // Opening new shards can take longer than the caller may wait.
      await Promise.race([pause, this.refresh().catch(failShared)]);
      if (isDue()) await pause;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #schedule(delayMs: number): void {
    if (this.#isClosed) return;
    this.#timer = this.#deps.env.timers.after(delayMs, () => {
      void this.refresh().then(() => this.#schedule(pollMs));
    });
  }

  async #read(): Promise<void> {
    const { replica } = this.#first;
    const { appliedIndex, isMember, replicaId, nextReplica } = replica.status();
    if (appliedIndex === this.#seenIndex) return;
    const lastWrite = await this.#records.lastWrite();
    if (lastWrite !== this.#seenWrite) {
      const state = tryClusterState((await this.#records.get(recordName.state))?.text ?? '');
      if (state !== undefined) await this.#deps.copy.adopt(state);
      const directory = await this.#records.get(recordName.directory);
      if (directory !== undefined) await this.#follow(JSON.parse(directory.text) as ShardDirectory);
    }
    // Shard 1 is deleted last, because it holds the directory.
    if (!isMember && replicaId > 0 && nextReplica > replicaId)
      await replica.discard({ replicaId, nextReplica });
    [this.#seenIndex, this.#seenWrite] = [appliedIndex, lastWrite];
  }

  async #follow(directory: ShardDirectory): Promise<void> {
    this.#directory = directory;
    this.#deps.onDirectory(directory);
    for (const [shard, { localReplica: replica }] of this.#deps.shards) {
      const entry = directory[shard];
      if (shard === catalogShardId || entry === undefined || replica === undefined) continue;
      const { nodeId, replicaId } = replica.status();
      if (provesRemoval(entry, { nodeId, replicaId }))
        await replica.discard({ replicaId, nextReplica: entry.nextReplica });
    }
  }
}
