import { type JobOptions, storedMove, type Resharding } from '@themisdb/cluster';
import { z } from 'zod';
import { findNamed, holdsData, rangeOfNamespace } from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';
import { serializeSignedRequest, reshardingOf } from '../../../signed-requests/read-proof.ts';
import { signatureOf } from '../../../signed-requests/signed-requests.ts';
import { balanceOf, balanceSchema, rangeBody } from './balance.ts';
import { shardId, token } from '../../../signed-requests/shard-fields.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { managerIfElectable, managerOf, waitOf } from '../../routing/manager.ts';
import { manager } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json, type HttpResponse } from '../../transport/response.ts';

const pace = {
  bytes_per_second: z.int().min(1).optional().meta({ description: 'Default: 100,000,000.' }),
  dry_run: z
    .boolean()
    .optional()
    .meta({ description: 'Report the planned moves without starting them.' }),
};

const errors = [
  'MOVE_REFUSED',
  'METADATA_UNAVAILABLE',
  'METADATA_MISMATCH',
  'NOT_LEADER',
  'NO_LEADER',
] as const;
const responses = { 200: { description: 'The current and planned moves.', schema: balanceSchema } };

export const rebalanceRoutes: readonly Route[] = [
  defineRoute({
    tag: 'cluster',
    method: 'GET',
    path: '/api/admin/rebalance',
    permission: 'server:observe',
    runs: managerIfElectable,
    summary: 'Show the range and replica moves in progress.',
    responses,
    errors: ['NOT_LEADER', 'NO_LEADER'],
    handle: async (ctx) => json(200, await balanceOf(ctx)),
  }),
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/rebalance',
    audit: 'REBALANCE_INITIATED',
    permission: 'server:manage',
    runs: manager,
    summary: 'Move token ranges between shards, without downtime.',
    description:
      'Without `from` and `to`, moves ranges until all shards own about the same share of the ring. Returns immediately; `GET` shows the progress.',
    body: {
      schema: z
        .strictObject({
          from: shardId.optional(),
          to: shardId.optional(),
          first: token.optional(),
          last: token.optional(),
          namespace: z
            .string()
            .optional()
            .meta({ description: 'Move this co-located namespace to the shard `to`.' }),
          shard_key: z
            .string()
            .min(1)
            .optional()
            .meta({ description: 'Move the rows with this shard key value to the shard `to`.' }),
          ...pace,
        })
        .meta({ id: 'Rebalance' }),
      isOptional: true,
    },
    responses,
    errors,
    handle(ctx, { body }) {
      const { namespace } = body;
      if (
        namespace !== undefined &&
        rangeOfNamespace(ctx.services.data.store.catalog(), namespace) === undefined
      )
        throw themisError('MOVE_REFUSED', {
          message: `namespace "${namespace}" has no range of its own; run themisdb colocate ${namespace} first`,
        });
      return begin(ctx, reshardingOf('rebalance', body), body);
    },
  }),
  ...(['divide', 'gather'] as const).map((verb) =>
    defineRoute({
      tag: 'cluster',
      method: 'POST',
      path: `/api/v1/reshard/${verb}`,
      audit: 'REBALANCE_INITIATED',
      permission: 'server:manage',
      runs: manager,
      summary:
        verb === 'divide'
          ? 'Divide a whole table among the shards.'
          : 'Make a table whole. Without `table`, gather all collections of the namespace on one shard.',
      description:
        'Returns when the job has started; `GET /api/admin/rebalance` shows the progress.',
      body: {
        schema: z
          .strictObject({
            namespace: z.string(),
            table: verb === 'divide' ? z.string() : z.string().optional(),
            bytes_per_second: pace.bytes_per_second,
          })
          .meta({ id: verb === 'divide' ? 'DivideTable' : 'GatherTables' }),
      },
      responses,
      errors: [...errors, 'COLLECTION_NOT_FOUND', 'NAMESPACE_NOT_FOUND'],
      async handle(ctx, { body: { namespace, table: name, bytes_per_second } }) {
        const { coordinator } = ctx.services.data;
        const catalog = coordinator.catalog();
        await ctx.services.growth.startManager();
        if (!catalog.namespaces().includes(namespace))
          throw themisError('NAMESPACE_NOT_FOUND', {
            message: `there is no namespace ${namespace}`,
          });
        const order = ctx.signedRequest && signatureOf(ctx.signedRequest);
        const how = { job: { bytesPerSecond: bytes_per_second, order } satisfies JobOptions };
        const table =
          name === undefined ? undefined : findNamed(name, (each) => catalog.find(namespace, each));
        if (name === undefined) await coordinator.tables.gather(namespace, how);
        else if (table !== undefined && holdsData(table))
          await coordinator.setWhole(table, verb === 'gather', how);
        else
          throw themisError('COLLECTION_NOT_FOUND', {
            message: `namespace "${namespace}" has no table ${JSON.stringify(name)}`,
          });
        return changed(ctx, { status: 'rebalancing started' });
      },
    }),
  ),
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/rebalance/throttle',
    audit: 'REBALANCE_INITIATED',
    permission: 'server:manage',
    runs: manager,
    summary: 'Change the rate limit of the running job.',
    body: { schema: z.strictObject({ bytes_per_second: z.int().min(1) }).meta({ id: 'Throttle' }) },
    responses,
    errors,
    async handle(ctx, { body }) {
      await managerOf(ctx).jobs.throttle(body.bytes_per_second);
      return changed(ctx);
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
        pause: 'Pause all moves until `resume`.',
        resume: 'Resume paused moves.',
        cancel: 'Cancel the remaining range moves. Completed moves are not reverted.',
        undo: 'Revert the most recent range moves.',
      }[verb],
      responses,
      errors,
      async handle(ctx) {
        const { jobs } = managerOf(ctx);
        if (verb === 'undo') await jobs.undo(ctx.signedRequest && signatureOf(ctx.signedRequest));
        else await (verb === 'cancel' ? jobs.cancel() : jobs.pause(verb === 'pause'));
        return changed(ctx);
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
          ? 'Split a shard: move half of its ring tokens to another shard. The default target is an empty shard, which is added if necessary.'
          : 'Merge a shard into another one.',
      body: {
        schema: z
          .strictObject({
            from: shardId,
            to: verb === 'split' ? shardId.optional() : shardId,
            ...pace,
          })
          .meta({ id: verb === 'split' ? 'SplitShard' : 'MergeShards' }),
      },
      responses,
      errors,
      handle: (ctx, { body }) => begin(ctx, reshardingOf(verb, body), body),
    }),
  ),
];

