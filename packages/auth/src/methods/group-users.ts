/**
 * Creates the users of single sign-on at their first request, and keeps their roles in step with their groups.
 *
 * The roles are stored in the user, so that policies, logins and other nodes see them like any others, and a loss of rights
 * ends running requests. The newest token decides: an older one that is still valid cannot bring a group back.
 * Users that an administrator has created are never changed.
 */
import { hasCode, type Env } from '@themisdb/base';
import { isDeepEqual } from '@themisdb/catalog';
import type { AuditDetails } from '../audit/audit-log.ts';
import { plainRole, type TokenGroups, type UserRecord } from '../state/auth-records.ts';
import type { AuthSnapshot } from '../state/auth-snapshot.ts';
import type { AuthState } from '../state/auth-state.ts';
import { groupsIn } from '../state/claims.ts';
import { parseGroupRule, rolesOfGroups, type GroupRule } from './group-roles.ts';
import { unauthenticated } from './method.ts';
import type { VerifiedToken } from './oidc-verifier.ts';

export interface GroupOptions {
  readonly groupsClaim: string;
  /** See `parseGroupRule`. */
  readonly groups: readonly string[];
  /** Resolves when the audit log has the change. */
  readonly recordChange: (details: AuditDetails) => Promise<unknown>;
  /** Returns what `newestToken` gives on the other nodes that respond. */
  readonly askOthers: (name: string) => Promise<readonly TokenGroups[]>;
}

/** The names that an issuer may choose. */
export const ssoUserName: RegExp = /^[\w-][!-~]{0,254}$/;
/** These own objects or hold privileges without being users. */
const reservedName = /^(pg_.*|postgres|public|none|token)$/;

const rememberedMax = 100_000;

export class GroupUsers {
  readonly #state: AuthState;
  readonly #env: Pick<Env, 'clock' | 'log'>;
  readonly #options: GroupOptions;
  readonly #rules: readonly GroupRule[];
  /** The last snapshot in which a token has called for no change. */
  readonly #agreed = new WeakMap<VerifiedToken, AuthSnapshot>();
  /**
   * By user, the newest token that this node has seen. The user records only those that have changed its roles, because
   * a write for each renewed token would be too costly. Before a change, the other nodes are therefore asked.
   */
  readonly #newest = new Map<string, TokenGroups>();
  readonly #unknownRoles = new Set<string>();
  /** By user. A page sends many requests with its first token. */
  readonly #updating = new Map<string, Promise<void>>();

  constructor(state: AuthState, env: Pick<Env, 'clock' | 'log'>, options: GroupOptions) {
    this.#state = state;
    this.#env = env;
    this.#options = options;
    this.#rules = options.groups.map(parseGroupRule);
  }

