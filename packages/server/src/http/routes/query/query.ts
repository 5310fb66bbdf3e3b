import { z } from 'zod';
import { andThen } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { explainQuery } from '@themisdb/database';
import { planningCatalog, here, type Placement } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { anyJson } from '../../routing/schemas.ts';
import { arrowType, jsonType, ndjsonType } from '../../transport/media-type.ts';
import { empty, json, type HttpResponse } from '../../transport/response.ts';
import { allowLongStream, respondToQuery } from './query-format.ts';
import { placementOfQuery } from './query-placement.ts';
import {
  queryErrors,
  queryRequest,
  requestOf,
  planBytes,
  type QueryBody,
} from './query-request.ts';
import { pageResponse } from './query-response.ts';
import { forSystemView, unreachableSchema } from '../../../requests/node-reports.ts';

export const queryWarning: z.ZodObject = z.object({
  code: z.string(),
  message: z.string(),
  arangoErrorNum: z.int().optional(),
});

export const queryResponse: z.ZodObject = z
  .object({
    results: z.array(anyJson),
    has_more: z.boolean(),
    cursor: z.string().optional(),
    query_id: z.string(),
    stats: z.looseObject({ executionTimeMs: z.number(), rowsReturned: z.int() }),
    warnings: z.array(queryWarning),
    profile: anyJson.optional(),
  })
  .meta({ id: 'QueryResponse' });

const place = { tag: 'query', permission: 'query:run' } as const;
const cursorParams = { id: 'Id of the cursor, from `cursor` in a query response.' };

