import {
  runTransaction,
  type Change,
  type ChangeFeed,
  type ResumeToken,
  type Shard,
  type Store,
  type Transaction,
} from '@themisdb/storage';
import { expect, test } from 'vitest';
import { isThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  attempt,
  checkHistory,
  makeWorkplace,
  ShardGroup,
  type Attempt,
} from '@themisdb/storage/testing';
import { makeSimEnv, type SimEnv } from '@themisdb/testing';
import { hasFixedSamples, seedsByEffort } from '@themisdb/testing/effort';
import type { Coordinator } from './coordinator.ts';
import { openOverGroups, type Carry } from './testing/coordinators.ts';
import { checkSettled } from './testing/settled.ts';

// Strategy: clients on two nodes run transactions over three shards, while calls between nodes are delayed,
// lost, repeated and overtake each other, leaders change, ranges of tokens move between the shards, and coordinators
// crash. Then the faults stop. Invariants:
// 1. Committed transactions are serializable in version order, across all shards.
// 2. No two entities ever have the same value of a unique index.
// 3. Every lock is eventually released, and every commit decision is eventually deleted.
// 4. Every replica is internally consistent.
// 5. Each token has one owner, and no shard holds data of a token that it does not own.
// 6. A change feed consumer that switches between nodes receives each transaction once, as a whole, and
//    in the order of versions.
// 7. Query fragments, which scan cached columns, return the same rows as their transaction reads from the engines.

const nodes = 2;
const shards = [1, 2, 3];
const faultyMs = 20_000;

/** These calls are never retried, because the outcome of a lost one is unknown. */
const sentOnce: readonly (keyof Shard)[] = ['commit', 'prepare', 'decide'];
/** These calls reserve a resource for their caller. */
const neverLost: readonly (keyof Shard)[] = ['latest', 'open', 'read'];

/** A node that only coordinates transactions, and reaches the replicas through a faulty network. */
class FaultyNode {
  readonly #env: SimEnv;
  readonly #isFaulty: () => boolean;
  isDead = false;
  died!: () => void;
  readonly death: Promise<void> = new Promise((resolve) => {
    this.died = resolve;
  });
  store!: Coordinator;

  constructor(env: SimEnv, isFaulty: () => boolean) {
    this.#env = env;
    this.#isFaulty = isFaulty;
  }

  static async open(
    env: SimEnv,
    groups: readonly ShardGroup[],
    { node, isFaulty }: { readonly node: number; readonly isFaulty: () => boolean },
  ): Promise<FaultyNode> {
    const coordinator = new FaultyNode(env, isFaulty);
    coordinator.store = await openOverGroups(groups, node, coordinator.#carry);
    coordinator.store.fragments.runner = async function* ({ parts }, id) {
      for (const { transaction } of parts)
        for await (const message of versionsIn(transaction, id as number)) yield { message };
    };
    return coordinator;
  }

  die(): void {
    this.isDead = true;
    this.died();
  }

  readonly #carry: Carry = async ({ name }, run) => {
    const { prng, timers } = this.#env;
    const arrives = (): Promise<unknown> => (this.isDead ? new Promise(() => {}) : run());
    await timers.sleep(prng.float() * 2);
    while (this.#isFaulty() && !neverLost.includes(name) && prng.chance(0.02)) {
      // Simulate the loss of the request or of its response. A lost request may still be delivered much
      // later.
      if (prng.chance(0.7)) this.#later(run);
      await timers.sleep(50);
      if (sentOnce.includes(name)) throw themisError('UNKNOWN_OUTCOME', { message: 'simulated' });
    }
    const result = await arrives();
    await timers.sleep(prng.float() * 2);
    return this.isDead ? new Promise(() => {}) : result;
  };

  #later(run: () => Promise<unknown>): void {
    const { prng, timers } = this.#env;
    timers.after(prng.float() ** 4 * 3000, () => {
      run().catch((error: unknown) => {
        if (!isThemisError(error)) throw error;
      });
    });
  }
}

/** Continues reading the change feed from the consumer's last resume token, on any node. */
class Follower {
  readonly changes: Change[] = [];
  #after: ResumeToken | undefined;

