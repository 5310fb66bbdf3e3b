import { tmpdir } from 'node:os';
import { hasCode, objectFrom, silentLog } from '@themisdb/base';
import type { NodeAddress } from '@themisdb/cluster';
import { makeQueryEngine, type QueryRun } from '@themisdb/query';
import { runTransaction, type ResumeToken } from '@themisdb/storage';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { makeNodeEnv } from '../../env/index.ts';
import {
  addressesFor,
  atLeader,
  leaders,
  namesIn,
  startNode,
  stop,
  writeToAll,
  type TestNode,
} from '../../testing/shard-nodes.ts';
import { sleep } from '../../testing/test-cluster.ts';

const shards = 4;

// Three nodes with a replica of each of four shards, in this process, without HTTP.
let nodes: TestNode[];
/** Includes a spare address for a node that is added later. */
let addresses: readonly NodeAddress[];
beforeAll(async () => {
  addresses = await addressesFor(4);
  const known = addresses.slice(0, 3);
  nodes = await Promise.all([1, 2, 3].map((id) => startNode({ id, shards, known })));
});
afterAll(() => Promise.all(nodes.map(stop)));

/** The position of the change feed consumer, and its event count per collection. */
let token: ResumeToken | undefined;
const reported = new Map<string, number>();

/** Resumes the change feed on this node. */
async function follow({ data: { store } }: TestNode): Promise<void> {
  for (let hasMore = true; hasMore;) {
    const page = await store.readChanges({ after: token, limit: 7 });
    for (const { collection } of page.changes)
      reported.set(collection, (reported.get(collection) ?? 0) + 1);
    ({ next: token, hasMore } = page);
  }
}

async function untilSpread(of: readonly TestNode[]): Promise<void> {
  await until(
    () => leaders(of),
    (found) => {
      const counts = of.map(({ id }) => found.filter((leader) => leader === id).length);
      return Math.max(...counts) - Math.min(...counts) <= 1;
    },
  );
}

test('every shard has a leader, and the leaders spread over the nodes', async () => {
  await untilSpread(nodes);
  // Move all leadership to node 2, as if it had briefly been the only running node.
  for (const { data } of nodes)
    for (const replica of data.shards.values()) await replica.transferLeadership(2);
  await untilSpread(nodes);
  await writeToAll(nodes, 'before');
  await follow(nodes[2]!);
});

test('any node searches the vectors and texts of all shards', async () => {
  const points = Array.from({ length: 60 }, (_, n) => {
    const text = `the number ${n % 3 === 0 ? 'fizz' : n}`;
    return objectFrom({ _key: `p${n}`, place: [n, 0], text });
  });
  await atLeader(nodes, 1, async ({ data: { store } }) => {
    const collection = await store.createCollection('default', { name: 'points' });
    await runTransaction(store, {}, (t) => t.writer(collection).insertMany(points));
    const params = objectFrom({ dimension: 2, metric: 'l2' });
    await store.createIndex(collection, { type: 'vector', fields: ['place'], params });
    await store.createIndex(collection, { type: 'text', fields: ['text'] });
  });
  const nearest = 'FOR p IN points SORT APPROX_NEAR_L2(p.place, [31, 0]) LIMIT 3 RETURN p._key';
  const best = `FOR p IN points SEARCH FULLTEXT(p.text, "fizz 31", { match: "any" })
    LET score = BM25(p) SORT score DESC, p._key LIMIT 3 RETURN [p._key, score]`;
  const responses = await Promise.all(
    nodes.map(async ({ data: { store } }) => {
      await store.syncCatalog();
      const env = makeNodeEnv({ dataRoot: tmpdir(), log: silentLog });
      const engine = makeQueryEngine({ store, env });
      const ask = async (text: string): Promise<readonly unknown[]> =>
        (await engine.execute({ text, namespace: 'default' })).all();
      return [await ask(nearest), await ask(best)];
    }),
  );
  const [first] = responses;
  expect(first![0]!.toSorted()).toEqual(['p30', 'p31', 'p32']);
  expect(first![1]!.map((row) => (row as [string])[0])).toEqual(['p31', 'p0', 'p12']);
  expect(responses).toEqual([first, first, first]);
  await atLeader(nodes, 1, async ({ data: { store } }) => {
    await store.dropCollection(store.catalog().find('default', 'points')!);
  });
});

test('a write on one node invalidates a cached result on another', async () => {
  const [reader, writer] = nodes as [TestNode, TestNode];
  await atLeader(nodes, 1, async ({ data: { store } }) => {
    await store.createCollection('default', { name: 'votes' });
  });
  for (const { data } of nodes) await data.store.syncCatalog();
  const request = { text: 'RETURN COUNT(votes)', namespace: 'default', options: { cache: true } };
  for (let count = 0; count < 4; count++) {
    // Repeat until the cache is hit, because a leader change between two queries causes a miss.
    for (let isHit = false; !isHit;) {
      const run = await reader.data.queries.execute(request);
      expect(await run.all()).toEqual([count]);
      isHit = run.stats.resultCache === 'hit';
    }
    await runTransaction(writer.data.store, {}, (transaction) =>
      transaction.writer(transaction.catalog.find('default', 'votes')!).insert(objectFrom({})),
    );
  }
  await atLeader(nodes, 1, async ({ data: { store } }) => {
    await store.dropCollection(store.catalog().find('default', 'votes')!);
  });
});

