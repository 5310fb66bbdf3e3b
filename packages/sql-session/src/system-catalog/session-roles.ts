import { andFinally, type Awaitable } from '@themisdb/base';
import {
  actingAs,
  databaseOwner,
  everyCollection,
  everyRole,
  mustBeAllowed,
  ownerOf,
  type Owner,
  type Principal,
  type Privileges,
  type RoleEdit,
  type Securable,
  type Session,
  type SqlRoles,
} from '@themisdb/database';
import { sqlError, type pg } from '@themisdb/sql';
import type { SettingsGuard, SqlSettings } from '../settings/settings.ts';
import { optionPair } from './databases.ts';
import { oidOfName, ownerOid } from './names/oids.ts';

const databaseOwnerOid = 6171;
/** Schemas grant privileges to these roles of PostgreSQL. They have no members here. */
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
}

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
  readonly #host: { readonly session: Session; readonly temporarySchema: string | undefined };
  readonly #shared: Privileges;
  readonly #login: Principal;
  readonly #namespace: string;
  /** The principal that the settings choose, and its name. */
  #chosen: Principal;
  #chosenName: string;
  /** The owners as which code is running, the innermost last. */
  readonly #definers: Principal[] = [];
  #pending: Pending | undefined;
  /** The statements of the transaction that change access, for the audit log. */
  statements: readonly string[] = none;
  #own: Privileges | undefined;

  /** A server without authentication trusts a client that connects under the name of a role. @throws 28000 */
  constructor(
    host: { readonly session: Session; readonly temporarySchema: string | undefined },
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
    return this.#host.session.schemaTransaction === undefined
      ? this.#shared
      : (this.#own ??= this.#uncommitted());
  }

  #uncommitted(): Privileges {
    return this.#shared.within(() => this.#host.session.schema.catalog(), {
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

  get isSuperuser(): boolean {
    return this.privileges.isSuperuser(this.#login);
  }

  get actsAsSuperuser(): boolean {
    return this.privileges.isSuperuser(this.#chosen);
  }

  /** The settings of ALTER ROLE … SET. */
  get defaults(): [string, string][] {
    return this.#login.type === 'user'
      ? (this.all.get(this.loginName)?.settings.map(optionPair) ?? [])
      : [];
  }

  get fixed(): [string, string][] {
    const login = this.#login;
    return 'claims' in login ? [['request.jwt.claims', login.claims]] : [];
  }

  check(key: string, value: string, settings: SqlSettings): void {
    const { privileges } = this;
    if (key === 'session_replication_role' && value === 'replica')
      mustBeAllowed(
        this.#host.session.caller,
        'collection:manage',
        privileges.isAllowed,
        everyCollection,
      );
    if (key.startsWith('request.jwt') && 'claims' in this.#login)
      throw sqlError('42501', `permission denied to set parameter "${key}"`, {
        detail: 'The claims are those of the access token.',
      });
    if (key !== 'role' && key !== 'session_authorization') return;
    if (this.#definers.length > 0)
      throw sqlError('42501', `cannot set parameter "${key}" within security-definer function`);
    const sessionUser = settings.get('session_authorization')!;
    if (key === 'role' ? value === 'none' || value === sessionUser : value === this.loginName)
      return;
    if (!this.all.has(value) && value !== this.loginName)
      throw sqlError('22023', `role "${value.slice(0, 80)}" does not exist`);
    if (
      !(key === 'role'
        ? privileges.mayBecome(this.#principalOf(sessionUser), value)
        : this.isSuperuser)
    )
      throw sqlError('42501', `permission denied to set ${key.replace('_', ' ')} "${value}"`);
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
  asOwnerOf<Result>(
    object: Pick<Securable, 'access'>,
    work: () => Awaitable<Result>,
  ): Awaitable<Result> {
    const owner = ownerOf(object);
    const isSame = owner === databaseOwner && this.#login.type === 'unrestricted';
    const definer = isSame
      ? this.#login
      : actingAs(this.#login, owner, this.#namespace, this.#host.temporarySchema);
    this.#definers.push((this.current = definer));
    return andFinally(work, () => {
      this.#definers.splice(this.#definers.lastIndexOf(definer), 1);
      this.current = this.#definers.at(-1) ?? this.#chosen;
    });
  }

  /** The name of a role in results. The objects of the database's owner belong to the client if it is such an owner. */
  shown(stored: string): string {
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

  oidOf(stored: string): number {
    const name = this.shown(stored);
    if (name === this.loginName) return ownerOid;
    return name === everyRole
      ? 0
      : name === databaseOwner
        ? databaseOwnerOid
        : oidOfName(`role ${name}`);
  }

  catchUp(): Promise<void> {
    return this.#host.session.caller.wait(this.#shared.directory.catchUp());
  }

  /** Changes roles as part of the transaction. @throws 42501 without `access:manage`. */
  edit(edit: RoleEdit): void {
    mustBeAllowed(this.#host.session.caller, 'access:manage', this.privileges.isAllowed);
    const [roles, edits] = [new Map(this.all), [...(this.#pending?.edits ?? []), edit]];
    if (edits.length > editsMax)
      throw sqlError('54000', `a transaction can change roles ${editsMax} times`);
    edit(roles);
    this.#pending = { edits, roles };
  }

  get hasEdits(): boolean {
    return this.#pending !== undefined;
  }

  /** Stores the changes, just before the commit. They are applied again, because other sessions may have changed the roles. */
  publish(): Promise<void> {
    const [{ edits }, login] = [this.#pending!, this.#login];
    return this.#shared.directory.change(
      { principal: 'login' in login ? login.login : login, namespace: this.#namespace },
      (roles) => {
        for (const edit of edits) edit(roles);
      },
    );
  }

  /** Returns the function that undoes later changes, for a savepoint. */
  mark(): () => void {
    const marked = [this.#pending, this.statements] as const;
    return () => void ([this.#pending, this.statements] = marked);
  }

  endTransaction(): void {
    this.#pending = undefined;
    this.statements = none;
  }
}
