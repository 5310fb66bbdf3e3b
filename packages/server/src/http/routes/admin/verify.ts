import { allNamespaces, mustBeAllowed, verifyConstraints } from '@themisdb/database';
import { shardName } from '@themisdb/sharding';
import { verifyReplica } from '@themisdb/storage';
import { z } from 'zod';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';
import { fromAllNodes, unreachableSchema } from '../../../requests/node-reports.ts';

const fault = z.object({
  collection: z.string(),
  index: z.string().optional(),
  what: z.string(),
});

const checked = z.object({
  shard_id: z.string().meta({ description: 'Such as `shard-001`.' }),
  applied_index: z
    .int()
    .meta({ description: 'The position in the shard log at which the check ran.' }),
  records: z.int(),
  entries: z.int().meta({ description: 'The number of index entries.' }),
  checksum: z.string().meta({
    description: 'Covers all records. Replicas at the same `applied_index` have the same checksum.',
  }),
  faults: z.array(fault),
});

const incidents = z
  .object({
    nodes: z.array(
      z.object({
        id: z.int(),
        damage: z.array(
          z.object({
            data: z.string().meta({ description: 'Such as `table "orders"`.' }),
            namespace: z.string().optional(),
            shard_id: z.string().optional(),
            file: z.string(),
            is_lost: z.boolean().meta({ description: 'Whether no other node can supply it.' }),
          }),
        ),
        repairs: z.int().meta({ description: 'Damaged ranges that were fetched since the start.' }),
        is_scrubbing: z.boolean(),
        scrubbed_ms: z
          .int()
          .optional()
          .meta({ description: 'The end of the last complete scrub.' }),
        restarts: z.int().meta({ description: 'Within 30 minutes, and at most 3.' }),
        server_error_share: z
          .number()
          .meta({ description: 'Of five minutes, if the errors began earlier.' }),
        events: z
          .record(z.string(), z.int())
          .meta({ description: 'The audit events of 15 minutes.' }),
        audit_unsent: z.int(),
      }),
    ),
    unreachable: unreachableSchema,
  })
  .meta({ id: 'Incidents' });

function incidentsRoute(
  method: 'GET' | 'POST',
  report: 'incidents' | 'scrub',
  summary: string,
): Route {
  return defineRoute({
    tag: 'cluster',
    method,
    path: `/api/admin/${report}`,
    permission: 'server:observe',
    runs: here,
    summary,
    description: 'The response names tables, so the permission is needed for all namespaces.',
    responses: { 200: { description: 'The present state of each node.', schema: incidents } },
    errors: [],
    async handle({ services, principal }) {
      mustBeAllowed({ principal, namespace: allNamespaces }, 'server:observe', services.isAllowed);
      const { found, unreachable } = await fromAllNodes(services, report);
      return json(200, { nodes: found, unreachable });
    },
  });
}

export const verifyRoutes: readonly Route[] = [
  incidentsRoute(
    'GET',
    'incidents',
    'List the damaged files and the recent failures of all nodes.',
  ),
  incidentsRoute('POST', 'scrub', 'Begin to verify the checksums of all data files, on all nodes.'),
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/verify',
    permission: 'server:observe',
    runs: here,
    summary: 'Verify the integrity of the replicas on this node.',
    description:
      'Reads every record, retained version and index entry while the node keeps serving requests, and compares checksums and counts. Constraints that span shards are checked by `POST /api/admin/verify/constraints`. Set a long `X-Request-Timeout` for a large database.',
    responses: {
      200: {
        description: 'The findings.',
        schema: z.object({ node: z.int(), shards: z.array(checked) }).meta({ id: 'Verified' }),
      },
    },
    errors: [],
    handle: async ({ services, signal, principal }) => {
      // Verification reads the data of all namespaces, and its findings name their collections.
      mustBeAllowed({ principal, namespace: allNamespaces }, 'server:observe', services.isAllowed);
      const shards: z.infer<typeof checked>[] = [];
      for (const [shard, replica] of services.data.shards) {
        // Skip shards of which this node has no replica.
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
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/verify/constraints',
    permission: 'server:observe',
    runs: here,
    summary: 'Verify the unique indexes and foreign keys of the whole database.',
    description:
      'Reads one snapshot of all shards, and reports a unique value that two entities hold and a row whose referenced row is missing. Set a long `X-Request-Timeout` for a large database.',
    responses: {
      200: { description: 'The findings.', schema: z.object({ faults: z.array(fault) }) },
    },
    errors: ['NO_LEADER', 'WRITE_CONFLICT'],
    handle: async ({ services, signal, principal }) => {
      mustBeAllowed({ principal, namespace: allNamespaces }, 'server:observe', services.isAllowed);
      return json(200, { faults: await verifyConstraints(services.data.store, signal) });
    },
  }),
];
