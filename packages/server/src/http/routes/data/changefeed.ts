import { Cancellation } from '@themisdb/base';
import { readChanges } from '@themisdb/database';
import type { ChangefeedResponse } from '@themisdb/protocol';
import type { ChangesPage } from '@themisdb/storage';
import { z } from 'zod';
import { streamChanges } from './change-stream.ts';
import { dataRead } from '../../routing/placement.ts';
import { changeBody } from './change-body.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { empty, eventHeaders, json } from '../../transport/response.ts';
import { eventStreamType, negotiate } from '../../transport/media-type.ts';
import { anyJson, entity } from '../../routing/schemas.ts';

const limitDefault = 1000;
/** The number of changes that a stream reads at a time. It is small because documents may be large. */
const streamPage = 100;

const after = z.string().optional().meta({
  description:
    'Resume token of the last change received (`next` in the last response), or `now`. Default: the oldest retained change.',
});

const previous = z.boolean().optional().meta({
  description: 'Whether updates and removals include the entity as it was before. Default false.',
});

const query = z.strictObject({
  after,
  limit: z.int().min(1).max(10_000).optional(),
  wait_ms: z.int().min(0).optional().meta({
    description:
      'How long to wait if there is no change yet. Default 0; at most the server setting.',
  }),
  collection: z.string().optional(),
  previous,
});

const change = z
  .object({
    token: z.string(),
    timestamp: z.string(),
    operation: z.enum(['insert', 'update', 'remove', 'truncate', 'drop', 'rewrite', 'alter']),
    namespace: z.string(),
    collection: z.string(),
    urn: z.string().optional(),
    key: z.string().optional().meta({ description: 'The `_key` of the entity.' }),
    primary_key: z
      .record(z.string(), anyJson)
      .optional()
      .meta({ description: 'For a table of SQL: the values of its primary key.' }),
    document: entity.optional(),
    previous: entity.optional(),
    previous_rev: z.string().optional(),
  })
  .meta({ id: 'Change' });

export const changefeedRoutes: readonly Route[] = [
  defineRoute({
    tag: 'changes',
    method: 'GET',
    path: '/changefeed',
    runs: dataRead,
    permission: 'changes:read',
    summary: 'Read the changes of the namespace in order, and optionally wait for new ones.',
    description:
      'To resume, pass `next` from the last response as `after`. No change is lost or repeated, even across restarts. Use the new `next` even if the page was empty. `has_more` means that more changes may be available immediately, even if none on this page matched.',
    query,
    responses: {
      200: {
        description: 'The next changes, or an empty list if none arrived in time.',
        schema: z.object({ changes: z.array(change), next: z.string(), has_more: z.boolean() }),
      },
    },
    errors: ['CHANGES_TRIMMED'],
    async handle(ctx, input) {
      const { after: from, limit = limitDefault, wait_ms = 0, collection } = input.query;
      const filter = { limit, collection, includesPrevious: input.query.previous };
      const { session } = ctx;
      let page = await readChanges(session, filter, from);
      if (wait_ms > 0 && page.changes.length === 0) {
        ctx.takeStreamSlot();
        ctx.leaveSlot();
        const waiting = waitingFor(ctx, wait_ms);
        const { signal } = waiting;
        try {
          while (page.changes.length === 0) {
            await session.database.store.waitForChange(page.next, signal);
            await ctx.awaitTurn();
            page = await readChanges(session, filter, page.next);
          }
        } catch (error) {
          if (!signal.aborted) throw error;
        } finally {
          waiting.end();
        }
      }
      return json(200, responseOf(page));
    },
  }),
  defineRoute({
    tag: 'changes',
    method: 'GET',
    path: '/changefeed/stream',
    runs: dataRead,
    permission: 'changes:read',
    summary: 'Follow the changes of the namespace as server-sent events.',
    description:
      'Each change is one event. Its `id` is the resume token, and its data is the change as in GET /changefeed. Browsers resume automatically with `Last-Event-ID`. While there are no changes, a comment with the current id is sent every `limits.changefeedHeartbeatMs`. A failed stream ends with a `problem` event, whose data is a problem document. Otherwise the stream stays open until its credential expires, unless X-Request-Timeout sets a limit.',
    query: z.strictObject({ after, collection: z.string().optional(), previous }),
    headers: ['Accept', 'Last-Event-ID'],
    responses: {
      200: { description: 'The stream.', schema: change, mediaTypes: [eventStreamType] },
    },
    errors: ['CHANGES_TRIMMED'],
    async handle(ctx, input) {
      negotiate(ctx.header('accept'), [eventStreamType]);
      const from = startOf(ctx, input.query.after);
      const filter = {
        limit: streamPage,
        collection: input.query.collection,
        includesPrevious: input.query.previous,
      };
      const page = await readChanges(ctx.session, filter, from);
      if (ctx.method === 'HEAD') return empty(200, { 'content-type': eventStreamType });
      ctx.takeStreamSlot();
      const stream = streamChanges(ctx, filter, page);
      return { status: 200, contentType: eventStreamType, headers: eventHeaders, stream };
    },
  }),
];

/**
 * Returns the resume token to start from. A reconnecting browser sends it in the `Last-Event-ID` header.
 */
function startOf(ctx: RequestContext, inQuery: string | undefined): string | undefined {
  return ctx.header('last-event-id') ?? inQuery;
}

/** Aborts after `waitMs`, when the client disconnects, or when the server stops. */
function waitingFor(ctx: RequestContext, waitMs: number): Cancellation {
  const { env, config, stopping } = ctx.services;
  const delayMs = Math.min(waitMs, config.limits.changefeedWaitMs);
  return new Cancellation()
    .follow(ctx.signal)
    .follow(stopping)
    .after(env.timers, delayMs, () => undefined);
}

function responseOf(page: ChangesPage): ChangefeedResponse {
  return {
    changes: page.changes.map(changeBody),
    next: page.next,
    has_more: page.hasMore,
  };
}
