import { z } from 'zod';
import { looksLikeSql, sqlObjects, type SqlResponse } from '@themisdb/protocol';
import { clientMap } from '../../routing/client-map.ts';
import { consistencyLevels } from '../../routing/consistency.ts';
import { planningCatalog, here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { anyJson, jsonObject } from '../../routing/schemas.ts';
import { json } from '../../transport/response.ts';
import { responseToWrite } from '../../transport/write-response.ts';
import { refreshShardMapIfMoved } from '../admin/topology.ts';
import { wholeFormat } from './query-format.ts';
import { placementOfQuery, ringTokenOf } from './query-placement.ts';
import { queryErrors, queryOptions, queryText, requestOf, planBytes } from './query-request.ts';
import { queryWarning } from './query.ts';
import { shardOfKey } from './shards.ts';
import { parameterTypes } from './sql-parameters.ts';
import { exactSqlBody, placementOfSql, respondToSql, sqlColumns, sqlErrors } from './sql.ts';
import { runAql } from './run-aql.ts';
import { type RequestContext } from '../../routing/request-context.ts';

const shardKey = z.string().min(1).max(2000).meta({
  description:
    'The value of a shard key, or an entity as a uuid, a URN or `collection/key`. The entity need not exist.',
});

const request = z
  .strictObject({
    shard_key: shardKey,
    query: queryText,
    language: z
      .enum(['aql', 'sql'])
      .optional()
      .meta({ description: 'By default, the first words of the query decide.' }),
    params: z
      .union([jsonObject, z.array(anyJson)])
      .nullish()
      .meta({
        description:
          'Bind parameters by name, or an array with the values of `@1`, `@2` and so on. SQL takes an array for `$1`, `$2` and so on.',
      }),
    types: parameterTypes,
    consistency: z
      .string()
      .max(100)
      .optional()
      .meta({
        description: `How fresh the data read must be: ${consistencyLevels}. Default \`strong\`. A single node always reads strongly.`,
      }),
    options: queryOptions
      .omit({ batchSize: true, consistency: true, fullCount: true, profile: true, shardKey: true })
      .nullish(),
  })
  .meta({ id: 'ExecuteRequest' })
  // Converts positional bind parameters to named ones, and drops the nulls that Go clients send for empty fields.
  .transform(({ params, types, options, ...rest }) => {
    const named = Array.isArray(params)
      ? Object.fromEntries(params.map((value, i) => [i + 1, value]))
      : params;
    const isSql = rest.language === undefined ? looksLikeSql(rest.query) : rest.language === 'sql';
    const sql = isSql ? { ...rest, params: Array.isArray(params) ? params : [], types } : undefined;
    return { ...rest, params: named ?? undefined, options: options ?? undefined, sql };
  })
  .refine(
    ({ sql, options = {} }) => sql === undefined || Object.keys(options).length === 0,
    'options apply only to AQL',
  );

const keyErrors = [
  'INVALID_KEY',
  'INVALID_URN',
  'NAMESPACE_MISMATCH',
  'MODEL_MISMATCH',
  'COLLECTION_NOT_FOUND',
] as const;

const place = { tag: 'query', permission: 'query:run' } as const;

export const shardKeyRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'POST',
    path: '/v1/execute',
    runs: (ctx, { body }) =>
      body.sql === undefined
        ? placementOfQuery(ctx, { body })
        : placementOfSql(ctx, body.sql, ringTokenOf(ctx, body)),
    summary: 'Run AQL or SQL on the shard that owns a key.',
    description:
      'Returns all rows in one response. The query runs on the leader of the shard that owns the key, and the response names that shard. The query is not restricted to that shard: it sees the same data as `POST /query/aql`. The rows of SQL are objects.',
    headers: ['Idempotency-Key', 'X-Themis-Transaction'],
    body: { schema: request, heapBytes: planBytes },
    responses: {
      200: {
        description: 'All rows.',
        headers: ['X-Themis-Commit-Token'],
        schema: z
          .object({
            shard_id: z.string(),
            columns: sqlColumns.optional().meta({ description: 'Only for SQL.' }),
            rows: z.array(anyJson),
            row_count: z.int(),
            latency_ms: z.number(),
            warnings: z.array(queryWarning),
          })
          .meta({ id: 'ExecuteResponse' }),
      },
    },
    errors: [
      ...new Set([...queryErrors, ...sqlErrors, ...keyErrors, 'IDEMPOTENCY_MISMATCH' as const]),
    ],
    async handle(ctx, { body }) {
      const { clock } = ctx.services.env;
      const startedMs = clock.monotonicMs();
      const { shard_id } = shardOfKey(ctx, body.shard_key);
      const latencyMs = (): number => Math.round((clock.monotonicMs() - startedMs) * 1000) / 1000;
      if (body.sql !== undefined) {
        return respondToSql(ctx, await exactSqlBody(ctx, body.sql), async (response) => {
          const { columns, row_count, notices } = response;
          const warnings = notices.map(({ sqlstate, message }) => ({ code: sqlstate, message }));
          return {
            shard_id,
            columns,
            rows: await objectsInSlices(ctx, response),
            row_count,
            latency_ms: latencyMs(),
            warnings,
          };
        });
      }
      const form = wholeFormat(ctx, async (run) => {
        const rows = await run.all();
        const latency_ms = latencyMs();
        const { warnings } = run;
        return { shard_id, rows, row_count: rows.length, latency_ms, warnings };
      });
      const written = await runAql(ctx, requestOf(ctx, body), form);
      return responseToWrite(written, (response) => response);
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/v1/shard-for-key',
    runs: planningCatalog,
    summary: 'Look up the shard that owns a key.',
    query: z.strictObject({ key: shardKey }),
    responses: {
      200: {
        description:
          'The shard and the ring token of the entity, or the first ring token of the shard key value.',
        schema: z
          .object({ shard_id: z.string(), token: z.string(), uuid: z.string().optional() })
          .meta({ id: 'ShardOfKey' }),
      },
    },
    errors: keyErrors,
    handle: (ctx, { query }) => json(200, shardOfKey(ctx, query.key)),
  }),
  defineRoute({
    tag: 'entities',
    permission: 'entity:read',
    method: 'GET',
    path: '/v1/shard-map',
    runs: here,
    summary: 'Get the shard map: the shard and leader of each token range.',
    description:
      "Any node can serve any request, but a client that contacts the leader directly saves a hop. With several shards, every response has the header `X-Themis-Shard-Map`. If its value differs from `version`, a range or a leader has moved. Responses about entities also have the header `X-Themis-Placement`. Its value is `<namespace>/<collection>=uuid` if entities are assigned to shards by the hash of their uuid, or `<namespace>/<collection>=shard-key` if they are assigned by the prefix of their key. In the second case, `X-Themis-Shard-Key` contains the percent-encoded name of the shard key attribute, which a client uses to route an entity that has no key yet. For a whole table, the value is `<namespace>/<collection>=whole@<token>`, and the shard that owns this ring token has all its rows. In a co-located namespace, the value is `<namespace>=colocated`, and queries and transactions return it too. A client then routes every request as if the namespace's name were its shard key value. If a bind parameter selects the first shard of a read-only AQL query, the response names it in `X-Themis-Routing-Parameter`: `<parameter>` for a shard key value, or `<parameter>=<collection>` for a `_key`.",
    responses: {
      200: {
        description:
          'Ranges in ascending order of their first tokens; each ends where the next begins.',
        schema: z
          .object({
            version: z.string(),
            ranges: z.array(
              z.object({
                first: z.string(),
                shard_id: z.string(),
                leader_url: z.string().optional(),
              }),
            ),
          })
          .meta({ id: 'ShardMap' }),
      },
    },
    errors: [],
    async handle({ services }) {
      await refreshShardMapIfMoved(services);
      return json(200, clientMap(services));
    },
  }),
];

const rowsPerStep = 1_000;

async function objectsInSlices(ctx: RequestContext, response: SqlResponse): Promise<object[]> {
  const slice = ctx.timeSlice();
  const objects: object[] = [];
  for (let start = 0; start < response.rows.length; start += rowsPerStep) {
    const rows = response.rows.slice(start, start + rowsPerStep);
    objects.push(...sqlObjects({ ...response, rows }));
    if (slice.isOver) await slice.pause();
  }
  return objects;
}
