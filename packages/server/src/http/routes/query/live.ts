import { z } from 'zod';
import { normalizeStatement } from '@themisdb/aql';
import { toHex } from '@themisdb/base';
import {
  isLiveSql,
  isOwner,
  LiveStream,
  querySource,
  rowsOfResult,
  type LiveEvent,
} from '@themisdb/database';
import { diffRows, themisError, type LiveRequest } from '@themisdb/protocol';
import { normalizeSql } from '@themisdb/sql';
import { embeddedSql } from '@themisdb/sql-session';
import { formatTimestamp, tryTimestamp } from '@themisdb/storage';
import { auditOperation } from '../../../requests/pipeline.ts';
import { problemText } from '../../../requests/problem.ts';
import { dataRead } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { anyJson } from '../../routing/schemas.ts';
import { eventStreamType } from '../../transport/media-type.ts';
import { empty } from '../../transport/response.ts';
import { liveResponse } from './live-events.ts';
import { bodyWithAllDigits, parameterTypes } from './sql-parameters.ts';

const perRequestMax = 1000;
const subscriptionId = z.string().min(1).max(100);
const subscriptions = z
  .array(
    z
      .strictObject({
        id: subscriptionId.meta({
          description: 'Names the subscription in events. It replaces an earlier one with this id.',
        }),
        query: z.string(),
        language: z
          .enum(['aql', 'sql'])
          .optional()
          .meta({ description: 'Default: decided by the first words of the query.' }),
        params: anyJson
          .optional()
          .meta({ description: 'An object for AQL, and an array for SQL.' }),
        types: parameterTypes,
        notation: z.enum(['sql', 'text']).optional().meta({
          description:
            'As in `POST /query/sql`. With `text`, which is for the drivers of ORMs, the first row holds the columns, and the others are arrays.',
        }),
        refresh_ms: z.int().optional().meta({
          description:
            'Also runs the query again at this interval, from 100 ms to a day. Only then may it read the clock, as with `now()`.',
        }),
        after: z
          .string()
          .regex(/^[0-9a-f]{16}$/)
          .optional()
          .meta({ description: 'After a reconnection, the `token` of the last result.' }),
      })
      .meta({ id: 'LiveSubscription' }),
  )
  .max(perRequestMax)
  .optional();

