import { z } from 'zod';
import { byKind, historyMs, sampleMs } from '../../../telemetry/metrics-history.ts';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';

const perKind = z.object(byKind(() => z.number()));
const latencies = perKind.partial().meta({ id: 'Latencies', description: 'Milliseconds.' });

const point = z
  .object({
    at: z.int().meta({ description: 'The end of the step, in milliseconds since 1970.' }),
    rates: perKind,
    p50: latencies,
    p95: latencies,
    p99: latencies,
    commits: z.number(),
    syncs: z.number(),
    errors: z.number(),
    cpu: z.number().meta({ description: 'Percent of one core.' }),
    memory_bytes: z.int(),
  })
  .meta({ id: 'MetricsPoint' });

const span = z.coerce.number().int().min(sampleMs).max(historyMs);

export const metricsHistoryRoutes: readonly Route[] = [
  defineRoute({
    tag: 'server',
    method: 'GET',
    path: '/api/admin/metrics/history',
    permission: 'server:observe',
    runs: here,
    summary: 'Show the load and latency of the responding node for up to one day.',
    description:
      'The node keeps this history in memory, so it starts empty after a restart. The resolution is 5 seconds for the last hour and one minute before that. Counts are per second.',
    query: z.strictObject({
      last_ms: span
        .default(3_600_000)
        .meta({ description: 'The length of the period, ending now.' }),
      step_ms: span.default(sampleMs).meta({ description: 'The time that one point covers.' }),
    }),
    responses: {
      200: {
        description: 'Oldest first.',
        schema: z.object({ node: z.int(), points: z.array(point) }),
      },
    },
    errors: [],
    handle: ({ services }, { query }) =>
      json(200, {
        node: services.cluster.nodes.nodeId,
        points: services.metricsHistory.points(query.last_ms, query.step_ms),
      }),
  }),
];
