import {
  bootstrapRole,
  databaseOwner,
  everyCollection,
  mustBeAllowed,
  ownerOf,
  publicSchemaName,
  schemaEntryOf,
} from '@themisdb/database';
import {
  databaseEntryName,
  isTemporary,
  sqlNameOf,
  sqlSchemaOf,
  type CollectionInfo,
  type ObjectAccess,
} from '@themisdb/catalog';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import { creatorOf, currentRoleOf, grantsOfNew, mayCreateIn, ownership } from './access-lists.ts';
import type { Ddl } from '../ddl-context.ts';
import { ownedSequences, ownersOf } from '../dependencies.ts';

/** @throws 42501 unless the caller owns the database, or is a member of a role. */
export function mustActFor(role: string, ddl: Ddl): void {
  if (!ddl.session.privileges.ownsDatabase(ddl.session.caller)) mustGiveTo(role, ddl);
}

/** The code of an object can run as its owner, so only a member of a role may give it one. @throws 42501 */
export function mustGiveTo(role: string, { session: { caller, privileges } }: Ddl): void {
  const isMember =
    role === databaseOwner
      ? privileges.ownsDatabase(caller)
      : privileges.mayBecome(caller.principal, role);
  if (!isMember) throw sqlError('42501', `must be member of role "${role}"`);
}

/** Precedes the replacement of a function or a view, so that new code never runs as a role that its author could not become. */
export async function takeAuthorship(object: CollectionInfo, ddl: Ddl): Promise<void> {
  const { session } = ddl;
  const { caller, privileges } = session;
  if (privileges.mayBecome(caller.principal, privileges.definerOf(object))) return;
  mustGiveTo(ownerOf(object), ddl);
  await ddl.changeAccess(object, ownership(object, databaseOwner, session));
}

/** The stored form of an owner that a statement names. */
export function ownerNamed(spec: pg.RoleSpec, ddl: Ddl): string {
  const role = ddl.role(spec);
  return role === ddl.names.userName ? creatorOf(ddl.session) : role;
}

/** `pg_database_owner` has few rights in PostgreSQL, but here it can stand for a superuser. @throws 0A000 */
export function mustBeRealRole({ rolename }: pg.RoleSpec, what: string): void {
  if (rolename === databaseOwner)
    throw unsupported(`${what} for the role ${databaseOwner}`, 'Name another role.');
}

/** Checks the new owner of an object that can lend its owner's rights. @throws 0A000 */
function mustSuitCode(spec: pg.RoleSpec, { sql }: CollectionInfo): void {
  if (sql?.kind === 'function' || sql?.view !== undefined)
    mustBeRealRole(spec, 'ownership of a function or a view');
}

/** Dumps name the owners of another server, so an unknown role is an error only if `object` would lend the wrong rights. */
export async function tryOwner(
  spec: pg.RoleSpec,
  ddl: Ddl,
  object?: CollectionInfo,
): Promise<string | undefined> {
  const { roles } = ddl.scope;
  const isKnown = (): boolean =>
    spec.rolename === undefined || roles.stored(spec.rolename) !== undefined;
  if (object !== undefined) mustSuitCode(spec, object);
  if (!isKnown()) await roles.catchUp();
  if (isKnown()) return ownerNamed(spec, ddl);
  const { routine, view } = object?.sql ?? {};
  if (routine?.isSecurityDefiner === true || (view !== undefined && roles.all.size > 0))
    throw sqlError('42704', `role "${spec.rolename}" does not exist`, {
      hint: `Create it first, because ${ddl.shown(object!)} runs with the privileges of its owner.`,
    });
  ddl.scope.notice(
    'WARNING',
    '42704',
    `"${spec.rolename}" was not made the owner, because that role does not exist; the object's code keeps the privileges of its present owner`,
  );
  return undefined;
}

/** Gives an object to the role that a statement names. With `pg_database_owner`, the schema `public` goes with the database again. */
export async function giveTo(spec: pg.RoleSpec, object: CollectionInfo, ddl: Ddl): Promise<void> {
  if (spec.rolename !== databaseOwner)
    return await changeOwner(object, await tryOwner(spec, ddl, object), ddl);
  if (object.name !== publicSchemaName) return await disown(spec, object, ddl);
  ddl.mustManage(object.name);
  if (!ddl.session.privileges.ownsDatabaseEntry(ddl.session.caller)) mustGiveTo(databaseOwner, ddl);
  mustOwn(object, ddl);
  const grants = grantsUnder(databaseOwner, object);
  await ddl.changeAccess(object, { owner: undefined, creator: undefined, grants });
}

/**
 * Gives an object to `pg_database_owner`, as some dumps of ThemisDB do. The triggers of a table can then run with all rights in the
 * namespace, so the object must not come from another role. @throws 0A000
 */
