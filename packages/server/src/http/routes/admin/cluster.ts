import { roles } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import type { MemberChange } from '@themisdb/replication';
import { z } from 'zod';
import { capabilitiesFor, serializeSignedRequest } from '../../../signed-requests/read-proof.ts';
import { diskSchema } from './sizes.ts';
import { ownStatus, topologyOf } from './topology.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { waitOf } from '../../routing/manager.ts';
import { here, manager } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json, type HttpResponse } from '../../transport/response.ts';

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
  newest_cluster_version: z.int(),
  readiness: z.enum(['ok', 'stopping', 'stalled', 'no-leader', 'catching-up']),
  reason: z
    .string()
    .meta({ description: 'Why the node is not ready, if `readiness` alone does not tell.' }),
  sync_ms: z.int().meta({ description: 'The time that the disk needs for a small durable write.' }),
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
      description: 'The replicas on this node. The top-level fields describe the first shard.',
    }),
  shards_version: z.string().meta({
    description: 'Changes whenever the role, leader or members of one of these replicas change.',
  }),
  shard_count: z.int().meta({ description: 'How many shards the cluster has.' }),
  token: z.string(),
  members: z.array(member).meta({
    description: 'The members known to this node. Only the leader knows the progress of each.',
  }),
  address: z.string().meta({ description: 'The address at which other nodes reach this node.' }),
  region: z.string(),
  datacenter: z.string(),
  rack: z.string(),
  machine: z.string(),
  roles: z.array(z.enum(roles)),
  state: z
    .object({ uuid: z.string().optional(), version: z.int().optional() })
    .meta({ description: 'Identifies the copy of the cluster metadata that the node holds.' }),
  refusal: z
    .string()
    .meta({ description: 'Why the node has not opened a shard that the manager announced.' }),
  purged_version: z.int().meta({
    description: 'The version of the cluster metadata for which the node last purged its files.',
  }),
  is_full: z.boolean(),
  room_bytes: z
    .number()
    .meta({ description: 'The free disk space above `cluster.diskReserveBytes`.' }),
  received_shares: z.record(z.string(), z.number()).meta({
    description:
      'The progress of each replica that the node is receiving, from 0 to 1, by shard number.',
  }),
  disk: diskSchema,
  clock_offset_ms: z.int().meta({
    description:
      'Present if the clock of the machine differs from cluster time by more than `cluster.maxClockOffsetMs`.',
  }),
  retention_held_ms: z.int().meta({ description: 'Present while retention is held back.' }),
  damaged: z
    .int()
    .optional()
    .meta({ description: 'The number of tables and indexes of which the node has damaged files.' }),
  processes: z
    .object({ wanted: z.int(), up: z.int() })
    .optional()
    .meta({ description: 'Present if the node has session processes.' }),
  certificate_days: z
    .int()
    .meta({ description: 'Whole days until the certificate of the node expires.' }),
  p99_ms: z
    .number()
    .meta({ description: '99th percentile of request latency over the last two seconds.' }),
  repeated_scan_ms: z.number().optional().meta({
    description: 'How long a transaction with a scan has been retrying. Range moves wait for it.',
  }),
  shard_requests: z
    .array(z.int())
    .meta({ description: 'Requests that the node has served as leader since startup, per shard.' }),
  shard_commits: z.record(z.string(), z.int()).optional().meta({
    description: 'Commits since startup on each shard that the node leads, by shard number.',
  }),
  shard_bytes: z.record(z.string(), z.number()).meta({
    description: 'The approximate size of each large shard that the node leads, by shard number.',
  }),
  failure: z.string().optional(),
  audit: z.object({ n: z.int(), hash: z.string(), opened_ms: z.int() }).optional().meta({
    description:
      'The newest entry in the audit log of the node, its hash, and when the log was opened.',
  }),
  lag_entries: z
    .int()
    .meta({ description: 'Committed entries that the node has not applied yet.' }),
  lag_ms: z.number().meta({
    description: 'How far the latest commit visible on the node lags behind the newest commit.',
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
      description: 'The ring tokens that the shard owns. `last` is inclusive.',
    }),
  })
  .meta({ id: 'Shard' });

