import { allNamespaces, mustBeAllowed } from '@themisdb/database';
import { shardName } from '@themisdb/sharding';
import { verifyReplica } from '@themisdb/storage';
import { z } from 'zod';
import { here } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { json } from '../wire/answer.ts';

const fault = z.object({
  collection: z.string(),
  index: z.string().optional(),
  what: z.string(),
});

const checked = z.object({
  shard_id: z.string().meta({ description: 'Such as `shard-001`.' }),
  applied_index: z
    .int()
    .meta({ description: 'The place in the log of the shard at which all this was so.' }),
  records: z.int(),
  entries: z.int().meta({ description: 'Entries of indexes.' }),
  checksum: z.string().meta({
    description: 'Over all records: replicas at the same `applied_index` have the same.',
  }),
  faults: z.array(fault),
});

export const verifyRoutes: readonly Route[] = [
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/verify',
    permission: 'server:observe',
    runs: here,
    summary: 'Check all that the replicas on this node have.',
    description:
      'Reads every record, kept version and index entry, beside other work, and compares checksums and counts. Claims of unique values are not checked. Give a long `X-Request-Timeout` for large data.',
    answers: {
      200: {
        description: 'What was found.',
        schema: z.object({ node: z.int(), shards: z.array(checked) }).meta({ id: 'Verified' }),
      },
    },
    errors: [],
    handle: async ({ services, signal, principal }) => {
      // It reads the data of all tenants, and faults name their collections.
      mustBeAllowed({ principal, namespace: allNamespaces }, 'server:observe', services.isAllowed);
      const shards: z.infer<typeof checked>[] = [];
      for (const [shard, replica] of services.data.shards) {
        // This node has no replica of it.
        if (!replica.status().isMember) continue;
        const { index, ...report } = await verifyReplica(replica.store, signal);
        shards.push({
          shard_id: shardName(shard),
          applied_index: index,
          ...report,
          faults: [...report.faults],
        });
      }
      return json(200, { node: services.data.replica.nodeId, shards });
    },
  }),
];
