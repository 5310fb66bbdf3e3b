import { createHash, createHmac } from 'node:crypto';
import type { Catalog } from '@themisdb/catalog';
import {
  nextRoleOid,
  type AccessRequest,
  allNamespaces,
  backgroundWorker,
  type Grant,
  type Principal,
  Rights,
  type Role,
  type RoleName,
  roles as builtIn,
  type SqlRole,
  type SqlRoles,
} from '@themisdb/database';
import {
  type CounterRecord,
  mayLogIn,
  type RevocationRecord,
  type RoleRecord,
  type SigningKey,
  sqlRoleOf,
  type TokenRecord,
  type UserRecord,
} from './auth-records.ts';
import { routerAllows } from './router-limits.ts';
import { hashToken, passwordIdOf } from './token.ts';

interface KnownUser {
  readonly record: UserRecord;
  readonly rights: Rights;
  readonly passwordId: string;
  readonly sqlRole: SqlRole;
  /** Of the record. */
  readonly digest: string;
  /** Of the custom roles with which `rights` was compiled. */
  readonly rolesDigest: string;
}

/** A change leaves most records as they are, so a new snapshot compiles only the others. */
const compiledUsers = new WeakMap<UserRecord, KnownUser>();

const digestOf = (text: string): string => createHash('sha256').update(text).digest('base64');

function compileUser(
  record: UserRecord,
  roles: ReadonlyMap<string, Role>,
  rolesDigest: string,
): KnownUser {
  const compiled = compiledUsers.get(record);
  if (compiled?.rolesDigest === rolesDigest) return compiled;
  const user = {
    record,
    rights: new Rights(record.grants, roles),
    passwordId: passwordIdOf(record.password),
    sqlRole: sqlRoleOf(record),
    digest: digestOf(JSON.stringify(record)),
    rolesDigest,
  };
  compiledUsers.set(record, user);
  return user;
}

interface KnownToken {
  readonly record: TokenRecord;
  /** Set if the key has fewer permissions than its user. */
  readonly rights: Rights | undefined;
}

const everywhere = (role: RoleName): { grants: readonly Grant[]; rights: Rights } => {
  const grants = [{ role, namespaces: [allNamespaces] }];
  return { grants, rights: new Rights(grants) };
};
const [admin, operator, monitor] = [
  everywhere('admin'),
  everywhere('operator'),
  everywhere('monitor'),
];

/**
 * Maps the capabilities in an operator's certificate to a role. A signed request is additionally checked
 * for the specific capabilities that it needs.
 */
function roleOf(capabilities: readonly string[] | undefined): typeof admin {
  if (capabilities === undefined || capabilities.includes('admin')) return admin;
  return capabilities.every((one) => one === 'view_topology') ? monitor : operator;
}

/**
 * An immutable snapshot of users, roles, tokens and revocations, compiled for fast authorization
 * decisions.
 */
export class AuthSnapshot {
  /** All roles by name, the built-in ones first. */
  readonly roles: ReadonlyMap<string, Role>;
  readonly #users = new Map<string, KnownUser>();
  readonly #tokens = new Map<string, KnownToken>();
  readonly #revocations = new Map<string, RevocationRecord>();

  /** Whether access is unrestricted, because the server has neither users nor certificates. */
  readonly isOpen: boolean;
  readonly sqlRoles: SqlRoles;
  readonly nextUserOid: number;
  /** Undefined until the first token is signed. */
  readonly signingKey: SigningKey | undefined;
  readonly #secret: string | undefined;
  readonly #counter: CounterRecord | undefined;
  readonly #catalog: (() => Catalog) | undefined;

  constructor(
    isSecured: boolean,
    {
      users,
      tokens,
      revocations,
      roles = [],
      secret,
      counter,
      signingKey,
      catalog,
    }: {
      readonly users: readonly UserRecord[];
      readonly tokens: readonly TokenRecord[];
      readonly revocations: readonly RevocationRecord[];
      readonly roles?: readonly RoleRecord[];
      readonly secret?: string | undefined;
      readonly counter?: CounterRecord | undefined;
      readonly signingKey?: SigningKey | undefined;
      /** Returns the current catalog, in which grants find their tables. */
      readonly catalog?: () => Catalog;
    } = { users: [], tokens: [], revocations: [] },
  ) {
    this.isOpen = !isSecured && users.every(({ leavesOpen }) => leavesOpen);
    this.nextUserOid = nextRoleOid(users, counter?.nextUserOid);
    this.#counter = counter;
    this.#secret = secret;
    this.#catalog = catalog;
    this.signingKey = signingKey;
    this.roles = new Map<string, Role>([
      ...Object.entries(builtIn),
      ...roles.map((role) => [role.name, role] as const),
    ]);
    for (const record of revocations) this.#revocations.set(record.serial, record);
    const rolesDigest = digestOf(JSON.stringify(roles));
    const compiled = users.map((record) => compileUser(record, this.roles, rolesDigest));
    for (const user of compiled) this.#users.set(user.record.name, user);
    const usersDigest = compiled.map(({ digest }) => digest).join();
    this.sqlRoles = Object.assign(new Map(compiled.map(({ sqlRole }) => [sqlRole.name, sqlRole])), {
      digest: digestOf([this.isOpen, usersDigest, rolesDigest, signingKey?.id].join()),
    });
    for (const record of tokens) {
      const rights =
        record.grants === undefined ? undefined : new Rights(record.grants, this.roles);
      this.#tokens.set(record.id, { record, rights });
    }
  }

  /** A secret that is the same on all nodes and rarely changes, from which salts for unknown users are derived. */
  get saltKey(): string {
    const [oldest] = this.users()
      .filter(({ password }) => password !== undefined)
      .sort((a, b) => a.createdMs - b.createdMs);
    return this.#secret ?? oldest?.password ?? '';
  }