export const liveRoutes: readonly Route[] = [
  defineRoute({
    tag: 'query',
    permission: 'query:run',
    method: 'POST',
    path: '/live',
    runs: dataRead,
    summary: 'Subscribe to queries, and receive their results as server-sent events.',
    description:
      'The first event, `open`, has the id of the `stream`. A comment is sent after 10 seconds of silence at most. A `result` event has the `id` of a subscription, a commit `token`, and `parts`, whose concatenation is the result. A part is either `{"rows": […]}`, or `{"from", "count"}` for rows of the previous result. SQL rows are objects. A `problem` event ends the subscription with its `id`, or the whole stream if it has none. X-Request-Timeout does not limit the stream.',
    headers: ['Accept'],
    body: { schema: z.strictObject({ subscribe: subscriptions }) },
    responses: {
      200: { description: 'The stream.', schema: anyJson, mediaTypes: [eventStreamType] },
    },
    errors: ['INVALID_LIVE_QUERY', 'QUERY_ROWS', 'QUERY_TIMEOUT', 'QUERY_MEMORY'],
    async handle(ctx, { body: { subscribe = [] } }) {
      const { live, liveStreams, cluster, env } = ctx.services;
      // A node that is cut off fails here, which makes the client try another one.
      if (cluster.leadership.leader === undefined) await live.database.store.syncCatalog();
      await audit(ctx, subscribe);
      const requests = await withExactParams(ctx, subscribe);
      const id = cluster.ids.make(toHex(env.random.bytes(16)));
      const stream = new LiveStream(live, ctx);
      return liveResponse(ctx, stream, {
        open() {
          liveStreams.set(id, stream);
          add(ctx, stream, requests);
          return `event: open\ndata: {"stream":"${id}"}\n\n`;
        },
        event: (event) => eventText(ctx, event),
        failure: (problem) => `event: problem\ndata: {"problem":${problemText(problem)}}\n\n`,
        close: () => void liveStreams.delete(id),
      });
    },
  }),
  defineRoute({
    tag: 'query',
    permission: 'query:run',
    method: 'POST',
    path: '/live/{id}',
    params: { id: 'The id of the stream, from its first event.' },
    runs: (_, { params }) => ({ type: 'owner', of: 'cursor', id: params['id']! }),
    summary: 'Add subscriptions to an open stream, or remove some.',
    description: 'Any node accepts the request. Results and errors arrive in the stream.',
    body: {
      schema: z.strictObject({
        subscribe: subscriptions,
        unsubscribe: z.array(subscriptionId).max(perRequestMax).optional(),
      }),
    },
    responses: { 204: { description: 'The stream was changed.' } },
    errors: ['CURSOR_NOT_FOUND', 'CURSOR_LOST'],
    async handle(ctx, { params, body: { subscribe = [], unsubscribe = [] } }) {
      const { liveStreams, live } = ctx.services;
      await audit(ctx, subscribe);
      const requests = await withExactParams(ctx, subscribe);
      const stream = liveStreams.get(params['id']!);
      if (stream === undefined || !isOwner(stream.owner, ctx))
        throw themisError('CURSOR_NOT_FOUND', {
          message: 'this stream of live queries is not open; open another with POST /live',
        });
      for (const id of unsubscribe) stream.unsubscribe(id);
      if (stream.size > live.limits.liveQueriesMax + perRequestMax)
        throw themisError('TOO_MANY_REQUESTS', {
          message: 'the stream has too many unread errors; read its events first',
        });
      add(ctx, stream, requests);
      // A client whose read blocks can close the stream after the next line.
      if (stream.size === 0) stream.wake();
      return empty(204);
    },
  }),
];

async function audit(ctx: RequestContext, requests: readonly LiveRequest[]): Promise<void> {
  const entries = requests.flatMap(
    (request) =>
      auditOperation(ctx, 'read', () => ({
        statement: (isLiveSql(request) ? normalizeSql : normalizeStatement)(request.query),
      })) ?? [],
  );
  await Promise.all(entries);
}

async function withExactParams(
  ctx: RequestContext,
  requests: readonly LiveRequest[],
): Promise<readonly LiveRequest[]> {
  const isForSql = ({ params }: LiveRequest): boolean => Array.isArray(params);
  const sqlParams = requests.filter(isForSql).flatMap(({ params }) => params);
  const exact = await bodyWithAllDigits<{ subscribe: LiveRequest[] }>(ctx, sqlParams);
  if (exact === undefined) return requests;
  return requests.map((request, i) => (isForSql(request) ? exact.subscribe[i]! : request));
}

function add(ctx: RequestContext, stream: LiveStream, requests: readonly LiveRequest[]): void {
  const runSql = embeddedSql(ctx.services.sql).run;
  for (const request of requests)
    stream.subscribe(
      request.id,
      () => querySource(request, runSql),
      tryTimestamp(request.after ?? ''),
    );
}

function eventText(ctx: RequestContext, event: LiveEvent): string {
  const id = JSON.stringify(event.id);
  if ('error' in event)
    return `event: problem\ndata: {"id":${id},"problem":${problemText(ctx.problemOf(event.error))}}\n\n`;
  const parts = diffRows(rowsOfResult(event.previous), rowsOfResult(event.result)).map((part) =>
    'rows' in part ? `{"rows":[${part.rows.join()}]}` : JSON.stringify(part),
  );
  return `event: result\ndata: {"id":${id},"token":"${formatTimestamp(event.result.token)}","parts":[${parts.join()}]}\n\n`;
}