  /** Returns undefined if the user is up to date. @throws UNAUTHENTICATED; READ_ONLY on a standby. */
  follow(token: VerifiedToken): Promise<void> | undefined {
    const { snapshot } = this.#state;
    if (this.#agreed.get(token) === snapshot) return undefined;
    if (this.#changed(token, snapshot) === undefined) return void this.#agreed.set(token, snapshot);
    const { name } = token;
    const running = this.#updating.get(name);
    if (running !== undefined) return running.catch(() => undefined).then(() => this.follow(token));
    const updating = this.#update(token).finally(() => this.#updating.delete(name));
    this.#updating.set(name, updating);
    return updating;
  }

  newestToken(name: string): TokenGroups | undefined {
    return this.#newest.get(name);
  }

  async #update(token: VerifiedToken): Promise<void> {
    const state = this.#state;
    const [seen] = await Promise.all([this.#options.askOthers(token.name), state.catchUp()]);
    this.#newestOf(token, seen);
    const wanted = this.#changed(token, state.snapshot);
    if (wanted === undefined) return;
    state.store.mustOwnUsers();
    const { name, grants, sql, sso } = wanted;
    await this.#options.recordChange({
      who: 'single sign-on',
      change: {
        name,
        groups: [...sso!.groups],
        grants: grants.map(({ role, namespaces }) => ({ role, namespaces: [...namespaces] })),
        member_of: [...(sql?.memberOf ?? [])],
      },
    });
    try {
      const isRevocation = await state.store.change(async (change) => {
        const user = this.#changed(token, change.snapshot());
        if (user !== undefined) await change.put(user);
        return user !== undefined && change.isRevocation();
      });
      await state.refresh();
      if (isRevocation) await state.fence.enforce();
    } catch (error) {
      if (!hasCode(error, 'LAST_ADMIN')) throw error;
      throw unauthenticated(`the groups of ${name} cannot be applied: ${error.message}`);
    }
  }

  /** Returns the user that a token calls for, unless it is the stored one. */
  #changed(token: VerifiedToken, snapshot: AuthSnapshot): UserRecord | undefined {
    const { name } = token;
    const old = snapshot.user(name);
    if (old !== undefined && (old.sso === undefined || old.password !== undefined))
      return undefined;
    if (old !== undefined && old.sso!.subject !== token.subject)
      throw unauthenticated(
        `the user ${name} belongs to another subject of the issuer; an administrator can remove it with: themisdb user remove`,
      );
    if (old === undefined && token.issuedMs <= (snapshot.removalMsOf(token.subject) ?? -Infinity))
      throw unauthenticated(`the user ${name} was removed after this token was issued`);
    const sso = this.#newestOf(token, [old?.sso]);
    const groups = sso.groups.filter((each) => this.#isMapped(each));
    const { grants, memberOf: mapped } = rolesOfGroups(this.#rules, groups);
    const isSqlRole = (role: string): boolean =>
      snapshot.user(role) !== undefined && snapshot.user(role)!.sso === undefined;
    const memberOf = mapped.filter(isSqlRole);
    for (const { role } of grants) if (!snapshot.roles.has(role)) this.#warnOfUnknown(role);
    for (const role of mapped) if (!isSqlRole(role)) this.#warnOfUnknown(role);
    if (isDeepEqual([grants, memberOf], [old?.grants ?? [], old?.sql?.memberOf ?? []]))
      return undefined;
    // Nobody may take the name of a role that a rule names before an administrator has created it.
    const isTaken = this.#rules.some((rule) => rule.namespace === undefined && rule.role === name);
    if (!ssoUserName.test(name) || reservedName.test(name) || isTaken)
      throw unauthenticated(`${JSON.stringify(name.slice(0, 128))} cannot be the name of a user`);
    const user = old ?? {
      type: 'user',
      name,
      oid: snapshot.nextUserOid,
      createdMs: this.#env.clock.nowMs(),
    };
    return {
      ...user,
      grants,
      ...((old?.sql !== undefined || memberOf.length > 0) && {
        sql: { ...(old?.sql ?? plainRole), memberOf },
      }),
      sso: { ...sso, groups },
    };
  }

  /** Returns the groups of the newest token that is known of a token's subject. */
  #newestOf(
    { name, subject, issuedMs, person }: VerifiedToken,
    others: readonly (TokenGroups | undefined)[],
  ): TokenGroups {
    const claimed = groupsIn(person.claims!, this.#options.groupsClaim);
    let newest = {
      subject,
      issuedMs,
      groups: claimed.filter((each) => this.#isMapped(each)) as readonly string[],
    };
    for (const known of [...others, this.#newest.get(name)])
      if (known?.subject === subject && known.issuedMs > newest.issuedMs) newest = known;
    this.#newest.delete(name);
    this.#newest.set(name, newest);
    if (this.#newest.size > rememberedMax) this.#newest.delete(this.#newest.keys().next().value!);
    return newest;
  }

  /** The configuration cannot be checked at the start, because a role may be created later. */
  #warnOfUnknown(role: string): void {
    if (this.#unknownRoles.has(role)) return;
    this.#unknownRoles.add(role);
    this.#env.log.write('warn', 'oidc.groups names a role that does not exist', { role });
  }

  #isMapped(name: string): boolean {
    return this.#rules.some(({ group }) => group === name);
  }
}
