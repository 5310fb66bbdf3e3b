import { retryError, type RetryReasonOf } from '@themisdb/protocol';

/** Returns the error that ends an attempt of a statement. A client sees it only above READ COMMITTED. */
export function restart(reason: RetryReasonOf<'statement'>): Error {
  return retryError(reason, 'could not serialize access due to concurrent update');
}
