import { hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/** The error for a shard snapshot that no longer exists. Its reader must resume elsewhere, or start again. */
export function pinLost(why: string, cause?: Error): Error {
  return themisError('WRITE_CONFLICT', {
    message: `the state that the transaction was reading is lost, because ${why}; run it again`,
    details: { snapshot_lost: true },
    ...(cause && { cause }),
  });
}

export function isPinLost(error: unknown): boolean {
  return hasCode(error, 'WRITE_CONFLICT') && error.details['snapshot_lost'] === true;
}
