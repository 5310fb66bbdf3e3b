import { expect, test } from 'vitest';
import { equalArcs, tokensEnd } from '@themisdb/sharding';
import { runTransaction } from '@themisdb/storage';
import { allOf, doc, idOf, ShardGroup, type ReplicaTransport } from '@themisdb/storage/testing';
import { makeSimEnv } from '@themisdb/testing';
import { Coordinator } from '../coordinator.ts';

interface TwoNodes {
  readonly groups: readonly ShardGroup[];
  readonly stores: readonly [Coordinator, Coordinator];
  /** Carries the calls of the first node. */
  carry: ReplicaTransport;
}

/** Two shards on two nodes, of which the first `owners` have tokens. The first node leads. */
async function withTwoNodes(owners: number, body: (nodes: TwoNodes) => Promise<void>) {
  const env = makeSimEnv(3);
  await env.run(async () => {
    const groups = [await ShardGroup.open(env, 1, 2), await ShardGroup.open(env, 2, 2)];
    const open = (node: number, carry: ReplicaTransport): Promise<Coordinator> =>
      Coordinator.open({
        env,
        map: equalArcs(owners),
        shards: new Map(groups.map((group) => [group.id, group.reach(carry)])),
        stores: new Map(groups.map(({ id, replicas }) => [id, replicas[node]!.store])),
        catchUp: () => env.timers.sleep(10),
      });
    const directly: ReplicaTransport = (_, run) => run();
    const first = await open(0, (name, run) => nodes.carry(name, run));
    const nodes: TwoNodes = { groups, stores: [first, await open(1, directly)], carry: directly };
    await body(nodes);
    for (const store of nodes.stores) await store.close();
  });
}

test('a deposed leader cannot give away the id of a collection that its successor has made', () =>
  withTwoNodes(2, async (nodes) => {
    const [old, next] = nodes.stores;
    let overtaken: Promise<unknown> | undefined;
    nodes.carry = async (name, run) => {
      if (name !== 'prepare') return run();
      await (overtaken ??= nodes.groups[0]!.elect(1).then(() =>
        next.createCollection('default', { name: 'acknowledged' }),
      ));
      return run();
    };
    await expect(old.createCollection('default', { name: 'late' })).rejects.toMatchObject({
      code: 'NOT_LEADER',
    });
    await next.refresh();
    expect(next.catalog().collections('default')).toMatchObject([{ name: 'acknowledged' }]);
  }));

test.each([0, 1])(
  'a read of an index conflicts with a write on a shard that owned nothing then; node %i leads',
  (leader) =>
    withTwoNodes(1, async ({ groups, stores: [store] }) => {
      const seats = await store.createCollection('default', { name: 'seats' });
      const byRow = await store.createIndex(seats, { type: 'persistent', fields: ['row'] });
      // The token of the first uuid stays on shard 1, and that of the second moves.
      const [staying, moving] = [
        '550e8400-e29b-41d4-a716-446655440000',
        '550e8400-e29b-41d4-a716-446655440001',
      ];
      const reader = store.begin();
      expect(await allOf(reader.scanIndex(seats, byRow, { equal: [7] }))).toEqual([]);
      await reader.insert(seats, doc({ _key: staying, row: 7 }));
      // The other replica remembers what is written only as long as something is open there.
      const held = groups[0]!.replicas[1]!.store.begin();

      const range = { start: tokensEnd / 2n, end: tokensEnd };
      for await (const _ of store.moveRange({ from: 1, to: 2, range }));
      await runTransaction(store, {}, (t) => t.insert(seats, doc({ _key: moving, row: 7 })));
      expect(groups[1]!.replicas[0]!.store.approximateCount(seats)).toBe(1);
      if (leader === 1) await groups[0]!.elect(1);

      await expect(reader.commit()).rejects.toThrow('something it read was changed');
      held.rollback();
    }),
);

test('a node that only reads single entities still learns of a new catalogue', () =>
  withTwoNodes(2, async ({ stores: [leading, other] }) => {
    const books = await leading.createCollection('default', { name: 'books' });
    const near = other.near([idOf(books, 'b')])!;
    await near.refresh();
    near.begin().rollback();
    expect(other.catalog().find('default', 'books')).toBeDefined();
  }));
