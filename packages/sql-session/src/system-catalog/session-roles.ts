import { databaseNameOf, type CollectionInfo, type RoleSettings } from '@themisdb/catalog';
import { defaultNamespace } from '@themisdb/protocol';
import { andFinally, type Awaitable } from '@themisdb/base';
import {
  actingAs,
  backgroundWorker,
  bootstrapRole,
  databaseOwner,
  everyCollection,
  everyRole,
  mustBeAllowed,
  personOf,
  unrestricted,
  type Owner,
  type Principal,
  type Privileges,
  type RoleChange,
  type RoleEdit,
  type Securable,
  type Session,
  type SqlRole,
  type SqlRoles,
} from '@themisdb/database';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import type { Transaction } from '@themisdb/storage';
import type { SettingsGuard, SqlSettings } from '../settings/settings.ts';
import { databaseOf, optionPair } from './databases.ts';
import { databaseOid, oidOfName, ownerOid } from './names/oids.ts';

const databaseOwnerOid = 6171;
/** The prefix keeps psql and pg_dumpall from listing it. */
const builtInRole = 'pg_built_in';
/** Schemas grant privileges to these roles of PostgreSQL. Only the `predefinedRoles` can have members. */
export const isPredefinedRole = (name: string): boolean =>
  /^pg_(monitor|read_all_(data|settings|stats)|write_all_data|stat_scan_tables|signal_backend|checkpoint)$/.test(
    name,
  );

const none: readonly string[] = [];
const editsMax = 1000;

/** The changes of roles that a transaction has made. */
interface Pending {
  readonly edits: readonly RoleEdit[];
  readonly roles: SqlRoles;
  /** The roles before the first edit. */
  readonly base: SqlRoles;
}

interface RolesMark {
  readonly pending: Pending | undefined;
  readonly statements: readonly string[];
}

/** A new role of the same name is another role. */
function mustStillExist(role: SqlRole | undefined, roles: SqlRoles): void {
  if (role !== undefined && roles.get(role.name)?.oid !== role.oid)
    throw sqlError('42704', `role "${role.name}" was concurrently dropped`);
}

interface RolesHost {
  readonly access: Session;
  readonly temporarySchema: string | undefined;
  readonly parameters: SqlSettings;
}

type Owned = Pick<Securable, 'namespace' | 'access'>;

export interface RolesOptions extends Owner {
  readonly user: string;
  readonly connection?: object;
}

/** The roles as which a session acts, and its uncommitted changes of roles. */
export class SessionRoles implements SettingsGuard {
  /** The name under which the client has logged in. */
  readonly loginName: string;
  /** The principal whose privileges apply now. */
  current: Principal;
  readonly #host: RolesHost;
  readonly #shared: Privileges;
  readonly #login: Principal;
  readonly #namespace: string;
  /** The principal that the settings choose, and its name. */
  #chosen: Principal;
  #chosenName: string;
  /** The owners as which code is running, the innermost last. */
  readonly #definers: Principal[] = [];
  /** The stored functions that are running. */
  readonly routines: CollectionInfo[] = [];
  #restrictedDepth = 0;
  #pending: Pending | undefined;
  /** The statements of the transaction that change access, for the audit log. */
  statements: readonly string[] = none;
  /** Whether the transaction has made a change of grants for which `needsFence` holds. */
  needsFence = false;
  #own: Privileges | undefined;

  /** A server without authentication trusts a client that connects under the name of a role. @throws 28000 */
  constructor(
    host: RolesHost,
    shared: Privileges,
    { principal, namespace, user, connection }: RolesOptions,
  ) {
    const { temporarySchema } = host;
    const role =
      connection && principal.type === 'unrestricted'
        ? shared.directory.roles().get(user)
        : undefined;
    if (role?.canLogIn === false)
      throw sqlError('28000', `role "${user}" is not permitted to log in`);
    if (
      role !== undefined &&
      !shared.mayConnect({ principal: actingAs(principal, user), namespace })
    )
      throw sqlError('42501', `permission denied for database "${databaseNameOf(namespace)}"`, {
        detail: 'User does not have CONNECT privilege.',
      });
    this.#host = host;
    this.#shared = shared;
    this.#namespace = namespace;
    this.loginName = this.#chosenName = user;
    this.current =
      this.#chosen =
      this.#login =
        role
          ? actingAs(principal, user, undefined, temporarySchema)
          : 'name' in principal
            ? { ...principal, temporarySchema }
            : principal;
  }

