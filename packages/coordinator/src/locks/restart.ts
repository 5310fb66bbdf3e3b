import { hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/**
 * The reason for which a statement of a pessimistic transaction is repeated: a row that it has locked had changed,
 * a row is to be skipped, or a definition had changed before its lock was granted.
 */
export type Restart = 'changed' | 'skipped' | 'schema' | 'proposed';

/** Returns the error that ends an attempt. A client sees it only above READ COMMITTED. */
export function restart(reason: Restart): Error {
  return themisError('WRITE_CONFLICT', {
    message: 'could not serialize access due to concurrent update',
    details: { restart: reason },
  });
}

export function restartOf(error: unknown): Restart | undefined {
  return hasCode(error, 'WRITE_CONFLICT')
    ? (error.details['restart'] as Restart | undefined)
    : undefined;
}
