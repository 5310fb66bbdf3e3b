import { z } from 'zod';
import { byKind, historyMs, mergedPoints, sampleMs } from '../../../telemetry/metrics-history.ts';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';
import { fromAllNodes, unreachableSchema } from '../../../requests/node-reports.ts';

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
    compaction_bytes: z.int().meta({ description: 'The bytes that wait for compaction.' }),
    live_subscriptions: z.int(),
    live_runs: z.number(),
    lag_entries: z
      .int()
      .meta({ description: 'The committed log entries that the slowest replica lacks.' }),
  })
  .meta({ id: 'MetricsPoint' });

const hourMs = 3_600_000;
const span = z.coerce.number().int().min(sampleMs).max(historyMs);

const chart = z.array(
  z.object({
    timestamp: z.int().meta({ description: 'Milliseconds since 1970.' }),
    value: z.number(),
  }),
);

export const metricsHistoryRoutes: readonly Route[] = [
  defineRoute({
    tag: 'server',
    method: 'GET',
    path: '/api/admin/metrics',
    permission: 'server:observe',
    runs: here,
    summary: 'Show the query latency and throughput of the responding node in the last hour.',
    responses: {
      200: {
        description: 'One point for every 5 seconds, oldest first.',
        schema: z.object({
          query_latency_p95: chart.meta({
            description: 'Milliseconds. Steps without queries are left out.',
          }),
          throughput: chart.meta({ description: 'Reads, writes and queries per second.' }),
        }),
      },
    },
    errors: [],
    handle({ services }) {
      const points = services.metricsHistory.points(hourMs, sampleMs);
      return json(200, {
        query_latency_p95: points.flatMap(({ at, p95: { queries } }) =>
          queries === undefined ? [] : [{ timestamp: at, value: queries }],
        ),
        throughput: points.map(({ at, rates: { reads, writes, queries } }) => ({
          timestamp: at,
          value: reads + writes + queries,
        })),
      });
    },
  }),
  defineRoute({
    tag: 'server',
    method: 'GET',
    path: '/api/admin/metrics/history',
    permission: 'server:observe',
    runs: here,
    summary: 'Show the load and latency of a node or the cluster for up to one day.',
    description:
      'The node keeps this history in memory, so it starts empty after a restart. The resolution is 5 seconds for the last hour and one minute before that. Counts are per second.',
    query: z.strictObject({
      last_ms: span.default(hourMs).meta({ description: 'The length of the period, ending now.' }),
      step_ms: span.default(sampleMs).meta({ description: 'The time that one point covers.' }),
      node: z
        .string()
        .regex(/^(all|\d{1,9})$/)
        .optional()
        .meta({
          description:
            'The id of a node, or `all` for the sums of all nodes and the latencies of the slowest. Default: the responding node.',
        }),
    }),
    responses: {
      200: {
        description: 'Oldest first.',
        schema: z.object({ node: z.int(), points: z.array(point), unreachable: unreachableSchema }),
      },
    },
    errors: [],
    async handle({ services }, { query: { last_ms: lastMs, step_ms: stepMs, node } }) {
      const { nodeId, processIds } = services.cluster.nodes;
      const asked = node === 'all' ? undefined : Number(node ?? nodeId);
      const ids = asked === nodeId ? processIds : asked === undefined ? undefined : [asked];
      const { found, unreachable } = await fromAllNodes(
        services,
        'history',
        () => ({ period: { lastMs, stepMs } }),
        ids,
      );
      return json(200, {
        node: asked ?? nodeId,
        points: mergedPoints(found, stepMs),
        unreachable,
      });
    },
  }),
];
