import type { Written } from '@themisdb/database';
import { formatTimestamp, type Timestamp } from '@themisdb/storage';
import type { HttpResponse } from './response.ts';

/** Builds the response to a write, with the commit token if the write committed anything. */
export function responseToWrite<Result>(
  written: Written<Result>,
  toResponse: (value: Result) => HttpResponse,
): HttpResponse {
  const response = toResponse(written.value);
  const { isLeadershipConfirmed } = written;
  if (written.commit === undefined) return { ...response, isLeadershipConfirmed };
  const headers = { ...response.headers, ...commitHeaders(written.commit, written.isReplayed) };
  return { ...response, headers, isLeadershipConfirmed };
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
