import { z } from 'zod';
import { normalizeStatement } from '@themisdb/aql';
import { isObject, isThemisError } from '@themisdb/base';
import { LiveStream } from '@themisdb/database';
import type { GraphqlRequest, OperationType } from '@themisdb/graphql';
import { parseJson, stringifyJson, themisError, type Problem } from '@themisdb/protocol';
import { auditOperation, type ClientRequest } from '../../../requests/pipeline.ts';
import { dataRead, dataWrite, type Placement } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { anyJson, jsonObject } from '../../routing/schemas.ts';
import { eventStreamType, jsonType, negotiate } from '../../transport/media-type.ts';
import type { HttpResponse } from '../../transport/response.ts';
import { responseToWrite } from '../../transport/write-response.ts';
import { mayRoundNumbers, mustKeepQueryNumbers } from '../data/rounded-numbers.ts';
import { liveResponse } from './live-events.ts';

const graphqlType = 'application/graphql-response+json';
const mediaTypes = [jsonType, graphqlType, eventStreamType];

const common = {
  tag: 'query',
  permission: 'query:run',
  path: '/graphql',
  responses: {
    200: {
      description: 'The result. Each error has its code in `extensions.code`.',
      schema: z
        .object({ data: anyJson.optional(), errors: z.array(anyJson).optional() })
        .meta({ id: 'GraphqlResponse' }),
      mediaTypes,
    },
  },
  errors: ['GRAPHQL_INVALID', 'LIMIT_EXCEEDED'],
} as const;

export const graphqlRoutes: readonly Route[] = [
  defineRoute({
    ...common,
    method: 'POST',
    runs: (ctx, { body }) => placementOf(ctx, body),
    summary: 'Run a GraphQL query, mutation or subscription.',
    description:
      'The schema has the tables and collections that the caller may read. The mutations of a request are one transaction. A subscription needs `Accept: text/event-stream`, and uses the "distinct connections" mode of GraphQL over SSE.',
    headers: ['Accept', 'Idempotency-Key'],
    body: {
      schema: z
        .object({
          query: z.string(),
          operationName: z.string().nullish(),
          variables: jsonObject.nullish(),
          extensions: jsonObject.nullish(),
        })
        .meta({ id: 'GraphqlRequest' }),
    },
    handle: (ctx, { body }) => respond(ctx, body),
  }),
  defineRoute({
    ...common,
    method: 'GET',
    runs: dataRead,
    summary: 'Run a GraphQL query or subscription.',
    headers: ['Accept'],
    query: z.strictObject({
      query: z.string(),
      operationName: z.string().optional(),
      variables: z.string().optional().meta({ description: 'A JSON object.' }),
      extensions: z.string().optional(),
    }),
    handle(ctx, { query }) {
      const variables = parseJson(query.variables || 'null', ctx.services.jsonLimits);
      if (variables === null || isObject(variables)) return respond(ctx, { ...query, variables });
      throw themisError('INVALID_FIELD', {
        message: 'query field variables must be a JSON object',
        details: { path: ['variables'] },
      });
    },
  }),
];

async function placementOf(ctx: RequestContext, request: GraphqlRequest): Promise<Placement> {
  const { engine } = await ctx.services.graphql.load();
  const turn = ctx.awaitTurn();
  if (turn !== undefined) await turn;
  try {
    return engine.typeOf(request) === 'mutation' ? dataWrite : dataRead;
  } catch (error) {
    // The handler reports it.
    if (isThemisError(error)) return dataRead;
    throw error;
  }
}

