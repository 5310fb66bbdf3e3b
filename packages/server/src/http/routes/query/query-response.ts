import type { Awaitable, Value } from '@themisdb/base';
import {
  hasRestrictedToken,
  restrictedStats,
  restrictedWarnings,
  type Page,
  type ResultText,
} from '@themisdb/database';
import {
  isOnePiece,
  jsonPieces,
  stringifyJson,
  stringifyLosslessly,
  themisError,
  type QueryStatsBody,
  memoryRefusal,
} from '@themisdb/protocol';
import type { QueryRun } from '@themisdb/query';
import { formatTimestamp, type Timestamp } from '@themisdb/storage';
import type { RequestContext } from '../../routing/request-context.ts';
import { clientGone } from '../../routing/request-timeouts.ts';
import type { HttpResponse } from '../../transport/response.ts';

type Stringify = (value: unknown) => string;

/** The request for which a response is encoded. */
export type Requester = Pick<
  RequestContext,
  'timeSlice' | 'memory' | 'tryReserveResponse' | 'transactionId' | 'isClientGone'
>;

/** The body of a response is copied in one step. */
const bodyBytesMax = 256 * 2 ** 20;
const joinedBytesMax = 2 ** 20;
/** A shorter response is never refused for lack of memory. */
const unreservedBytesMax = 2 ** 20;

/**
 * Returns results as JSON. Long ones are written in time slices.
 *
 * @param commit Set if the query has committed, so that an error can tell the client not to run it again.
 * @throws The errors of `mustFitResponse`.
 */
export function resultsResponse(
  ctx: Requester,
  body: object,
  stringify: Stringify,
  commit: Timestamp | undefined,
): Awaitable<HttpResponse> {
  if (isOnePiece(body as Value)) return { status: 200, body: `${stringify(body)}\n` };
  return longResponse(ctx, jsonPieces(body as Value, stringify), '\n', commit);
}

async function longResponse(
  ctx: Requester,
  texts: Iterable<string>,
  end: string,
  commit: Timestamp | undefined,
): Promise<HttpResponse> {
  const slice = ctx.timeSlice();
  const pieces: Uint8Array[] = [];
  let length = 0;
  for (const text of texts) {
    length += Buffer.byteLength(text);
    mustFitResponse(ctx, length, commit);
    pieces.push(Buffer.from(text));
    if (!slice.isOver) continue;
    await slice.pause();
    if (ctx.isClientGone) throw clientGone();
  }
  pieces.push(Buffer.from(end));
  return { status: 200, bytes: Buffer.concat(pieces) };
}

/**
 * Reserves memory for a response that has grown to `length` bytes. Its query has released the memory of the rows by now.
 *
 * @throws TOO_MANY_REQUESTS if other requests hold the memory, and running this one again can do no harm.
 * @throws LIMIT_EXCEEDED otherwise.
 */
export function mustFitResponse(
  ctx: Requester,
  length: number,
  commit: Timestamp | undefined,
): void {
  if (length <= unreservedBytesMax) return;
  if (length <= bodyBytesMax && ctx.tryReserveResponse(length)) return;
  const token = commit === undefined ? undefined : formatTimestamp(commit);
  let notice = '';
  if (token !== undefined)
    notice = `the query was committed (X-Themis-Commit-Token ${token}), but `;
  else if (ctx.transactionId !== undefined) notice = 'the query has run in its transaction, but ';
  const room =
    length > bodyBytesMax ? `one response of ${bodyBytesMax} bytes` : 'the memory that is free';
  const tooLong = themisError('LIMIT_EXCEEDED', {
    message: `${notice}the results are too long for ${room}: return less data, or stream it with Accept: application/x-ndjson`,
    details: { limit: 'response', ...(token !== undefined && { token }) },
  });
  // A query that has had an effect must not be retried.
  throw notice === '' && length <= bodyBytesMax
    ? memoryRefusal(ctx.memory, 0, () => tooLong)
    : tooLong;
}

/** Yields the lines `{"row": …}` of NDJSON, in pieces that take a short time to write. */
export function* rowLines(rows: readonly Value[], stringify: Stringify): Generator<string> {
  const areShort = isOnePiece(rows);
  for (const row of rows)
    if (areShort || isOnePiece(row)) yield `{"row":${stringify(row)}}\n`;
    else {
      yield '{"row":';
      yield* jsonPieces(row, stringify);
      yield '}\n';
    }
}

/** Collects the pieces of a response in time slices. @throws The errors of `mustFitResponse`. */
export async function collectText(
  ctx: Requester,
  texts: Iterable<string> | AsyncIterable<string>,
  commit: Timestamp | undefined,
): Promise<ResultText> {
  const slice = ctx.timeSlice();
  const pieces: string[] = [];
  let length = 0;
  for await (const text of texts) {
    length += Buffer.byteLength(text);
    mustFitResponse(ctx, length, commit);
    pieces.push(text);
    if (slice.isOver) await slice.pause();
  }
  return length <= joinedBytesMax ? pieces.join('') : pieces;
}

/** The JSON of a `runResponse`, for `textResponse`. */
export function runText(ctx: Requester, run: QueryRun, body: object): Awaitable<ResultText> {
  const stringify = writerOf(run);
  if (isOnePiece(body as Value)) return stringify(body);
  return collectText(ctx, jsonPieces(body as Value, stringify), run.commitTimestamp);
}

/** Returns a collected text, followed by `end`. A long one is encoded in time slices. */
export function textResponse(
  ctx: Requester,
  text: ResultText,
  end: string,
): Awaitable<HttpResponse> {
  if (typeof text === 'string') return { status: 200, body: text + end };
  return longResponse(ctx, text, end, undefined);
}

/** The function that writes the results of a query. */
export function writerOf({ signedZeros }: QueryRun): Stringify {
  return signedZeros === true ? stringifyLosslessly : stringifyJson;
}

/** Like `resultsResponse`, for a query of AQL. */
export function runResponse(ctx: Requester, run: QueryRun, body: object): Awaitable<HttpResponse> {
  return resultsResponse(ctx, body, writerOf(run), run.commitTimestamp);
}

/** If the page cannot be sent, its cursor is closed, so that a retry does not skip its rows. */
export function pageResponse(ctx: RequestContext, page: Page): Awaitable<HttpResponse> {
  const { run, cursor } = page;
  const responding = runResponse(ctx, run, pageBody(ctx, page));
  if (cursor === undefined || !(responding instanceof Promise)) return responding;
  return responding.catch(async (error: unknown) => {
    // It may have been closed in the meantime.
    await ctx.services.database.cursors.close(cursor, ctx).catch(() => undefined);
    throw error;
  });
}

export function pageBody(ctx: RequestContext, { run, rows, cursor }: Page): object {
  const { query_id, stats, warnings, profile } = endOf(ctx, run);
  return {
    results: rows,
    has_more: cursor !== undefined,
    cursor,
    query_id,
    stats,
    warnings,
    profile,
  };
}

/** The statistics and warnings that follow the results, in a page or at the end of a stream. */
export function endOf(
  { principal }: RequestContext,
  run: QueryRun,
): Record<'query_id' | 'stats' | 'warnings' | 'profile', unknown> {
  const { fullCount, profile, warnings } = run;
  if (hasRestrictedToken(principal))
    return {
      query_id: run.id,
      stats: restrictedStats(run.stats),
      warnings: restrictedWarnings(warnings),
      profile: undefined,
    };
  const stats: QueryStatsBody = fullCount === undefined ? run.stats : { ...run.stats, fullCount };
  return { query_id: run.id, stats, warnings, profile };
}
