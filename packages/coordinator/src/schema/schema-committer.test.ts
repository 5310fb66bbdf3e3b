import { expect, test } from 'vitest';
import { tokensEnd } from '@themisdb/sharding';
import { runTransaction } from '@themisdb/storage';
import { allOf, doc, ShardGroup, type ReplicaTransport } from '@themisdb/storage/testing';
import { makeSimEnv } from '@themisdb/testing';
import type { Coordinator } from '../coordinator.ts';
import { openOverGroups } from '../testing/coordinators.ts';

interface TwoNodes {
  readonly groups: readonly ShardGroup[];
  readonly stores: readonly [Coordinator, Coordinator];
  /** The transport for the calls of the first node. */
  carry: ReplicaTransport;
}

/**
 * Opens two shards on two nodes. Only the first `owners` shards own data, and the first node leads both
 * shards.
 */
async function withTwoNodes(owners: number, body: (nodes: TwoNodes) => Promise<void>) {
  const env = makeSimEnv(3);
  await env.run(async () => {
    const groups = await Promise.all([1, 2].map((id) => ShardGroup.open(env, id, 2, owners)));
    const open = (node: number, carry: ReplicaTransport): Promise<Coordinator> =>
      openOverGroups(groups, node, ({ name }, run) => carry(name, run));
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
    const books = await old.createCollection('default', { name: 'books' });
    let overtaken: Promise<unknown> | undefined;
    nodes.carry = async (name, run) => {
      if (name !== 'prepare') return run();
      await (overtaken ??= nodes.groups[0]!.elect(1).then(() =>
        next.createCollection('default', { name: 'acknowledged' }),
      ));
      return run();
    };
    await expect(
      old.createIndex(books, { type: 'persistent', fields: ['late'] }),
    ).rejects.toMatchObject({
      code: 'NOT_LEADER',
    });
    await next.syncCatalog();
    expect(next.catalog().collections('default')).toMatchObject([
      { name: 'acknowledged' },
      { name: 'books', indexes: [] },
    ]);
  }));

test.each([0, 1])(
  'a read of an index conflicts with a write on a shard that owned nothing then; node %i leads',
  (leader) =>
    withTwoNodes(1, async ({ groups, stores: [store] }) => {
      const seats = await store.createCollection('default', { name: 'seats' });
      const byRow = await store.createIndex(seats, { type: 'persistent', fields: ['row'] });
      // The entity with the first uuid stays on shard 1, and the one with the second uuid moves.
      const [staying, moving] = [
        '550e8400-e29b-41d4-a716-446655440000',
        '550e8400-e29b-41d4-a716-446655440001',
      ];
      const reader = store.begin();
      expect(await allOf(reader.reader(seats).scanIndex(byRow, { equal: [7] }))).toEqual([]);
      await reader.writer(seats).insert(doc({ _key: staying, row: 7 }));
      // Hold a transaction open on the other replica, which tracks recent writes only while one is open.
      const { views } = groups[0]!.replicas[1]!.store.context;
      const held = views.hold();

      const range = { start: tokensEnd / 2n, end: tokensEnd };
      for await (const _ of store.moves.moveRange({ from: 1, to: 2, range }));
      await runTransaction(store, {}, (t) => t.writer(seats).insert(doc({ _key: moving, row: 7 })));
      expect(groups[1]!.replicas[0]!.store.approximateCount(seats)).toBe(1);
      if (leader === 1) await groups[0]!.elect(1);

      await expect(reader.commit()).rejects.toMatchObject({ code: 'WRITE_CONFLICT' });
      views.release(held);
    }),
);

test('a node whose catalog lags behind cannot write with an old definition', () =>
  withTwoNodes(2, async ({ stores: [leading, other] }) => {
    const books = await leading.createCollection('default', { name: 'books' });
    await other.syncCatalog();
    const stale = other.begin();
    await stale.writer(books).insert(doc({ _key: 'b', year: 1 }));
    await leading.createIndex(books, { type: 'persistent', fields: ['year'] });
    await expect(stale.commit()).rejects.toMatchObject({ code: 'WRITE_CONFLICT' });
  }));
