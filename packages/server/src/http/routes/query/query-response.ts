import { hasCode } from '@themisdb/base';
import type { Page } from '@themisdb/database';
import {
  stringifyJson,
  stringifyLosslessly,
  themisError,
  type QueryStatsBody,
} from '@themisdb/protocol';
import type { QueryRun } from '@themisdb/query';
import { formatTimestamp, type Timestamp } from '@themisdb/storage';
import type { HttpResponse } from '../../transport/response.ts';

export function pageResponse(page: Page): HttpResponse {
  return { status: 200, body: `${pageText(page)}\n` };
}

/** Serializes one page of results. @throws LIMIT_EXCEEDED if it exceeds the maximum length of a string. */
export function pageText({ run, rows, cursor }: Page): string {
  const { query_id, stats, warnings, profile } = endOf(run);
  const body = {
    results: rows,
    has_more: cursor !== undefined,
    cursor,
    query_id,
    stats,
    warnings,
    profile,
  };
  return textOrTooLong(run, body);
}

/** Serialises a body. Throws LIMIT_EXCEEDED if it exceeds the maximum length of a string. */
export function textOrTooLong(run: QueryRun, body: object): string {
  try {
    return jsonText(run, body);
  } catch (error) {
    throw run.commitTimestamp === undefined
      ? error
      : withCommittedNotice(error, run.commitTimestamp);
  }
}

/** Adds to an error that the query has already committed, so that the client does not run it again. */
function withCommittedNotice(error: unknown, timestamp: Timestamp): unknown {
  if (!hasCode(error, 'LIMIT_EXCEEDED')) return error;
  const token = formatTimestamp(timestamp);
  return themisError('LIMIT_EXCEEDED', {
    message: `the query was committed (X-Themis-Commit-Token ${token}), but ${error.message}`,
    details: { limit: 'response', token },
    cause: error,
  });
}

/** Serialises results of a query. Throws LIMIT_EXCEEDED if they are too long. */
export function jsonText({ signedZeros }: QueryRun, value: unknown): string {
  try {
    return signedZeros === true ? stringifyLosslessly(value) : stringifyJson(value);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw themisError('LIMIT_EXCEEDED', {
      message:
        'the results are too long for one response: return less data, or fewer rows at a time',
      details: { limit: 'response' },
      cause: error,
    });
  }
}

/** The statistics and warnings that follow the results, in a page or at the end of a stream. */
export function endOf(
  run: QueryRun,
): Record<'query_id' | 'stats' | 'warnings' | 'profile', unknown> {
  const { fullCount, profile, warnings } = run;
  const stats: QueryStatsBody = fullCount === undefined ? run.stats : { ...run.stats, fullCount };
  return { query_id: run.id, stats, warnings, profile };
}
