// A snapshot that is imported in another process than it was exported in is read from the exporting process.
import type { Transaction } from '@themisdb/storage';
import type { Services } from './services.ts';

export interface LentSnapshot {
  readonly namespace: string;
  readonly timestamp: string;
  readonly lender: number;
  /** See `SnapshotLoans`. */
  readonly loan: string;
}

/** Returns nothing unless a session of this process has exported the snapshot. The loan can outlast that session. */
export async function lendSnapshot(
  { sql, data: { coordinator }, cluster, snapshotLoans }: Services,
  { name, borrower }: { readonly name: string; readonly borrower: number },
): Promise<LentSnapshot[]> {
  for (const { block, access } of sql.sessions) {
    const holder = block.holderOfSnapshot(name);
    if (holder === undefined) continue;
    const kept = await coordinator.beginSnapshot({ readOnly: true, snapshotOf: holder });
    const loan = snapshotLoans.lend(coordinator.shardsOf(kept).states, borrower, () =>
      kept.rollback(),
    );
    const timestamp = String(kept.readTimestamp);
    return [{ namespace: access.namespace, timestamp, lender: cluster.nodes.nodeId, loan }];
  }
  return [];
}

export function beginOnLent(
  { data, snapshotLoans }: Services,
  { lender, loan, timestamp }: LentSnapshot,
): Promise<Transaction> {
  return data.coordinator.beginOnStates(snapshotLoans.borrow(lender, loan), BigInt(timestamp));
}
