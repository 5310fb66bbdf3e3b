import type { AuthRecord, AuthStore } from '@themisdb/auth';
import { makeDatabase, systemNamespace, type OpenDatabase } from '@themisdb/database';

/** Returns false, and changes nothing, if the cluster has users of its own. */
export async function restoreUsers(scratch: OpenDatabase, users: AuthStore): Promise<boolean> {
  if (scratch.store.catalog().find(systemNamespace, 'access') === undefined) return true;
  const text =
    'FOR r IN access FILTER HAS(r, "type") RETURN UNSET(r, "_key", "_id", "_rev", "_urn")';
  const records = (await makeDatabase(scratch, systemNamespace)
    .query(text)
    .all()) as unknown as AuthRecord[];
  if (records.length === 0) return true;
  return users.change(async (change) => {
    if (change.users().length > 0) return false;
    for (const record of records) await change.put(record);
    return true;
  });
}
