import { shardName } from '@themisdb/sharding';
import { z } from 'zod';
import { isAddress, isUrl } from '../../config/peers.ts';
import { proofOf } from '../../orders/read-proof.ts';
import { shardId, shardOf } from '../observing/balance.ts';
import { managerOf, waitOf } from '../routing/managing.ts';
import { manager } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { json } from '../wire/answer.ts';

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
      .meta({ description: 'Where other nodes reach it: `host:port`.' }),
    url: z
      .string()
      .max(300)
      .refine(isUrl, 'must be http://host:port')
      .meta({ description: 'Where clients reach it.' }),
    datacenter: label,
    rack: label,
    machine: label,
  })
  .meta({ id: 'NodeAddress' });

export const growthRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    path: '/api/admin/nodes',
    summary: 'Tell all nodes where a node is.',
    description:
      'The node must be running. A new one becomes a member by `POST /api/admin/members`. The replicas of a shard are kept in different machines, datacenters and racks as far as possible.',
    body: { schema: nodeAddress },
    answers: { 200: { description: 'What is known of the node now.', schema: nodeAddress } },
    errors: ['MEMBER_CHANGE_REFUSED', ...errors],
    async handle(exchange, { body }) {
      await managerOf(exchange).registerNode(
        { ...body, url: new URL(body.url).origin },
        waitOf(exchange),
      );
      return json(200, exchange.services.cluster.nodes.addressOf(body.id)!);
    },
  }),
  defineRoute({
    ...place,
    path: '/api/admin/shards',
    summary: 'Add a shard, while everything is served.',
    description:
      'It owns nothing until ranges are moved there. With `shard_id` the request can be repeated; without, it adds the next one.',
    body: {
      schema: z.strictObject({ shard_id: shardId.optional() }).meta({ id: 'NewShard' }),
      isOptional: true,
    },
    answers: {
      200: { description: 'Every node has opened it.', schema: z.object({ shard_id: shardId }) },
    },
    errors,
    async handle(exchange, { body: { shard_id } }) {
      const shard =
        shard_id === undefined ? exchange.services.data.shards.size + 1 : shardOf(shard_id);
      await managerOf(exchange).addShard(
        shard,
        waitOf(exchange),
        exchange.order && proofOf(exchange.order),
      );
      return { ...json(200, { shard_id: shardName(shard) }), isProven: true };
    },
  }),
  defineRoute({
    ...place,
    path: '/api/admin/metadata/restore',
    summary:
      'Fill a metadata store that was emptied or set back with the copy that the nodes have.',
    answers: {
      200: {
        description: 'The store is up to date.',
        schema: z.object({ store: z.string(), version: z.int() }),
      },
    },
    errors,
    async handle(exchange) {
      const { version } = await managerOf(exchange).restoreMetadata();
      return json(200, { store: managerOf(exchange).metadata.store.description, version });
    },
  }),
];
