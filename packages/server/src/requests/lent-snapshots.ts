// A snapshot that is imported in another process than it was exported in is read from the exporting process.
import { sqlError } from '@themisdb/sql';
import type { Transaction } from '@themisdb/storage';
import type { Services } from './services.ts';

export interface LentSnapshot {
  readonly namespace: string;
  readonly timestamp: string;
  readonly catalogVersion: number;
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
    return [
      {
        namespace: access.namespace,
        timestamp,
        catalogVersion: kept.catalog.version,
        lender: cluster.nodes.nodeId,
        loan,
      },
    ];
  }
  return [];
}

/** @throws 55000 if this process no longer has the catalog of the snapshot, or never had it. */
export async function beginOnLent(
  { data, snapshotLoans }: Services,
  { lender, loan, timestamp, catalogVersion }: LentSnapshot,
): Promise<Transaction> {
  const states = snapshotLoans.borrow(lender, loan);
  const holder = await data.coordinator.beginOnStates(states, BigInt(timestamp));
  if (holder.catalog.version === catalogVersion) return holder;
  holder.rollback();
  throw sqlError('55000', 'could not import the requested snapshot', {
    detail:
      'The schema has changed since the export, and this session process does not have the earlier one.',
    hint: 'Export a new snapshot.',
  });
}
