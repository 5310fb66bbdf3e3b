import { z } from 'zod';
import { andThen, isThemisError, type Awaitable, type Value } from '@themisdb/base';
import { sqlJsonWriter, type SqlNotation, type SqlResponse } from '@themisdb/protocol';
import { rowBudget, type ParsedStatement } from '@themisdb/sql';
import {
  isSchemaChange,
  mayWrite,
  parseRequest,
  runJsonStatement,
  type SqlRequest,
} from '@themisdb/sql-session';
import { monitorOf } from '../../../requests/monitoring.ts';
import { auditErasures, observeStatements } from '../../../requests/sql-requests.ts';
import { dataWrite, leader, routedByRingToken, type Placement } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { anyJson } from '../../routing/schemas.ts';
import { arrowType, jsonType, ndjsonType } from '../../transport/media-type.ts';
import type { HttpResponse } from '../../transport/response.ts';
import { responseToWrite } from '../../transport/write-response.ts';
import { arrowResponse } from './arrow-response.ts';
import { mediaTypeOf } from './query-format.ts';
import { sqlLines } from './sql-lines.ts';
import { bodyWithAllDigits, parameterTypes } from './sql-parameters.ts';
import type { ClientRequest } from '../../../requests/pipeline.ts';
import { resultsResponse } from './query-response.ts';

export interface SqlBody {
  readonly query: string;
  readonly params?: readonly Value[] | undefined;
  readonly types?: readonly string[] | null | undefined;
  readonly notation?: SqlNotation | undefined;
  readonly time_zone?: string | undefined;
  readonly search_path?: string | undefined;
  readonly consistency?: string | undefined;
}

export const sqlErrors = [
  'SQL_INVALID_STATEMENT',
  'SQL_INVALID_DATA',
  'SQL_CONSTRAINT_VIOLATION',
  'SQL_INVALID_STATE',
] as const;

export const sqlColumns: z.ZodType = z.array(
  z.object({ name: z.string(), type: z.string(), oid: z.int().optional() }),
);

/** The placement and the handler of a request share one parse. */
const parsed = new WeakMap<RequestContext, Promise<readonly ParsedStatement[]>>();

function parse(
  ctx: RequestContext,
  { query, params }: SqlBody,
): Promise<readonly ParsedStatement[]> {
  if (!parsed.has(ctx))
    parsed.set(
      ctx,
      Promise.resolve().then(() => parseRequest(ctx.services.sql, ctx.principal, query, params)),
    );
  return parsed.get(ctx)!;
}

/** Chooses the node that runs a statement. `ringToken` is the position of its shard key, if it has one. */
export async function placementOfSql(
  ctx: RequestContext,
  body: SqlBody,
  ringToken?: bigint,
): Promise<Placement> {
  const { consistency } = body;
  // The handler reports a syntax error.
  const statements = await parse(ctx, body).catch((error: unknown) =>
    isThemisError(error) ? [] : Promise.reject(error as Error),
  );
  if (statements.some(isSchemaChange)) {
    ctx.isLongRunning = true;
    return leader;
  }
  const catalog = ctx.services.database.store.catalog();
  const isWrite = statements.some((each) => mayWrite(each, catalog, ctx.namespace));
  return routedByRingToken(
    isWrite ? dataWrite : { type: 'read', followsData: true, consistency },
    ringToken,
  );
}

/** The session of a transaction uses a request after its end, for example to audit the commit. */
function withoutDeadline(ctx: RequestContext): ClientRequest {
  const { services, principal, namespace, method, path, requestId, arrivedMs } = ctx;
  const { address, forwardedBy, relayedBy } = ctx.transport;
  return {
    services,
    principal,
    namespace,
    method,
    path,
    requestId,
    arrivedMs,
    transport: { address, forwardedBy, relayedBy },
    wait: (turn) => turn,
  };
}

function statementOf(ctx: RequestContext, body: SqlBody): SqlRequest {
  const lasting = ctx.transactionId === undefined ? ctx : withoutDeadline(ctx);
  return {
    text: body.query,
    parsing: parse(ctx, body),
    params: body.params,
    types: body.types ?? undefined,
    notation: body.notation,
    timeZone: body.time_zone,
    searchPath: body.search_path,
    audited: auditErasures(lasting),
    beforeStatement: observeStatements(ctx),
    monitor: monitorOf(lasting),
  };
}

/** Returns the body with all the digits of its parameters. */
export function exactSqlBody(ctx: RequestContext, body: SqlBody): Awaitable<SqlBody> {
  return andThen(bodyWithAllDigits<SqlBody>(ctx, body.params ?? []), (exact) =>
    exact === undefined ? body : { ...body, params: exact.params },
  );
}

