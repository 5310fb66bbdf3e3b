import type { OpenDatabase, Owner } from '@themisdb/database';
import { databaseOf } from '../system-catalog/databases.ts';
import { databaseOid } from '../system-catalog/names/oids.ts';
import { amountOf } from '../settings/setting-definitions.ts';

const prefix = 'statement_timeout=';

const isTimeout = (setting: string): boolean => setting.startsWith(prefix);

/** Returns the `statement_timeout` that `ALTER ROLE` or `ALTER DATABASE` has given to the sessions of a caller. */
export function defaultTimeoutMs(
  { store, privileges }: OpenDatabase,
  { principal, namespace }: Owner,
): number | undefined {
  const catalog = store.catalog();
  const role =
    principal.type === 'user' ? privileges.directory.roles().get(principal.name) : undefined;
  const setting =
    role?.settingsIn?.[databaseOid(catalog, namespace)]?.find(isTimeout) ??
    role?.settings?.find(isTimeout) ??
    databaseOf(catalog, namespace).settings?.find(isTimeout);
  if (setting === undefined) return undefined;
  return amountOf(setting.slice(prefix.length), 'ms') || undefined;
}
