// Replication slots. A slot is a position in the change feed, and is the same on every node.
import { hasCode } from '@themisdb/base';
import { mustBeAllowed, type OpenDatabase, type Session } from '@themisdb/database';
import { formatLsn, parseLsn, type Lsn } from '@themisdb/pgwire';
import { sqlError } from '@themisdb/sql';
import { formatTimestamp, tryTimestamp, type Timestamp, type Transaction } from '@themisdb/storage';
import { changeRecord, readRecords, type Slot } from './records.ts';

const slotsMax = 100;

/** The commit of a version has the LSN `2 * version`, and ends at the next one. */
export function lsnAfter(version: Timestamp): Lsn {
  return 2n * version + 1n;
}

/** The last version that has committed before an LSN. */
export function versionBefore(lsn: Lsn): Timestamp {
  return lsn === 0n ? 0n : (lsn - 1n) / 2n;
}

/** The LSNs of a transaction's rows lie at most this far below that of its commit. */
export const rowLsnSpan: Lsn = 1n << 40n;

/** The end of the change feed, now or in the snapshot of a transaction. */
export async function currentLsn({ store }: OpenDatabase, transaction?: Transaction): Promise<Lsn> {
  return lsnAfter(tryTimestamp(await store.changesEnd(transaction))!);
}

/** A stream has all rows of its tables, whatever their policies. @throws 42501 */
export function mustReplicate({ caller, privileges, database }: Session): void {
  mustBeAllowed(caller, 'changes:read', database.isAllowed);
  mustBeAllowed(caller, 'entity:read', database.isAllowed);
  if (!privileges.bypassesRowSecurity(caller.principal))
    throw sqlError('42501', 'permission denied to use replication slots', {
      hint: 'The role needs the attribute BYPASSRLS.',
    });
}

/** @throws 42602 */
export function mustBeSlotName(name: string): string {
  if (/^[a-z\d_]{1,63}$/.test(name)) return name;
  throw sqlError('42602', `replication slot name "${name}" is invalid`, {
    hint: 'It may have up to 63 lower case letters, numbers and underscores.',
  });
}

export function holderOf({ holder }: Slot, { env }: OpenDatabase): number | undefined {
  return holder !== undefined && holder.untilMs > env.clock.nowMs() ? holder.pid : undefined;
}

/** @throws 42710, 53400 */
export async function createSlot(
  { database, namespace }: Session,
  name: string,
  lsn: Lsn,
): Promise<void> {
  if ((await readRecords(database, 'slot')).size >= slotsMax)
    throw sqlError('53400', `all ${slotsMax} replication slots are in use`, {
      hint: 'Free one with pg_drop_replication_slot.',
    });
  await changeRecord(database, ['slot', mustBeSlotName(name)], (before) => {
    if (before !== undefined) throw sqlError('42710', `replication slot "${name}" already exists`);
    return { name, namespace, confirmedLsn: formatLsn(lsn) };
  });
}

/** Changes or drops a slot on behalf of a connection. @throws 42704, or 55006 if another connection holds it. */
export function changeSlot(
  session: Session,
  name: string,
  pid: number,
  change: (slot: Slot) => Slot | undefined,
): Promise<Slot | undefined> {
  const { database, namespace, privileges, caller } = session;
  return changeRecord(database, ['slot', mustBeSlotName(name)], (slot) => {
    if (
      slot === undefined ||
      (slot.namespace !== namespace && !privileges.isSuperuser(caller.principal))
    )
      throw sqlError('42704', `replication slot "${name}" does not exist`);
    const holder = holderOf(slot, database) ?? pid;
    if (holder !== pid)
      throw sqlError('55006', `replication slot "${name}" is active for PID ${holder}`);
    return change(slot);
  });
}

/** Whether the change feed no longer reaches back to a slot. */
export async function isLost(
  { store }: OpenDatabase,
  { confirmedLsn, namespace }: Slot,
): Promise<boolean> {
  try {
    const after = formatTimestamp(versionBefore(parseLsn(confirmedLsn)));
    const [first] = (await store.readChanges({ after, namespace, limit: 1 })).changes;
    return /insert|update/.test(first?.operation ?? '') && first!.document === undefined;
  } catch (error) {
    if (hasCode(error, 'CHANGES_TRIMMED')) return true;
    throw error;
  }
}

export function slotInvalidated(): Error {
  return sqlError('55000', 'can no longer get changes from this replication slot', {
    detail: 'Its changes are older or larger than the history that the server keeps.',
    hint: 'Drop the slot and copy the tables again. See the settings store.historyMs and store.historyBytesMax.',
  });
}
