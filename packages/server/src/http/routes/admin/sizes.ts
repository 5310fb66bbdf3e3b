import { shownNameOf } from '@themisdb/catalog';
import { sqlIndexNameOf } from '@themisdb/storage';
import { z } from 'zod';
import { sizesOf } from '../../../requests/monitoring.ts';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';
import { unreachableSchema } from '../../../requests/node-reports.ts';

export const diskSchema: z.ZodType = z
  .object({ total_bytes: z.int(), free_bytes: z.int(), reserved_bytes: z.int().optional() })
  .meta({ id: 'DiskSpace', description: 'The file system that holds the data folder.' });

const collection = z
  .object({
    namespace: z.string(),
    name: z.string(),
    sql_name: z
      .string()
      .optional()
      .meta({ description: 'Such as `shop.items`, if it differs from `name`.' }),
    rows: z.int().meta({ description: 'For a time series collection, the number of series.' }),
    data_bytes: z.int(),
    history_bytes: z
      .int()
      .meta({ description: 'The old versions that `store.historyMs` retains.' }),
    indexes: z.array(
      z.object({
        name: z.string(),
        sql_name: z.string().optional(),
        bytes: z.int(),
        memory_bytes: z.int(),
      }),
    ),
  })
  .meta({ id: 'CollectionSize' });

const node = z
  .object({
    id: z.int(),
    replicas: z.int(),
    data_bytes: z.int(),
    log_bytes: z.int(),
    disk: diskSchema.optional(),
    processes: z.int().optional().meta({ description: 'The number of session processes.' }),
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
    async handle(ctx) {
      const found = await sizesOf(ctx);
      const catalog = ctx.services.database.store.catalog();
      const collections = found.collections.map((size) => {
        const table = catalog.find(size.namespace, size.name);
        if (table === undefined) return size;
        const indexes = size.indexes.map((each) =>
          withSqlName(each, sqlIndexNameOf(table, each.name)),
        );
        return withSqlName({ ...size, indexes }, shownNameOf(table));
      });
      return json(200, { ...found, collections });
    },
  }),
];

function withSqlName<Named extends { readonly name: string }>(named: Named, shown: string): Named {
  return shown === named.name ? named : { ...named, sql_name: shown };
}