interface MoveOptions {
  readonly bytes_per_second?: number | undefined;
  readonly dry_run?: boolean | undefined;
}

async function begin(
  ctx: RequestContext,
  wanted: Resharding,
  { bytes_per_second, dry_run }: MoveOptions,
): Promise<HttpResponse> {
  if (dry_run === true) {
    const moves = await managerOf(ctx).plan(wanted);
    const ranges = moves.map((move) => rangeBody(storedMove(move)));
    return json(200, { ...(await balanceOf(ctx)), ranges });
  }
  if (wanted.type === 'split') await ctx.services.growth.startManager();
  await managerOf(ctx).reshard(
    wanted,
    {
      bytesPerSecond: bytes_per_second,
      order: ctx.signedRequest && signatureOf(ctx.signedRequest),
      ...waitOf(ctx),
    },
    ctx.signedRequest && serializeSignedRequest(ctx.signedRequest),
  );
  return changed(ctx, { status: 'rebalancing started' });
}

/**
 * Builds the response to a successful change. It skips the leadership check, because the change is
 * already durable and must not be retried even if this node has since lost leadership.
 */
async function changed(ctx: RequestContext, more: object = {}): Promise<HttpResponse> {
  return {
    ...json(200, { ...more, ...(await balanceOf(ctx, true)) }),
    isLeadershipConfirmed: true,
  };
}
