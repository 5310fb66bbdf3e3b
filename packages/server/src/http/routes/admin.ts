import { roles, statusOfNode } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import type { MemberChange } from '@themisdb/replication';
import { z } from 'zod';
import { capabilitiesFor, proofOf } from '../../orders/read-proof.ts';
import { ownStatus, topologyOf } from '../observing/topology.ts';
import type { Exchange } from '../routing/exchange.ts';
import { waitOf } from '../routing/managing.ts';
import { here, manager } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { json, type Answer } from '../wire/answer.ts';

const member = z.object({
  id: z.int(),
  is_voter: z.boolean(),
  match_index: z.int().optional(),
  state: z.enum(['probe', 'replicate', 'snapshot']).optional(),
  is_active: z.boolean().optional(),
});

const shardMember = z.object({ id: z.int(), replica: z.int(), is_voter: z.boolean() });

const shardId = z.string().meta({ description: 'Such as `shard-001`.' });

const replica = {
  role: z.enum(['leader', 'follower', 'candidate', 'learner', 'failed']),
  term: z.int(),
  leader: z.int().nullable(),
  commit_index: z.int(),
  applied_index: z.int(),
  last_index: z.int(),
  first_index: z.int(),
};

const status = {
  version: z.string(),
  readiness: z.enum(['ok', 'stopping', 'no-leader', 'catching-up']),
  ...replica,
  shards: z
    .array(
      z.object({
        shard_id: shardId,
        ...replica,
        members: z.array(shardMember),
        next_replica: z.int(),
        lag_entries: z.int(),
      }),
    )
    .meta({
      description:
        'The replicas on this node. The fields beside this one are those of the first shard.',
    }),
  shard_count: z.int().meta({ description: 'How many shards the cluster has.' }),
  token: z.string(),
  members: z.array(member).meta({
    description: 'The members known to this node. Only the leader knows the progress of each.',
  }),
  address: z.string().meta({ description: 'Where other nodes reach it.' }),
  datacenter: z.string(),
  rack: z.string(),
  machine: z.string(),
  roles: z.array(z.enum(roles)),
  state: z
    .object({ uuid: z.string().optional(), version: z.int().optional() })
    .meta({ description: 'Identifies its copy of what is in the metadata store.' }),
  refusal: z
    .string()
    .meta({ description: 'Why it does not open a shard that the manager has announced.' }),
  is_full: z.boolean(),
  p99_ms: z.number().meta({ description: 'Latency of its requests in the last two seconds.' }),
  repeated_scan_ms: z.number().optional().meta({
    description: 'For how long a transaction that scans has been repeated. Moves wait for it.',
  }),
  shard_requests: z
    .array(z.int())
    .meta({ description: 'Requests it has served as the leader of each shard since its start.' }),
  failure: z.string().optional(),
  audit: z.object({ n: z.int(), hash: z.string(), opened_ms: z.int() }).optional().meta({
    description:
      'The newest entry in the audit log of the node, its hash, and when the log was opened.',
  }),
  lag_entries: z
    .int()
    .meta({ description: 'Committed entries that the node has not applied yet.' }),
  lag_ms: z.number().meta({
    description: 'How much older the last commit visible on the node is than the newest one.',
  }),
};

const node = z
  .object({ id: z.int(), url: z.string().optional(), is_reachable: z.boolean() })
  .extend(z.object(status).partial().shape)
  .meta({ id: 'Node' });

const token = z.string().meta({ description: '16 hexadecimal digits.' });

const shard = z
  .object({
    shard_id: shardId,
    term: z.int(),
    leader: z.int().nullable(),
    leader_url: z.string().optional(),
    ranges: z.array(z.object({ first: token, last: token })).meta({
      description: 'The tokens that the shard owns; `last` is included.',
    }),
  })
  .meta({ id: 'Shard' });

const topology = z
  .object({
    cluster_id: z.string().optional(),
    node: z.int(),
    role: replica.role,
    term: z.int(),
    leader: z.int().nullable(),
    leader_url: z.string().optional(),
    shards: z.array(shard),
    nodes: z.array(node),
  })
  .meta({ id: 'Topology' });

const change = z
  .strictObject({
    type: z.enum(['add', 'add-learner', 'remove', 'replace']),
    id: z.int().min(1),
    by: z.int().min(1).optional().meta({ description: 'For `replace`: the new node.' }),
  })
  .meta({ id: 'MemberChange' });

