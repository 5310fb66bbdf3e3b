import type { LockMode } from '@themisdb/storage';
import { databaseOid } from './oids.ts';
import type { Relation } from './relations.ts';
import type { SqlScope } from './scope.ts';
import type { SystemRow } from './system-row.ts';

const tableModes: Readonly<Record<LockMode, string>> = {
  'key share': 'AccessShareLock',
  intent: 'RowExclusiveLock',
  share: 'ShareLock',
  barrier: 'ShareLock',
  'no key update': 'ShareRowExclusiveLock',
  update: 'AccessExclusiveLock',
  remove: 'AccessExclusiveLock',
};

/** Returns the rows of `pg_locks` for the connections to one database, and for the relations that the caller sees. */
export function lockRows(
  { engine, session: { namespace } }: SqlScope,
  relations: readonly Relation[],
): SystemRow[] {
  return [...engine.sessions]
    .filter(({ session }) => session.namespace === namespace)
    .flatMap(({ backendPid: pid, block: { locks }, advisoryLocks }) => {
      const common = { database: databaseOid(namespace), pid, fastpath: false };
      const onTables = (locks === undefined ? [] : relations).flatMap(({ oid, collection }) =>
        locks!.onTable(collection.id).map(({ mode, isGranted: granted }) => {
          return {
            ...common,
            locktype: 'relation',
            relation: oid,
            mode: tableModes[mode],
            granted,
          };
        }),
      );
      const advisory = advisoryLocks.all.map(({ name, mode, isGranted: granted }) => {
        const shown = mode === 'share' ? 'ShareLock' : 'ExclusiveLock';
        return { ...common, locktype: 'advisory', ...advisoryKey(name), mode: shown, granted };
      });
      // As in PostgreSQL, a row lock appears only as a wait for its holder's transaction.
      const wait = { ...common, locktype: 'transactionid', mode: 'ShareLock', granted: false };
      return [...onTables, ...advisory, ...(locks?.awaitsRow === true ? [wait] : [])];
    });
}

/** Splits the key, with which the name of an advisory lock ends, into two unsigned halves. */
function advisoryKey(name: string): { classid: number; objid: number; objsubid: number } {
  const parts = name
    .slice(name.lastIndexOf(' ') + 1)
    .split(',')
    .map(BigInt);
  const [high, low] = parts.length === 1 ? [parts[0]! >> 32n, parts[0]!] : parts;
  const unsigned = (half: bigint): number => Number(BigInt.asUintN(32, half));
  return { classid: unsigned(high!), objid: unsigned(low!), objsubid: parts.length };
}
