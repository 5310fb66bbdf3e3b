import type { NodeAddress } from '@themisdb/cluster';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import {
  addressesFor,
  atLeader,
  startNode,
  stop,
  writeToAll,
  type TestNode,
} from '../../testing/shard-nodes.ts';

const shards = 8;
const wait = { timeoutMs: 60_000, signal: new AbortController().signal };

// Four nodes with two replicas per shard; a fifth node joins later.
let nodes: TestNode[];
let addresses: readonly NodeAddress[];
beforeAll(async () => {
  addresses = await addressesFor(5);
  const known = addresses.slice(0, 4);
  nodes = await Promise.all(
    [1, 2, 3, 4].map((id) => startNode({ id, shards, known, replicas: 2 })),
  );
});
afterAll(() => Promise.all(nodes.map(stop)));

/** Counts, for each node, the shards other than the first that it holds data of. */
function held(): number[] {
  return nodes.map(
    ({ data }) =>
      [...data.shards.values()].filter((replica) => {
        const { shard, appliedIndex } = replica.status();
        return shard !== 1 && appliedIndex > 0;
      }).length,
  );
}

test('each node holds a part, and reads and writes everything', async () => {
  await writeToAll(nodes, 'first');
  expect(held().reduce((a, b) => a + b)).toBe(2 * (shards - 1));
  expect(Math.max(...held())).toBeLessThan(shards - 1);
});

test('a new node receives its share of replicas during writes', async () => {
  nodes.push(await startNode({ id: 5, shards, known: addresses, members: [], replicas: 2 }));
  for (const { cluster } of nodes) cluster.nodes.setNodes(addresses);
  let isOver = false;
  const writing = (async () => {
    for (let n = 0; !isOver; n++) await writeToAll(nodes, `during${n}`);
  })();
  await atLeader(nodes, 1, ({ cluster }) =>
    cluster.changeMembers({ type: 'add', nodeId: 5 }, wait),
  );
  isOver = true;
  await writing;
  // Replicas that moved to the new node are deleted from their old nodes.
  await until(() => held().reduce((a, b) => a + b) === 2 * (shards - 1));
  expect(Math.max(...held()) - Math.min(...held())).toBeLessThanOrEqual(1);
  await writeToAll(nodes, 'after');
});

test('removing a node loses no data', async () => {
  await atLeader(nodes, 1, ({ cluster }) =>
    cluster.changeMembers({ type: 'remove', nodeId: 2 }, wait),
  );
  const [first, gone, ...others] = nodes as [TestNode, TestNode, ...TestNode[]];
  await until(() => held()[1] === 0);
  await stop(gone);
  nodes = [first, ...others];
  expect(held().reduce((a, b) => a + b)).toBe(2 * (shards - 1));
  await writeToAll(nodes, 'end');
});

test('nodes stay ready when some shards lose their majority', async () => {
  await until(() => nodes.every(({ cluster }) => cluster.readiness === 'ok'));
  await stop(nodes.pop()!);
  const hasLostShard = ({ cluster }: TestNode): boolean =>
    [...cluster.shards.values()].some(({ leader }) => leader === undefined);
  await until(() => nodes.some((node) => hasLostShard(node) && node.cluster.readiness === 'ok'));
});