async function respond(ctx: RequestContext, request: GraphqlRequest): Promise<HttpResponse> {
  const {
    services: { graphql },
    session,
  } = ctx;
  const { engine, numbersIn, runQuery, runMutation } = await graphql.load();
  const turn = ctx.awaitTurn();
  if (turn !== undefined) await turn;
  const mediaType = negotiate(ctx.header('accept'), mediaTypes);
  const send = (text: string, status = 200): HttpResponse => ({
    status,
    contentType: `${mediaType}; charset=utf-8`,
    body: mediaType === eventStreamType ? next(text) + complete : `${text}\n`,
  });
  let type: OperationType | undefined;
  let hasBegun = false;
  try {
    type = engine.typeOf(request);
    mustSuit(ctx, type, mediaType);
    const roots = await engine.prepare(session, request);
    const auditing = auditOperation(ctx, type === 'mutation' ? 'write' : 'read', () => ({
      statement: normalizeStatement(
        roots.flatMap((root) => ('query' in root ? root.query.text : [])).join('\n'),
      ),
    }));
    if (auditing !== undefined) await auditing;
    if (type === 'mutation' && mayRoundNumbers(ctx)) {
      const { queries } = ctx.services.database;
      const written = roots.flatMap((root) =>
        'query' in root ? queries.access(root.query).writes : [],
      );
      await mustKeepQueryNumbers(ctx, written, numbersIn(request.query));
    }
    hasBegun = true;
    if (type !== 'subscription')
      (ctx as ClientRequest).kind = type === 'query' ? 'reads' : 'writes';
    const response =
      type === 'query'
        ? send(await runQuery(session, roots))
        : type === 'mutation'
          ? responseToWrite(await runMutation(session, roots), send)
          : await subscribe(ctx, request);
    graphql.count(type, 'ok');
    return response;
  } catch (error) {
    graphql.count(type ?? 'unknown', 'error');
    // These keep their HTTP status, by which nodes and proxies retry.
    if (
      !isThemisError(error) ||
      /unavailable|internal|corruption/.test(error.kind) ||
      httpCodes.has(error.code)
    )
      throw error;
    const problem = ctx.problemOf(error);
    return send(
      errorsOf(problem, hasBegun),
      hasBegun || mediaType !== graphqlType ? 200 : problem.status,
    );
  }
}

const httpCodes = new Set([
  'METHOD_NOT_ALLOWED',
  'NOT_ACCEPTABLE',
  'TOO_MANY_REQUESTS',
  'UNKNOWN_OUTCOME',
]);

function mustSuit(
  { method, transactionId }: RequestContext,
  type: OperationType,
  mediaType: string,
): void {
  if (method !== 'POST' && (type === 'mutation' || method === 'HEAD'))
    throw themisError('METHOD_NOT_ALLOWED', {
      message: `send this ${type} with POST`,
      details: { allowed: ['POST'] },
    });
  if (type === 'subscription' && mediaType !== eventStreamType)
    throw themisError('NOT_ACCEPTABLE', {
      message: `a subscription needs the header Accept: ${eventStreamType}`,
    });
  if (transactionId !== undefined)
    throw themisError('BAD_REQUEST', {
      message: 'GraphQL cannot join a transaction; put its mutations into one request',
    });
}

async function subscribe(ctx: RequestContext, request: GraphqlRequest): Promise<HttpResponse> {
  const { engine, subscriptionSource } = await ctx.services.graphql.load();
  const stream = new LiveStream(ctx.services.live, ctx);
  // Without `complete`, the client reconnects.
  const failure = (problem: Problem): string =>
    next(errorsOf(problem, true)) + (problem.status === 503 ? '' : complete);
  return liveResponse(ctx, stream, {
    endsWhenEmpty: true,
    open() {
      stream.subscribe('', () => subscriptionSource(engine, request));
      return ':\n\n';
    },
    event: (event) =>
      'error' in event ? failure(ctx.problemOf(event.error)) : next(event.result.lines),
    failure,
  });
}

const next = (text: string): string => `event: next\ndata: ${text}\n\n`;
const complete = 'event: complete\ndata:\n\n';

function errorsOf(
  { error: { code, message, details = {} }, retryable, request_id }: Problem,
  hasBegun: boolean,
): string {
  const { errors, ...rest } = details;
  const isList = code === 'GRAPHQL_INVALID';
  const extensions = { code, retryable, request_id, details: isList ? rest : details };
  return stringifyJson({
    errors: (isList ? (errors as object[]) : [{ message }]).map((each) => ({
      ...each,
      extensions,
    })),
    data: hasBegun ? null : undefined,
  });
}
