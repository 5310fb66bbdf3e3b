import { z } from 'zod';
import { beginImport, type ImportCounts } from '@themisdb/database';
import { NdjsonReader, type ImportResponse } from '@themisdb/protocol';
import { takeTurn } from '../../../requests/pipeline.ts';
import { dataWrite } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { anyJson, errorBody } from '../../routing/schemas.ts';
import { arrowType, checkContentType, ndjsonType } from '../../transport/media-type.ts';
import { json } from '../../transport/response.ts';
import { arrowLines } from './arrow-lines.ts';

const errorsDefault = 20;
/** Such a line takes a turn like a large request, until it is written. */
const longLineBytes: number = 2 ** 20;
const bodyTypes = [ndjsonType, 'application/jsonl', arrowType];

const query = z.strictObject({
  on_duplicate: z.enum(['error', 'ignore', 'replace', 'update']).optional().meta({
    description: 'How to handle a line whose `_key` already exists. Default `error`.',
  }),
  key: z.string().min(1).optional().meta({
    description:
      'The attribute whose string or number becomes the `_key`. Without this option, a line that has an `_id` but no `_key` gets its key from `_id`.',
  }),
  errors_max: z.int().min(0).max(10_000).optional().meta({
    description:
      'Maximum number of failed lines to list in the response. Default 20; all are counted.',
  }),
});

const importResponse = z
  .object({
    lines: z.int(),
    created: z.int(),
    updated: z.int(),
    ignored: z.int(),
    failed: z.int(),
    errors: z.array(z.object({ line: z.int(), error: errorBody })),
  })
  .meta({ id: 'ImportResponse' });

export const importRoutes: readonly Route[] = [
  defineRoute({
    tag: 'collections',
    method: 'POST',
    path: '/collections/{name}/import',
    runs: dataWrite,
    permission: 'entity:write',
    summary:
      'Import any amount of newline-delimited JSON, one entity per line, or an Arrow stream.',
    description:
      'Lines are committed in batches as they arrive, so an interrupted import keeps the earlier batches. Failed lines are counted and listed, and do not stop the import. If you resend the same lines with the same Idempotency-Key, the import resumes after the last committed line. There is no overall time limit unless X-Request-Timeout sets one, but the import fails with UNKNOWN_OUTCOME if a single commit takes too long. Each row of an Arrow stream counts as a line, and each record batch must fit into `limits.bodyBytesMax`.',
    params: { name: 'Name of the collection.' },
    query,
    headers: ['Idempotency-Key', 'X-Themis-First-Attempt'],
    body: { schema: anyJson, mediaTypes: bodyTypes, kind: 'stream' },
    responses: {
      200: { description: 'The numbers of imported and failed lines.', schema: importResponse },
    },
    errors: [
      'COLLECTION_NOT_FOUND',
      'LIMIT_EXCEEDED',
      'WRITE_CONFLICT',
      'DISK_FULL',
      'IDEMPOTENCY_SHARD_DOWN',
    ],
    // A retry must not read the progress of an interrupted import while its last batches are still committing.
    handle: (ctx, input) =>
      ctx.services.database.idempotency.exclusively(ctx, async () => {
        const { config, jsonLimits: limits } = ctx.services;
        const { on_duplicate: onDuplicate = 'error', key: keyFrom } = input.query;
        const errorsMax = input.query.errors_max ?? errorsDefault;
        const options = { onDuplicate, keyFrom, limits, errorsMax, memory: ctx.memory };
        const importer = await beginImport(ctx.session, input.params['name']!, options);
        const describe = (error: Error): Error => importer.failure(error);
        const lineBytesMax = config.limits.bodyBytesMax;
        const reader = new NdjsonReader({ lineBytesMax, limits });
        // A long line is parsed when its end arrives, which that of other imports may do in the same turn.
        const slice = ctx.timeSlice();
        let isInterrupted = true;
        try {
          try {
            const body = ctx.stream(bodyTypes);
            const isArrow = checkContentType(ctx.header('content-type'), bodyTypes) === arrowType;
            for await (const chunk of isArrow ? arrowLines(ctx, body, importer) : body) {
              if (slice.isOver) await slice.pause();
              if (reader.openBytes >= longLineBytes)
                ctx.endTurn ??= await takeTurn(ctx, lineBytesMax, ctx);
              ctx.deadline.checkProgress(describe);
              reader.pushTo(importer, chunk);
              if (ctx.endTurn !== undefined && reader.openBytes < longLineBytes) {
                void importer.flush().then(ctx.endTurn);
                ctx.endTurn = undefined;
              }
              await importer.ready();
              ctx.deadline.awaitClient();
            }
            if (slice.isOver) await slice.pause();
            reader.finishTo(importer);
            isInterrupted = false;
          } finally {
            ctx.deadline.awaitCommits(describe);
            await importer.finish({ isInterrupted });
          }
        } catch (error) {
          throw importer.failure(error);
        }
        const { counts, errors } = importer;
        const response = json(200, { ...counts, errors } satisfies ImportResponse);
        return { ...response, isLeadershipConfirmed: hasOnlyWritten(counts) };
      }),
  }),
];

/**
 * Whether every line was written. If so, the commit proves that this node was the leader. A line that
 * was ignored or rejected was judged against existing data, which a deposed leader may have read stale,
 * so leadership must then be checked separately.
 */
function hasOnlyWritten({ lines, created, updated }: ImportCounts): boolean {
  return lines > 0 && created + updated === lines;
}
