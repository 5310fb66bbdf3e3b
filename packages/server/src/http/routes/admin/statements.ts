import { allNamespaces, mustBeAllowed, systemNamespace } from '@themisdb/database';
import type { ShardKeysBody, SlowQueriesBody, StatementsBody } from '@themisdb/protocol';
import { z } from 'zod';
import { proposeShardKeys } from '../../../telemetry/shard-key-proposals.ts';
import { slowQuerySchema } from '../../../telemetry/statement-statistics.ts';
import {
  adviceSchema,
  mergeTotals,
  statementBody,
  type StatementTotals,
} from '../../../telemetry/statement-totals.ts';
import { unusedIndexes } from '../../../telemetry/unused-indexes.ts';
import { here } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';
import { fromAllNodes, unreachableSchema } from '../../../requests/node-reports.ts';

const statement = z
  .object({
    fingerprint: z.string(),
    namespace: z.string(),
    statement: z.string().meta({ description: 'The query without its literals.' }),
    calls: z.int(),
    errors: z.int(),
    retries: z.int().meta({ description: 'Restarts after a write conflict.' }),
    total_ms: z.number(),
    lock_wait_ms: z.number().meta({
      description:
        'The total time spent waiting for locks. The other times omit the waits for rows within SQL transaction blocks.',
    }),
    mean_ms: z.number(),
    p50_ms: z.number().meta({ description: 'Percentiles are accurate to 9 %.' }),
    p95_ms: z.number(),
    p99_ms: z.number(),
    max_ms: z.number(),
    rows_read: z.int().meta({ description: 'Documents and index entries.' }),
    rows_discarded: z
      .int()
      .meta({ description: 'Rows that were read and then rejected by a filter.' }),
    rows_returned: z.int(),
    rows_written: z.int(),
    spilled_bytes: z.int().meta({ description: 'Written to temporary files.' }),
    max_memory_bytes: z.int(),
    last_run: z.string(),
    last_error: z.string().optional().meta({ description: 'An error code.' }),
    plan: z
      .string()
      .meta({ description: 'The operators of a recent execution, without expressions.' }),
    advice: z.array(adviceSchema),
  })
  .meta({ id: 'Statement' });

const unusedIndex = z
  .object({
    namespace: z.string(),
    collection: z.string(),
    index: z.string(),
    fields: z.array(z.string()),
  })
  .meta({ id: 'UnusedIndex' });

const proposal = z
  .object({
    namespace: z.string(),
    shard_id: z.string(),
    tables: z.array(z.string()),
    shard_key: z.string().optional().meta({
      description: 'That of the first table. Without one, the proposal is to divide the table.',
    }),
    writes: z.int().meta({ description: 'Calls of the statements that write the tables.' }),
    searches: z.int(),
    searches_by_key: z.int(),
    statements: z.array(z.string()),
  })
  .meta({ id: 'ShardKeyProposal' });

/** The statistics have no time line, so a statement counts with all its calls if it has run so recently. */
const recentMs = 3_600_000;

const sort = z.enum(['total', 'mean', 'max', 'calls', 'errors', 'rows']);
const sortKeys: Readonly<Record<z.output<typeof sort>, (totals: StatementTotals) => number>> = {
  total: ({ totalMs }) => totalMs,
  mean: ({ totalMs, calls }) => totalMs / calls,
  max: ({ maxMs }) => maxMs,
  calls: ({ calls }) => calls,
  errors: ({ errors }) => errors,
  rows: ({ rowsRead }) => rowsRead,
};

const all = z.boolean().default(false).meta({
  description: 'Covers all namespaces, in all of which the caller then needs the permission.',
});
const limit = z.int().min(1).max(1000).default(50);
const place = { tag: 'query', permission: 'query:manage', runs: here, errors: [] } as const;

