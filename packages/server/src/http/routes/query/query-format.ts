import { andThen, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { rowBudget, types } from '@themisdb/sql';
import { responseToWrite } from '../../transport/write-response.ts';
import { arrowResponse } from './arrow-response.ts';
import { withRoutingParameter } from './query-placement.ts';
import { type ResultFormat, type SessionQuery } from '@themisdb/database';
import type { QueryRun } from '@themisdb/query';
import { withOwner, type Placement } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import type { HttpResponse } from '../../transport/response.ts';
import { arrowType, jsonType, ndjsonType, negotiate } from '../../transport/media-type.ts';
import type { QueryBody } from './query-request.ts';
import {
  collectText,
  pageBody,
  pageResponse,
  runResponse,
  runText,
  textResponse,
} from './query-response.ts';
import { streamRun } from './query-stream.ts';
import { runAql } from './run-aql.ts';

/** Exempts a streamed read from the server's request timeout. The limits of queries and of stalled clients still apply. */
export function allowLongStream(
  ctx: RequestContext,
  placement: Placement,
  offered?: readonly string[],
): Placement {
  if (placement.type === 'read' && mediaTypeOf(ctx, offered) !== jsonType) ctx.isLongRunning = true;
  return placement;
}

export function mediaTypeOf(
  ctx: RequestContext,
  offered: readonly string[] = [jsonType, ndjsonType, arrowType],
): string {
  return negotiate(ctx.header('accept'), offered);
}

/** Runs a query, and returns pages with a cursor, an NDJSON stream or an Arrow stream, according to the Accept header. */
export async function respondToQuery(
  ctx: RequestContext,
  query: SessionQuery,
  columns: QueryBody['columns'],
): Promise<HttpResponse> {
  if (mediaTypeOf(ctx) === arrowType) return recordBatches(ctx, query, columns);
  if (columns !== undefined)
    throw themisError('INVALID_FIELD', {
      message: `body field columns needs the header Accept: ${arrowType}`,
      details: { path: ['columns'] },
    });
  const written = await runAql(ctx, query, pagesOrStream(ctx));
  return responseToWrite(written, (response) => response);
}

async function recordBatches(
  ctx: RequestContext,
  query: SessionQuery,
  columns: QueryBody['columns'],
): Promise<HttpResponse> {
  const { queries } = ctx.services.database;
  await ctx.preparse(query.text);
  // A result might not fit its column, and the request would then fail after its commit.
  if (queries.modifies(query.text))
    throw themisError('NOT_ACCEPTABLE', {
      message:
        'only a query that does not write can return Arrow; accept application/json for this query',
    });
  return arrowResponse<Value>(ctx, ({ documentWriter }, open) => {
    const mustFit = rowBudget([types.jsonb]);
    const add = open(documentWriter(columns), (row) => mustFit([row]));
    const send = async (run: QueryRun): Promise<string> => {
      try {
        for await (const rows of run.batches()) await add(rows);
        return '';
      } finally {
        await run.close();
      }
    };
    // The stream has no place for warnings.
    const options = { failOnWarning: true, ...query.options };
    return runAql(ctx, { ...query, options }, { begin: send, whole: send, read: () => '' });
  });
}

export function pagesOrStream(ctx: RequestContext): ResultFormat<HttpResponse> {
  return negotiate(ctx.header('accept'), [jsonType, ndjsonType]) === jsonType
    ? pages(ctx)
    : lines(ctx);
}

function pages(ctx: RequestContext): ResultFormat<HttpResponse> {
  const { cursors, calls } = ctx.services.database;
  return {
    async begin(run) {
      const page = await cursors.start(run, ctx, ctx.memory.used);
      if (page.cursor !== undefined) await calls.cursor.mustNotBeAbandoned(ctx);
      return andThen(pageResponse(ctx, page), (response) =>
        withRoutingParameter(ctx, run, withOwner(ctx, page.cursor, response)),
      );
    },
    whole: async (run) =>
      runText(ctx, run, pageBody(ctx, { run, rows: await run.all(), cursor: undefined })),
    read: (text) => textResponse(ctx, text, '\n'),
  };
}

function lines(ctx: RequestContext): ResultFormat<HttpResponse> {
  ctx.takeStreamSlot();
  return {
    begin: (run) =>
      Promise.resolve({
        status: 200,
        contentType: ndjsonType,
        stream: streamRun(ctx, run),
      }),
    whole: (run) => collectText(ctx, streamRun(ctx, run), run.commitTimestamp),
    read: async (text) => ({ ...(await textResponse(ctx, text, '')), contentType: ndjsonType }),
  };
}

/** Returns all rows in one response, whose body is built by `bodyOf`. */
export function wholeFormat(
  ctx: RequestContext,
  bodyOf: (run: QueryRun) => Promise<object>,
): ResultFormat<HttpResponse> {
  return {
    begin: async (run) => runResponse(ctx, run, await bodyOf(run)),
    whole: async (run) => runText(ctx, run, await bodyOf(run)),
    read: (text) => textResponse(ctx, text, '\n'),
  };
}
