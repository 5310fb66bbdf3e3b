import { themisError } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import type { NodeAddress } from '../nodes/cluster-nodes.ts';
import { statusOfNode, type NodeStatus } from '../nodes/topology.ts';
import { foundersOf } from '../placement/next-move.ts';
import { moveRefused } from '../placement/range-moves.ts';
import type { ClusterState } from './cluster-state.ts';
import { lookAgainMs, type ManagerContext, type WaitOptions } from './context.ts';
import { surveyPatienceMs } from './survey.ts';

/** The shards of a database stamp their commits in turns, and a millisecond has room for so many. */
export const shardsMax = 1024;

/** People add a node in the moment in which they start it: it gets some seconds to come up. */
const comingMs = 10_000;
/** A node that has missed more new shards than this needs a new order for the last one. */
const shardOrdersMax = 20;

/**
 * Makes a node known to all others, or changes where it is said to stand. MEMBER_CHANGE_REFUSED, with nothing changed,
 * unless it answers at that address and is a member or waits to become one.
 */
export async function registerNode(
  context: ManagerContext,
  given: NodeAddress,
  wait: WaitOptions,
): Promise<void> {
  const { nodes, keeper } = context;
  await keeper.read();
  const known = nodes.addressOf(given.id);
  const isOwn = given.id === nodes.nodeId;
  const isInUse = isOwn ? !isUnspecified(known) : nodes.peerOf(given.id)?.state === 'up';
  if (isInUse && known!.address !== given.address)
    throw memberRefused(
      `node ${given.id} is running at ${known!.address}: give the one at ${given.address} another cluster.node`,
    );
  if (!isOwn && isUnspecified(nodes.addressOf(nodes.nodeId)))
    throw memberRefused(
      `node ${nodes.nodeId} does not know under which name others reach it: run themisdb init-shard first`,
    );
  const node = { ...known, ...given };
  await nodes.tryOut(node, async () => {
    await mustBeFit(context, node.id, wait);
    // The new node has no list of peers, so the state names them all.
    const all = nodes.ids.map((id) => (id === node.id ? node : nodes.addressOf(id)!));
    await keeper.change((state) => ({ ...state, nodes: all }));
  });
  await context.survey();
}

/** Tells a node that is about to become a member what the cluster consists of, and waits until it reads all shards. */
export async function prepareNode(
  context: ManagerContext,
  id: number,
  wait: WaitOptions,
): Promise<void> {
  const { nodes, ranges, keeper } = context;
  await mustBeFit(context, id, wait);
  await ranges.rememberOwners();
  const state = await keeper.change((before) => ({
    ...before,
    shards: Math.max(before.shards, ranges.shardCount),
  }));
  await nodes.exchangeState(id, state);
  const isReady = await until(context, wait, async () => {
    const status = await statusOfNode(nodes, id, surveyPatienceMs);
    if (status?.refusal !== undefined) throw memberRefused(status.refusal);
    return status?.shard_count === state.shards || undefined;
  });
  if (isReady !== true)
    throw memberRefused(
      `node ${id} has not found the leaders of all shards: can it reach every node?`,
    );
}

/**
 * Adds shard number `shard`, which owns nothing, and resolves when every node reads it. One that is there already stays
 * as it is, so the call can be repeated. `proof` is the signed order, in a secured cluster. MOVE_REFUSED, REQUEST_TIMEOUT.
 */
