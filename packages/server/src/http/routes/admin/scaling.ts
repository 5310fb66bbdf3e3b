import { shardName } from '@themisdb/sharding';
import { z } from 'zod';
import { isUrl } from '../../../config/external-urls.ts';
import { isAddress } from '../../../config/peers.ts';
import {
  capabilitiesToAddShard,
  serializeSignedRequest,
} from '../../../signed-requests/read-proof.ts';
import { shardId, shardOf } from '../../../signed-requests/shard-fields.ts';
import { managerOf, waitOf } from '../../routing/manager.ts';
import { manager } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';
import { signatureOf } from '../../../signed-requests/signed-requests.ts';

const place = {
  tag: 'cluster',
  method: 'POST',
  audit: 'MEMBER_CHANGED',
  permission: 'server:manage',
  capabilities: () => ['add_shard'] as const,
  runs: manager,
} as const;

const errors = [
  'MOVE_REFUSED',
  'METADATA_UNAVAILABLE',
  'METADATA_MISMATCH',
  'NOT_LEADER',
  'NO_LEADER',
] as const;

const label = z.string().min(1).max(100).optional();

const nodeAddress = z
  .strictObject({
    id: z.int().min(1),
    address: z
      .string()
      .max(300)
      .refine(isAddress, 'must be host:port')
      .meta({ description: 'The address at which other nodes reach the node: `host:port`.' }),
    url: z
      .string()
      .max(300)
      .refine(isUrl, 'must be http://host:port')
      .meta({ description: 'The URL at which clients reach the node.' }),
    region: z
      .string()
      .regex(/^[\w.-]{1,100}$/, 'must consist of letters, digits, _, . and -')
      .optional(),
    datacenter: label,
    rack: label,
    machine: label,
  })
  .meta({ id: 'NodeAddress' });

export const scalingRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    path: '/api/admin/nodes',
    summary: 'Register the address of a node with the cluster.',
    description:
      'The node must be running. A standalone server is node 1, and opens its peer port when its own address is registered. To make a new node a member, use `POST /api/admin/members`. The replicas of a shard are spread across machines, regions, datacenters and racks where possible.',
    body: { schema: nodeAddress },
    responses: { 200: { description: 'The registered node.', schema: nodeAddress } },
    errors: ['MEMBER_CHANGE_REFUSED', ...errors],
    async handle(ctx, { body }) {
      const { growth } = ctx.services;
      await growth.listenForPeers(body);
      await (
        await growth.startManager()
      ).registerNode({ ...body, url: new URL(body.url).origin }, waitOf(ctx));
      return json(200, ctx.services.cluster.nodes.addressOf(body.id)!);
    },
  }),
  defineRoute({
    ...place,
    path: '/api/admin/shards',
    summary: 'Add a shard, without downtime.',
    description:
      'Starts a job that moves an even share of the data to the shard; `GET /api/admin/rebalance` shows its progress. While another job runs, only an empty shard can be added. With `shard_id`, the request is idempotent; without it, each request adds another shard.',
    body: {
      schema: z
        .strictObject({
          shard_id: shardId.optional(),
          empty: z.boolean().optional().meta({ description: 'Move no data to the shard.' }),
        })
        .meta({ id: 'NewShard' }),
      isOptional: true,
    },
    responses: {
      200: {
        description: 'Every node has opened the shard.',
        schema: z.object({ shard_id: shardId }),
      },
    },
    errors,
    capabilities: ({ empty }) => capabilitiesToAddShard(empty),
    async handle(ctx, { body: { shard_id, empty } }) {
      const shard = shard_id === undefined ? ctx.services.data.shardCount + 1 : shardOf(shard_id);
      const { signedRequest: signed } = ctx;
      const [order, proof] = [
        signed && signatureOf(signed),
        signed && serializeSignedRequest(signed),
      ];
      const started = await ctx.services.growth.startManager();
      if (empty === true) await started.addShard(shard, waitOf(ctx), proof);
      else await started.addAndFillShard(shard, { ...waitOf(ctx), order }, proof);
      return { ...json(200, { shard_id: shardName(shard) }), isLeadershipConfirmed: true };
    },
  }),
  defineRoute({
    ...place,
    path: '/api/admin/metadata/restore',
    summary: 'Restore an emptied or rolled-back metadata store from the copy that the nodes hold.',
    responses: {
      200: {
        description: 'The store is up to date.',
        schema: z.object({ store: z.string(), version: z.int() }),
      },
    },
    errors,
    async handle(ctx) {
      const { version } = await managerOf(ctx).restoreMetadata();
      return json(200, { store: managerOf(ctx).metadata.store.description, version });
    },
  }),
];
