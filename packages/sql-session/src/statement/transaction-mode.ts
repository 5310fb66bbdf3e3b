import type { PreparedStatement } from './statement.ts';
import type { BlockOwner, TransactionBlock } from './transaction-block.ts';

/**
 * The kind of transaction in which a statement runs.
 *
 * - `snapshot`: the statement needs no transaction of the session. If it reads, it takes a snapshot of its own.
 * - `optimistic`: it takes no locks, and its reads and writes are validated at the commit. That commit follows at once,
 *   unless the session has borrowed a transaction.
 * - `locking`: it runs in the session's transaction block, which locks the rows that it chooses, as PostgreSQL does.
 */
export type TransactionMode = 'snapshot' | 'optimistic' | 'locking';

interface ModeOwner extends Pick<BlockOwner, 'parameters' | 'advisoryLocks' | 'portals'> {
  readonly block: TransactionBlock;
}

/**
 * Chooses the mode of a statement before it starts, whichever way it has entered. The first two modes are shortcuts, which
 * are taken only if the client cannot tell them from `locking`, or has asked for an optimistic transaction.
 *
 * @param isLast Whether the batch ends with the statement, so that no other one can join its transaction.
 */
export function transactionModeOf(
  { kind, needsLocks }: PreparedStatement,
  owner: ModeOwner,
  isLast: boolean,
): TransactionMode {
  const { block } = owner;
  if (kind === 'utility') return 'snapshot';
  const endsTransaction = isLast && !block.isExplicit && !block.hasBegun;
  if (kind === 'read') {
    if (block.isBorrowed) return 'optimistic';
    return endsTransaction || block.isTransparent ? 'snapshot' : 'locking';
  }
  const isPlainWrite = kind === 'write' && needsLocks !== true && !settingsNeedLocks(owner);
  // The rows of a cursor can still fail the transaction.
  const mayCommitAtOnce = endsTransaction && !owner.portals.mustHold;
  return isPlainWrite && (mayCommitAtOnce || block.isBorrowed) ? 'optimistic' : 'locking';
}

/** Only a transaction block observes `lock_timeout` and the replica role, and presents the advisory locks at its commit. */
function settingsNeedLocks({ parameters, advisoryLocks, block }: ModeOwner): boolean {
  return (
    parameters.common.lockTimeoutMs !== undefined ||
    !advisoryLocks.isEmpty ||
    block.skipsForeignKeys
  );
}
