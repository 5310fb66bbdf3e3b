import { databaseOwner, ownerOf } from '@themisdb/database';
import { sqlSchemaOf, type CollectionInfo } from '@themisdb/catalog';
import { sqlError, type pg } from '@themisdb/sql';
import { creatorOf } from './access-lists.ts';
import type { Ddl } from '../ddl-context.ts';
import { ownedSequences } from '../dependencies.ts';

/** @throws 42501 unless the caller owns the database, or is a member of a role. */
export function mustActFor(role: string, { session: { caller, privileges } }: Ddl): void {
  if (!privileges.ownsDatabase(caller) && !privileges.mayBecome(caller.principal, role))
    throw sqlError('42501', `must be member of role "${role}"`);
}

/** The stored form of an owner that a statement names. */
export function ownerNamed(spec: pg.RoleSpec, ddl: Ddl): string {
  const role = ddl.role(spec);
  return role === ddl.names.userName ? creatorOf(ddl.session) : role;
}

/** Dumps name the owners of another server, so an unknown role is not an error. */
export async function tryOwner(spec: pg.RoleSpec, ddl: Ddl): Promise<string | undefined> {
  const { roles } = ddl.scope;
  const isKnown = (): boolean =>
    spec.rolename === undefined || roles.stored(spec.rolename) !== undefined;
  if (!isKnown()) await roles.catchUp();
  if (isKnown()) return ownerNamed(spec, ddl);
  ddl.notice(
    `"${spec.rolename}" was not made the owner, because that role does not exist`,
    '42704',
  );
  return undefined;
}

/** A table takes its sequences with it. */
export async function changeOwner(
  object: CollectionInfo,
  role: string | undefined,
  ddl: Ddl,
): Promise<void> {
  if (role === undefined || role === ownerOf(object)) return;
  const { caller, privileges } = ddl.session;
  ddl.mustManage(object.name);
  mustActFor(role, ddl);
  if (
    !privileges.ownsDatabase(caller) &&
    !privileges.rolesOf(caller.principal).includes(ownerOf(object))
  )
    throw sqlError(
      '42501',
      `must be owner of ${object.sql?.isSchema ? `schema ${sqlSchemaOf(object)}` : ddl.shown(object)}`,
    );
  for (const each of [object, ...ownedSequences(object, ddl)])
    await ddl.changeAccess(each, {
      owner: role === databaseOwner ? undefined : role,
      grants: each.access?.grants
        ?.filter((grant) => grant.role !== role)
        .map((grant) => (grant.grantor === role ? { ...grant, grantor: undefined } : grant)),
    });
}
