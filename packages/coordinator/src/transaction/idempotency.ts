import { type Awaitable, andThen, allOrFirstError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { TransactionState } from './state.ts';
import type { IdempotencyRecord } from '@themisdb/storage';
import { idempotencySuffix, decodeIdempotencyRecord } from '@themisdb/storage/changes';
import { periodOfKey, mustBeLive, expiredUpTo } from '@themisdb/storage/format';

/**
 * Checks that the present view has no record under an idempotency key of this transaction. The commit validates that.
 * @param isViewNew Whether the keys that were found unused before must be looked up again.
 */
export function mustHaveUnusedKeys(
  state: TransactionState,
  { isViewNew }: { readonly isViewNew: boolean },
): Awaitable<void> {
  const { writes } = state;
  if (writes.idempotencyRecords.size === 0) return undefined;
  return allOrFirstError(
    [...writes.idempotencyRecords].map(([key, record]) =>
      !isViewNew && writes.unusedKeys.has(key) ? undefined : mustBeUnused(state, key, record),
    ),
  );
}

/**
 * Rejects a commit whose idempotency key already has a record in the snapshot, because the request was
 * already executed. Validation catches records written after the snapshot.
 */
function mustBeUnused(
  state: TransactionState,
  key: string,
  { fingerprint }: IdempotencyRecord,
): Awaitable<void> {
  const at = state.deps.keys.idempotencyRecord(idempotencySuffix(key));
  // SDKs never reuse a timed key for another request, so the conflict that its shard would report is the right error.
  if (periodOfKey(at) !== undefined && state.reads.view.requireAbsent(at)) return;
  return andThen(findIdempotencyRecord(state, key), (found) => refuseUsed(found, fingerprint));
}

function refuseUsed(idempotencyRecord: IdempotencyRecord | undefined, fingerprint: string): void {
  if (idempotencyRecord === undefined) return;
  if (idempotencyRecord.fingerprint !== fingerprint)
    throw themisError('IDEMPOTENCY_MISMATCH', {
      message: 'the idempotency key was used before with another request',
    });
  throw themisError('WRITE_CONFLICT', {
    message: 'a request with this idempotency key was already executed; read its stored response',
  });
}

/**
 * Returns the unexpired idempotency record for `key` in the transaction's snapshot.
 * @throws The errors of `mustBeLive`, if a timed key has no record.
 */
export function findIdempotencyRecord(
  state: TransactionState,
  key: string,
): Awaitable<IdempotencyRecord | undefined> {
  const { keys, env, catalogShard } = state.deps;
  const at = keys.idempotencyRecord(idempotencySuffix(key));
  const period = periodOfKey(at);
  return andThen(state.reads.view.getOne(at), (stored) => {
    const found = stored && decodeIdempotencyRecord(stored);
    if (found !== undefined && (period !== undefined || found.expires > expiredUpTo(env.clock))) {
      const { fingerprint, body, timestamp } = found;
      return { fingerprint, body, timestamp };
    }
    const [now, read] = [catalogShard.clock.now(), state.reads.view.timestamp];
    mustBeLive(period, now > read ? now : read);
    state.writes.unusedKeys.add(key);
    return undefined;
  });
}