export const queryRoutes: readonly Route[] = [
  ...['/query/aql', '/api/query/aql'].map((path) =>
    defineRoute({
      ...place,
      method: 'POST',
      path,
      runs: (ctx, input) =>
        andThen(placementOfQuery(ctx, input), (placement) => allowLongStream(ctx, placement)),
      isInteractive: true,
      summary: 'Run AQL.',
      description:
        'A query that modifies data runs as one transaction, unless it has the option `commitEvery`, and commits before the response is sent. Results beyond `batchSize` are read with a cursor. With `Accept: application/x-ndjson`, all results are streamed: one `{"row": …}` line per row, then `{"end": {…}}` with statistics or `{"error": {…}}`. A stream that ends with neither is incomplete. With `Accept: application/vnd.apache.arrow.stream`, a query that does not write returns an Arrow stream with the given `columns`.',
      headers: [
        'Accept',
        'Idempotency-Key',
        'X-Themis-First-Attempt',
        'X-Themis-Transaction',
        'X-Themis-Call',
      ],
      body: { schema: queryRequest, heapBytes: planBytes },
      responses: {
        200: {
          description: 'The first page, or the stream.',
          schema: queryResponse,
          mediaTypes: [jsonType, ndjsonType, arrowType],
        },
      },
      errors: [
        ...queryErrors,
        'IDEMPOTENCY_MISMATCH',
        'IDEMPOTENCY_SHARD_DOWN',
        'REQUEST_CANCELLED',
      ],
      handle: (ctx, { body }) => run(ctx, body, {}),
    }),
  ),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/query/aql/explain',
    runs: planningCatalog,
    summary: 'Plan a query without running it.',
    headers: ['X-Themis-Transaction'],
    body: { schema: queryRequest, heapBytes: planBytes },
    responses: { 200: { description: 'The plan, as data and as text.', schema: anyJson } },
    errors: queryErrors,
    handle: async (ctx, { body }) =>
      json(200, await explainQuery(ctx.session, requestOf(ctx, body))),
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/query/aql/profile',
    runs: placementOfQuery,
    summary: 'Run a query and measure each of its operators.',
    headers: ['Idempotency-Key', 'X-Themis-Transaction'],
    body: { schema: queryRequest, heapBytes: planBytes },
    responses: { 200: { description: 'The first page, with `profile`.', schema: queryResponse } },
    errors: queryErrors,
    handle: (ctx, { body }) => run(ctx, body, { profile: true }),
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/query/aql/parse',
    runs: here,
    summary: 'Parse a query: its tree, collections and bind parameters.',
    body: {
      schema: z.strictObject({ query: z.string() }).meta({ id: 'ParseRequest' }),
      heapBytes: planBytes,
    },
    responses: { 200: { description: 'The syntax tree.', schema: anyJson } },
    errors: ['AQL_PARSE'],
    async handle(ctx, { body }) {
      const { queries } = ctx.services.database;
      await ctx.preparse(body.query);
      const { ast, collections, bindParameters } = queries.parse(body.query);
      return json(200, { ast, collections, bind_parameters: bindParameters });
    },
  }),
  nextPage('POST', 'Read the next page of a cursor.'),
  nextPage(
    'GET',
    'Read the next page of a cursor. Prefer POST, because some HTTP libraries repeat a GET when its connection breaks, which can skip a page.',
  ),
  defineRoute({
    ...place,
    method: 'DELETE',
    path: '/cursor/{id}',
    runs: ofCursor,
    summary: 'Close a cursor.',
    params: cursorParams,
    responses: { 204: { description: 'Closed.' } },
    errors: ['CURSOR_NOT_FOUND'],
    async handle(ctx, { params }) {
      await ctx.services.database.cursors.close(params['id']!, ctx);
      return empty(204);
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/queries',
    runs: here,
    permission: 'query:manage',
    summary: 'List the queries running in the namespace, on all nodes.',
    responses: {
      200: {
        description: 'Oldest first.',
        schema: z.object({
          queries: z.array(
            z.object({
              id: z.string(),
              node: z.int(),
              namespace: z.string(),
              query: z.string(),
              started: z.string(),
              runtime_ms: z.number(),
              memory_bytes: z.number(),
              rows: z.number(),
              modifies: z.boolean(),
              state: z.enum(['running', 'waiting', 'killed']),
              blocked_by: z.array(z.int()).optional().meta({
                description:
                  'While it is `waiting` for a lock, the process IDs of the SQL sessions in the way.',
              }),
              progress: z.string().optional(),
            }),
          ),
          unreachable: unreachableSchema,
        }),
      },
    },
    errors: [],
    handle: (ctx) => listQueries(ctx),
  }),
  defineRoute({
    ...place,
    method: 'DELETE',
    path: '/queries/{id}',
    runs: here,
    permission: 'query:manage',
    summary: 'Stop a query.',
    params: { id: 'Id of the query, from GET /queries or `query_id`.' },
    responses: {
      204: {
        description:
          'The query fails with QUERY_KILLED at its next step, unless it has already begun to commit.',
      },
    },
    errors: ['QUERY_NOT_FOUND'],
    async handle({ services, namespace }, { params }) {
      const id = params['id']!;
      const { found, unreachable } = await forSystemView(services, 'killQuery', {
        namespace,
        query: id,
      });
      if (!found.includes(true))
        throw themisError('QUERY_NOT_FOUND', {
          message: `there is no running query ${JSON.stringify(id.slice(0, 100))}${unreachable.length === 0 ? '' : ' on the nodes that have responded'}`,
        });
      return empty(204);
    },
  }),
];

function nextPage(method: 'GET' | 'POST', summary: string): Route {
  return defineRoute({
    ...place,
    method,
    path: '/cursor/{id}',
    runs: ofCursor,
    summary,
    params: cursorParams,
    responses: { 200: { description: 'The next page.', schema: queryResponse } },
    errors: ['CURSOR_NOT_FOUND', 'CURSOR_BUSY', 'QUERY_TIMEOUT', 'QUERY_KILLED'],
    async handle(ctx, { params }) {
      const { cursors } = ctx.services.database;
      const id = params['id']!;
      return pageResponse(ctx, await cursors.next(id, ctx, ctx.signal));
    },
  });
}

function run(
  ctx: RequestContext,
  body: QueryBody,
  more: { readonly profile?: true },
): Promise<HttpResponse> {
  const query = requestOf(ctx, body);
  const request = more.profile ? { ...query, options: { ...query.options, ...more } } : query;
  return respondToQuery(ctx, request, body.columns);
}

function ofCursor(
  _: RequestContext,
  { params }: { readonly params: Readonly<Record<string, string>> },
): Placement {
  return { type: 'owner', of: 'cursor', id: params['id']! };
}

async function listQueries({ services, namespace }: RequestContext): Promise<HttpResponse> {
  const { found, unreachable } = await forSystemView(services, 'queries', { namespace });
  const queries = found.flat().sort((a, b) => Date.parse(a.started) - Date.parse(b.started));
  return json(200, { queries, unreachable });
}
