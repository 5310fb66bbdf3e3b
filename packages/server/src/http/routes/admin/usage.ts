import { limitsOf } from '@themisdb/catalog';
import { systemNamespace, totalBytes, type NamespaceUsage } from '@themisdb/protocol';
import { z } from 'zod';
import { observes, sizesOf } from '../../../requests/monitoring.ts';
import { fromAllNodes, unreachableSchema } from '../../../requests/node-reports.ts';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';

const usage = z
  .object({
    namespace: z.string(),
    bytes: z.int().meta({ description: 'The rows and indexes of one replica, without history.' }),
    connections: z.int().meta({ description: 'The open connections of PostgreSQL clients.' }),
    requests: z.int(),
    request_ms: z.number().meta({ description: 'The time that these requests have taken.' }),
    refused: z.int().meta({ description: 'Requests and connections that a limit has refused.' }),
    limits: z.object({
      disk_bytes: z.int().optional(),
      connections: z.int().optional(),
      requests_per_second: z.int().optional(),
      runtime_ms: z.int().optional(),
    }),
  })
  .meta({ id: 'NamespaceUsage' });

export const usageRoute: Route = defineRoute({
  tag: 'cluster',
  method: 'GET',
  path: '/api/admin/usage',
  permission: 'server:observe',
  runs: here,
  summary: 'Show what each namespace uses, and its limits.',
  description:
    'The counters are sums over all nodes, each since its start. A caller sees the namespaces in which it has `server:observe`. `ALTER DATABASE` sets the limits.',
  responses: {
    200: {
      description: 'The namespaces, by name.',
      schema: z.object({ namespaces: z.array(usage), unreachable: unreachableSchema }),
    },
  },
  errors: [],
  async handle(ctx) {
    const { store, diskLimits } = ctx.services.database;
    const [sizes, { found, unreachable }] = await Promise.all([
      sizesOf(ctx),
      fromAllNodes(ctx.services, 'namespaceUsage'),
    ]);
    const catalog = store.catalog();
    const rows = new Map(
      catalog
        .namespaces()
        .filter((namespace) => namespace !== systemNamespace && observes(ctx, { namespace }))
        .toSorted()
        .map((name) => [
          name,
          { bytes: 0, connections: 0, requests: 0, request_ms: 0, refused: 0 },
        ]),
    );
    for (const size of sizes.collections) {
      const row = rows.get(size.namespace);
      if (row !== undefined) row.bytes += totalBytes(size) - size.history_bytes;
    }
    for (const report of found.flat()) {
      const row = rows.get(report.namespace);
      if (row === undefined) continue;
      for (const field of ['connections', 'requests', 'request_ms', 'refused'] as const)
        row[field] += report[field];
    }
    const namespaces = Array.from(rows, ([namespace, row]): NamespaceUsage => {
      const limits = limitsOf(catalog, namespace);
      return {
        namespace,
        ...row,
        // This is the figure that decides about writes.
        bytes: diskLimits.usedBytes.get(namespace) ?? row.bytes,
        request_ms: Math.round(row.request_ms),
        limits: {
          disk_bytes: limits?.diskBytesMax,
          connections: limits?.connectionsMax,
          requests_per_second: limits?.requestsPerSecond,
          runtime_ms: limits?.runtimeMsMax,
        },
      };
    });
    return json(200, { namespaces, unreachable });
  },
});
