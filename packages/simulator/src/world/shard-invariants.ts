import { latin1Decode } from '@themisdb/base';
import type { Shard, ShardStore, ShardWriteSet, Timestamp } from '@themisdb/storage';
import { overriding } from './shard-calls.ts';
import type { Violations } from './violation.ts';

/** The highest timestamps that a shard has returned to any node. */
interface ReturnedTimestamps {
  timestamp: Timestamp;
  readTimestamp: Timestamp;
  /** The most recent snapshots: each read timestamp, and the timestamp of the last command that it includes. */
  readonly snapshots: { readonly at: Timestamp; readonly last: Timestamp }[];
}

const snapshotsKept = 50;

/**
 * Checks the guarantees of the shard interface on every call. This detects a violation immediately,
 * whereas client histories reveal it only if a second fault follows.
 */
export class ShardInvariants {
  readonly #violations: Violations;
  readonly #newestStore: (shard: number) => ShardStore | undefined;
  readonly #returned = new Map<number, ReturnedTimestamps>();
  /**
   * The read set of each prepared transaction, by shard and id. An entry is removed when its commit or
   * abort begins.
   */
  readonly #locked = new Map<string, { keys: readonly string[] }>();
  readonly #outcomes = new Map<string, Timestamp | 'aborted'>();

  /** `newestStore` returns a replica's store that has applied all committed entries, if one exists. */
  constructor(violations: Violations, newestStore: (shard: number) => ShardStore | undefined) {
    this.#violations = violations;
    this.#newestStore = newestStore;
  }

  watch(shard: Shard): Shard {
    const returned = this.#returned.get(shard.id) ?? {
      timestamp: 0n,
      readTimestamp: 0n,
      snapshots: [],
    };
    this.#returned.set(shard.id, returned);
    return overriding(shard, {
      open: async (readTimestamp, absent) => {
        const state = await shard.open(readTimestamp, absent);
        noteRead(returned, readTimestamp);
        returned.snapshots.push({ at: readTimestamp, last: state.timestamp });
        returned.snapshots.splice(0, returned.snapshots.length - snapshotsKept);
        return state;
      },
      validate: async (reads) => {
        await shard.validate(reads);
        noteRead(returned, reads.after);
      },
      latest: async () => {
        const { timestamp } = returned;
        const latest = await shard.latest();
        this.#mustBeAbove(latest + 1n, timestamp, 'no read is stale');
        return latest;
      },
      read: async (request) => {
        const { timestamp } = returned;
        const result = await shard.read(request);
        if (request.freshness?.maxLagMs === 0)
          this.#mustBeAbove(result.state.timestamp + 1n, timestamp, 'no read is stale');
        return result;
      },
      commit: (part) =>
        this.#unlocked(part, () => this.#checkedWrite(returned, () => shard.commit(part))),
      prepare: async (id, primary, part) => {
        const lock = { keys: [] as readonly string[] };
        this.#locked.set(`${shard.id} ${id}`, lock);
        const timestamp = await this.#unlocked(part, () =>
          this.#checkedWrite(returned, () => shard.prepare(id, primary, part)),
        );
        lock.keys = part.reads?.keys ?? [];
        return timestamp;
      },
      decide: async (id, decision) => {
        this.#locked.delete(`${shard.id} ${id}`);
        const { own } = decision;

        const decide = (): Promise<Timestamp> => shard.decide(id, decision);
        // If the primary shard has prepared too, the version may be another shard's timestamp. The checks on
        // this shard's own commit timestamps then do not apply.
        const version = await (typeof own === 'bigint'
          ? decide()
          : this.#checkedWrite(returned, decide));
        this.#mustBeAbove(
          version + 1n,
          typeof own === 'bigint' ? own : own.after,
          'a decision follows its parts',
        );
        this.#noteOutcome(id, version);
        return version;
      },
      commitPrepared: async (id, version) => {
        this.#locked.delete(`${shard.id} ${id}`);
        this.#noteOutcome(id, version);
        const wasThere = await shard.commitPrepared(id, version);
        const store = this.#newestStore(shard.id);
        const isOver =
          store === undefined || !store.context.prepared.all.some((each) => each.id === id);
        this.#violations.check(
          isOver,
          'a confirmed part has ended',
          () => `${id} on shard ${shard.id}`,
        );
        return wasThere;
      },
      abort: (id) => {
        this.#locked.delete(`${shard.id} ${id}`);
        this.#noteAbort(id);
        return shard.abort(id);
      },
      outcome: async (id) => {
        const outcome = await shard.outcome(id);
        if (outcome.type === 'committed') this.#noteOutcome(id, outcome.version);
        if (outcome.type === 'aborted') this.#noteAbort(id);
        return outcome;
      },
    });
  }

  /** Checks that a write does not succeed while a prepared transaction has read one of its keys. */
  async #unlocked({ records }: ShardWriteSet, write: () => Promise<Timestamp>): Promise<Timestamp> {
    const written = records.map(({ key }) => latin1Decode(key));
    const holders = [...this.#locked].filter(([, { keys }]) =>
      keys.some((key) => written.includes(key)),
    );
    const timestamp = await write();
    const [name] = holders.find(([each]) => this.#locked.has(each)) ?? [];
    this.#violations.check(name === undefined, 'prepared reads stay locked', () => `by ${name}`);
    return timestamp;
  }

  async #checkedWrite(
    returned: ReturnedTimestamps,
    write: () => Promise<Timestamp>,
  ): Promise<Timestamp> {
    const before = { ...returned };
    const timestamp = await write();
    this.#mustBeAbove(timestamp, before.timestamp, 'timestamps rise');
    this.#mustBeAbove(timestamp, before.readTimestamp, 'what was read never changes');
    this.#violations.check(
      returned.snapshots.every(({ at, last }) => timestamp <= last || timestamp > at),
      'a snapshot has every commit up to its read timestamp',
      () => `a snapshot lacks the commit at ${timestamp}`,
    );
    if (timestamp > returned.timestamp) returned.timestamp = timestamp;
    return timestamp;
  }

  #mustBeAbove(later: Timestamp, earlier: Timestamp, invariant: string): void {
    this.#violations.check(later > earlier, invariant, () => `${later} came after ${earlier}`);
  }

  /**
   * Records an abort. A late abort of a committed transaction is harmless once all participants have
   * applied the commit and the decision is deleted.
   */
  #noteAbort(id: string): void {
    const isPrepared = [...this.#returned.keys()].some((shard) => {
      const store = this.#newestStore(shard);
      return store !== undefined && store.context.prepared.all.some((each) => each.id === id);
    });
    if (isPrepared) this.#noteOutcome(id, 'aborted');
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

function noteRead(returned: ReturnedTimestamps, readTimestamp: Timestamp): void {
  if (readTimestamp > returned.readTimestamp) returned.readTimestamp = readTimestamp;
}
