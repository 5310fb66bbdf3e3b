import { hasCode, isThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { catalogShardId, shardName } from '@themisdb/sharding';
import type { NodeAddress } from '../state/node-address.ts';
import { statusOfNode, type NodeStatus } from '../nodes/topology.ts';
import { initialVotersOf } from '../placement/next-move.ts';
import { memberRefused, moveRefused } from '../state/errors.ts';
import { defaultRuleOf, type ClusterState } from '../state/cluster-state.ts';
import { pollIntervalMs, type ManagerContext, type WaitOptions } from './context.ts';
import { surveyTimeoutMs, type Survey } from '../placement/survey.ts';
import type { PlacementRule } from '../state/placement-rule.ts';

/**
 * The maximum number of shards. To keep timestamps unique across shards, each shard issues only timestamps
 * that leave its own remainder when divided by this number; see `HybridClock`.
 */
export const shardsMax = 1024;
/** How long the manager waits for a shard that it adds without a request. */
export const addShardMsMax = 60_000;

/** How long to wait for a node to come up. Operators often add a node right after starting it. */
const startupWaitMs = 10_000;
/**
 * The number of signed add-shard requests that the cluster state retains. If a node has missed more than
 * this, an operator must sign a new request for the newest shard.
 */
const shardOrdersMax = 20;

/**
 * Announces a node to all other nodes, or updates its locality.
 * @throws MEMBER_CHANGE_REFUSED, with nothing changed, unless the node responds at the given address and
 * is a member or is waiting to join.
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
  const isInUse = isOwn
    ? !isUnspecified(known) && !nodes.canChangeAddress
    : nodes.peerOf(given.id)?.state === 'up';
  if (isInUse && known!.address !== given.address)
    throw memberRefused(
      `node ${given.id} is running at ${known!.address}: give the one at ${given.address} another cluster.node`,
    );
  if (!isOwn && isUnspecified(nodes.addressOf(nodes.nodeId)))
    throw memberRefused(
      `node ${nodes.nodeId} does not know the address at which other nodes reach it: run themisdb init-shard first`,
    );
  const node = { ...known, ...given };
  await nodes.withTemporaryPeer(node, async () => {
    await mustBeAbleToJoin(context, node.id, wait);
    // The new node has no list of peers, so store the addresses of all nodes in the cluster state.
    const all = nodes.ids.map((id) => (id === node.id ? node : nodes.addressOf(id)!));
    await keeper.change((state) => ({ ...state, nodes: all }));
  });
  await context.survey();
}

/**
 * Sends the members' addresses to a node that has not joined yet. Returns the node's status if it responds.
 * @throws MEMBER_CHANGE_REFUSED if the node already holds a separate database.
 */
export async function greet(
  { nodes, shards }: ManagerContext,
  id: number,
): Promise<NodeStatus | undefined> {
  const { members } = shards.get(catalogShardId)!.replica.status();
  try {
    if (id !== nodes.nodeId)
      await nodes.introduce(
        id,
        members.flatMap(({ nodeId }) => nodes.addressOf(nodeId) ?? []),
      );
  } catch (error) {
    if (!isThemisError(error) || hasCode(error, 'MEMBER_CHANGE_REFUSED')) throw error;
    return undefined;
  }
  return statusOfNode(nodes, id, surveyTimeoutMs);
}

/**
 * Returns a node that was chosen as an initial voter of the newest shard but may not have opened that shard
 * yet. Nodes that have left the cluster are ignored.
 */
export function pendingInitialVoter(
  { initialVoters, shards }: ClusterState,
  { statuses }: Survey,
): number | undefined {
  return initialVoters?.find(
    (id) => statuses.has(id) && (statuses.get(id)?.shard_count ?? 0) < shards,
  );
}

/**
 * Adds an empty shard with the number `shard`, and resolves when every reachable node has opened it. The
 * others learn of it from shard 1 when they return. Idempotent.
 * @param signedRequest The operator's signed request, in a secured cluster.
 * @throws MOVE_REFUSED, REQUEST_TIMEOUT
 * @param near The shard that is about to be split. The new shard is placed on nodes that hold it.
 * @param dedication The rule to which the new shard is dedicated.
 */
export async function addShard(
  context: ManagerContext,
  shard: number,
  wait: WaitOptions,
  signedRequest?: string,
  {
    near,
    dedication,
  }: { readonly near?: number | undefined; readonly dedication?: PlacementRule | undefined } = {},
): Promise<void> {
  const { keeper, survey, shards, ranges, settings } = context;
  const before = await keeper.read();
  const { leaving, joining = [] } = before;
  if (shard > shardsMax) throw moveRefused(`a cluster can have ${shardsMax} shards at most`);
  if (shard > shards.size + 1)
    throw moveRefused(
      `shards are numbered without gaps: the next one is ${shardName(shards.size + 1)}, not ${shardName(shard)}`,
    );
  if (shard > shards.size) {
    const seen = await survey();
    const absent = pendingInitialVoter(before, seen);
    if (absent !== undefined)
      throw moveRefused(
        `node ${absent} has not opened ${shardName(before.shards)} yet, of which it is an initial voter: start it, or remove it with themisdb node remove ${absent}`,
      );
    const foundedBefore = shards.get(catalogShardId)!.replica.status().nextReplica;
    const { voters, learners } = seen.lastPlacementOf(near ?? 1);
    const holders = [...voters, ...learners];
    const placement = {
      nodes: seen
        .placedNodes([...leaving, ...joining])
        .filter(({ id }) => near === undefined || holders.includes(id)),
      shards: [...shards.keys()].map((id) => seen.lastPlacementOf(id)),
      replicas: settings.replicas,
    };
    const rule = dedication ?? defaultRuleOf(before);
    const initialVoters = initialVotersOf(placement, rule);
    const ifAllWereUp = initialVotersOf(
      {
        ...placement,
        nodes: placement.nodes.map((node) => ({ ...node, isReachable: true })),
      },
      rule,
    );
    // A shard that starts with two voters instead of three would not survive the loss of either.
    if (initialVoters.length < ifAllWereUp.length) {
      const { id } = placement.nodes.find(
        (node) => !node.isReachable && ifAllWereUp.includes(node.id),
      )!;
      throw moveRefused(
        `node ${id} is not responding, so ${shardName(shard)} would have only ${initialVoters.length} of ${ifAllWereUp.length} replicas: start or replace the node, and try again`,
      );
    }
    if (initialVoters.length === 0)
      throw moveRefused('no node with the role shard has room for another shard: add a node first');
    await ranges.moves.recordOwners();
    await keeper.change((state) =>
      withSignedRequest(
        state.shards < shard
          ? {
              ...state,
              shards: shard,
              initialVoters,
              foundedBefore,
              ...(dedication && { shardRules: { ...state.shardRules, [shard]: dedication } }),
            }
          : state,
        shard,
        signedRequest,
      ),
    );
  } else await keeper.change((state) => withSignedRequest(state, shard, signedRequest));
  const { version } = context.copy.state!;
  const isOpen = await until(context, wait, async () => {
    const responses = (await survey()).responses.filter(({ id }) => !joining.includes(id));
    for (const { state, shard_count, refusal } of responses)
      if (refusal !== undefined && shard_count < shard && (state?.version ?? 0) >= version)
        throw moveRefused(refusal);
    return responses.every(({ shard_count }) => shard_count >= shard) || undefined;
  });
  if (isOpen !== true)
    throw themisError('REQUEST_TIMEOUT', {
      message: `not every node has opened ${shardName(shard)} yet; the operation continues in the background`,
    });
}

function withSignedRequest(
  state: ClusterState,
  shard: number,
  signedRequest: string | undefined,
): ClusterState {
  if (signedRequest === undefined) return state;
  const orders = Object.entries({ ...state.shardOrders, [shard]: signedRequest });
  return { ...state, shardOrders: Object.fromEntries(orders.slice(-shardOrdersMax)) };
}

/** @throws MEMBER_CHANGE_REFUSED unless the node responds, and is a member or is waiting to join. */
export async function mustBeAbleToJoin(
  context: ManagerContext,
  id: number,
  wait: WaitOptions,
): Promise<void> {
  const { nodes } = context;
  const address = nodes.addressOf(id)?.address;
  if (address === undefined)
    throw memberRefused(
      `node ${id} is not known: give its address with themisdb node add ${id} --endpoint HOST:PORT, or list it in cluster.peers of every node`,
    );
  const timeout = { ...wait, timeoutMs: Math.min(startupWaitMs, wait.timeoutMs / 2) };
  const status = await until(context, timeout, () => greet(context, id));
  if (status === undefined)
    throw memberRefused(
      `no node ${id} of this cluster responds at ${address}: start it first, with cluster.join and the same cluster.id${nodes.isSecured ? ', and with a running member in cluster.peers' : ''}`,
    );
  const why = whyUnfit(context, status);
  if (why !== undefined) throw memberRefused(`node ${id} ${why}`);
}

function whyUnfit({ shards, copy }: ManagerContext, status: NodeStatus): string | undefined {
  const { id, members, state } = status;
  const isAlone = members.length === 1 && members[0]!.id === id;
  const isMember = shards
    .get(catalogShardId)!
    .replica.status()
    .members.some(({ nodeId }) => nodeId === id);
  if ((isAlone && !isMember) || (state?.uuid ?? copy.state?.uuid) !== copy.state?.uuid)
    return 'is a database of its own: start it in an empty folder, with cluster.join';
  return undefined;
}

/**
 * Waits for the shards of a node that has just failed to elect new leaders, and returns the last survey.
 */
export async function awaitElections(
  context: ManagerContext,
  id: number,
  wait: WaitOptions,
): Promise<Survey> {
  const timeout = { ...wait, timeoutMs: Math.min(startupWaitMs, wait.timeoutMs / 2) };
  const settled = await until(context, timeout, async () => {
    const seen = await context.survey();
    const isElecting = [...context.shards.keys()]
      .map((shard) => seen.lastPlacementOf(shard))
      .some(({ isLeaderless, voters }) => isLeaderless === true && voters.includes(id));
    return isElecting ? undefined : seen;
  });
  return settled ?? context.survey();
}

/** Polls `find` until it returns a value. Returns undefined on timeout. */
async function until<Found>(
  { env }: ManagerContext,
  { timeoutMs, signal }: WaitOptions,
  find: () => Promise<Found | undefined>,
): Promise<Found | undefined> {
  const endMs = env.clock.monotonicMs() + timeoutMs;
  for (;;) {
    const found = await find();
    if (found !== undefined || env.clock.monotonicMs() > endMs) return found;
    await env.timers.sleep(pollIntervalMs, signal);
  }
}

/** Whether a node listens on a wildcard address and has no advertised address. */
function isUnspecified(node: NodeAddress | undefined): boolean {
  return node === undefined || /^(0\.0\.0\.0|\[::\]):/.test(node.address);
}
