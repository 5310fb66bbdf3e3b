/**
 * The tokens with which an application vouches for its users. Such a token is a JWT with a role and claims, which this
 * database has signed. Nothing is stored for it, so it cannot be revoked on its own, and is short-lived instead. It also ends
 * with its role and with the key (`AuthSnapshot.isWithinLimits`), and when its role gains rights (`hasSafeRole`).
 */
import { randomBytes } from 'node:crypto';
import { isTemporary, type Catalog } from '@themisdb/catalog';
import {
  allNamespaces,
  loginOf,
  membershipsOf,
  mustBeAllowed,
  refusedForBrowsers,
  responsibleRoleOf,
  roles as builtInRoles,
  signedScopeOf,
  type OpenDatabase,
  type Owner,
  type Principal,
  type QueryGrant,
  type RevocationFence,
  type TokenIssuer,
  type TokenRequest,
} from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { LRUCache } from 'lru-cache';
import type { AuthSnapshot } from './auth-snapshot.ts';
import type { AuthStore } from './auth-store.ts';
import { personWith } from './claims.ts';
import { grantsOf } from './query-grants.ts';

/** See `AuthState`. */
interface CachedUsers {
  readonly store: AuthStore;
  readonly snapshot: AuthSnapshot;
  readonly fence: Pick<RevocationFence, 'enforce'>;
  refresh(): Promise<void>;
  catchUp(): Promise<void>;
}

type Holder = Extract<Principal, { type: 'user' }> &
  Required<Pick<Extract<Principal, { type: 'user' }>, 'signed' | 'endsMs'>>;

const type = 'themisdb+jwt';
const algorithm = 'HS256';
/** The start of an encoded header. Its length is a multiple of three bytes, so the rest of the header does not change it. */
const prefix = Buffer.from(`{"typ":"${type}"`).toString('base64url');

const lifeSecondsMax = 86_400;
/** With the other parts, a token then fits into the header Authorization. */
const payloadBytesMax = 5000;
const ownClaims = ['role', 'role_oid', 'aud', 'iat', 'exp', 'nbf', 'queries'];
const cachedMax = 10_000;

/** Whether a text claims to be a signed token. */
export function isSignedToken(text: string): boolean {
  return text.startsWith(prefix);
}

