import { z } from 'zod';
import { byKind, historyMs, sampleMs } from '../observing/metrics-history.ts';
import { here } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { json } from '../wire/answer.ts';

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
    summary: 'Show load and latencies of the node that answers, up to a day back.',
    description:
      'The node keeps them in memory from its start on: the last hour in steps of 5 seconds, the rest by the minute. Counts are per second.',
    query: z.strictObject({
      last_ms: span.default(3_600_000).meta({ description: 'How far back.' }),
      step_ms: span.default(sampleMs).meta({ description: 'The time that one point covers.' }),
    }),
    answers: {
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
