import { runQuery } from '@themisdb/database';
import { z } from 'zod';
import { hearWhoOwnsWhat } from '../observing/topology.ts';
import { textOrTooLong } from '../query/query-answer.ts';
import { wholeForm } from '../query/query-form.ts';
import { placementOfQuery } from '../query/query-placement.ts';
import {
  queryErrors,
  queryOptions,
  queryParams,
  queryText,
  requestOf,
} from '../query/query-request.ts';
import { shardOfKey } from '../query/shards.ts';
import { clientMap } from '../routing/client-map.ts';
import { consistencyLevels } from '../routing/consistency.ts';
import { fresh, here } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { json } from '../wire/answer.ts';
import { writtenAnswer } from '../wire/written-answer.ts';
import { queryWarning } from './query.ts';
import { anyJson } from './schemas.ts';

const shardKey = z
  .string()
  .min(1)
  .max(2000)
  .meta({ description: 'A uuid, a URN, or `collection/key`. The entity need not exist.' });

const request = z
  .strictObject({
    shard_key: shardKey,
    query: queryText,
    params: queryParams,
    consistency: z
      .string()
      .max(100)
      .optional()
      .meta({
        description: `How fresh the data read must be: ${consistencyLevels}; also \`atLeast(token)\`. Default \`strong\`. A single node always reads strongly.`,
      }),
    options: queryOptions
      .omit({ batchSize: true, consistency: true, fullCount: true, profile: true })
      .optional(),
  })
  .meta({ id: 'ExecuteRequest' });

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
    runs: placementOfQuery,
    summary: 'Run AQL on the shard that owns a key.',
    description:
      'All rows come in one answer. The answer names the shard of the key, but the query is not limited to it: it sees the same data as with `POST /query/aql`.',
    headers: ['Idempotency-Key', 'X-Themis-Transaction'],
    body: { schema: request },
    answers: {
      200: {
        description: 'All rows.',
        headers: ['X-Themis-Token'],
        schema: z
          .object({
            shard_id: z.string(),
            rows: z.array(anyJson),
            row_count: z.int(),
            latency_ms: z.number(),
            warnings: z.array(queryWarning),
          })
          .meta({ id: 'ExecuteAnswer' }),
      },
    },
    errors: [...new Set([...queryErrors, ...keyErrors, 'IDEMPOTENCY_MISMATCH' as const])],
    async handle(exchange, { body }) {
      const { clock } = exchange.services.env;
      const startedMs = clock.monotonicMs();
      const { shard_id } = await shardOfKey(exchange, body.shard_key);
      const form = wholeForm(async (run) => {
        const rows = await run.all();
        const latency_ms = Math.round((clock.monotonicMs() - startedMs) * 1000) / 1000;
        const { warnings } = run;
        return textOrTooLong(run, { shard_id, rows, row_count: rows.length, latency_ms, warnings });
      });
      const written = await runQuery(exchange.session, requestOf(body), form);
      return writtenAnswer(written, (answer) => answer);
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/v1/shard-for-key',
    runs: fresh,
    summary: 'Tell which shard owns a key.',
    query: z.strictObject({ key: shardKey }),
    answers: {
      200: {
        description: 'The shard, and the token that determines it: xxh64 of the UUID.',
        schema: z
          .object({ shard_id: z.string(), token: z.string(), uuid: z.string() })
          .meta({ id: 'ShardOfKey' }),
      },
    },
    errors: keyErrors,
    handle: async (exchange, { query }) => json(200, await shardOfKey(exchange, query.key)),
  }),
  defineRoute({
    tag: 'entities',
    permission: 'entity:read',
    method: 'GET',
    path: '/v1/shard-map',
    runs: here,
    summary: 'Tell which node leads the shard of each token.',
    description:
      'Any node answers any request; a client that asks the leader saves a hop. With several shards every answer has the header `X-Themis-Shard-Map`. When it differs from `version`, a range or a leader has moved.',
    answers: {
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
      await hearWhoOwnsWhat(services);
      return json(200, clientMap(services));
    },
  }),
];