export const statementRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'GET',
    path: '/api/admin/statements',
    summary: 'Show the statistics of each statement in the namespace, summed over all nodes.',
    description:
      'Queries that differ only in their literals are one statement. Literals and parameter values are never recorded.',
    query: z.strictObject({
      all,
      limit,
      sort: sort
        .default('total')
        .meta({ description: '`total`, `mean` and `max` are times; `rows` are the rows read.' }),
    }),
    responses: {
      200: {
        description: 'In descending order.',
        schema: z.object({
          statements: z.array(statement),
          unused_indexes: z.array(unusedIndex).optional().meta({
            description:
              'The indexes that no recorded statement uses. Absent if the statistics are turned off or incomplete.',
          }),
          unreachable: unreachableSchema,
        }),
      },
    },
    async handle(ctx, { query }) {
      const { found, unreachable } = await fromAllNodes(
        ctx.services,
        'statements',
        scopeOf(ctx, query.all),
      );
      const keyOf = sortKeys[query.sort];
      const catalog = ctx.services.database.store.catalog();
      const statements = mergeTotals(found.flat())
        .sort((a, b) => keyOf(b) - keyOf(a))
        .slice(0, query.limit)
        .map((totals) => statementBody(totals, catalog));
      const collections = (query.all ? catalog.namespaces() : [ctx.namespace])
        .filter((namespace) => namespace !== systemNamespace)
        .flatMap((namespace) => catalog.collections(namespace));
      const isComplete = unreachable.length === 0 && ctx.services.config.query.statementsMax > 0;
      const unused_indexes = isComplete ? unusedIndexes(collections, found.flat()) : undefined;
      return json(200, { statements, unused_indexes, unreachable } satisfies StatementsBody);
    },
  }),
  defineRoute({
    ...place,
    method: 'DELETE',
    path: '/api/admin/statements',
    summary: 'Reset the statement statistics and the slow-query log of the namespace on all nodes.',
    query: z.strictObject({ all }),
    responses: {
      200: {
        description: 'Reset, except on the nodes that are listed.',
        schema: z.object({ unreachable: z.array(z.int()) }),
      },
    },
    async handle(ctx, { query }) {
      const { unreachable } = await fromAllNodes(
        ctx.services,
        'resetStatements',
        scopeOf(ctx, query.all),
      );
      return json(200, { unreachable });
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/api/admin/slow-queries',
    summary: 'Show the most recent slow queries of the namespace, from all nodes.',
    description: 'Each node keeps its last 500 queries that took `query.slowMs` or longer.',
    query: z.strictObject({ all, limit }),
    responses: {
      200: {
        description: 'Newest first.',
        schema: z.object({ queries: z.array(slowQuerySchema), unreachable: unreachableSchema }),
      },
    },
    async handle(ctx, { query }) {
      const { found, unreachable } = await fromAllNodes(
        ctx.services,
        'slowQueries',
        scopeOf(ctx, query.all),
      );
      const queries = found
        .flat()
        .sort((a, b) => Date.parse(a.time) - Date.parse(b.time))
        .slice(-query.limit)
        .reverse();
      return json(200, { queries, unreachable } satisfies SlowQueriesBody);
    },
  }),
  defineRoute({
    ...place,
    permission: 'server:observe',
    method: 'GET',
    path: '/api/admin/shard-keys',
    summary:
      'Propose shard keys for the whole tables that statements have written in the last hour.',
    description: 'Covers the namespaces in which the caller has the permission `query:manage`.',
    responses: {
      200: {
        description: 'The tables with the most writes come first.',
        schema: z.object({ proposals: z.array(proposal), unreachable: unreachableSchema }),
      },
    },
    async handle({ services, principal }) {
      const { found, unreachable } = await fromAllNodes(services, 'statements', () => ({
        namespace: allNamespaces,
      }));
      const sinceMs = services.env.clock.nowMs() - recentMs;
      const recent = mergeTotals(found.flat()).filter(
        ({ namespace, lastMs }) =>
          lastMs >= sinceMs &&
          services.isAllowed(principal, { permission: 'query:manage', namespace }),
      );
      const proposals = proposeShardKeys(services.database.store, recent);
      return json(200, { proposals, unreachable } satisfies ShardKeysBody);
    },
  }),
];

/** Checks the permission for the namespaces that the request covers, and returns the arguments of its report. */
function scopeOf(
  { services, principal, namespace: own }: RequestContext,
  isAll: boolean,
): () => { namespace: string } {
  const namespace = isAll ? allNamespaces : own;
  mustBeAllowed({ principal, namespace }, 'query:manage', services.isAllowed);
  return () => ({ namespace });
}
