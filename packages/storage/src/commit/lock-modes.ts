import type { LockMode } from '../contract/locks.ts';

/** A set of lock modes, with one bit for each. */
export type LockModes = number;

export const lockModes: Readonly<Record<LockMode, LockModes>> = {
  'key share': 1,
  share: 2,
  'no key update': 4,
  update: 8,
  remove: 16,
  intent: 32,
  barrier: 64,
  probe: 128,
};

/** The modes of SQL's locking clauses. */
export const rowLockModes: readonly LockMode[] = ['key share', 'share', 'no key update', 'update'];

const { share, 'no key update': noKeyUpdate, update, remove, intent, barrier, probe } = lockModes;
const exclusive = update | remove;

/** Returns the modes that no other session may hold together with any of `modes`. */
export function conflictsOf(modes: LockModes): LockModes {
  // A probe waits for a removal, and nothing waits for a probe.
  if (modes === probe) return remove;
  if ((modes & exclusive) !== 0) return ~probe;
  return (
    exclusive |
    ((modes & share) === 0 ? 0 : noKeyUpdate | intent) |
    ((modes & noKeyUpdate) === 0 ? 0 : share | noKeyUpdate) |
    ((modes & intent) === 0 ? 0 : share | barrier) |
    ((modes & barrier) === 0 ? 0 : intent)
  );
}

/** The locks on a table that exclude its optimistic writers. */
export const optimisticTableConflicts: LockModes = conflictsOf(intent) & ~barrier;

/** Adds the weaker modes to those that are held on a row. From `key share` to `remove`, each mode includes the earlier ones. */
export function withWeaker(modes: LockModes): LockModes {
  return modes | ((1 << (32 - Math.clz32(modes & (2 * remove - 1)))) - 1);
}

/** Returns the mode that a write to a record or to a unique value needs. */
export function modeOfWrite(isRemoval: boolean): LockModes {
  return isRemoval ? remove : noKeyUpdate;
}
