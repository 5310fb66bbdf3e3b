// Replication slots. A slot is a position in the change feed, and is the same on every node.
import { hasCode } from '@themisdb/base';
import {
  everyCollection,
  hasExpired,
  mustBeAllowed,
  type OpenDatabase,
  type Session,
} from '@themisdb/database';
import { formatLsn, parseLsn, type Lsn } from '@themisdb/pgwire';
import { sqlError } from '@themisdb/sql';
import {
  formatTimestamp,
  tryTimestamp,
  type Timestamp,
  type Transaction,
  type ChangesPage,
} from '@themisdb/storage';
import { changeRecord, readRecords, type Slot } from './records.ts';

const slotsMax = 100;

/** The commit of a version has this LSN, and ends at the next one. No other LSN leaves the remainder 1 when divided by 4. */
export function commitLsnOf(version: Timestamp): Lsn {
  return 4n * version;
}

/** The position after a version, at which there need not be any commit. */
export function lsnAfter(version: Timestamp): Lsn {
  return commitLsnOf(version) + 3n;
}

/** The last version that has committed before an LSN. */
export function versionBefore(lsn: Lsn): Timestamp {
  return lsn === 0n ? 0n : (lsn - 1n) / 4n;
}

/** The LSNs of a transaction's rows lie at most this far below that of its commit. */
export const rowLsnSpan: Lsn = 1n << 40n;

/** The end of the change feed, now or in the snapshot of a transaction. */
export async function currentLsn({ store }: OpenDatabase, transaction?: Transaction): Promise<Lsn> {
  return lsnAfter(tryTimestamp(await store.changesEnd(transaction))!);
}

/** A stream has all rows of its tables, whatever their policies. It repeats this check. @throws 28000, 42501 */
export function mustReplicate({ caller, privileges, database }: Session): void {
  if (hasExpired(caller.principal, database.env.clock))
    throw sqlError('28000', 'the credential of this connection has expired');
  if (privileges.hasAttribute(caller, 'replicates'))
    return mustBeAllowed(caller, 'query:run', database.isAllowed);
  mustBeAllowed(caller, 'changes:read', database.isAllowed, everyCollection);
  mustBeAllowed(caller, 'entity:read', database.isAllowed, everyCollection);
  if (!privileges.bypassesRowSecurity(caller.principal))
    throw sqlError('42501', 'permission denied to use replication slots', {
      hint: 'The role needs the attribute REPLICATION or BYPASSRLS.',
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

/**
 * Checks that a stream can continue from a slot.
 * @param requested The position of the subscriber. It reveals a return to a disk snapshot, which takes the slot back too.
 * @throws 55000
 */
export async function mustContinue(
  { store }: OpenDatabase,
  slot: Slot,
  requested: Lsn = 0n,
): Promise<void> {
  if (slot.isLost === true) throw slotInvalidated();
  const read = (after: string, upTo: string): Promise<ChangesPage> =>
    store
      .readChanges({ after, upTo, namespace: slot.namespace, limit: 1, readsEvents: true })
      .catch((error: unknown) => {
        throw asSlotError(error);
      });
  const confirmed = versionBefore(parseLsn(slot.confirmedLsn));
  for (const token of [formatTimestamp(confirmed), slot.sentToken ?? []].flat())
    await read(token, token);
  const version = versionBefore(requested);
  if (version <= confirmed || requested !== commitLsnOf(version) + 1n) return;
  const { events } = await read(formatTimestamp(version - 1n), formatTimestamp(version));
  if (!events!.has(version)) throw slotInvalidated(otherHistory);
}

export async function isLost(database: OpenDatabase, slot: Slot): Promise<boolean> {
  try {
    await mustContinue(database, slot);
    return false;
  } catch (error) {
    if (isSlotInvalidated(error)) return true;
    throw error;
  }
}

const invalidated = 'can no longer get changes from this replication slot';
const otherHistory =
  'The subscriber has transactions that this database has lost, by a recovery or a return to a snapshot.';

export function slotInvalidated(
  detail = 'The server does not have all changes after its position; see the setting store.changesMs.',
): Error {
  return sqlError('55000', invalidated, {
    detail,
    hint: 'Drop the slot and copy the tables again.',
  });
}

export function isSlotInvalidated(error: unknown): boolean {
  return error instanceof Error && error.message === invalidated;
}

/** Converts the errors of the change feed that are final for a slot. */
export function asSlotError(error: unknown): unknown {
  if (hasCode(error, 'CHANGES_TRIMMED')) return slotInvalidated();
  return hasCode(error, 'INVALID_FIELD') && String(error.details['path']) === 'after'
    ? slotInvalidated(otherHistory)
    : error;
}
