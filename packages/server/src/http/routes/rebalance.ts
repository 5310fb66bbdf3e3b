import { storedMove, type Resharding } from '@themisdb/cluster';
import { z } from 'zod';
import { proofOf, reshardingOf } from '../../orders/read-proof.ts';
import { signatureOf } from '../../orders/orders.ts';
import { balanceOf, balanceSchema, rangeBody, shardId, token } from '../observing/balance.ts';
import type { Exchange } from '../routing/exchange.ts';
import { managerOf, waitOf } from '../routing/managing.ts';
import { manager } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { json, type Answer } from '../wire/answer.ts';

const pace = {
  bytes_per_second: z.int().min(1).optional().meta({ description: 'Default: 100,000,000.' }),
  dry_run: z.boolean().optional().meta({ description: 'Only tell what would move.' }),
};

const errors = [
  'MOVE_REFUSED',
  'METADATA_UNAVAILABLE',
  'METADATA_MISMATCH',
  'NOT_LEADER',
  'NO_LEADER',
] as const;
const answers = { 200: { description: 'What moves now, and what will.', schema: balanceSchema } };

export const rebalanceRoutes: readonly Route[] = [
  defineRoute({
    tag: 'cluster',
    method: 'GET',
    path: '/api/admin/rebalance',
    permission: 'server:observe',
    runs: manager,
    summary: 'Show what moves between shards and nodes.',
    answers,
    errors: ['NOT_LEADER', 'NO_LEADER'],
    handle: async ({ services }) => json(200, await balanceOf(services)),
  }),
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/rebalance',
    audit: 'REBALANCE_INITIATED',
    permission: 'server:manage',
    runs: manager,
    summary: 'Move ranges of tokens between shards, while everything is served.',
    description:
      'Without `from` and `to`, until all shards own about as many tokens. The answer comes at once; `GET` shows how far it is.',
    body: {
      schema: z
        .strictObject({
          from: shardId.optional(),
          to: shardId.optional(),
          first: token.optional(),
          last: token.optional(),
          ...pace,
        })
        .meta({ id: 'Rebalance' }),
      isOptional: true,
    },
    answers,
    errors,
    handle: (exchange, { body }) => begin(exchange, reshardingOf('rebalance', body), body),
  }),
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/rebalance/throttle',
    audit: 'REBALANCE_INITIATED',
    permission: 'server:manage',
    runs: manager,
    summary: 'Change the rate limit of the running job.',
    body: { schema: z.strictObject({ bytes_per_second: z.int().min(1) }).meta({ id: 'Throttle' }) },
    answers,
    errors,
    async handle(exchange, { body }) {
      await managerOf(exchange).jobs.throttle(body.bytes_per_second);
      return changed(exchange);
    },
  }),
  ...(['pause', 'resume', 'cancel', 'undo'] as const).map((verb) =>
    defineRoute({
      tag: 'cluster',
      method: 'POST',
      path: `/api/admin/rebalance/${verb}`,
      audit: 'REBALANCE_INITIATED',
      permission: 'server:manage',
      runs: manager,
      summary: {
        pause: 'Let nothing move until `resume`.',
        resume: 'Go on with what was paused.',
        cancel: 'Give up moving ranges. What has moved stays where it is.',
        undo: 'Move back the ranges that were moved last.',
      }[verb],
      answers,
      errors,
      async handle(exchange) {
        const { jobs } = managerOf(exchange);
        if (verb === 'undo') await jobs.undo(exchange.order && signatureOf(exchange.order));
        else await (verb === 'cancel' ? jobs.cancel() : jobs.pause(verb === 'pause'));
        return changed(exchange);
      },
    }),
  ),
  ...(['split', 'merge'] as const).map((verb) =>
    defineRoute({
      tag: 'cluster',
      method: 'POST',
      path: `/api/v1/reshard/${verb}`,
      audit: 'REBALANCE_INITIATED',
      permission: 'server:manage',
      runs: manager,
      summary:
        verb === 'split'
          ? 'Move half of what a shard has to another one: by default to an empty one, which is added if need be.'
          : 'Move all that a shard has to another one.',
      body: {
        schema: z
          .strictObject({
            from: shardId,
            to: verb === 'split' ? shardId.optional() : shardId,
            ...pace,
          })
          .meta({ id: verb === 'split' ? 'SplitShard' : 'MergeShards' }),
      },
      answers,
      errors,
      handle: (exchange, { body }) => begin(exchange, reshardingOf(verb, body), body),
    }),
  ),
];

interface Pace {
  readonly bytes_per_second?: number | undefined;
  readonly dry_run?: boolean | undefined;
}

async function begin(
  exchange: Exchange,
  wanted: Resharding,
  { bytes_per_second, dry_run }: Pace,
): Promise<Answer> {
  if (dry_run === true) {
    const moves = await managerOf(exchange).plan(wanted);
    const ranges = moves.map((move) => rangeBody(storedMove(move)));
    return json(200, { ...(await balanceOf(exchange.services)), ranges });
  }
  await managerOf(exchange).reshard(
    wanted,
    {
      bytesPerSecond: bytes_per_second,
      order: exchange.order && signatureOf(exchange.order),
      ...waitOf(exchange),
    },
    exchange.order && proofOf(exchange.order),
  );
  return changed(exchange);
}

/** The change is stored, so it must not be repeated if this node has lost the lead since. */
async function changed({ services }: Exchange): Promise<Answer> {
  return { ...json(200, await balanceOf(services)), isProven: true };
}
