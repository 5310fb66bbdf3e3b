import { awaited, hasCode, type Task } from '@themisdb/base';
import { keyBytes, keyText, ownedPrefixBytes, type KeyText } from '../format/keys.ts';
import { Footprint } from '../transaction/footprint.ts';
import { lockModes } from '../transaction/lock-modes.ts';
import type { ParticipantContext } from './context.ts';
import { affects } from './in-doubt.ts';
import type { Holder } from './lock-table.ts';
import { matchesSchema, mustOwnKey, ownedIn } from './preconditions.ts';
import type { Prepared } from './prepared-transactions.ts';
import type { LockRequest, LockResult } from './shard.ts';
import { isWholeRing } from '../format/owned-ranges.ts';

/** A request waits for at most this long, so that it ends well within the timeout of its RPC. */
export const lockPollMs = 500;
/** The number of locked rows that a request with `skip locked` learns about. */
const reportedMax = 1000;

/** Implements `Shard.lock` on the leader. */
export function* acquireLocks(context: ParticipantContext, request: LockRequest): Task<LockResult> {
  const { locks: table, pipeline, env, engine } = context;
  const { sequence, locks, ranges, policy, read, acceptsProposed } = request;
  const holder = table.enter(request);
  const result = (status: LockResult['status'], blockers: readonly Holder[] = []): LockResult => ({
    status,
    grant: holder.grant,
    blockers: blockers.map(({ session }) => session),
    waitedMs: Math.round(waitedMs),
    skipped,
    value,
    isProposed,
  });
  let value: Uint8Array | undefined;
  let isProposed = false;
  const readText = read && keyText(read);
  let waitedMs = 0;
  const skipped: KeyText[] = [];
  // A heartbeat has the number 0. Any other older request is a delayed duplicate.
  if (sequence < holder.sequence) return result('waiting');
  if (sequence > holder.sequence) table.stopWaiting(holder);
  holder.sequence = sequence;
  for (const { key, modes } of request.releases) table.unlock(holder, key, modes);
  const mustOwnKeys = (): void => {
    const owned = ownedIn(context, pipeline.catalog);
    if (!isWholeRing(owned)) for (const { key } of locks) mustOwnKey(owned, keyBytes(key));
  };
  mustOwnKeys();
  const heldBack = locks.length === 0 ? undefined : table.holdBack(holder);
  if (heldBack !== undefined) {
    yield heldBack;
    return result('waiting');
  }

  const endMs = env.clock.monotonicMs() + lockPollMs;
  const leftMs = (): number => endMs - env.clock.monotonicMs();
  const isCurrent = (): boolean => {
    pipeline.mustLead();
    return table.mustHold(holder.grant).sequence === sequence;
  };
  for (const { key, modes } of locks) {
    for (let blockers; (blockers = table.tryLock(holder, key, modes)).length > 0;) {
      if (policy === 'nowait' || leftMs() <= 0) return result('waiting', blockers);
      if (policy === 'skip locked') {
        // The statement is going to be repeated, and should not choose the next locked row then.
        const prefix = key.slice(0, ownedPrefixBytes);
        if (skipped.length === 0)
          skipped.push(...table.lockedWith(prefix, holder, modes, reportedMax));
        skipped.push(key);
        break;
      }
      // As in PostgreSQL, a statement does not wait for a row whose insertion has not committed.
      if (key === readText && (yield* awaited(engine.get(read!))) === undefined) {
        table.stopWaiting(holder);
        skipped.push(key);
        return result('unchanged');
      }
      if (!isCurrent()) return result('waiting');
      if (table.tryLock(holder, key, modes).length === 0) break;
      yield table.wait(holder, key, modes, leftMs());
      waitedMs = lockPollMs - leftMs();
      if (!isCurrent()) return result('waiting');
    }
  }

  // A prepared transaction has passed validation before the locks were granted, so its outcome decides.
  for (const entry of preparedInTheWay(context, request)) {
    try {
      yield entry.ended(env.timers, Math.max(1, leftMs()));
    } catch (error) {
      if (!hasCode(error, 'NO_LEADER')) throw error;
      yield env.timers.sleep(Math.max(0, leftMs()));
      return result('waiting');
    }
  }
  if (!isCurrent()) return result('waiting');
  mustOwnKeys();
  const { recent, clock, views } = context;
  const { since } = request;
  const isStale = !matchesSchema(pipeline.catalog, request.schema);
  const isChangedSince = (index: number): boolean =>
    recent.isForgotten(index) ||
    locks.some(({ key }) => !skipped.includes(key) && recent.changedSince(key, index)) ||
    ranges.some((range) => recent.rangeChangedSince(range, index));
  const isChanged = isChangedSince(since);
  const proposed = acceptsProposed && readText !== undefined ? table.proposed(readText) : undefined;
  if (proposed !== undefined && !isStale) {
    [value, isProposed] = [proposed.value, true];
    if (proposed.timestamp > holder.dependsOn) holder.dependsOn = proposed.timestamp;
    return result('unchanged');
  }
  // The caller's next snapshot must have the change, because a lock that is held is not checked again. After a
  // wait for a lock, the change is usually visible, and the commits of other rows need not be awaited.
  const mustSee =
    isChanged || read !== undefined || locks.some(({ key }) => table.proposed(key) !== undefined);
  const upTo =
    isStale || (mustSee && isChangedSince(views.current.index))
      ? clock.now()
      : acceptsProposed
        ? 0n
        : holder.dependsOn;
  const applying = upTo === 0n ? undefined : pipeline.visibleUpTo(upTo);
  if (applying !== undefined) yield applying;
  if (read !== undefined) value = yield* awaited(engine.get(read));
  if (!isCurrent()) return result('waiting');
  for (const { key, modes } of locks) {
    if (key !== readText || value !== undefined) continue;
    table.unlock(holder, key, modes);
    skipped.push(key);
  }
  return result(isStale ? 'stale' : isChanged ? 'changed' : 'unchanged');
}

function preparedInTheWay(
  context: ParticipantContext,
  { locks, ranges, schema }: LockRequest,
): readonly Prepared[] {
  const { prepared } = context;
  if (prepared.isEmpty || locks.length + ranges.length === 0) return [];
  const keys = locks.map(({ key }) => keyBytes(key));
  const scanned = new Footprint(new Set(), ranges);
  const removed = locks.filter(({ modes }) => (modes & lockModes.remove) !== 0);
  return prepared.all.filter((entry) => {
    if (affects(context, entry, { keys }, schema)) return true;
    const { written, touched } = prepared.locksOf(entry);
    return written.overlaps(scanned) || removed.some(({ key }) => touched.has(key));
  });
}
