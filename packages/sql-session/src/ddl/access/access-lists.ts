// The lists of grants, and the owners and grants of new objects.

import {
  bootstrapRole,
  databaseOwner,
  publicSchemaName,
  initialGrants,
  privilegeKindOf,
  schemaEntryOf,
  type Securable,
  type Session,
} from '@themisdb/database';
import { isTemporary, sqlSchemaOf, type ObjectAccess, type ObjectGrant } from '@themisdb/catalog';

const order = Array.from('arwdDxtXUCTcH');
export const union = (a: string, b: string): string =>
  order.filter((each) => (a + b).includes(each)).join('');
export const except = (a: string, b: string): string =>
  order.filter((each) => a.includes(each) && !b.includes(each)).join('');

const isSame = (a: ObjectGrant, b: ObjectGrant): boolean =>
  a.role === b.role && a.grantor === b.grantor && a.column === b.column;

export function withGrant(
  grants: readonly ObjectGrant[],
  added: ObjectGrant,
): readonly ObjectGrant[] {
  const all = grants.some((each) => isSame(each, added)) ? grants : [...grants, added];
  return all.map((each) =>
    isSame(each, added)
      ? {
          ...each,
          privileges: union(each.privileges, added.privileges),
          grantable: union(each.grantable, added.grantable),
        }
      : each,
  );
}

/** Revoking a privilege on a table includes its columns. */
export function withoutGrant(
  grants: readonly ObjectGrant[],
  removed: ObjectGrant,
): readonly ObjectGrant[] {
  return grants
    .map((each) =>
      isSame(each, { ...removed, column: removed.column ?? each.column })
        ? {
            ...each,
            privileges: except(each.privileges, removed.privileges),
            grantable: except(each.grantable, removed.grantable),
          }
        : each,
    )
    .filter(({ privileges }) => privileges !== '');
}

/** Removes the privileges to which no chain of grant options leads from the owner. */
export function withoutOrphans(grants: readonly ObjectGrant[]): readonly ObjectGrant[] {
  const options = new Map<string | undefined, string>([[undefined, order.join('')]]);
  const supported = (held: string, grantor: string | undefined): string =>
    except(held, except(held, options.get(grantor) ?? ''));
  for (let isGrowing = true; isGrowing;) {
    isGrowing = false;
    for (const { role, grantor, grantable } of grants) {
      const all = union(options.get(role) ?? '', supported(grantable, grantor));
      isGrowing ||= all !== (options.get(role) ?? '');
      options.set(role, all);
    }
  }
  return grants
    .map((each) => ({
      ...each,
      privileges: supported(each.privileges, each.grantor),
      grantable: supported(each.grantable, each.grantor),
    }))
    .filter(({ privileges }) => privileges !== '');
}

/** The owner of the objects that a session creates. A user who manages the namespace loses them together with that permission. */
export function creatorOf({ caller, privileges }: Session): string {
  const { principal } = caller;
  if (principal.type !== 'user') return databaseOwner;
  const hasSetRole = principal.login !== undefined && principal.definerIn === undefined;
  return hasSetRole || !privileges.ownsDatabase(caller) ? principal.name : databaseOwner;
}

/** The stored form of an owner that a session has chosen. */
export function ownership(
  { name }: Pick<Securable, 'name'>,
  owner: string,
  { caller: { principal } }: Session,
): ObjectAccess {
  if (owner !== databaseOwner) return { owner, creator: undefined };
  const creator = principal.type === 'user' ? principal.name : bootstrapRole;
  // Without a creator, the schema `public` would belong to the role that owns the database.
  const isRecorded = creator !== bootstrapRole || name === publicSchemaName;
  return { owner: undefined, creator: isRecorded ? creator : undefined };
}

type DefaultGrants = NonNullable<ObjectAccess['defaults']>[number];

/** The stored name of `current_user`. */
export function currentRoleOf({ caller: { principal } }: Session): string {
  return principal.type === 'user' && principal.name !== bootstrapRole
    ? principal.name
    : databaseOwner;
}

/**
 * The default privileges of a role in a schema or a database. Those from before authentication was turned on pass to the
 * owners of the namespace, except the roles of SQL.
 */
export function defaultsIn(
  { access }: Securable,
  { owner, kind }: Omit<DefaultGrants, 'grants'>,
  { privileges, namespace }: Session,
): DefaultGrants | undefined {
  const [own, shared] = [owner, databaseOwner].map((role) =>
    access?.defaults?.find((each) => each.owner === role && each.kind === kind),
  );
  if (own !== undefined || shared === undefined) return own;
  const principal = { type: 'user', name: owner } as const;
  return !privileges.isSqlRole(principal) && privileges.ownsDatabase({ principal, namespace })
    ? shared
    : undefined;
}

/** Applies ALTER DEFAULT PRIVILEGES. The grants for a schema add to those for the database. */
export function grantsOfNew(
  object: Securable,
  owner: string,
  session: Session,
): ObjectAccess['grants'] {
  const kind = privilegeKindOf(object);
  const [general, special] = ['pg_catalog', sqlSchemaOf(object)].map((schema) => {
    const entry = schemaEntryOf(session.schema.catalog(), session.namespace, schema);
    return defaultsIn(entry, { owner, kind }, session)?.grants;
  });
  return special?.reduce(withGrant, general ?? initialGrants(kind)) ?? general;
}

export function accessOfNew(object: Securable, session: Session): ObjectAccess | undefined {
  if (object.name === publicSchemaName) return undefined;
  const access = {
    ...ownership(object, creatorOf(session), session),
    grants: grantsOfNew(object, currentRoleOf(session), session),
  };
  return Object.values(access).some((each) => each !== undefined) ? access : undefined;
}

/** Whether the caller has received the privilege to create objects in a schema. `pg_catalog` stands for the database. */
export function mayCreateIn(
  schema: string,
  { caller: { principal }, privileges, namespace, schema: editor }: Session,
): boolean {
  const has = (name: string, privilege: string): boolean =>
    privileges.has(principal, schemaEntryOf(editor.catalog(), namespace, name), privilege);
  return isTemporary(schema)
    ? privileges.isSqlRole(principal) && has('pg_catalog', 'T')
    : has(schema, 'C');
}
