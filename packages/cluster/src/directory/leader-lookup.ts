import { failShared } from '@themisdb/base/shared-state';
import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import type { Leadership } from '../leadership/leadership.ts';
import type { ClusterNodes } from '../nodes/cluster-nodes.ts';
import { membersOf, type ShardDirectory } from '../state/shard-directory.ts';

export interface LeaderLookupDeps {
  readonly env: Pick<Env, 'timers'>;
  readonly nodes: Pick<ClusterNodes, 'nodeId' | 'ids' | 'shardsLedBy'>;
}

const retryMs = 100;
/**
 * While a request is waiting for a shard's leader, every nth polling round asks all nodes instead of only the
 * shard's members, because the directory's list of members may be out of date.
 */
const roundsPerBroadcast = 10;
/**
 * Limits polling when no request is waiting for a shard's leader. The shard's members are polled in each of
 * the first n rounds, which is long enough for an election, and after that only in every nth round.
 */
const idleRounds = 30;

/**
 * Finds the leaders of the shards of which this node has no replica. Normally the shard directory or a
 * NOT_LEADER error names the leader. When that hint turns out to be wrong, this class polls the shard's
 * members until one of them reports that it leads. This works even while shard 1 is down. No timer runs
 * while all leaders are known.
 */
export class LeaderLookup {
  readonly #deps: LeaderLookupDeps;
  readonly #shards = new Map<number, Leadership>();
  /** For each shard whose leader is unknown, the polling round in which it became unknown. */
  readonly #unknown = new Map<number, number>();
  /** The nodes with an outstanding poll. They are not polled again until it completes. */
  readonly #asked = new Set<number>();
  #directory: ShardDirectory = {};
  #rounds = 0;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(deps: LeaderLookupDeps) {
    this.#deps = deps;
  }

  track(shard: number, leadership: Leadership): void {
    this.#shards.set(shard, leadership);
    const entry = this.#directory[shard];
    if (entry !== undefined) leadership.memberHints = membersOf(entry);
    leadership.setLeaderHint(entry?.leader);
    const check = (): void => {
      if (leadership.isMember || leadership.leader !== undefined)
        return void this.#unknown.delete(shard);
      if (!this.#unknown.has(shard)) this.#unknown.set(shard, this.#rounds);
      this.#schedule(0);
    };
    leadership.onChange(check);
    check();
  }

  /** Updates the leader hint of each shard whose term has changed in this version of the directory. */
  follow(directory: ShardDirectory): void {
    for (const [shard, leadership] of this.#shards) {
      const entry = directory[shard];
      if (entry !== undefined) leadership.memberHints = membersOf(entry);
      if (entry !== undefined && entry.term !== this.#directory[shard]?.term)
        leadership.setLeaderHint(entry.leader);
    }
    this.#directory = directory;
  }

  /**
   * Starts looking for the new leaders of the shards that a failed node led, before a request needs
   * them.
   */
  forget(node: number): void {
    for (const leadership of this.#shards.values())
      if (!leadership.isMember && leadership.leader === node) leadership.setLeaderHint(undefined);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #schedule(delayMs: number): void {
    if (!this.#isClosed) this.#timer ??= this.#deps.env.timers.after(delayMs, () => this.#round());
  }

  #round(): void {
    const { nodeId } = this.#deps.nodes;
    this.#rounds++;
    const questions = new Map<number, number[]>();
    for (const [shard, since] of this.#unknown) {
      for (const node of this.#sourcesOf(shard, this.#rounds - since)) {
        if (!questions.has(node)) questions.set(node, []);
        questions.get(node)!.push(shard);
      }
    }
    for (const [node, shards] of questions)
      if (node !== nodeId && !this.#asked.has(node)) this.#ask(node, shards).catch(failShared);
    this.#timer = undefined;
    if (this.#unknown.size > 0) this.#schedule(retryMs);
  }

  /**
   * Returns the nodes to poll for a shard in this round. The list is kept short, because a large cluster
   * would be flooded at startup if every node polled all others.
   */
  #sourcesOf(shard: number, age: number): readonly number[] {
    const entry = this.#directory[shard];
    if (this.#shards.get(shard)!.isAwaited)
      return entry === undefined || this.#rounds % roundsPerBroadcast === 0
        ? this.#deps.nodes.ids
        : membersOf(entry);
    const isDue = age < idleRounds || this.#rounds % idleRounds === 0;
    return entry !== undefined && isDue ? membersOf(entry) : [];
  }

  async #ask(node: number, shards: readonly number[]): Promise<void> {
    this.#asked.add(node);
    try {
      const led = new Set(await this.#deps.nodes.shardsLedBy(node, shards));
      for (const shard of shards) if (led.has(shard)) this.#shards.get(shard)!.setLeaderHint(node);
    } catch (error) {
      if (!isThemisError(error)) throw error;
    } finally {
      this.#asked.delete(node);
    }
  }
}