test('query fragments run on the shard leaders, and stop when the query is killed', async () => {
  const [{ data }, ...others] = nodes as [TestNode, ...TestNode[]];
  const ask = (text: string): Promise<QueryRun> =>
    data.queries.execute({ text, namespace: 'default' });
  const { profile, ...run } = await profiled(
    await ask('PROFILE FOR d IN before FILTER d.n >= 0 RETURN d'),
  );
  expect(run.rows).toBe(40);
  const work = profile!.nodes.flatMap((node) => node.shards ?? []);
  expect(work).toHaveLength(shards);
  expect(work.reduce((sum, { rows }) => sum + rows, 0)).toBe(40);
  // This query would run for minutes.
  const long = await ask(`FOR d IN before
    FILTER SUM((1..20000)[* RETURN SUM((1..20000)[* RETURN CURRENT])]) > 0 COLLECT WITH COUNT INTO c RETURN c`);
  const result = long.all().catch((error: unknown) => error);
  await sleep(200);
  long.kill();
  expect(await result).toMatchObject({ code: 'QUERY_KILLED' });
  for (const other of others)
    await (
      await other.data.queries.execute({ text: 'RETURN COUNT(before)', namespace: 'default' })
    ).all();
});

async function profiled(
  run: QueryRun,
): Promise<Pick<QueryRun, 'profile'> & { readonly rows: number }> {
  const rows = await run.all();
  return { rows: rows.length, profile: run.profile };
}

test('a stopping node transfers all its leaderships and accepts no new ones', async () => {
  const [first, ...others] = nodes as [TestNode, ...TestNode[]];
  await first.cluster.drain();
  expect(first.cluster.readiness).toBe('stopping');
  await untilSpread(others);
  expect(await leaders(nodes)).not.toContain(first.id);
  await writeToAll(others, 'during');
  await follow(others[0]!);
});

test('when a node dies, the others keep serving every shard', async () => {
  const [stopping, dead, third] = nodes as [TestNode, TestNode, TestNode];
  const others = [stopping, third];
  expect(await leaders(nodes)).toContain(dead.id);
  const waiting = third.data.store.waitForChange(token!, new AbortController().signal);
  // Simulate a crash: the node's connections break without a leadership transfer.
  await dead.cluster.close();
  await writeToAll(others, 'after');
  await waiting;
  await follow(third);
  for (const { data } of others) {
    for (const replica of data.shards.values()) {
      await replica.awaitReadable({ type: 'strong' }, { timeoutMs: 5000 });
      expect(namesIn(replica)).toEqual(['after', 'before', 'during']);
    }
  }
});

test('a new node replaces a dead one in every shard', async () => {
  const [first, dead, third] = nodes as [TestNode, TestNode, TestNode];
  const fresh = await startNode({ id: 4, shards, known: addresses, members: [] });
  nodes.push(fresh);
  // The new node may be given the leadership of a shard as soon as it votes there.
  const living = [first, third, fresh];
  for (const { cluster } of [first, third]) cluster.nodes.setNodes(addresses);
  const change = { type: 'replace', nodeId: dead.id, by: fresh.id } as const;
  const options = { timeoutMs: 20_000, signal: new AbortController().signal };
  // Simulate an earlier attempt at the replacement that was interrupted after one shard.
  const learn = { type: 'add-learner', nodeId: fresh.id } as const;
  await atLeader(living, 1, ({ data }) => data.replica.changeMembers(learn));
  await atLeader(living, 2, ({ data }) => data.shards.get(2)!.changeMembers(change)).catch(
    (error: unknown) => {
      // The manager may already be moving a replica of that shard to the new member.
      if (!hasCode(error, 'MEMBER_CHANGE_REFUSED')) throw error;
    },
  );
  await atLeader(living, 1, ({ cluster }) => cluster.changeMembers(change, options));
  for (const replica of fresh.data.shards.values()) {
    await replica.awaitReadable({ type: 'strong' }, { timeoutMs: 5000 });
    expect(replica.status().members.map(({ nodeId }) => nodeId)).toEqual([1, 3, 4]);
    expect(namesIn(replica)).toEqual(['after', 'before', 'during']);
  }
});

test('the change feed consumer received each change exactly once throughout', async () => {
  const [first, , third, fresh] = nodes as [TestNode, TestNode, TestNode, TestNode];
  await writeToAll([first, third, fresh], 'end');
  await follow(fresh);
  const { points, votes, ...rest } = Object.fromEntries(reported);
  expect(rest).toEqual({ before: 40, during: 40, after: 40, end: 40 });
  expect([points, votes], 'the inserts and the drop').toEqual([61, 5]);
});