export async function addShard(
  context: ManagerContext,
  shard: number,
  wait: WaitOptions,
  proof?: string,
): Promise<void> {
  const { keeper, survey, shards, ranges, settings } = context;
  const { leaving } = await keeper.read();
  if (shard > shardsMax) throw moveRefused(`a cluster can have ${shardsMax} shards at most`);
  if (shard > shards.size + 1)
    throw moveRefused(
      `shards are numbered without gaps: the next one is ${shardName(shards.size + 1)}, not ${shardName(shard)}`,
    );
  if (shard > shards.size) {
    const seen = await survey();
    seen.mustAllKnow(shard - 1);
    const founders = foundersOf({
      nodes: seen.placedNodes(leaving),
      shards: [...shards.keys()].map((id) => seen.placedShard(id)),
      replicas: settings.replicas,
    });
    if (founders.length === 0)
      throw moveRefused('no node with the role shard has room for another shard: add a node first');
    await ranges.rememberOwners();
    await keeper.change((state) =>
      withOrder(state.shards < shard ? { ...state, shards: shard, founders } : state, shard, proof),
    );
  } else await keeper.change((state) => withOrder(state, shard, proof));
  const { version } = context.copy.state!;
  const isOpen = await until(context, wait, async () => {
    const { answers } = await survey();
    for (const { state, shard_count, refusal } of answers)
      if (refusal !== undefined && shard_count < shard && (state?.version ?? 0) >= version)
        throw moveRefused(refusal);
    return answers.every(({ shard_count }) => shard_count >= shard) || undefined;
  });
  if (isOpen !== true)
    throw themisError('REQUEST_TIMEOUT', {
      message: `not every node has opened ${shardName(shard)} yet; that goes on by itself`,
    });
}

function withOrder(state: ClusterState, shard: number, proof: string | undefined): ClusterState {
  if (proof === undefined) return state;
  const orders = Object.entries({ ...state.shardOrders, [shard]: proof });
  return { ...state, shardOrders: Object.fromEntries(orders.slice(-shardOrdersMax)) };
}

async function mustBeFit(context: ManagerContext, id: number, wait: WaitOptions): Promise<void> {
  const { nodes } = context;
  const address = nodes.addressOf(id)?.address;
  if (address === undefined)
    throw memberRefused(
      `node ${id} is not known: say where it is with themisdb node add ${id} --endpoint HOST:PORT, or list it in cluster.peers of every node`,
    );
  const patience = { ...wait, timeoutMs: Math.min(comingMs, wait.timeoutMs / 2) };
  const status = await until(context, patience, () => statusOfNode(nodes, id, surveyPatienceMs));
  if (status === undefined)
    throw memberRefused(
      `no node ${id} of this cluster answers at ${address}: start it first, with cluster.join and the same cluster.id`,
    );
  const why = whyUnfit(context, status);
  if (why !== undefined) throw memberRefused(`node ${id} ${why}`);
}

function whyUnfit({ shards, copy }: ManagerContext, status: NodeStatus): string | undefined {
  const { id, members, state, shard_count } = status;
  const isAlone = members.length === 1 && members[0]!.id === id;
  const isMember = shards
    .get(1)!
    .replica.status()
    .members.some(({ nodeId }) => nodeId === id);
  if ((isAlone && !isMember) || (state?.uuid ?? copy.state?.uuid) !== copy.state?.uuid)
    return 'is a database of its own: start it in an empty folder, with cluster.join';
  if (state === undefined || shard_count > shards.size)
    return `was started with cluster.shards ${shard_count}, but this cluster has ${shards.size}: start it again in an empty folder, with that number or without cluster.peers`;
  return undefined;
}

/** The first thing that `find` finds; undefined when the time is over. */
async function until<Found>(
  { env }: ManagerContext,
  { timeoutMs, signal }: WaitOptions,
  find: () => Promise<Found | undefined>,
): Promise<Found | undefined> {
  const endMs = env.clock.monotonicMs() + timeoutMs;
  for (;;) {
    const found = await find();
    if (found !== undefined || env.clock.monotonicMs() > endMs) return found;
    await env.timers.sleep(lookAgainMs, signal);
  }
}

/** Whether a node listens on all addresses of its machine, and was not told which of them others use. */
function isUnspecified(node: NodeAddress | undefined): boolean {
  return node === undefined || /^(0\.0\.0\.0|\[::\]):/.test(node.address);
}

export function memberRefused(message: string): Error {
  return themisError('MEMBER_CHANGE_REFUSED', { message });
}