export class SignedTokens implements TokenIssuer {
  readonly #users: CachedUsers;
  readonly #database: OpenDatabase;
  /** The tokens whose signatures were verified recently. */
  readonly #verified = new LRUCache<string, Holder>({
    max: cachedMax,
    maxSize: 1000 * cachedMax,
    sizeCalculation: (_, token) => token.length,
  });
  /** The results of `objectionTo` by namespace and role, and what they were computed from. */
  #objections:
    | { snapshot: AuthSnapshot; catalog: Catalog; byRole: Map<string, string | undefined> }
    | undefined;

  constructor(users: CachedUsers, database: OpenDatabase) {
    this.#users = users;
    this.#database = database;
  }

  async sign(caller: Owner, { role, claims, lifeSeconds, queries }: TokenRequest): Promise<string> {
    const { principal, namespace } = caller;
    const { privileges, env } = this.#database;
    const users = this.#users;
    // Stored code that runs as its owner does not change who would get the token.
    if (this.#database.isBrowser(caller))
      throw refusedForBrowsers('making a token', 'Make it on your server.');
    mustBeAllowed(caller, 'token:issue', privileges.isAllowed);
    mustBeClaims(claims);
    const grants = queries === undefined ? undefined : grantsOf(queries);
    if (!(lifeSeconds >= 1 && lifeSeconds <= lifeSecondsMax))
      throw invalid(
        `a token cannot last ${lifeSeconds} seconds; choose from 1 to ${lifeSecondsMax}`,
      );
    // Another node may have created the role, or granted it, just now.
    if (users.snapshot.user(role) === undefined || !privileges.mayBecome(principal, role))
      await users.catchUp();
    if (!privileges.mayBecome(principal, role))
      throw denied(
        `permission denied to make a token for the role "${role.slice(0, 80)}"; grant that role to the caller`,
      );
    if (users.snapshot.signingKey === undefined) await this.#makeKey(false);
    const { snapshot } = users;
    const user = snapshot.user(role);
    if (user === undefined)
      throw themisError('USER_NOT_FOUND', {
        message: `role "${role.slice(0, 80)}" does not exist; create it with CREATE ROLE`,
        details: { sqlstate: '42704' },
      });
    const objection = this.#objectionTo(role, namespace);
    if (objection !== undefined)
      throw denied(
        `a browser cannot have the role "${role}", because ${objection}; create a role without such rights`,
      );

    const iat = Math.floor(env.clock.nowMs() / 1000);
    const own = {
      role,
      role_oid: user.oid,
      aud: namespace,
      iat,
      exp: iat + Math.ceil(lifeSeconds),
      queries: grants,
    };
    // The claims stay text, because `JSON.parse` rounds large numbers.
    const payload = `${claims.trimEnd().slice(0, -1)},${JSON.stringify(own).slice(1)}`;
    if (Buffer.byteLength(payload) > payloadBytesMax)
      throw invalid(
        `the claims and the queries of a token can take ${payloadBytesMax} bytes; make several tokens`,
      );
    const { id: kid, secret } = snapshot.signingKey!;
    const { CompactSign } = await import('jose');
    return await new CompactSign(Buffer.from(payload))
      .setProtectedHeader({ typ: type, alg: algorithm, kid })
      .sign(Buffer.from(secret, 'base64'));
  }

  async rotateKey({ principal }: Owner): Promise<void> {
    mustBeAllowed(
      { principal, namespace: allNamespaces },
      'access:manage',
      this.#database.isAllowed,
    );
    await this.#makeKey(true);
    await this.#users.fence.enforce();
  }

  async #makeKey(mayReplace: boolean): Promise<void> {
    const key = { id: randomBytes(9).toString('hex'), secret: randomBytes(32).toString('base64') };
    await this.#users.store.putSigningKey(key, mayReplace);
    await this.#users.refresh();
  }

  /** Returns the holder of a token; synchronously if it was verified recently. @throws UNAUTHENTICATED */
  verify(token: string): Principal | Promise<Principal> {
    const holder = this.#verified.get(token);
    return holder !== undefined && this.#faultOf(holder) === undefined
      ? holder
      : this.#verifySignature(token);
  }

  async #verifySignature(token: string): Promise<Principal> {
    const holder = await this.#decode(token);
    if (this.#users.snapshot.user(holder.name)?.oid !== holder.signed.roleOid)
      await this.#users.catchUp();
    this.mustStillBeValid(holder);
    this.#verified.set(token, holder);
    return holder;
  }

  /** Does nothing for a principal without a signed token. @throws UNAUTHENTICATED */
  mustStillBeValid(principal: Principal): void {
    const fault = signedScopeOf(principal) && this.#faultOf(loginOf(principal) as Holder);
    if (fault !== undefined) throw refused(fault);
  }

  /** False for the holder of a token whose role has since gained rights that no token may have. */
  hasSafeRole(principal: Principal): boolean {
    return (
      !('signed' in principal) ||
      this.#objectionTo(principal.name, principal.signed.namespace) === undefined
    );
  }

  async #decode(token: string): Promise<Holder> {
    const { compactVerify, errors } = await import('jose');
    const keyOf = async ({ kid }: { kid?: string }): Promise<Uint8Array> => {
      // Another node may have made the key just now.
      if (kid !== this.#users.snapshot.signingKey?.id) await this.#users.catchUp();
      const key = this.#users.snapshot.signingKey;
      if (key === undefined || kid !== key.id) throw refused(unknownKey);
      return Buffer.from(key.secret, 'base64');
    };
    const { payload, protectedHeader } = await compactVerify(token, keyOf, {
      algorithms: [algorithm],
    }).catch((error: unknown) => {
      throw error instanceof errors.JOSEError ? refused(error.message) : error;
    });
    const claims = Buffer.from(payload).toString();
    const own = JSON.parse(claims) as {
      role: string;
      role_oid: number;
      aud: string;
      exp: number;
      queries?: QueryGrant[];
    };
    return {
      type: 'user',
      name: own.role,
      endsMs: own.exp * 1000,
      person: personWith(claims),
      signed: {
        keyId: protectedHeader.kid!,
        roleOid: own.role_oid,
        namespace: own.aud,
        ...(own.queries && { queries: own.queries }),
      },
    };
  }

  #faultOf({ name, endsMs, signed }: Holder): string | undefined {
    const { snapshot } = this.#users;
    if (endsMs <= this.#database.env.clock.nowMs()) return 'it has expired';
    if (signed.keyId !== snapshot.signingKey?.id) return unknownKey;
    if (signed.roleOid !== snapshot.user(name)?.oid) return 'its role was dropped';
    // The role may have gained rights since the token was made. The details are for the application, not for the token's holder.
    return (
      this.#objectionTo(name, signed.namespace) &&
      'its role now administers, owns objects or bypasses policies'
    );
  }

  #objectionTo(role: string, namespace: string): string | undefined {
    const { snapshot } = this.#users;
    const catalog = this.#database.store.catalog();
    if (this.#objections?.snapshot !== snapshot || this.#objections.catalog !== catalog)
      this.#objections = { snapshot, catalog, byRole: new Map() };
    const { byRole } = this.#objections;
    const key = `${namespace} ${role}`;
    if (!byRole.has(key)) byRole.set(key, objectionTo(role, namespace, snapshot, catalog));
    return byRole.get(key);
  }
}