async function disown(spec: pg.RoleSpec, object: CollectionInfo, ddl: Ddl): Promise<void> {
  const { session } = ddl;
  mustSuitCode(spec, object);
  mustGiveTo(databaseOwner, ddl);
  const former = session.privileges.definerOf(object);
  if (![currentRoleOf(session), bootstrapRole, databaseOwner].includes(former))
    mustBeRealRole(spec, "ownership of another role's object");
  await changeOwner(object, databaseOwner, ddl, { owner: undefined, creator: databaseOwner });
  ddl.scope.context.warn?.(
    `code that runs as ${databaseOwner}, such as the triggers of a cascade, has all rights in this database; name another owner to limit them`,
  );
}

/** A table takes its sequences with it. `stored` replaces the usual stored form of the role. */
export async function changeOwner(
  object: CollectionInfo,
  role: string | undefined,
  ddl: Ddl,
  stored?: ObjectAccess,
): Promise<void> {
  if (role === undefined || role === object.access?.owner) return;
  const { caller, privileges } = ddl.session;
  ddl.mustManage(object.name);
  mustGiveTo(role, ddl);
  mustOwn(object, ddl);
  if (object.sql?.kind === 'sequence' && ownersOf(object, ddl).length > 0) {
    if ([ownerOf(object), privileges.definerOf(object)].includes(role)) return;
    throw sqlError('0A000', `cannot change owner of sequence "${sqlNameOf(object)}"`, {
      hint: 'Change the owner of its table.',
    });
  }
  // PostgreSQL asks for CREATEDB.
  if (object.name === databaseEntryName)
    mustBeAllowed(
      { principal: caller.principal, namespace: object.namespace },
      'collection:manage',
      privileges.isAllowed,
      everyCollection,
    );
  else if (!privileges.ownsDatabase(caller)) mustHaveCreate(role, object, ddl);
  for (const each of [object, ...ownedSequences(object, ddl)])
    await ddl.changeAccess(each, {
      ...(stored ?? ownership(each, role, ddl.session)),
      grants: grantsUnder(role, each),
    });
}

/** The new owner needs CREATE on the object's schema. For a schema, the caller needs it on the database. @throws 42501 */
function mustHaveCreate(
  owner: string,
  object: CollectionInfo,
  { session, scope, statement }: Ddl,
): void {
  // PostgreSQL's REASSIGN OWNED makes this check only for functions and schemas.
  if (
    'ReassignOwnedStmt' in statement.tree &&
    object.sql?.kind !== 'function' &&
    object.sql?.kind !== 'schema'
  )
    return;
  if (object.sql?.kind === 'schema') {
    if (mayCreateIn('pg_catalog', session)) return;
    throw sqlError('42501', `permission denied for database ${scope.databaseName}`);
  }
  const schema = sqlSchemaOf(object);
  const entry = schemaEntryOf(session.schema.catalog(), object.namespace, schema);
  if (!isTemporary(schema) && !session.privileges.has(scope.roles.inquired(owner), entry, 'C'))
    throw sqlError('42501', `permission denied for schema ${schema}`, {
      hint: 'The new owner needs the privilege CREATE on it.',
    });
}

export function haveSameOwner(a: CollectionInfo, b: CollectionInfo, ddl: Ddl): boolean {
  const { privileges } = ddl.session;
  return ownerOf(a) === ownerOf(b) || privileges.definerOf(a) === privileges.definerOf(b);
}

/** Gives the sequence of a new column the owner of its table, and that role's default privileges. */
export async function adoptSequence(
  sequence: CollectionInfo,
  table: CollectionInfo,
  ddl: Ddl,
): Promise<void> {
  const { owner, creator } = table.access ?? {};
  const role = owner ?? creator ?? databaseOwner;
  if (role === ownerOf(sequence)) return;
  const grants = grantsOfNew(sequence, role, ddl.session);
  await ddl.changeAccess(sequence, { owner, creator, grants });
}

function mustOwn(object: CollectionInfo, ddl: Ddl): void {
  const { caller, privileges } = ddl.session;
  if (
    !privileges.ownsDatabase(caller) &&
    !privileges
      .rolesOf(caller.principal)
      .includes(privileges.impliedOwnerOf(object) ?? ownerOf(object))
  )
    throw sqlError(
      '42501',
      `must be owner of ${object.sql?.kind === 'schema' ? `schema ${sqlSchemaOf(object)}` : ddl.shown(object)}`,
    );
}

/** The grants that an object keeps under a new owner. */
function grantsUnder(owner: string, { access }: CollectionInfo): ObjectAccess['grants'] {
  return access?.grants
    ?.filter(({ role }) => role !== owner)
    .map((grant) => (grant.grantor === owner ? { ...grant, grantor: undefined } : grant));
}
