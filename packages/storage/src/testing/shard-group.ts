import { hasCode, type Env } from '@themisdb/base';
import { makeMemoryEngine, type KvEngine } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { equalArcs } from '@themisdb/sharding';
import type { SimEnv } from '@themisdb/testing';
import type { CommandLog, LogEntry, Proposed, StateMachine } from '../contract/command-log.ts';
import { notLeading } from '../contract/errors.ts';
import { openMachine } from '../open.ts';
import type { ReadRequest, ReadResult, Shard } from '../participant/shard.ts';
import type { ShardStore } from '../store.ts';

/** The calls that need a leadership check, because their response must be current. */
const leadershipCheckedCalls: readonly (keyof Shard)[] = [
  'latest',
  'validate',
  'outcome',
  'commitPrepared',
];

/** Delivers a call to a replica, or drops it. */
export type ReplicaTransport = (name: keyof Shard, run: () => Promise<unknown>) => Promise<unknown>;

/**
 * A shard with a replica on each of several nodes. Its log is an in-memory list that behaves like a replicated log:
 * `elect` changes the leader and keeps some of the uncommitted entries. The old leader learns of the election later.
 */
export class ShardGroup {
  readonly id: number;
  readonly env: SimEnv;
  readonly replicas: ShardReplica[] = [];
  #entries: LogEntry[] = [];
  #committed = 0;
  #term = 1;
  #leader: ShardReplica | undefined;
  /** Called when the leader has appended entries, which are not committed yet. */
  onAppend: (() => void) | undefined;

  private constructor(env: SimEnv, id: number) {
    this.env = env;
    this.id = id;
  }

  /** The first replica leads. `engines` lets the shards of each node share an engine, as on a real node. */
  static async open(
    env: SimEnv,
    id: number,
    nodes: number,
    shards = 1,
    engines: readonly KvEngine[] = [],
  ): Promise<ShardGroup> {
    const group = new ShardGroup(env, id);
    for (let node = 0; node < nodes; node++) {
      const options = {
        env,
        engine: engines[node] ?? makeMemoryEngine(),
        shard: id,
        initialRanges: equalArcs(shards).rangesOf(id),
      };
      const { store, machine } = await openMachine(options);
      group.replicas.push(new ShardReplica(group, store, machine));
    }
    await group.elect(0);
    return group;
  }

  isLedBy(replica: ShardReplica, term: number): boolean {
    return this.#leader === replica && this.#term === term;
  }

