import type { ThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/** Tells the node that receives a forwarded request that its X-Request-Timeout is the server's limit, not the client's. */
export const serverDeadlineHeader = 'x-themis-server-deadline';

/** Timers and forwarded deadlines are rounded, so a timeout may be reported slightly before the deadline. */
export const timerSlackMs = 50;

export function requestTimeout(): Error {
  return themisError('REQUEST_TIMEOUT', {
    message:
      'the request did not finish within its deadline (X-Request-Timeout, the setting limits.requestTimeoutMs, or limits.tokenTransactionMs for the holder of a token)',
  });
}

/** Replaces the REQUEST_TIMEOUT of a query, and keeps its `details`, which may say how many rows were committed. */
export function queryOverLimit(details: ThemisError['details']): Error {
  return themisError('QUERY_TIMEOUT', {
    message:
      'The query ran longer than the setting limits.requestTimeoutMs allows. Make the query faster, or raise that setting and query.runtimeMsMax. The holder of a token is also bound by limits.tokenTransactionMs.',
    details: { ...details, setting: 'limits.requestTimeoutMs' },
  });
}

/** The client never sees this error. Code that waits on the signal only needs a known error code. */
export function clientGone(): Error {
  return themisError('REQUEST_TIMEOUT', { message: 'the client closed the connection' });
}