/** Returns why browsers must not have a role. SET ROLE reaches each of its groups, even with NOINHERIT. */
function objectionTo(
  role: string,
  namespace: string,
  snapshot: AuthSnapshot,
  catalog: Catalog,
): string | undefined {
  const groups = membershipsOf(snapshot.sqlRoles, role, false);
  for (const name of groups) {
    const { grants = [], sql } = snapshot.user(name) ?? {};
    const administers = grants
      .flatMap((grant) => snapshot.roles.get(grant.role)?.permissions ?? [])
      .some((permission) => !builtInRoles.editor.permissions.includes(permission));
    if (administers || sql?.createsDatabases === true || sql?.replicates === true)
      return `"${name}" has administrative rights`;
    if (sql?.bypassesRowSecurity === true) return `"${name}" bypasses policies`;
  }
  const owned = catalog
    .collections(namespace)
    .find((each) => !isTemporary(each.name) && groups.has(responsibleRoleOf(each) ?? ''));
  return owned && `"${responsibleRoleOf(owned)}" owns an object of the database`;
}

function mustBeClaims(text: string): void {
  const claims = JSON.parse(text) as Record<string, unknown> | null;
  if (typeof claims?.['sub'] !== 'string' || claims['sub'] === '')
    throw invalid(
      'the claims of a token must be an object whose "sub" is the id of the user, as a text',
    );
  const taken = ownClaims.find((name) => name in claims);
  if (taken !== undefined)
    throw invalid(`the claim "${taken}" is set by the database; give yours another name`);
}

const unknownKey = 'its key was replaced, or is that of another database';

const refused = (why: string): Error =>
  themisError('UNAUTHENTICATED', { message: `the token is not valid: ${why.slice(0, 200)}` });
const invalid = (message: string): Error =>
  themisError('INVALID_FIELD', { message, details: { sqlstate: '22023' } });
const denied = (message: string): Error =>
  themisError('PERMISSION_DENIED', { message, details: { sqlstate: '42501' } });