  get privileges(): Privileges {
    return this.#host.access.schemaTransaction === undefined
      ? this.#shared
      : (this.#own ??= this.#uncommitted());
  }

  #uncommitted(): Privileges {
    return this.#shared.within(() => this.#host.access.schema.catalog(), {
      ...this.#shared.directory,
      roles: () => this.all,
    });
  }

  get all(): SqlRoles {
    return this.#pending?.roles ?? this.#shared.directory.roles();
  }

  /** Whether the client acts as the role that it has named, on a server without authentication. */
  get isTrusted(): boolean {
    return 'login' in this.#login;
  }

  /** Whether the session is that of a job. Its own principal must never run stored code, not even at the commit. */
  get isServer(): boolean {
    return this.#login === backgroundWorker;
  }

  get isSuperuser(): boolean {
    return this.privileges.isSuperuser(this.#login);
  }

  get actsAsSuperuser(): boolean {
    return this.privileges.isSuperuser(this.#chosen);
  }

  /** The settings of ALTER ROLE … SET. */
  get defaults(): [string, string][] {
    const { settings = none, settingsIn } = this.settingsOf(this.loginName) ?? {};
    const here = settingsIn?.[databaseOid(this.#shared.catalog, this.#namespace)] ?? none;
    return [...settings, ...here].map(optionPair);
  }

  settingsOf(name: string): RoleSettings | undefined {
    if (name !== this.loginName || this.#login.type === 'user') return this.all.get(name);
    return databaseOf(this.privileges.catalog, defaultNamespace).trustedRoles?.find(
      (each) => each.name === name,
    );
  }

  get fixed(): [string, string][] {
    const claims = personOf(this.#login)?.claims;
    return claims === undefined ? [] : [['request.jwt.claims', claims]];
  }

  check(key: string, value: string, settings: SqlSettings): void {
    const { privileges } = this;
    if (key === 'session_replication_role' && value === 'replica')
      mustBeAllowed(
        this.#host.access.caller,
        'collection:manage',
        privileges.isAllowed,
        everyCollection,
      );
    if (key.startsWith('request.jwt') && this.#hasFixedClaims)
      throw sqlError('42501', `permission denied to set parameter "${key}"`, {
        detail: 'The claims are those of the access token.',
      });
    if (key !== 'role' && key !== 'session_authorization') return;
    if (this.#definers.length > 0)
      throw sqlError('42501', `cannot set parameter "${key}" within security-definer function`);
    const sessionUser = settings.get('session_authorization')!;
    if (key === 'role' ? value === 'none' || value === sessionUser : value === this.loginName)
      return;
    if (isPredefinedRole(value))
      throw unsupported(
        `acting as the role "${value}"`,
        'Use a role that inherits its privileges.',
      );
    if (!this.all.has(value) && value !== this.loginName)
      throw sqlError('22023', `role "${value.slice(0, 80)}" does not exist`);
    if (
      !(key === 'role'
        ? privileges.mayBecome(this.#principalOf(sessionUser), value)
        : this.isSuperuser)
    )
      throw sqlError('42501', `permission denied to set ${key.replace('_', ' ')} "${value}"`);
  }

  /** An administrator who has logged in with a password may choose claims, to try a policy. */
  get #hasFixedClaims(): boolean {
    return personOf(this.#login)?.claims !== undefined || this.#isBrowser;
  }

  get #isBrowser(): boolean {
    return this.#host.access.database.isBrowser({
      principal: this.#login,
      namespace: this.#namespace,
    });
  }

  get isBrowserActing(): boolean {
    return this.routines.length === 0 && this.#isBrowser;
  }

  follow(settings: SqlSettings): void {
    const role = settings.get('role')!;
    const name = role === 'none' ? settings.get('session_authorization')! : role;
    if (name === this.#chosenName) return;
    this.#chosenName = name;
    this.#chosen = this.#principalOf(name);
    this.current = this.#definers.at(-1) ?? this.#chosen;
  }

  #principalOf(name: string): Principal {
    return name === this.loginName
      ? this.#login
      : actingAs(this.#login, name, undefined, this.#host.temporarySchema);
  }

  /** The principal for which the functions such as `has_table_privilege` answer. */
  inquired(name: string): Principal {
    return name === this.loginName ? this.#login : actingAs(this.#login, name, this.#namespace);
  }

  /** The role of SET ROLE or SET SESSION AUTHORIZATION, or that as which a trusted client has connected. */
  get assumed(): string | undefined {
    return 'login' in this.#chosen ? this.#chosenName : undefined;
  }

  /** Runs the code of an object with the privileges of its owner, which end at the borders of the namespace. */
  asOwnerOf<Result>(object: Owned, work: () => Awaitable<Result>): Awaitable<Result> {
    const namespace = this.#namespace;
    const owner = this.privileges.definerOf(object);
    const isOpen =
      owner === bootstrapRole &&
      this.#login.type === 'unrestricted' &&
      this.#shared.isAllowed(unrestricted, { permission: 'entity:write', namespace });
    return this.as(
      isOpen ? unrestricted : actingAs(this.#login, owner, namespace, this.#host.temporarySchema),
      work,
    );
  }

  /**
   * Runs maintenance of an object as its owner, in a security-restricted operation: the owner's code can leave nothing behind in
   * the session that would later run with the session's own privileges.
   */
  restrictedTo<Result>(object: Owned, work: () => Awaitable<Result>): Awaitable<Result> {
    const { parameters } = this.#host;
    const { values } = parameters;
    this.#restrictedDepth++;
    return andFinally(
      () => this.asOwnerOf(object, work),
      () => {
        this.#restrictedDepth--;
        parameters.restore(values);
      },
    );
  }

  /** @throws 42501 within `restrictedTo`. */
  mustNotBeRestricted(action: string): void {
    if (this.#restrictedDepth > 0)
      throw sqlError('42501', `cannot ${action} within security-restricted operation`);
  }

  /** Lets work reach all rows of the current role's own tables. */
  unforced<Result>(work: () => Awaitable<Result>): Awaitable<Result> {
    const { current } = this;
    return current.type === 'user' ? this.as({ ...current, isUnforced: true }, work) : work();
  }

  /**
   * A function runs with the privileges of its caller, and a trigger is called unawares. Another role's code therefore may not
   * use those that reach beyond the database. @throws 42501
   */
  mustRunTrustedCode(): void {
    for (const routine of this.routines) {
      if (this.trustsOwnerOf(routine)) continue;
      const owner = this.privileges.definerOf(routine);
      throw sqlError(
        '42501',
        `permission denied for function ${routine.sql!.routine!.name} to use the administrative rights of its caller`,
        {
          hint: `It belongs to "${owner}". Run the statement directly, or make a superuser the owner.`,
        },
      );
    }
  }

  /** Whether the code of an object may use the administrative rights of this session. */
  trustsOwnerOf(object: Owned): boolean {
    const owner = this.privileges.definerOf(object);
    return owner === this.loginName || this.privileges.hasSuperuserRole(this.inquired(owner));
  }

  /** Whether the current role owns an object itself, and does not merely manage it. */
  isOwnerOf(object: Owned): boolean {
    const owner = this.privileges.definerOf(object);
    return owner !== bootstrapRole && this.shown(owner) === this.nameOf(this.current);
  }

  /** The owner of an object as the system tables have it. */
  ownerOf(object: Securable): string {
    const owner = this.privileges.definerOf(object);
    if (owner !== bootstrapRole) return owner;
    // A client that sees its own name for `databaseOwner` would dump the schema `public` as its own.
    const implied = this.privileges.impliedOwnerOf(object);
    return implied !== undefined && this.shown(databaseOwner) !== databaseOwner
      ? implied
      : databaseOwner;
  }

  as<Result>(definer: Principal, work: () => Awaitable<Result>): Awaitable<Result> {
    this.#definers.push((this.current = definer));
    return andFinally(work, () => {
      this.#definers.splice(this.#definers.lastIndexOf(definer), 1);
      this.current = this.#definers.at(-1) ?? this.#chosen;
    });
  }

  /** The name of a role in results. The objects of the database's owner belong to the client if it is such an owner. */
  shown(stored: string): string {
    if (stored === bootstrapRole) return this.shown(databaseOwner);
    return stored === databaseOwner &&
      this.privileges.ownsDatabase({ principal: this.#login, namespace: this.#namespace })
      ? this.loginName
      : stored;
  }

  /** `current_user`. */
  nameOf(principal: Principal): string {
    return principal.type === 'user' ? this.shown(principal.name) : this.loginName;
  }

  /** The name under which the catalog stores a role, if it exists. A client that is not a user stands for the database's owner. */
  stored(name: string): string | undefined {
    if (this.all.has(name) || (name === this.loginName && this.#login.type === 'user')) return name;
    if (isPredefinedRole(name)) return name;
    return [this.loginName, 'postgres', databaseOwner].includes(name) ? databaseOwner : undefined;
  }

  /** The name that a statement means. */
  written({ roletype, rolename }: pg.RoleSpec, sessionUser: string): string {
    return (
      rolename ??
      (roletype === 'ROLESPEC_PUBLIC'
        ? everyRole
        : roletype === 'ROLESPEC_SESSION_USER'
          ? sessionUser
          : this.nameOf(this.current))
    );
  }

  /** The role with the oid 10, which owns the built-in objects. A client that is not a role stands for it. */
  get builtInOwner(): string {
    return this.#login.type === 'user' || this.all.has(this.loginName)
      ? builtInRole
      : this.loginName;
  }

  oidOf(stored: string): number {
    const name = this.shown(stored);
    if (name === this.builtInOwner) return ownerOid;
    return name === everyRole
      ? 0
      : name === databaseOwner
        ? databaseOwnerOid
        : (this.all.get(name)?.oid ?? oidOfName(`role ${name}`));
  }

  catchUp(): Promise<void> {
    return this.#host.access.caller.wait(this.#shared.directory.catchUp());
  }

  /** Changes roles as part of the transaction. @throws 42501 without `access:manage`. */
  edit(edit: RoleEdit): void {
    mustBeAllowed(this.#host.access.caller, 'access:manage', this.privileges.isAllowed);
    this.mustRunTrustedCode();
    const [roles, edits] = [new Map(this.all), [...(this.#pending?.edits ?? []), edit]];
    if (edits.length > editsMax)
      throw sqlError('54000', `a transaction can change roles ${editsMax} times`);
    edit(roles, this.#shared.directory.oidMin());
    this.#pending = { edits, roles, base: this.#pending?.base ?? this.all };
  }

  /** Keeps roles from being dropped until the commit, because objects refer to them by name. @throws 42704 */
  async dependOn(names: readonly string[]): Promise<void> {
    const known = this.#pending?.base ?? this.all;
    const roles = [...new Set(names)].flatMap((name) => known.get(name) ?? []);
    if (roles.length === 0) return;
    for (const { name } of roles)
      await this.#host.access.schemaTransaction?.schema!.lockName(`role ${name}`, 'key share');
    await this.catchUp();
    for (const role of roles) mustStillExist(role, this.#shared.directory.roles());
  }

  get hasEdits(): boolean {
    return this.#pending !== undefined;
  }

  /** See `RoleDirectory.change`. The edits are applied again, because other sessions may have changed the roles. */
  publish(transaction: Transaction): Promise<RoleChange> {
    const { edits, roles: edited, base } = this.#pending!;
    const login = this.#login;
    const used = [...edited.values()]
      .filter((role) => role !== base.get(role.name))
      .flatMap(({ name, memberOf }) => [
        name,
        ...memberOf.filter((each) => base.get(name)?.memberOf.includes(each) !== true),
      ]);
    return this.#shared.directory.change(
      { principal: 'login' in login ? login.login : login, namespace: this.#namespace },
      (roles, oidMin) => {
        for (const name of used) mustStillExist(base.get(name), roles);
        for (const edit of edits) edit(roles, oidMin);
      },
      transaction,
    );
  }

  /** For a savepoint. */
  mark(): RolesMark {
    return { pending: this.#pending, statements: this.statements };
  }

  rollBackTo({ pending, statements }: RolesMark): void {
    this.#pending = pending;
    this.statements = statements;
  }

  endTransaction(): void {
    this.#pending = undefined;
    this.statements = none;
    this.needsFence = false;
  }
}