  /** @param keeps How many of the uncommitted entries the new leader has. Default: a random number. */
  async elect(node: number, keeps?: 'all' | 'none'): Promise<void> {
    const { prng, timers } = this.env;
    const old = this.#leader;
    const next = this.replicas[node]!;
    this.#leader = undefined;
    const term = ++this.#term;
    const committedIndex = this.#committed;
    if (keeps === 'none') this.#entries.length = committedIndex;
    if (keeps === undefined)
      this.#entries.length = prng.between(committedIndex, this.#entries.length);
    const hears = timers
      .sleep(old === next ? 0 : prng.float() * 50)
      .then(() => old?.follow({ leader: node, committedIndex }));
    if (old === next) await hears;
    await timers.sleep(prng.float() * 20);
    this.#entries.push({ index: this.#entries.length + 1, term, data: undefined });
    this.#committed = this.#entries.length;
    this.#tellAll();
    while (next.machine.applied.index < this.#committed) await timers.sleep(1);
    this.#leader = next;
    next.lead(term, this.#committed + 1);
    // A deposed leader learns of its successor before it can lead again.
    await hears;
  }

  append(from: ShardReplica, entries: readonly LogEntry[]): void {
    const { term, index } = entries.at(-1)!;
    if (!this.isLedBy(from, term)) return;
    this.#entries.push(...entries);
    const { timers, prng } = this.env;
    timers.after(0.2 + prng.float(), () => {
      if (this.#entries[index - 1]?.term !== term || index <= this.#committed) return;
      this.#committed = index;
      this.#tellAll();
    });
    this.onAppend?.();
  }

  committedAfter(index: number): readonly LogEntry[] {
    return this.#entries.slice(index, this.#committed);
  }

  /** Returns the shard as another node sees it. Calls go to a replica that believes that it is the leader. */
  reach(carry: ReplicaTransport): Shard {
    const call = async (name: keyof Shard, given: readonly unknown[]): Promise<unknown> => {
      for (;;) {
        const leaders = this.replicas.filter(({ term }) => term !== undefined);
        try {
          if (leaders.length === 0) throw notLeading(undefined);
          const leader = this.env.prng.pick(leaders);
          return await carry(name, () => leader.call(name, given));
        } catch (error) {
          if (!hasCode(error, 'NOT_LEADER')) throw error;
          await this.env.timers.sleep(5);
        }
      }
    };
    return new Proxy({ id: this.id } as Shard, {
      get: (target, name: keyof Shard) =>
        name === 'id' || name === 'outage' || name === 'isLocal' || name === 'tryPin'
          ? target[name]
          : (...given: readonly unknown[]) => call(name, given),
    });
  }

  #tellAll(): void {
    for (const replica of this.replicas) void replica.catchUp();
  }
}

export class ShardReplica implements CommandLog {
  readonly store: ShardStore;
  readonly machine: StateMachine;
  readonly #group: ShardGroup;
  readonly #env: Env;
  #isApplying = false;
  /** The term in which this replica believes that it is the leader. */
  term: number | undefined;
  nextIndex = 1;

  constructor(group: ShardGroup, store: ShardStore, machine: StateMachine) {
    this.#group = group;
    this.#env = group.env;
    this.store = store;
    this.machine = machine;
    machine.attach(this);
  }

  lead(term: number, nextIndex: number): void {
    this.term = term;
    this.nextIndex = nextIndex;
    void this.machine.lead(term);
  }

  follow(state: Parameters<StateMachine['follow']>[0]): void {
    this.term = undefined;
    this.machine.follow(state);
    void this.catchUp();
  }

  async call(name: keyof Shard, given: readonly unknown[]): Promise<unknown> {
    const { term } = this;
    if (term === undefined) throw notLeading(undefined);
    if (name === 'read') return this.#read(term, given[0] as ReadRequest);
    const { participant } = this.store;
    const member = (participant as Shard)[name] as (...given: unknown[]) => Promise<unknown>;
    const result = await member.call(participant, ...given);
    if (leadershipCheckedCalls.includes(name))
      await this.#checkLeadership(term, notLeading(undefined));
    return result;
  }

  async #read(term: number, request: ReadRequest): Promise<ReadResult> {
    if (request.freshness !== undefined) await this.#checkLeadership(term, notLeading(undefined));
    const lost = themisError('WRITE_CONFLICT', { message: 'the leader has changed' });
    const confirm =
      request.freshness === undefined ? () => this.#checkLeadership(term, lost) : undefined;
    return this.store.participant.read(request, confirm);
  }

  async #checkLeadership(term: number, otherwise: Error): Promise<void> {
    await this.#env.timers.sleep(this.#env.random.float());
    if (!this.#group.isLedBy(this, term)) throw otherwise;
  }

  /** Applies the committed entries. A deposed leader receives none until it learns of its successor. */
  async catchUp(): Promise<void> {
    if (this.#isApplying) return;
    this.#isApplying = true;
    for (;;) {
      await this.#env.timers.sleep(this.#env.random.float());
      const isOutdated = this.term !== undefined && !this.#group.isLedBy(this, this.term);
      const entries = isOutdated ? [] : this.#group.committedAfter(this.machine.applied.index);
      if (entries.length === 0) break;
      await this.machine.apply(entries);
    }
    this.#isApplying = false;
  }

  propose(datas: readonly Uint8Array[]): Proposed {
    const term = this.term!;
    const entries = datas.map((data) => ({ index: this.nextIndex++, term, data }));
    this.#group.append(this, entries);
    return { type: 'taken', term };
  }

  schedule(propose: () => void): void {
    this.#env.timers.after(this.#env.random.float() / 2, propose);
  }

  reserve(): undefined {
    return undefined;
  }

  failed(cause: unknown): void {
    throw cause;
  }

  release(): Promise<void> {
    return Promise.resolve();
  }
}