  async read(store: ChangeFeed, limit: number): Promise<boolean> {
    const after = this.#after;
    const { changes, next, hasMore } = await store.readChanges({ after, limit });
    // A node that has died can still finish a read from the snapshots that it had opened.
    if (after !== this.#after) return true;
    this.changes.push(...changes);
    this.#after = next;
    return hasMore;
  }
}

function checkChanges(changes: readonly Change[], attempts: readonly Attempt[]): void {
  const last = new Map<string, bigint>();
  const transactions = new Map<bigint, Change[]>();
  for (const [i, change] of changes.entries()) {
    const { uuid, timestamp, previousVersion, operation } = change;
    expect(timestamp >= (changes[i - 1]?.timestamp ?? 0n), 'versions rise').toBe(true);
    expect(previousVersion, 'no change is missing').toBe(last.get(uuid!));
    if (operation === 'remove') last.delete(uuid!);
    else last.set(uuid!, timestamp);
    transactions.set(timestamp, [...(transactions.get(timestamp) ?? []), change]);
  }
  const marks = new Map<string, bigint>();
  for (const [version, all] of transactions) {
    const own = all.filter(({ collection }) => collection === 'marks');
    expect(own.length, 'a version belongs to one transaction').toBe(1);
    marks.set(own[0]!.document!['_key'] as string, version);
  }
  for (const { name, told, writes } of attempts)
    if (writes.size > 0 && typeof told === 'bigint') expect(marks.get(name), name).toBe(told);
}

async function* versionsIn(transaction: Transaction, id: number): AsyncGenerator<string[], void> {
  for await (const batch of transaction.reader(transaction.catalog.byId(id)!).scan())
    yield batch.map(({ uuid, version }) => `${uuid} ${version}`);
}

async function checkFragments(store: Store): Promise<void> {
  await runTransaction(store, { readOnly: true }, compareFragments);
}

async function compareFragments(transaction: Transaction): Promise<void> {
  await transaction.pin();
  for (const collection of transaction.catalog.collections('default')) {
    const [whole, parts]: [string[], string[]] = [[], []];
    for await (const batch of versionsIn(transaction, collection.id)) whole.push(...batch);
    for (const { rows } of (await transaction.reader(collection).runOnShards(collection.id))!)
      for await (const batch of rows) parts.push(...(batch as { message: string[] }).message);
    expect(parts.sort().join()).toBe(whole.sort().join());
  }
}

interface Outcome {
  readonly committed: number;
  readonly unknown: number;
  /** The number of range move steps that were completed. */
  readonly steps: number;
}

/** Keeps moving ranges between shards until it is told to stop. Each step may fail at any point. */
async function moveRanges(
  env: SimEnv,
  storeNow: () => FaultyNode,
  isOver: () => boolean,
): Promise<number> {
  const { prng, timers } = env;
  let steps = 0;
  while (!isOver()) {
    const { store, death } = storeNow();
    const [from, to] = prng.shuffle([...shards]) as [number, number];
    const [a, b] = [prng.u32(), prng.u32()].sort((x, y) => x - y) as [number, number];
    const range = { start: BigInt(a) << 32n, end: (BigInt(b) << 32n) + 1n };
    const moving = (async (): Promise<void> => {
      for await (const _ of store.moves.moveRange({ from, to, range })) {
        steps++;
        if (isOver()) return;
        await timers.sleep(prng.float() * 20);
      }
    })().catch((error: unknown) => {
      if (!isThemisError(error)) throw error;
    });
    await Promise.race([moving, death]);
    await timers.sleep(prng.float() * 200);
  }
  return steps;
}

async function runFaults(env: SimEnv): Promise<Outcome> {
  const { prng, timers } = env;
  const groups = await Promise.all(
    shards.map((id) => ShardGroup.open(env, id, nodes, shards.length)),
  );
  let endMs = 0;
  const isFaulty = (): boolean => env.clock.monotonicMs() < endMs;
  const open = (node: number): Promise<FaultyNode> =>
    FaultyNode.open(env, groups, { node, isFaulty });
  // The first node initially leads all shards. Its coordinator is opened last, so that it is the one
  // that makes schema changes.
  const coordinators = [await open(1), await open(0)].reverse();
  const workplace = await makeWorkplace(coordinators[0]!.store, true);
  endMs = env.clock.monotonicMs() + faultyMs;

  const attempts: Attempt[] = [];
  const client = async (number: number): Promise<void> => {
    const own = prng.fork();
    for (let i = 0; isFaulty(); i++) {
      const { store, death } = coordinators[number % nodes]!;
      const options = { name: `${number}-${i}`, prng: own, timers, attempts };
      await Promise.race([attempt(store, workplace, options), death]);
    }
  };
  const changeLeaders = async (group: ShardGroup): Promise<void> => {
    while (isFaulty()) {
      await timers.sleep(prng.float() * 3000);
      await group.elect(prng.below(nodes));
    }
  };
  const kill = async (node: number): Promise<void> => {
    while (isFaulty()) {
      await timers.sleep(prng.float() * 8000);
      const old = coordinators[node]!;
      coordinators[node] = await open(node);
      old.die();
    }
  };
  const follower = new Follower();
  const follow = async (): Promise<void> => {
    while (isFaulty()) {
      await timers.sleep(prng.float() * 500);
      const { store, death } = prng.pick(coordinators);
      await Promise.race([follower.read(store, prng.between(1, 30)), death]);
      await Promise.race([checkFragments(store), death]);
    }
  };
  const [steps] = await Promise.all([
    moveRanges(
      env,
      () => coordinators[prng.below(nodes)]!,
      () => !isFaulty(),
    ),
    follow(),
    ...Array.from({ length: 6 }, (_, number) => client(number)),
    ...groups.map(changeLeaders),
    ...coordinators.map((_, node) => kill(node)),
  ]);
  await timers.sleep(15_000);

  const committed = await checkHistory(coordinators[0]!.store, workplace, attempts, true);
  while (await follower.read(prng.pick(coordinators).store, 100));
  checkChanges(follower.changes, attempts);
  await checkSettled(groups, coordinators[0]!.store);
  return { committed, steps, unknown: attempts.filter(({ told }) => told === 'unknown').length };
}

test.each(seedsByEffort(1, 2, 20))(
  'transactions over shards are whole and serializable under faults, seed %i',
  async (seed) => {
    const env = makeSimEnv(seed);
    const { committed, unknown, steps } = await env.run(() => runFaults(env));
    if (!hasFixedSamples) return;
    expect(steps).toBeGreaterThan(20);
    expect(committed).toBeGreaterThan(50);
    expect(unknown).toBeGreaterThan(0);
  },
);
