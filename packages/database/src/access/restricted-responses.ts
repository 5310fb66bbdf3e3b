// The holder of a token that is restricted to given queries learns what those queries return, and nothing else. Its role may
// read whole tables, so any message or count could describe other rows. Only what is listed here passes.
import { ThemisError } from '@themisdb/base';
import type { QueryStatsBody } from '@themisdb/protocol';
import { isRaised } from '@themisdb/sql';
import { signedScopeOf, type Principal } from './principal.ts';

export function hasRestrictedToken(principal: Principal): boolean {
  return signedScopeOf(principal)?.queries !== undefined;
}

const keptDetails = [
  'sqlstate',
  'constraint',
  'column',
  // By these, a client decides whether to send the request again.
  'committed',
  'started',
  'sent',
  'cluster',
  'ring_token',
  'token',
  'limit',
];

/** The application has chosen the texts of its own RAISE. */
const raisedDetails = [...keptDetails, 'detail', 'hint', 'routine'];

export function restrictedError(error: ThemisError): ThemisError {
  const { code, kind, retryable, retryAfterMs, details } = error;
  const kept = isRaised(details) ? raisedDetails : keptDetails;
  return new ThemisError({
    code,
    kind,
    retryable,
    ...(retryAfterMs !== undefined && { retryAfterMs }),
    message: isRaised(details)
      ? error.message
      : "the request has failed; its token is restricted to given queries, so only the server's log has the reason",
    details: Object.fromEntries(Object.entries(details).filter(([name]) => kept.includes(name))),
  });
}

export const restrictedWarning =
  'the query has caused a warning, whose text a restricted token does not get';

/** Each code appears once, because the number of warnings would count rows. */
export function restrictedWarnings(
  warnings: readonly { readonly code: string }[],
): { readonly code: string; readonly message: string }[] {
  const codes = new Set(warnings.map(({ code }) => code));
  return [...codes].sort().map((code) => ({ code, message: restrictedWarning }));
}

export function restrictedStats({ rowsReturned, writesExecuted }: QueryStatsBody): QueryStatsBody {
  return {
    scannedFull: 0,
    scannedIndex: 0,
    filtered: 0,
    documentLookups: 0,
    writesExecuted,
    writesIgnored: 0,
    conflictRetries: 0,
    rowsReturned,
    executionTimeMs: 0,
    peakMemoryUsage: 0,
    planCached: false,
  };
}
