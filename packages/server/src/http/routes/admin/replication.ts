import { allNamespaces, mustBeAllowed, nameOf } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { z } from 'zod';
import { dataRead, leader } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { anyJson } from '../../routing/schemas.ts';
import { ndjsonType } from '../../transport/media-type.ts';
import { json } from '../../transport/response.ts';
import { joined } from './backup.ts';
import { primaryResponse } from '../../../requests/replication.ts';
import { observes } from '../../../requests/monitoring.ts';

const upTo = z
  .string()
  .optional()
  .meta({ description: 'The changes of the source up to this time are applied.' });
const replication = z
  .object({
    role: z.enum(['primary', 'standby', 'demoted']),
    followers: z.array(
      z.object({
        kind: z.enum(['standby', 'subscription', 'slot']),
        name: z.string(),
        namespace: z.string().optional(),
        state: z.enum(['copying', 'following', 'stuck', 'inactive', 'lost']),
        up_to: upTo,
        lag_ms: z.int().optional(),
        problem: z.string().optional(),
      }),
    ),
  })
  .meta({ id: 'Replication' });
const described = { 200: { description: 'The role and the followers.', schema: replication } };
const identified = {
  200: { description: 'The id of this cluster.', schema: primaryResponse },
};
const primary = z.string().meta({ description: 'The id that this cluster must have.' });
const roleChange = {
  tag: 'cluster',
  method: 'POST',
  runs: leader,
  permission: 'server:manage',
  audit: 'CLUSTER_ROLE_CHANGED',
} as const;

export const replicationRoutes: readonly Route[] = [
  defineRoute({
    tag: 'cluster',
    method: 'GET',
    path: '/api/admin/replication',
    runs: leader,
    permission: 'server:observe',
    summary:
      'Show the role of the cluster, and the lag of its standby job, subscriptions and replication slots.',
    responses: described,
    errors: ['NO_LEADER'],
    async handle(ctx) {
      const { role, followers } = await ctx.services.replication.describe();
      return json(200, {
        role,
        followers: followers.filter(({ namespace = allNamespaces }) =>
          observes(ctx, { namespace }),
        ),
      });
    },
  }),
  defineRoute({
    ...roleChange,
    path: '/api/admin/standby',
    summary: 'Make this cluster a read-only standby of another.',
    description:
      'The users of the primary replace those of this cluster, so this also needs `access:manage`.',
    body: {
      schema: z.strictObject({
        of: z
          .array(
            z
              .url({ protocol: /^https?$/ })
              .regex(/^[^@]*$/, 'a URL cannot have a password; use an API key (--key-file)'),
          )
          .min(1)
          .max(16)
          .meta({ description: 'URLs of nodes of the primary.' }),
        token: z
          .string()
          .optional()
          .meta({ description: 'An API key of the primary, with the role `replicator`.' }),
        discard_data: z
          .boolean()
          .optional()
          .meta({ description: 'Whether the data of this cluster may be replaced.' }),
      }),
    },
    responses: described,
    errors: ['BAD_REQUEST', 'COLLECTION_EXISTS'],
    async handle(ctx, { body }) {
      const { services } = ctx;
      mustBeAllowed(ctx, 'access:manage', services.isAllowed);
      await services.replication.standby.follow(
        { urls: body.of, token: body.token },
        body.discard_data === true,
        ctx.signal,
      );
      return json(200, await services.replication.describe());
    },
  }),
  defineRoute({
    ...roleChange,
    path: '/api/admin/promote',
    summary: 'Make this standby writable.',
    description: 'The primary is first made read-only, and all its transactions are awaited.',
    body: {
      schema: z.strictObject({
        force: z.boolean().optional().meta({
          description:
            'Gives up the primary, and the transactions that have not arrived. It is made read-only when it returns.',
        }),
        detach: z
          .boolean()
          .optional()
          .meta({ description: 'Like `force`, but the primary stays writable.' }),
      }),
    },
    responses: {
      200: {
        description: 'The cluster is a primary.',
        schema: z.object({
          up_to: upTo,
          is_partial: z
            .boolean()
            .optional()
            .meta({ description: 'Set if it also has later changes, of only some shards.' }),
        }),
      },
    },
    errors: ['BAD_REQUEST'],
    async handle(ctx, { body }) {
      if (body.force === true && body.detach === true)
        throw themisError('BAD_REQUEST', {
          message:
            'give either force, which makes the old primary read-only, or detach, which leaves it writable',
        });
      const position = await ctx.services.replication.standby.promote(
        body.detach === true ? 'detach' : body.force === true ? 'failover' : 'switchover',
        ctx.signal,
      );
      return json(200, {
        up_to: position && new Date(position.timeMs).toISOString(),
        is_partial: position?.gap && true,
      });
    },
  }),
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/primary/id',
    runs: leader,
    permission: 'server:replicate',
    summary: 'Identify this cluster to a standby.',
    body: { schema: z.strictObject({}) },
    responses: identified,
    errors: ['NO_LEADER'],
    handle: async ({ services }) =>
      json(200, {
        id: await services.replication.standby.id(),
        source: await services.backups.source(),
      }),
  }),
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/primary/part',
    runs: dataRead,
    permission: 'server:replicate',
    summary: 'Read what a standby lacks, in the format of a backup.',
    body: {
      schema: z.strictObject({
        primary,
        after: z.string().optional(),
        partEnd: z.string().optional(),
        gap: z.strictObject({ after: z.string(), collections: z.array(z.int()) }).optional(),
        known: z.array(z.int()),
      }),
    },
    responses: { 200: { description: 'The stream.', schema: anyJson, mediaTypes: [ndjsonType] } },
    errors: ['BAD_REQUEST', 'CHANGES_TRIMMED', 'INVALID_FIELD'],
    async handle(ctx, { body }) {
      ctx.takeStreamSlot();
      const lines = ctx.services.replication.standby.part(body);
      const first = await lines.next();
      noteStandby(ctx, body.after);
      ctx.services.audit.count('STANDBY_READ', { who: nameOf(ctx.principal) });
      return { status: 200, contentType: ndjsonType, stream: joined(first, lines) };
    },
  }),
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/primary/poll',
    runs: dataRead,
    permission: 'server:replicate',
    summary: 'Wait briefly for a change that a standby lacks.',
    body: { schema: z.strictObject({ primary, after: z.string() }) },
    responses: identified,
    errors: ['BAD_REQUEST', 'CHANGES_TRIMMED', 'INVALID_FIELD'],
    async handle(ctx, { body }) {
      const idle = await ctx.services.replication.standby.poll(body.primary, body.after);
      noteStandby(ctx, body.after);
      return json(200, { id: body.primary, idle });
    },
  }),
  defineRoute({
    ...roleChange,
    path: '/api/admin/primary/demote',
    // A standby has no operator's key with which to sign.
    permission: 'server:replicate',
    summary: 'Make this cluster read-only, as a standby does before it takes over.',
    body: {
      schema: z.strictObject({
        primary,
        successor: z
          .string()
          .max(64)
          .optional()
          .meta({ description: 'In a switchover, the id of the standby. Only one can take over.' }),
      }),
    },
    responses: identified,
    errors: ['BAD_REQUEST'],
    async handle({ services }, { body }) {
      await services.replication.standby.demote(body.primary, body.successor);
      return json(200, { id: body.primary });
    },
  }),
];

function noteStandby(ctx: RequestContext, after: string | undefined): void {
  ctx.services.replication.noteStandby(ctx.header('user-agent'), nameOf(ctx.principal), after);
}
