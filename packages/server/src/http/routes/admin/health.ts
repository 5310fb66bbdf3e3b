import { isThemisError } from '@themisdb/base';
import type { Store } from '@themisdb/storage';
import { z } from 'zod';
import type { RequestContext } from '../../routing/request-context.ts';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { scrapeNode } from '../../../requests/node-reports.ts';
import { observesAll } from '../../../requests/monitoring.ts';
import { json, type HttpResponse } from '../../transport/response.ts';

const place = {
  tag: 'server',
  method: 'GET',
  permission: 'public',
  isAlwaysServed: true,
  runs: here,
  errors: [],
} as const;
const health = z.object({
  status: z.enum(['ok', 'starting', 'stopping', 'failed', 'stalled', 'no-leader', 'catching-up']),
  reason: z.string().optional().meta({
    description: 'Why the node is not ready, if the status alone does not tell.',
  }),
  disk_full: z.literal(true).optional().meta({
    description:
      'Present while writes that add data are refused for lack of disk space. Reads, backups and drops still work.',
  }),
  clock_offset_ms: z.int().optional().meta({
    description:
      'Present if the clock of this machine differs from cluster time by more than `cluster.maxClockOffsetMs`. The node stays ready.',
  }),
  retention_held_ms: z.int().optional().meta({
    description: 'Present while retention is held back after downtime or a jump of the clock.',
  }),
});

export const healthRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    path: '/livez',
    summary: 'Liveness probe: whether the process is alive.',
    responses: { 200: { description: 'Alive.', schema: health } },
    handle: () => json(200, { status: 'ok' }),
  }),
  defineRoute({
    ...place,
    path: '/startupz',
    summary: 'Startup probe: whether the server has opened its data.',
    responses: { 200: { description: 'Started.', schema: health } },
    handle: () => json(200, { status: 'ok' }),
  }),
  ...['/readyz', '/health'].map((path) =>
    defineRoute({
      ...place,
      path,
      summary: 'Readiness probe: whether the server accepts requests.',
      query: z.strictObject({ verbose: z.boolean().optional() }),
      responses: {
        200: { description: 'Ready.', schema: health },
        503: {
          description:
            'The server is shutting down, the store has failed and needs a restart, the disk has stalled, the cluster has no leader, or this node has not caught up since startup or cannot follow its leaders because its disk is full.',
          schema: health,
        },
      },
      handle: (ctx, { query }) => readiness(ctx, query.verbose === true),
    }),
  ),
  defineRoute({
    ...place,
    path: '/metrics',
    permission: 'server:observe',
    summary: 'Metrics in the Prometheus text format.',
    description:
      'The sizes of collections and indexes are included only if the caller has the permission in all namespaces.',
    responses: { 200: { description: 'All metrics.', mediaTypes: ['text/plain'] } },
    handle: async (ctx) => ({
      status: 200,
      contentType: 'text/plain; version=0.0.4; charset=utf-8',
      body: await scrapeNode(ctx.services, observesAll(ctx)),
    }),
  }),
  defineRoute({
    ...place,
    path: '/openapi.json',
    summary: 'This API as an OpenAPI 3.1 document.',
    responses: { 200: { description: 'The document.', schema: z.looseObject({}) } },
    handle: (ctx) => ({ status: 200, body: ctx.services.openApi() }),
  }),
];

function readiness(ctx: RequestContext, isVerbose: boolean): HttpResponse {
  const { stopping, database, data, cluster } = ctx.services;
  const status = stopping.aborted
    ? 'stopping'
    : isAlive(database.store)
      ? cluster.readiness
      : 'failed';
  const isReady = status === 'ok';
  const { isOffset, offsetMs, heldMs } = data.clock;
  const body = {
    status,
    reason: cluster.unreadyReason,
    ...(data.reserve?.isReached === true ? { disk_full: true } : {}),
    ...(isOffset ? { clock_offset_ms: offsetMs } : {}),
    ...(heldMs > 0 ? { retention_held_ms: heldMs } : {}),
  };
  if (!isVerbose) return json(isReady ? 200 : 503, body);
  return json(isReady ? 200 : 503, {
    ...body,
    store: database.store.stats(),
    log: data.stats.wal(),
    engine: data.stats.engine(),
    cursors: database.cursors.count,
    transactions: database.transactions.count,
  });
}

/**
 * Whether the store can begin a transaction, which it cannot after a fatal error in the log or the
 * engine.
 */
function isAlive(store: Store): boolean {
  try {
    store.begin({ readOnly: true }).rollback();
    return true;
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return false;
  }
}
