// The built-in functions that write without a privilege on any table, and on which EXECUTE can therefore be revoked. The entry
// of the database holds their grants. Those apply to all overloads of a function.
import { databaseEntryName, type Catalog } from '@themisdb/catalog';
import { privilege, type Securable, type Session } from '@themisdb/database';
import { sqlError } from '@themisdb/sql';

export const revocableFunctions: readonly string[] = ['pg_notify', 'pg_logical_emit_message'];

/** Returns a built-in function as an object with privileges, or undefined if it has the default ones. */
export function builtInWithGrants(
  catalog: Catalog,
  namespace: string,
  name: string,
): Securable | undefined {
  if (!revocableFunctions.includes(name)) return undefined;
  const grants = catalog.find(namespace, databaseEntryName)?.access?.builtIns?.[name];
  const sql = { name, schema: 'pg_catalog', kind: 'function' } as Securable['sql'] & {};
  return grants && { namespace, name, sql, access: { grants } };
}

/** @throws 42501 */
export function mustExecuteBuiltIn({ caller, namespace, privileges }: Session, name: string): void {
  const object = builtInWithGrants(privileges.catalog, namespace, name);
  if (object !== undefined && !privileges.has(caller.principal, object, privilege.execute))
    throw sqlError('42501', `permission denied for function ${name}`);
}
