import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import type { Leadership } from '../leadership/leadership.ts';
import type { ClusterNodes } from '../nodes/cluster-nodes.ts';
import { membersOf, type ShardDirectory } from '../state/shard-directory.ts';

export interface LeaderLookupDeps {
  readonly env: Pick<Env, 'timers'>;
  readonly nodes: Pick<ClusterNodes, 'nodeId' | 'ids' | 'shardsLedBy'>;
}

const retryMs = 100;
/** Every so many rounds all nodes are asked about an awaited shard, because the directory may be out of date. */
const roundsPerBroadcast = 10;
/** A shard that no request waits for is looked up in the rounds of an election, and afterwards only this often. */
const idleRounds = 30;

/**
 * Finds the leaders of the shards of which this node has no replica. The directory and NOT_LEADER errors
 * normally name them. When such a hint has failed, this class asks the shard's members until one of them
 * leads, which also works while shard 1 is down. It has no timer while all leaders are known.
 */
export class LeaderLookup {
  readonly #deps: LeaderLookupDeps;
  readonly #shards = new Map<number, Leadership>();
  /** The shards without a known leader, and the round since which that is so. */
  readonly #unknown = new Map<number, number>();
  /** The nodes that have not responded yet, and are not asked again meanwhile. */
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
    leadership.setLeaderHint(this.#directory[shard]?.leader);
    const check = (): void => {
      if (leadership.isMember || leadership.leader !== undefined)
        return void this.#unknown.delete(shard);
      if (!this.#unknown.has(shard)) this.#unknown.set(shard, this.#rounds);
      this.#schedule(0);
    };
    leadership.onChange(check);
    check();
  }

  /** Takes the leaders that are new in this version of the directory. */
  follow(directory: ShardDirectory): void {
    for (const [shard, leadership] of this.#shards) {
      const entry = directory[shard];
      if (entry !== undefined && entry.term !== this.#directory[shard]?.term)
        leadership.setLeaderHint(entry.leader);
    }
    this.#directory = directory;
  }

  /** Looks for the successors of a node that is down, before a request has to wait for that. */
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
      if (node !== nodeId && !this.#asked.has(node)) void this.#ask(node, shards);
    this.#timer = undefined;
    if (this.#unknown.size > 0) this.#schedule(retryMs);
  }

  /** The nodes to ask in this round. All nodes asking all others would flood a large cluster at its start. */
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
