import type { SqlSession } from './session.ts';

/**
 * What a session has beyond its transaction, which a new one of the same client would lack. `shared` state also concerns other
 * sessions: it is a lock, or a channel.
 */
export type SessionState = 'none' | 'private' | 'shared';

/** It covers everything that DISCARD ALL discards. */
export function sessionStateOf(session: SqlSession): SessionState {
  const { advisoryLocks, listener, parameters, statements, catalog, portals } = session;
  if (advisoryLocks.hasSessionLocks || [...listener.channels].length > 0) return 'shared';
  const hasState =
    parameters.hasCommittedChanges ||
    statements.hasNamed ||
    catalog.usedTemporarySchema !== undefined ||
    [...portals.values()].some(({ hold }) => hold === 'held');
  return hasState ? 'private' : 'none';
}
