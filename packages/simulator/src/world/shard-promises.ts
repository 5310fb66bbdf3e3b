import {
  preparedOn,
  type OpenState,
  type Shard,
  type Store,
  type Timestamp,
} from '@themisdb/storage';
import { overriding } from './shard-calls.ts';
import type { Violations } from './violation.ts';

/** The highest timestamps that any node has got from a shard. */
interface Answered {
  stamp: Timestamp;
  moment: Timestamp;
}

/**
 * Checks the promises of shards at every call that any node makes. A broken one is seen at once here, whereas the
 * histories of clients show it only if a second accident follows.
 */
export class ShardPromises {
  readonly #violations: Violations;
  readonly #newestStore: (shard: number) => Store | undefined;
  readonly #answered = new Map<number, Answered>();
  readonly #outcomes = new Map<string, Timestamp | 'aborted'>();
  readonly #forgotten = new Set<string>();

  /** `newestStore` gives a replica that has applied all that is committed, if there is one. */
  constructor(violations: Violations, newestStore: (shard: number) => Store | undefined) {
    this.#violations = violations;
    this.#newestStore = newestStore;
  }

  watch(shard: Shard): Shard {
    const answered = this.#answered.get(shard.id) ?? { stamp: 0n, moment: 0n };
    this.#answered.set(shard.id, answered);
    return overriding(shard, {
      open: async (moment) => noteRead(answered, moment, await shard.open(moment)),
      openNow: async (moment) => {
        const { stamp } = answered;
        const state = await shard.openNow(moment);
        if (state === undefined) return undefined;
        this.#mustBeAbove(state.timestamp + 1n, stamp, 'no read is stale');
        return noteRead(answered, moment ?? 0n, state);
      },
      commit: (part) => this.#stamped(answered, () => shard.commit(part)),
      prepare: (...given) => this.#stamped(answered, () => shard.prepare(...given)),
      decide: async (id, part, decision) => {
        const version = await this.#stamped(answered, () => shard.decide(id, part, decision));
        for (const stamp of decision.after)
          this.#mustBeAbove(version, stamp, 'a decision follows its parts');
        this.#noteOutcome(id, version);
        return version;
      },
      finish: async (id, version) => {
        this.#noteOutcome(id, version);
        const wasThere = await shard.finish(id, version);
        const store = this.#newestStore(shard.id);
        const isOver = store === undefined || !preparedOn(store).includes(id);
        this.#violations.check(
          isOver,
          'a confirmed part has ended',
          () => `${id} on shard ${shard.id}`,
        );
        return wasThere;
      },
      abort: (id) => {
        // A late abort is harmless once all parts have ended: the decision is forgotten then.
        if (!this.#forgotten.has(id)) this.#noteOutcome(id, 'aborted');
        return shard.abort(id);
      },
      outcome: async (id) => {
        const outcome = await shard.outcome(id);
        if (outcome.type === 'committed') this.#noteOutcome(id, outcome.version);
        if (outcome.type === 'aborted' && !this.#forgotten.has(id))
          this.#noteOutcome(id, 'aborted');
        return outcome;
      },
      forget: (ids) => {
        for (const id of ids) this.#forgotten.add(id);
        return shard.forget(ids);
      },
    });
  }

  async #stamped(answered: Answered, write: () => Promise<Timestamp>): Promise<Timestamp> {
    const before = { ...answered };
    const stamp = await write();
    this.#mustBeAbove(stamp, before.stamp, 'stamps rise');
    this.#mustBeAbove(stamp, before.moment, 'what was read never changes');
    if (stamp > answered.stamp) answered.stamp = stamp;
    return stamp;
  }

  #mustBeAbove(later: Timestamp, earlier: Timestamp, invariant: string): void {
    this.#violations.check(later > earlier, invariant, () => `${later} came after ${earlier}`);
  }

  #noteOutcome(id: string, outcome: Timestamp | 'aborted'): void {
    const known = this.#outcomes.get(id) ?? outcome;
    this.#outcomes.set(id, known);
    this.#violations.check(
      known === outcome,
      'a transaction has one outcome',
      () => `${id}: ${known}, then ${outcome}`,
    );
  }
}

function noteRead(answered: Answered, moment: Timestamp, state: OpenState): OpenState {
  if (moment > answered.moment) answered.moment = moment;
  return state;
}
