import { nameOf } from '@themisdb/database';
import { backUp, type Lines } from '@themisdb/backup';
import { z } from 'zod';
import { dataRead } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { anyJson } from '../../routing/schemas.ts';
import { ndjsonType } from '../../transport/media-type.ts';

export const backupRoutes: readonly Route[] = [
  defineRoute({
    tag: 'server',
    method: 'GET',
    path: '/api/admin/backup',
    runs: dataRead,
    permission: 'server:backup',
    audit: 'BACKUP_READ',
    summary: 'Read a consistent copy of the whole database, for `themisdb backup`.',
    description:
      'Streams all namespaces as newline-delimited JSON: a `{"$backup": …}` line that lists the collections, then their documents, then `{"$end": …}`. A stream without the last line is incomplete. Writes continue during the backup. With `after`, the backup is incremental and contains only the changes since an earlier one.',
    query: z.strictObject({
      after: z.string().optional().meta({ description: '`to` of the previous backup.' }),
    }),
    responses: { 200: { description: 'The stream.', schema: anyJson, mediaTypes: [ndjsonType] } },
    errors: ['CHANGES_TRIMMED', 'INVALID_FIELD'],
    async handle(ctx, { query }) {
      ctx.takeStreamSlot();
      const lines = recordedBackup(ctx, query.after);
      // Read the first line now, so that an error is reported before the response starts.
      const first = await lines.next();
      return { status: 200, contentType: ndjsonType, stream: joined(first, lines) };
    },
  }),
];

/** Yields the lines of a backup, and records it as completed only if it was read to the end. */
async function* recordedBackup(ctx: RequestContext, after: string | undefined): Lines {
  const { audit, env } = ctx.services;
  const startedMs = env.clock.monotonicMs();
  let bytes = 0;
  for await (const piece of backUp(ctx.session, after)) {
    bytes += Buffer.byteLength(piece);
    yield piece;
  }
  ctx.services.metrics.lastBackupMs = env.clock.nowMs();
  await audit.record('BACKUP_COMPLETED', {
    who: nameOf(ctx.principal),
    request_id: ctx.requestId,
    kind: after === undefined ? 'full' : 'changes',
    bytes,
    duration_ms: Math.round(env.clock.monotonicMs() - startedMs),
  });
}

/**
 * Prepends the first line, which has already been read, to the remaining lines. Stopping early closes
 * the source.
 */
export function joined(
  first: IteratorResult<string | Uint8Array, unknown>,
  rest: Lines,
): AsyncIterable<string | Uint8Array> {
  let isFirst = true;
  const next = (): Promise<IteratorResult<string | Uint8Array, unknown>> => {
    if (!isFirst) return rest.next();
    isFirst = false;
    return Promise.resolve(first);
  };
  return {
    [Symbol.asyncIterator]: () => ({ next, return: () => rest.return(undefined) }),
  };
}
