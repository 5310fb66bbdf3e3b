import { createHmac } from 'node:crypto';
import {
  allNamespaces,
  Rights,
  roles as builtIn,
  type Role,
  type Grant,
  type Need,
  type Principal,
  type RoleName,
} from '@themisdb/database';
import type { RevocationRecord, RoleRecord, TokenRecord, UserRecord } from './access-records.ts';
import { passes } from './router-limits.ts';
import { passwordIdOf } from './token.ts';

interface KnownUser {
  readonly record: UserRecord;
  readonly rights: Rights;
  readonly passwordId: string;
}

interface KnownToken {
  readonly record: TokenRecord;
  /** Set for a key that may do less than its user. */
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

/** The role that the capabilities in an operator's certificate give. Orders are checked again by their signature. */
function roleOf(capabilities: readonly string[] | undefined): typeof admin {
  if (capabilities === undefined || capabilities.includes('admin')) return admin;
  return capabilities.every((one) => one === 'view_topology') ? monitor : operator;
}

/**
 * The users and tokens as this node knows them, compiled for quick decisions. It is replaced as a whole
 * when they change.
 */
export class AccessBook {
  /** All roles by name, the built-in ones first. */
  readonly roles: ReadonlyMap<string, Role>;
  readonly #users = new Map<string, KnownUser>();
  readonly #tokens = new Map<string, KnownToken>();
  readonly #revocations = new Map<string, RevocationRecord>();

  /** True for a server with certificates, which is closed even without users. */
  readonly #isSecured: boolean;
  readonly #secret: string | undefined;

  constructor(
    isSecured: boolean,
    {
      users,
      tokens,
      revocations,
      roles = [],
      secret,
    }: {
      readonly users: readonly UserRecord[];
      readonly tokens: readonly TokenRecord[];
      readonly revocations: readonly RevocationRecord[];
      readonly roles?: readonly RoleRecord[];
      readonly secret?: string | undefined;
    } = { users: [], tokens: [], revocations: [] },
  ) {
    this.#isSecured = isSecured;
    this.#secret = secret;
    this.roles = new Map<string, Role>([
      ...Object.entries(builtIn),
      ...roles.map((role) => [role.name, role] as const),
    ]);
    for (const record of revocations) this.#revocations.set(record.serial, record);
    for (const record of users) {
      this.#users.set(record.name, {
        record,
        rights: new Rights(record.grants, this.roles),
        passwordId: passwordIdOf(record.password),
      });
    }
    for (const record of tokens) {
      const rights =
        record.grants === undefined ? undefined : new Rights(record.grants, this.roles);
      this.#tokens.set(record.id, { record, rights });
    }
  }

  /** Whether everybody may do everything. */
  get isOpen(): boolean {
    return !this.#isSecured && this.#users.size === 0;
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

  token(id: string): TokenRecord | undefined {
    return this.#tokens.get(id)?.record;
  }

  /** Expiry is not looked at here: a request that began in time may end. */
  decide(principal: Principal, need: Need): boolean {
    if (need.permission === 'public') return true;
    if (principal.type === 'anyone') return this.isOpen;
    if (principal.type === 'stranger') return false;
    if (principal.via !== undefined && !passes(principal.via, need.permission)) return false;
    if (principal.certificate !== undefined && this.isRevoked(principal.certificate)) return false;
    if (principal.type === 'operator') {
      const hasEnded = principal.token !== undefined && !this.#tokens.has(principal.token);
      return !hasEnded && roleOf(principal.capabilities).rights.allow(need);
    }
    const user = this.#users.get(principal.name);
    if (user?.rights.allow(need) !== true) return false;
    if (principal.passwordId !== undefined) return principal.passwordId === user.passwordId;
    if (principal.token === undefined) return true;
    const token = this.#tokens.get(principal.token);
    return token !== undefined && (token.rights === undefined || token.rights.allow(need));
  }

  /** The key under which a browser keeps the queries of a person. API keys get none, and a later user of the name another. */
  storageKeyOf(principal: Principal): string | undefined {
    if (this.#secret === undefined || !('name' in principal)) return undefined;
    const { type, name, token = '' } = principal;
    const credential = this.token(token);
    if (credential?.kind === 'key' || credential?.grants !== undefined) return undefined;
    const person = JSON.stringify([type, name, type === 'user' && this.user(name)?.createdMs]);
    return createHmac('sha256', this.#secret).update(person).digest('base64');
  }

  /** The grants that count for a principal: those of its key, if that may do less than its user. */
  grantsOf(principal: Principal): readonly Grant[] {
    if (principal.type === 'operator') return roleOf(principal.capabilities).grants;
    if (principal.type !== 'user') return [];
    const token = principal.token === undefined ? undefined : this.token(principal.token);
    return token?.grants ?? this.user(principal.name)?.grants ?? [];
  }
}