function recordBatches(ctx: RequestContext, body: SqlBody): Promise<HttpResponse> {
  return arrowResponse<readonly Value[]>(ctx, ({ ArrowWriter }, open) =>
    runJsonStatement(ctx.services.sql, ctx.session, {
      ...statementOf(ctx, body),
      stream: (columns, context) =>
        open(ArrowWriter.ofSql(columns, context), rowBudget(columns.map(({ type }) => type))),
    }),
  );
}

export async function respondToSql(
  ctx: RequestContext,
  body: SqlBody,
  bodyOf: (response: SqlResponse) => Awaitable<object>,
): Promise<HttpResponse> {
  const written = await runJsonStatement(ctx.services.sql, ctx.session, statementOf(ctx, body));
  const { value, commit } = written;
  const responding = andThen(bodyOf(value), (results) =>
    resultsResponse(ctx, results, sqlJsonWriter(value.columns), commit),
  );
  return andThen(responding, (response) => responseToWrite(written, () => response));
}

export const sqlRoutes: readonly Route[] = [
  defineRoute({
    tag: 'query',
    permission: 'query:run',
    method: 'POST',
    path: '/query/sql',
    runs(ctx, { body }) {
      // As on an SQL connection, only the limits of queries apply to an export.
      if (mediaTypeOf(ctx) !== jsonType) ctx.isLongRunning = true;
      return placementOfSql(ctx, body);
    },
    isInteractive: true,
    summary: 'Run an SQL statement or script.',
    description:
      'Returns all rows in one response. Each value has the same form as in an entity. The `details` of most errors have the PostgreSQL error code as `sqlstate`. A script of several statements has no parameters, runs atomically unless it has its own COMMIT, and returns the last result. A transaction has one session, whose role, settings and savepoints also apply to its other requests; a statement that fails aborts it. Any statement can have an Idempotency-Key, which is used only if something is written. With `Accept: application/vnd.apache.arrow.stream`, a query that does not write returns an Arrow stream of any length. With `Accept: application/x-ndjson`, any statement returns the line `{"columns": […]}`, one `{"row": […]}` for each row, and then `{"end": {…}}` or `{"error": {…}}`.',
    headers: ['Accept', 'Idempotency-Key', 'X-Themis-First-Attempt', 'X-Themis-Transaction'],
    body: {
      schema: z
        .strictObject({
          query: z
            .string()
            .meta({ description: "One or more statements in PostgreSQL's dialect." }),
          params: z.array(anyJson).optional().meta({
            description:
              'The values of `$1`, `$2` and so on. Each is converted to the type that the statement expects. A string is the text of a value, also for `json` and `jsonb`. A number keeps all its digits.',
          }),
          types: parameterTypes,
          notation: z.enum(['sql', 'text']).optional().meta({
            description:
              '`sql` returns decimals, times and intervals as SQL writes them, such as `"1.50"` and `"1 day"`, for display or for conversion by the types of the columns. `text` returns every value as the text of PostgreSQL\'s protocol, and gives each column the `oid` of its type.',
          }),
          time_zone: z
            .string()
            .max(100)
            .optional()
            .meta({ description: 'The setting `TimeZone`. Default: `UTC`.' }),
          search_path: z
            .string()
            .max(16_384)
            .optional()
            .meta({ description: 'The setting `search_path`. Default: `"$user", public`.' }),
        })
        .meta({ id: 'SqlRequest' }),
    },
    responses: {
      200: {
        description: 'All rows.',
        mediaTypes: [jsonType, ndjsonType, arrowType],
        headers: ['X-Themis-Commit-Token'],
        schema: z
          .object({
            columns: sqlColumns,
            rows: z.array(z.array(anyJson)),
            row_count: z.int().meta({ description: 'The number of rows returned or changed.' }),
            command_tag: z.string(),
            notices: z.array(
              z.object({ severity: z.string(), sqlstate: z.string(), message: z.string() }),
            ),
          })
          .meta({ id: 'SqlResponse' }),
      },
    },
    errors: [
      ...sqlErrors,
      'NOT_IMPLEMENTED',
      'QUERY_TIMEOUT',
      'QUERY_MEMORY',
      'QUERY_KILLED',
      'QUERY_INCOMPLETE',
      'WRITE_CONFLICT',
      'IDEMPOTENCY_MISMATCH',
      'IDEMPOTENCY_SHARD_DOWN',
    ],
    handle: (ctx, input) =>
      andThen(exactSqlBody(ctx, input.body), (body) => {
        const type = mediaTypeOf(ctx);
        if (type === ndjsonType) return sqlLines(ctx, statementOf(ctx, body));
        return type === arrowType
          ? recordBatches(ctx, body)
          : respondToSql(ctx, body, (response) => response);
      }),
  }),
];
