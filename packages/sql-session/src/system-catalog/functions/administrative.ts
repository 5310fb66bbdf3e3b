// The built-in functions that use rights beyond the objects of a database, such as `themis_token`. As in PostgreSQL, a default, a view
// or a trigger runs with the rights of its caller, who calls it unawares. Unlike there, its author cannot borrow those rights:
//
// 1. A call fails within a function of a role that the caller does not trust.
// 2. A call from any other definition fails unless the caller trusts the owners of all definitions that name the function.
// 3. Only its owner or a superuser can put such a call into a definition, although a manager of the database can change the rest (`withOwnCallsOnly`).
import type { Awaitable, Value } from '@themisdb/base';
import { keyOfStored, shownNameOf, withAllStoredSql, type CollectionInfo } from '@themisdb/catalog';
import { storedCallSuffix } from '@themisdb/planner';
import { sqlError } from '@themisdb/sql';
import type { SessionCatalog } from '../session-catalog.ts';
import { defineAwaited } from './define-function.ts';

export const administrativeNames: string[] = [];

export function defineAdministrative<Args>(
  name: string,
  signature: string,
  body: (args: Args, catalog: SessionCatalog) => Awaitable<Value>,
  flags?: Parameters<typeof defineAwaited>[3],
): void {
  const call: typeof body = (args, catalog) => {
    catalog.roles.mustRunTrustedCode();
    return body(args, catalog);
  };
  const storedCall: typeof body = (args, catalog) => {
    mustTrustDefinitions(name, catalog);
    return call(args, catalog);
  };
  administrativeNames.push(name);
  defineAwaited(name, signature, call, flags);
  defineAwaited(name + storedCallSuffix, signature, storedCall, { ...flags, needs: 'catalog' });
}

/** An identifier with Unicode escapes can spell any name. */
export function mayCall(text: string, functions: readonly string[]): boolean {
  const lower = text.toLowerCase();
  return lower.includes('u&"') || functions.some((name) => lower.includes(name));
}

/** Lists the texts of a definition that may call some functions, except for the body of a routine. */
export function callersIn(
  entry: CollectionInfo | undefined,
  functions: readonly string[],
): string[] {
  const texts: string[] = [];
  withAllStoredSql(entry ?? {}, (text) => {
    if (entry!.sql?.routine?.statements?.includes(text) !== true) texts.push(keyOfStored(text));
    return text;
  });
  return texts.filter((text) => mayCall(text, functions));
}

/** Rule 2. A plan does not say which definition a call has come from. */
function mustTrustDefinitions(name: string, { roles, session, whole }: SessionCatalog): void {
  const foreign = whole
    .collections(session.namespace)
    .find((entry) => callersIn(entry, [name]).length > 0 && !roles.trustsOwnerOf(entry));
  if (foreign === undefined) return;
  throw sqlError(
    '42501',
    `permission denied for a stored definition to call ${name} with the rights of its caller`,
    {
      hint: `"${shownNameOf(foreign)}" names it, and belongs to another role. Call it directly, or make a superuser the owner.`,
    },
  );
}
