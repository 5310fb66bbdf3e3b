import { backUp, nameOf } from '@themisdb/database';
import { z } from 'zod';
import type { Exchange } from '../routing/exchange.ts';
import { fresh } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { ndjsonType } from '../wire/media-type.ts';
import { anyJson } from './schemas.ts';

export const backupRoutes: readonly Route[] = [
  defineRoute({
    tag: 'server',
    method: 'GET',
    path: '/api/admin/backup',
    runs: fresh,
    permission: 'server:backup',
    audit: 'BACKUP_READ',
    summary: 'Read a consistent copy of the whole database, for `themisdb backup`.',
    description:
      'All namespaces, as newline-delimited JSON: a line `{"$backup": …}` with the collections, their documents, and `{"$end": …}`; a stream without that was cut off. Writes continue meanwhile. With `after`, the stream only has the changes since an earlier backup.',
    query: z.strictObject({
      after: z.string().optional().meta({ description: '`to` of the previous backup.' }),
    }),
    answers: { 200: { description: 'The stream.', schema: anyJson, mediaTypes: [ndjsonType] } },
    errors: ['CHANGES_TRIMMED', 'INVALID_FIELD'],
    async handle(exchange, { query }) {
      const lines = recordedBackup(exchange, query.after);
      // The first piece is read now, so that an error is reported before the answer begins.
      const first = await lines.next();
      return { status: 200, contentType: ndjsonType, stream: joined(first, lines) };
    },
  }),
];

/** The lines of a backup. Only one that was read to its end is noted as completed. */
async function* recordedBackup(
  exchange: Exchange,
  after: string | undefined,
): AsyncGenerator<string> {
  const { audit, env } = exchange.services;
  const startedMs = env.clock.monotonicMs();
  let bytes = 0;
  for await (const piece of backUp(exchange.session, after)) {
    bytes += Buffer.byteLength(piece);
    yield piece;
  }
  await audit.record('BACKUP_COMPLETED', {
    who: nameOf(exchange.principal),
    request_id: exchange.requestId,
    kind: after === undefined ? 'full' : 'changes',
    bytes,
    duration_ms: Math.round(env.clock.monotonicMs() - startedMs),
  });
}

/** Puts the first line, which was already read, back in front. Stopping early closes the source. */
function joined(
  first: IteratorResult<string, unknown>,
  rest: AsyncGenerator<string>,
): AsyncIterable<string> {
  let isFirst = true;
  const next = (): Promise<IteratorResult<string, unknown>> => {
    if (!isFirst) return rest.next();
    isFirst = false;
    return Promise.resolve(first);
  };
  return {
    [Symbol.asyncIterator]: () => ({ next, return: () => rest.return(undefined) }),
  };
}
