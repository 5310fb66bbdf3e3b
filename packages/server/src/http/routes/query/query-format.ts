import { withRoutingParameter } from './query-placement.ts';
import type { ResultFormat } from '@themisdb/database';
import type { QueryRun } from '@themisdb/query';
import { withOwner } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import type { HttpResponse } from '../../transport/response.ts';
import { jsonType, ndjsonType, negotiate } from '../../transport/media-type.ts';
import { pageResponse, pageText } from './query-response.ts';
import { streamRun } from './query-stream.ts';

/** Chooses between pages with a cursor and an NDJSON stream, according to the Accept header. */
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
      return withRoutingParameter(ctx, run, withOwner(ctx, page.cursor, pageResponse(page)));
    },
    whole: async (run) => pageText({ run, rows: await run.all(), cursor: undefined }),
    read: textResponse,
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
    async whole(run) {
      let text = '';
      for await (const piece of streamRun(ctx, run)) text += piece;
      return text;
    },
    read: (body) => ({ status: 200, contentType: ndjsonType, body }),
  };
}

/** Returns all rows in one response, whose body is built by `bodyOf`. */
export function wholeFormat(
  bodyOf: (run: QueryRun) => Promise<string>,
): ResultFormat<HttpResponse> {
  return {
    begin: async (run) => textResponse(await bodyOf(run)),
    whole: bodyOf,
    read: textResponse,
  };
}

function textResponse(body: string): HttpResponse {
  return { status: 200, body: `${body}\n` };
}