  /** The key of the hashes of rows in the audit log. Undefined until the cluster has a secret. */
  get auditKey(): string | undefined {
    return this.#secret && createHmac('sha256', this.#secret).update('rows').digest('base64url');
  }

  users(): readonly UserRecord[] {
    return [...this.#users.values()].map(({ record }) => record);
  }

  tokens(wanted: TokenRecord['kind']): readonly TokenRecord[] {
    return [...this.#tokens.values()]
      .map(({ record }) => record)
      .filter(({ kind }) => kind === wanted);
  }

  revocations(): readonly RevocationRecord[] {
    return [...this.#revocations.values()];
  }

  /** Whether the certificate with this serial number was revoked. */
  isRevoked(serial: string): boolean {
    return this.#revocations.has(serial);
  }

  user(name: string): UserRecord | undefined {
    return this.#users.get(name)?.record;
  }

  /** The time at which the user of a subject of single sign-on was last removed. */
  removalMsOf(subject: string): number | undefined {
    const hash = hashToken(subject);
    return this.#counter?.removedSubjects?.findLast(([each]) => each === hash)?.[1];
  }

  token(id: string): TokenRecord | undefined {
    return this.#tokens.get(id)?.record;
  }

  /**
   * Decides an access request. Token expiry is ignored, so that a request that started in time can
   * finish.
   */
  decide(principal: Principal, accessRequest: AccessRequest): boolean {
    if (accessRequest.permission === 'public') return true;
    if (
      principal.type === 'user' &&
      (principal.login !== undefined ||
        this.#users.get(principal.name)?.rights.allow(accessRequest, this.#catalog) !== true)
    )
      return false;
    return this.isWithinLimits(principal, accessRequest);
  }

  /** See `RoleDirectory`. */
  isWithinLimits(principal: Principal, accessRequest: AccessRequest): boolean {
    if (principal.type === 'unrestricted') return this.isOpen || principal === backgroundWorker;
    if (principal.type === 'anonymous') return false;
    if (principal.via !== undefined && !routerAllows(principal.via, accessRequest.permission))
      return false;
    if (principal.certificate !== undefined && this.isRevoked(principal.certificate)) return false;
    if (principal.type === 'operator') {
      const hasEnded = principal.token !== undefined && !this.#tokens.has(principal.token);
      return !hasEnded && roleOf(principal.capabilities).rights.allow(accessRequest);
    }
    const user = this.#users.get(principal.name);
    if (user === undefined) return false;
    // The application vouches for the holder, so its role need not be able to log in.
    if (principal.signed !== undefined) {
      const { keyId, roleOid, namespace } = principal.signed;
      return (
        keyId === this.signingKey?.id &&
        roleOid === user.record.oid &&
        namespace === accessRequest.namespace
      );
    }
    // A principal without a credential stands for the privileges of a role.
    if (!mayLogIn(user.record))
      return (principal.passwordId ?? principal.token ?? principal.certificate) === undefined;
    if (principal.passwordId !== undefined) return principal.passwordId === user.passwordId;
    if (principal.token === undefined) return true;
    const token = this.#tokens.get(principal.token);
    return (
      token !== undefined &&
      (token.rights === undefined || token.rights.allow(accessRequest, this.#catalog))
    );
  }

  /** Returns a test for whether the rights of a principal may have changed. A login changes nobody's. */
  changesSince(before: AuthSnapshot): (principal: Principal) => boolean {
    const differs = (part: (snapshot: AuthSnapshot) => unknown): boolean =>
      JSON.stringify(part(before)) !== JSON.stringify(part(this));
    if (differs((each) => [each.isOpen, [...each.roles], each.revocations(), each.signingKey?.id]))
      return () => true;
    const users = new Set(
      [...before.#users.keys()].filter(
        (name) => before.#users.get(name)!.digest !== this.#users.get(name)?.digest,
      ),
    );
    // Others use the rights of a user as its members, or through its views and functions.
    const rightsOf = (user: UserRecord | undefined): unknown => [
      user?.grants,
      user?.sql?.memberOf,
      user?.sql?.inherits,
      user?.sql?.bypassesRowSecurity,
      user?.sql?.createsDatabases,
      user?.sql?.replicates,
    ];
    if ([...users].some((name) => differs((each) => rightsOf(each.user(name))))) return () => true;
    return (principal) =>
      'name' in principal &&
      (users.has(principal.name) ||
        (principal.token !== undefined && !this.#tokens.has(principal.token)));
  }

  /**
   * Derives the key that encrypts a person's saved queries in the browser. API keys get none, and a
   * re-created user gets a new one.
   */
  storageKeyOf(principal: Principal): string | undefined {
    if (this.#secret === undefined || !('name' in principal)) return undefined;
    const { type, name, token = '' } = principal;
    const credential = this.token(token);
    if (credential?.kind === 'key' || credential?.grants !== undefined) return undefined;
    const account = JSON.stringify([type, name, type === 'user' && this.user(name)?.createdMs]);
    const person = 'person' in principal ? principal.person.lastingId : '';
    return createHmac('sha256', this.#secret).update(account).update(person).digest('base64');
  }

  /**
   * Returns a principal's effective grants: those of its API key if the key is restricted, otherwise the
   * user's.
   */
  grantsOf(principal: Principal): readonly Grant[] {
    if (principal.type === 'operator') return roleOf(principal.capabilities).grants;
    if (principal.type !== 'user') return [];
    const token = principal.token === undefined ? undefined : this.token(principal.token);
    return token?.grants ?? this.user(principal.name)?.grants ?? [];
  }
}
