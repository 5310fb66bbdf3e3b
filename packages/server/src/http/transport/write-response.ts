import type { Written } from '@themisdb/database';
import { formatTimestamp, type Timestamp } from '@themisdb/storage';
import { withHeaders, type HttpResponse } from './response.ts';

/** Builds the response to a write, with the commit token if the write committed anything. */
export function responseToWrite<Result>(
  written: Written<Result>,
  toResponse: (value: Result) => HttpResponse,
): HttpResponse {
  const { value, commit, isReplayed, isLeadershipConfirmed } = written;
  const headers = commit === undefined ? undefined : commitHeaders(commit, isReplayed);
  return withHeaders(toResponse(value), headers, isLeadershipConfirmed);
}

/** Builds a response from the idempotency record of an earlier request with the same key. */
export function replayedResponse(kept: {
  readonly text: string;
  readonly commit: Timestamp;
}): HttpResponse {
  const headers = commitHeaders(kept.commit, true);
  return { status: 200, body: `${kept.text}\n`, headers, isLeadershipConfirmed: true };
}

function commitHeaders(commit: Timestamp, isReplayed: boolean): Record<string, string> {
  const token = { 'x-themis-commit-token': formatTimestamp(commit) };
  return isReplayed ? { ...token, 'idempotency-replayed': 'true' } : token;
}
