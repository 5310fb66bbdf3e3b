import { allNamespaces } from '@themisdb/database';
import type { CollectionSize, ShardSize, SizesBody } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import { z } from 'zod';
import { addSizes } from '../../../telemetry/storage-sizes.ts';
import { here } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';
import { fromAllNodes, unreachableSchema } from './node-reports.ts';

export const diskSchema: z.ZodType = z
  .object({ total_bytes: z.int(), free_bytes: z.int() })
  .meta({ id: 'DiskSpace', description: 'The file system that holds the data folder.' });

const collection = z
  .object({
    namespace: z.string(),
    name: z.string(),
    rows: z.int().meta({ description: 'For a time series collection, the number of series.' }),
    data_bytes: z.int(),
    history_bytes: z
      .int()
      .meta({ description: 'The old versions that `store.historyMs` retains.' }),
    indexes: z.array(z.object({ name: z.string(), bytes: z.int(), memory_bytes: z.int() })),
  })
  .meta({ id: 'CollectionSize' });

const node = z
  .object({
    id: z.int(),
    replicas: z.int(),
    data_bytes: z.int(),
    log_bytes: z.int(),
    disk: diskSchema.optional(),
    memory_bytes: z.int(),
    cpu: z.number().optional().meta({ description: 'Percent of one core.' }),
  })
  .meta({ id: 'NodeSize' });

const sizes = z
  .object({
    collections: z.array(collection).meta({ description: 'Largest first.' }),
    shards: z.array(z.object({ shard_id: z.string(), rows: z.int(), bytes: z.int() })),
    nodes: z.array(node),
    unreachable: unreachableSchema,
    unmeasured: z.array(z.string()).meta({
      description:
        'The shards without a responding leader, whose share is missing from `collections`.',
    }),
  })
  .meta({ id: 'Sizes' });

export const sizeRoutes: readonly Route[] = [
  defineRoute({
    tag: 'cluster',
    method: 'GET',
    path: '/api/admin/sizes',
    permission: 'server:observe',
    runs: here,
    summary: 'Show the sizes of collections, indexes and shards, and the capacity of each node.',
    description:
      'Collections and shards are counted once, however many replicas they have. Sizes in bytes are estimated by the storage engine. A caller sees the collections for which it has `collection:read`, or all of them if it has `server:observe` in all namespaces.',
    responses: { 200: { description: 'The sizes.', schema: sizes } },
    errors: [],
    handle: async (ctx) => json(200, await sizesOf(ctx)),
  }),
];

/** Whether the caller may see the names of the collections in all namespaces. */
export function observesAll({ services, principal }: RequestContext): boolean {
  return services.isAllowed(principal, { permission: 'server:observe', namespace: allNamespaces });
}

async function sizesOf(ctx: RequestContext): Promise<SizesBody> {
  const { services, principal } = ctx;
  const leaders = [...services.cluster.shards];
  // This node decides which node measures each shard, so that a change of leader cannot count it twice.
  const { found, unreachable } = await fromAllNodes(services, 'sizes', (id) => ({
    shards: leaders.filter(([, { leader }]) => leader === id).map(([shard]) => shard),
  }));
  const itemized = new Set(found.flatMap((report) => report.itemized));
  const shards = new Map<string, ShardSize>();
  for (const report of found)
    for (const shard of report.shards)
      if (report.itemized.includes(shard.shard_id) || !shards.has(shard.shard_id))
        shards.set(shard.shard_id, shard);
  const seesAll = observesAll(ctx);
  const isVisible = ({ namespace, name }: CollectionSize): boolean =>
    seesAll ||
    services.isAllowed(principal, { permission: 'collection:read', namespace, collection: name });
  const names = leaders.map(([shard]) => shardName(shard));
  return {
    collections: addSizes(found.flatMap((report) => report.collections).filter(isVisible)),
    shards: names.flatMap((name) => shards.get(name) ?? []),
    nodes: found.map((report) => report.node),
    unreachable,
    unmeasured: names.filter((name) => !itemized.has(name)),
  };
}