const topology = z
  .object({
    cluster_id: z.string().optional(),
    cluster_uuid: z.string().optional().meta({
      description:
        'The random identity of the cluster. It is absent until the node has formed a cluster or was added to one.',
    }),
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

export const clusterRoutes: readonly Route[] = [
  defineRoute({
    tag: 'cluster',
    method: 'GET',
    path: '/api/admin/cluster',
    permission: 'server:observe',
    runs: here,
    isAlwaysServed: true,
    summary:
      'Show the shards with their leaders, the nodes of the cluster, and the progress of each node.',
    description:
      'The top-level fields describe the responding node and its replica of the first shard. The node waits at most 1.5 s for the status of the other nodes.',
    responses: { 200: { description: 'The nodes known to this one.', schema: topology } },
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
      'The change is stored first, and continues in the background if the request times out or the manager changes. The response is sent once it is complete: a new node has caught up, and a removed node holds nothing. A removed node can be added again, even if it lost its disk. The new node must be running with `cluster.join`, and must be listed in `cluster.peers` on all other nodes or registered with `POST /api/admin/nodes`.',
    body: { schema: change },
    capabilities: ({ type }) => capabilitiesFor[type],
    responses: {
      200: {
        description: 'The change has taken effect.',
        schema: z.object({ members: z.array(member) }),
      },
    },
    errors: [
      'MEMBER_CHANGE_REFUSED',
      'METADATA_UNAVAILABLE',
      'METADATA_MISMATCH',
      'NOT_LEADER',
      'NO_LEADER',
    ],
    handle: (ctx, { body }) => changeMembers(ctx, body),
  }),
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/transfer',
    audit: 'MEMBER_CHANGED',
    permission: 'server:manage',
    runs: manager,
    summary: 'Transfer leadership to another node.',
    description:
      'Only for a cluster with one shard. The leaders of several shards are balanced automatically.',
    body: {
      schema: z
        .strictObject({
          to: z.int().min(1).optional().meta({ description: 'Default: the most up-to-date node.' }),
        })
        .meta({ id: 'Transfer' }),
      isOptional: true,
    },
    responses: {
      200: {
        description: 'Leadership was transferred, or the given node was already the leader.',
        schema: z.object({ leader: z.int(), leader_url: z.string().optional() }),
      },
    },
    errors: ['MEMBER_CHANGE_REFUSED', 'NOT_LEADER', 'NO_LEADER'],
    handle: (ctx, { body }) => transfer(ctx, body.to),
  }),
];

async function changeMembers(
  ctx: RequestContext,
  body: z.infer<typeof change>,
): Promise<HttpResponse> {
  const wanted = checkedChange(body);
  const { cluster } = ctx.services;
  if (cluster.manager === undefined) mustHaveOthers(ctx);
  await cluster.changeMembers(
    wanted,
    waitOf(ctx),
    ctx.signedRequest && serializeSignedRequest(ctx.signedRequest),
  );
  return {
    ...json(200, { members: ownStatus(ctx.services).members }),
    isLeadershipConfirmed: true,
  };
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

async function transfer(ctx: RequestContext, to: number | undefined): Promise<HttpResponse> {
  mustHaveOthers(ctx);
  const { cluster, data } = ctx.services;
  if (data.shardCount > 1) {
    throw themisError('NOT_IMPLEMENTED', {
      message:
        'with several shards, leaders are balanced across the nodes automatically; stop a node to move its leaders',
    });
  }
  await data.replica.transferLeadership(to);
  const waitMs = Math.min(cluster.leaderWaitMs, ctx.deadline.remainingMs());
  const leads = await cluster.leadership.awaitLeader(waitMs, () => ctx.signal);
  const leader_url = leads === undefined ? undefined : cluster.nodes.urlOf(leads);
  // This node is no longer the leader, so the usual leadership check would fail.
  return { ...json(200, { leader: leads ?? null, leader_url }), isLeadershipConfirmed: true };
}

function mustHaveOthers({ services }: RequestContext): void {
  if (services.cluster.nodes.hasOthers) return;
  throw themisError('MEMBER_CHANGE_REFUSED', {
    message:
      'this node is not in a cluster: run themisdb init-shard, then add nodes with themisdb node add',
  });
}