export const adminRoutes: readonly Route[] = [
  defineRoute({
    tag: 'cluster',
    method: 'GET',
    path: '/api/admin/topology',
    permission: 'server:observe',
    runs: here,
    isAlwaysServed: true,
    summary:
      'Show the shards with their leaders, the nodes of the cluster, and the progress of each node.',
    description:
      'The top level describes the node that answers and its replica of the first shard. It asks the others for their state and waits at most 300 ms.',
    answers: { 200: { description: 'The nodes known to this one.', schema: topology } },
    errors: [],
    handle: async ({ services }) => json(200, await topologyOf(services)),
  }),
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/members',
    audit: 'MEMBER_CHANGED',
    permission: 'server:manage',
    runs: manager,
    summary: 'Add, replace or remove a member of the cluster.',
    description:
      'Only one change can be made at a time. The answer comes when it is in force. `add` and `replace` wait until the new node has caught up. A removed node can be added again, even after it lost its disk. The new node must be running, with `cluster.join`, and be listed in `cluster.peers` of all others or made known by `POST /api/admin/nodes`.',
    body: { schema: change },
    capabilities: ({ type }) => capabilitiesFor[type],
    answers: { 200: { description: 'In force.', schema: z.object({ members: z.array(member) }) } },
    errors: [
      'MEMBER_CHANGE_REFUSED',
      'METADATA_UNAVAILABLE',
      'METADATA_MISMATCH',
      'NOT_LEADER',
      'NO_LEADER',
    ],
    handle: (exchange, { body }) => changeMembers(exchange, body),
  }),
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/transfer',
    audit: 'MEMBER_CHANGED',
    permission: 'server:manage',
    runs: manager,
    summary: 'Hand leadership over.',
    body: {
      schema: z
        .strictObject({
          to: z.int().min(1).optional().meta({ description: 'Default: the most up-to-date node.' }),
        })
        .meta({ id: 'Transfer' }),
      isOptional: true,
    },
    answers: {
      200: {
        description: 'Another node leads now, or the given one already did.',
        schema: z.object({ leader: z.int(), leader_url: z.string().optional() }),
      },
    },
    errors: ['MEMBER_CHANGE_REFUSED', 'NOT_LEADER', 'NO_LEADER'],
    handle: (exchange, { body }) => transfer(exchange, body.to),
  }),
];

const comingMs = 10_000;

async function changeMembers(exchange: Exchange, body: z.infer<typeof change>): Promise<Answer> {
  const wanted = checkedChange(body);
  const { cluster } = exchange.services;
  if (cluster.manager === undefined) await mustBeAbleToJoin(exchange, wanted);
  await cluster.changeMembers(wanted, waitOf(exchange), exchange.order && proofOf(exchange.order));
  return { ...json(200, { members: ownStatus(exchange.services).members }), isProven: true };
}

function checkedChange({ type, id: nodeId, by }: z.infer<typeof change>): MemberChange {
  if ((type === 'replace') !== (by !== undefined)) {
    throw themisError('INVALID_FIELD', {
      message: 'body field by: it is required for replace, and not allowed for other changes',
      details: { path: ['by'] },
    });
  }
  return { type, nodeId, by } as MemberChange;
}

/** Checks a change of a cluster with a single shard, which has no manager. */
async function mustBeAbleToJoin(exchange: Exchange, wanted: MemberChange): Promise<void> {
  mustHaveOthers(exchange);
  if (wanted.type === 'remove') return;
  const { nodes } = exchange.services.cluster;
  const comes = wanted.type === 'replace' ? wanted.by : wanted.nodeId;
  if (comes === nodes.nodeId) return;
  if (await isReached(exchange, comes)) return mustHaveOneShard(exchange, comes);
  throw themisError('MEMBER_CHANGE_REFUSED', {
    message:
      nodes.peerOf(comes) === undefined
        ? `node ${comes} is not among cluster.peers of node ${nodes.nodeId}, which leads: add it there, on every node, and restart them one by one`
        : `node ${comes} cannot be reached from node ${nodes.nodeId}, which leads: start it first, with cluster.join`,
  });
}

/** People add a node in the moment in which they start it: it gets some seconds to come up. */
async function isReached(exchange: Exchange, node: number): Promise<boolean> {
  const { cluster, env } = exchange.services;
  const endMs = env.clock.monotonicMs() + Math.min(comingMs, exchange.remainingMs() / 2);
  for (;;) {
    const peer = cluster.nodes.peerOf(node);
    if (peer?.state === 'up') return true;
    if (peer === undefined || env.clock.monotonicMs() > endMs) return false;
    await env.timers.sleep(50, exchange.signal);
  }
}

/** A new node was told the number of shards by its own configuration. */
async function mustHaveOneShard({ services }: Exchange, node: number): Promise<void> {
  const status = await statusOfNode(services.cluster.nodes, node);
  if (status?.state === undefined) return;
  throw themisError('MEMBER_CHANGE_REFUSED', {
    message: `node ${node} was started for a cluster with shards, but this one has a single one: start it again in an empty folder, with cluster.peers and without cluster.shards`,
  });
}

async function transfer(exchange: Exchange, to: number | undefined): Promise<Answer> {
  mustHaveOthers(exchange);
  const { cluster, data } = exchange.services;
  if (data.shards.size > 1) {
    throw themisError('NOT_IMPLEMENTED', {
      message:
        'with several shards, their leaders spread over the nodes by themselves; stop a node to move what it leads',
    });
  }
  await data.replica.transferLeadership(to);
  const waitMs = Math.min(cluster.leaderWaitMs, exchange.remainingMs());
  const leads = await cluster.leadership.awaitLeader(waitMs, () => exchange.signal);
  const leader_url = leads === undefined ? undefined : cluster.nodes.urlOf(leads);
  // This node no longer leads, so the usual proof of leadership would fail.
  return { ...json(200, { leader: leads ?? null, leader_url }), isProven: true };
}

function mustHaveOthers({ services }: Exchange): void {
  if (services.cluster.nodes.hasOthers) return;
  throw themisError('MEMBER_CHANGE_REFUSED', {
    message: 'this node is not in a cluster: its configuration has no cluster.node',
  });
}
