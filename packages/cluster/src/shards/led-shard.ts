import type { DecideOptions, ShardSnapshot, Outcome, Shard, Timestamp } from '@themisdb/storage';
import type { ReadOptions } from '@themisdb/replication';
import type { Leadership } from '../leadership/leadership.ts';

/**
 * This node's replica of a shard as its leader: proves to lead where the store alone cannot know. A commit proves
 * it by itself; what a deposed leader says about the past may be outdated.
 */
export class LedShard implements Shard {
  /** Reads and commits that concerned this shard in particular. Moments of all shards are not counted. */
  requests = 0;
  readonly #shard: Shard;
  readonly #leadership: Leadership;
  readonly #options: ReadOptions;

  constructor(shard: Shard, leadership: Leadership, options: ReadOptions) {
    this.#shard = shard;
    this.#leadership = leadership;
    this.#options = options;
  }

  get id(): number {
    return this.#shard.id;
  }

  latest(): Promise<Timestamp> {
    return this.#withLeadershipCheck(() => this.#shard.latest());
  }

  outcome(id: string): Promise<Outcome> {
    return this.#withLeadershipCheck(() => this.#shard.outcome(id));
  }

  async open(readTimestamp: Timestamp): Promise<ShardSnapshot> {
    await this.#begin();
    return this.#shard.open(readTimestamp);
  }

  async openNow(readTimestamp?: Timestamp): Promise<ShardSnapshot | undefined> {
    const term = await this.#begin();
    if (readTimestamp === undefined) this.requests++;
    const state = await this.#shard.openNow(readTimestamp);
    try {
      await this.#confirm(term);
      return state;
    } catch (error) {
      state?.release();
      throw error;
    }
  }

  async changed(after: Timestamp): Promise<Timestamp> {
    await this.#begin();
    return this.#shard.changed(after);
  }

  async commit(writeSet: Uint8Array): Promise<Timestamp> {
    await this.#begin();
    this.requests++;
    return this.#shard.commit(writeSet);
  }

  async expect(): Promise<string> {
    await this.#begin();
    return this.#shard.expect();
  }

  async prepare(id: string, primaryShard: number, writeSet: Uint8Array): Promise<Timestamp> {
    await this.#begin();
    this.requests++;
    return this.#shard.prepare(id, primaryShard, writeSet);
  }

  decide(id: string, writeSet: Uint8Array, decision: DecideOptions): Promise<Timestamp> {
    this.requests++;
    return this.#shard.decide(id, writeSet, decision);
  }

  /** A later leader may have what this one does not find. */
  async commitPrepared(id: string, version: Timestamp): Promise<boolean> {
    const term = await this.#begin();
    const wasThere = await this.#shard.commitPrepared(id, version);
    if (!wasThere) await this.#confirm(term);
    return wasThere;
  }

  async abort(id: string): Promise<void> {
    await this.#begin();
    await this.#shard.abort(id);
  }

  async forget(ids: readonly string[]): Promise<void> {
    await this.#begin();
    await this.#shard.forget(ids);
  }

  async #withLeadershipCheck<Result>(ask: () => Promise<Result>): Promise<Result> {
    const term = await this.#begin();
    const result = await ask();
    await this.#confirm(term);
    return result;
  }

  #begin(): Promise<number> {
    if (!this.#leadership.isLeading) throw this.#leadership.notLeader();
    return this.#leadership.begin(this.#options);
  }

  #confirm(term: number): Promise<void> {
    return this.#leadership.confirm(term, this.#options);
  }
}
