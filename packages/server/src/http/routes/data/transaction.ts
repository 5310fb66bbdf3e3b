import { merge } from '@themisdb/base';
import { z } from 'zod';
import {
  beginTransaction,
  commitTransaction,
  findTransaction,
  rollbackTransaction,
  type OpenTransaction,
} from '@themisdb/database';
import { themisError, type TransactionResponse } from '@themisdb/protocol';
import { formatTimestamp } from '@themisdb/storage';
import { tokenOfShardKey } from '@themisdb/sharding';
import { dataRead, routedByRingToken, withOwner, type Placement } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { isolation, shardKeyValue } from '../../routing/schemas.ts';
import { json, type HttpResponse } from '../../transport/response.ts';
import { responseToWrite } from '../../transport/write-response.ts';

const begin = z
  .strictObject({
    isolation: isolation.optional(),
    read_only: z.boolean().optional(),
    timeout_ms: z.int().min(1).optional().meta({
      description:
        'Idle time after which the transaction is rolled back; at most the server setting.',
    }),
    shard_key: shardKeyValue.optional(),
    retry_of: z.string().optional().meta({
      description:
        'Id of a transaction that failed with WRITE_CONFLICT. The new transaction is treated as its retry, and waits its turn for priority on the data that caused the conflict. While it has priority and sends a request at least once per second, conflicting commits of other transactions wait.',
    }),
  })
  .meta({ id: 'TransactionBegin' });

const named = z.strictObject({ id: z.string().optional() }).meta({
  id: 'TransactionEnd',
  description: 'The transaction id. Optional if the header X-Themis-Transaction is set.',
});

const response = z
  .object({
    id: z.string(),
    state: z.enum(['open', 'committed', 'rolled-back', 'expired', 'lost', 'unknown']).meta({
      description:
        '`unknown`: the commit has begun, but its outcome is not known yet. `lost`: the node lost leadership; the transaction had no effect.',
    }),
    read_only: z.boolean(),
    read_timestamp: z.string(),
    writes: z.int(),
    expires: z.string().optional(),
    commit_timestamp: z.string().optional(),
  })
  .meta({ id: 'Transaction' });

const place = { tag: 'transactions', permission: 'transaction:use' } as const;

export const transactionRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'POST',
    path: '/transaction/begin',
    runs: (_, { body: { read_only, shard_key, retry_of: retryOf } }) =>
      routedByRingToken(
        read_only === true ? dataRead : { type: 'write', retryOf },
        shard_key === undefined ? undefined : tokenOfShardKey(shard_key),
      ),
    summary: 'Open a transaction.',
    description:
      'Requests that carry the returned id in X-Themis-Transaction run in the transaction, one at a time. Its writes are invisible to other transactions until it commits. In a cluster, a transaction lives on one node, and other nodes forward its requests there. If the node that received this request holds the transaction, the response has the header X-Themis-Owner, whose value is the part of the id before the hyphen.',
    headers: ['X-Themis-Call'],
    body: { schema: begin, isOptional: true },
    responses: { 201: { description: 'Open.', schema: response } },
    errors: ['TOO_MANY_REQUESTS', 'REQUEST_CANCELLED'],
    async handle(ctx, { body }) {
      const open = await beginTransaction(ctx.session, {
        isolation: body.isolation,
        readOnly: body.read_only,
        idleMs: body.timeout_ms,
        retryOf: body.retry_of,
      });
      await ctx.services.database.calls.transaction.mustNotBeAbandoned(ctx);
      return withOwner(ctx, open.id, transactionResponse(ctx, open, 201));
    },
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/transaction/commit',
    runs: (ctx, { body }) => ownerOf(idOf(ctx, body.id), true),
    summary: 'Commit a transaction. Its writes are durable when the response arrives.',
    headers: ['X-Themis-Transaction', 'Idempotency-Key'],
    body: { schema: named, isOptional: true },
    responses: {
      200: { description: 'Committed.', schema: response, headers: ['X-Themis-Commit-Token'] },
    },
    errors: [
      'TRANSACTION_NOT_FOUND',
      'TRANSACTION_ENDED',
      'WRITE_CONFLICT',
      'IDEMPOTENCY_MISMATCH',
    ],
    async handle(ctx, { body }) {
      const id = idOf(ctx, body.id);
      const written = await commitTransaction(ctx.session, id, committed);
      return responseToWrite(written, (result) => json(200, result));
    },
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/transaction/rollback',
    runs: (ctx, { body }) => ownerOf(idOf(ctx, body.id), false),
    summary: 'Roll a transaction back.',
    headers: ['X-Themis-Transaction'],
    body: { schema: named, isOptional: true },
    responses: { 200: { description: 'Rolled back.', schema: response } },
    errors: ['TRANSACTION_NOT_FOUND', 'TRANSACTION_ENDED'],
    async handle(ctx, { body }) {
      const id = idOf(ctx, body.id);
      const open = await rollbackTransaction(ctx.session, id);
      return transactionResponse(ctx, open, 200);
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/transaction/{id}',
    runs: (_, { params }) => ownerOf(params['id']!, false),
    summary: 'Show the state of a transaction.',
    params: { id: 'Id of the transaction.' },
    responses: {
      200: { description: 'The transaction, which may have ended recently.', schema: response },
    },
    errors: ['TRANSACTION_NOT_FOUND'],
    handle(ctx, { params }) {
      const open = findTransaction(ctx.session, params['id']!);
      return transactionResponse(ctx, open, 200);
    },
  }),
];

function ownerOf(id: string, commits: boolean): Placement {
  return { type: 'owner', of: 'transaction', id, commits };
}

function idOf(ctx: RequestContext, inBody: string | undefined): string {
  const inHeader = ctx.header('x-themis-transaction');
  if (inHeader !== undefined && inBody !== undefined && inHeader !== inBody) {
    throw themisError('INVALID_FIELD', {
      message: 'body field id and the header X-Themis-Transaction name different transactions',
      details: { path: ['id'] },
    });
  }
  const id = inHeader ?? inBody;
  if (id !== undefined) return id;
  throw themisError('INVALID_FIELD', {
    message: 'name the transaction by the header X-Themis-Transaction or the body field id',
    details: { path: ['id'] },
  });
}

function committed(open: OpenTransaction, rev: string): TransactionResponse {
  return merge(factsOf(open), { state: 'committed', commit_timestamp: rev });
}

function transactionResponse(
  ctx: RequestContext,
  open: OpenTransaction,
  status: number,
): HttpResponse {
  const { clock } = ctx.services.env;
  const leftMs = open.expiresMs - clock.monotonicMs();
  const state = open.state === 'open' && open.isCommitting ? 'unknown' : open.state;
  const body: TransactionResponse = merge(factsOf(open), {
    state,
    ...(state === 'open' ? { expires: new Date(clock.nowMs() + leftMs).toISOString() } : {}),
    ...(open.commitTimestamp === undefined
      ? {}
      : { commit_timestamp: formatTimestamp(open.commitTimestamp) }),
  });
  return json(status, body);
}

function factsOf({ id, transaction }: OpenTransaction): Omit<TransactionResponse, 'state'> {
  return {
    id,
    read_only: transaction.readOnly,
    read_timestamp: formatTimestamp(transaction.readTimestamp),
    writes: transaction.writes,
  };
}
