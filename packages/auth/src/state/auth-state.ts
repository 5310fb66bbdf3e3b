import { hasCode, isThemisError } from '@themisdb/base';
import type { AccessRequest, Authorizer, Permission, Principal } from '@themisdb/database';
import type { CollectionInfo } from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';
import type { RevocationRecord } from './auth-records.ts';
import { AuthSnapshot } from './auth-snapshot.ts';
import { AuthStore, ensureSecret } from './auth-store.ts';
import { Fence, type FenceOptions } from './fence.ts';
import { LoginActivity } from './login-activity.ts';
import { SignedTokens } from './signed-tokens.ts';

type ChangeListener = (
  mayContinue: Authorizer,
  hasChanged: (principal: Principal) => boolean,
) => void;

export interface AuthStateOptions extends FenceOptions {
  /** The idle time after which a login expires (setting `limits.loginIdleMs`). */
  readonly loginIdleMs: number;
  /** Whether the server has certificates. If so, it requires authentication even before it has users. */
  readonly isSecured: boolean;
  /** Whether this node has lost contact with the leader, so that its reads may be stale. */
  readonly isCutOff: () => boolean;
  /** How long a node without a leader keeps serving users (setting `limits.stalePermissionsMs`). */
  readonly staleMs: number;
  /**
   * Is mixed into the stored key of the signed tokens. A database in memory gives a random one, so that the key cannot be
   * learned from its image.
   */
  readonly keySalt?: string | undefined;
  /** Called for each certificate that is revoked while this node runs. */
  readonly onRevoked: (revocation: RevocationRecord) => void;
}

/** The interval at which this node polls for changes made on other nodes. */
const pollMs = 250;
/**
 * The minimum interval between two calls of `catchUp`. Any unknown credential triggers such a call, so
 * this interval limits the load that an attacker can cause. Every SQL login may have to wait this long.
 */
const catchUpMs = 4;
/** How long a server without users serves a request with a credential before it looks for a first user again. */
const openForMs = 100;
/**
 * For a permission, the data permissions that a request using it has implicitly relied on. For example,
 * a running query has already read rows, and an open transaction has buffered writes. Those accesses are
 * not checked again, so the request must be cancelled if one of these permissions is withdrawn.
 */
const reliedOn: Partial<Record<Permission, readonly Permission[]>> = {
  'query:run': ['entity:read', 'encrypted:read'],
  'transaction:use': ['entity:write'],
};

/**
 * This node's cached copy of the users, roles, tokens and revocations. It polls the store and replaces its
 * snapshot whenever the stored version changes.
 */
export class AuthState {
  readonly store: AuthStore;
  readonly loginActivity: LoginActivity;
  readonly fence: Fence;
  readonly signedTokens: SignedTokens;
  readonly #options: AuthStateOptions;
  readonly #startedMs: number;
  readonly #listeners: ChangeListener[] = [];
  /** The monotonic time at which the snapshot was last known to be current. */
  #confirmedMs: number;
  #snapshot: AuthSnapshot;
  /** The definition and the version from which the snapshot was read. */
  #seen: {
    readonly definition?: CollectionInfo | undefined;
    readonly version?: string | undefined;
  } = {};
  #reading: Promise<void> = Promise.resolve();
  /**
   * The next refresh that `catchUp` has scheduled. Until that refresh starts, further callers can share
   * it.
   */
  #nextCatchUp: Promise<void> | undefined;
  #lastCatchUp: Promise<void> = Promise.resolve();
  #caughtUpMs = -Infinity;
  #isClosed = false;
  /** Whether the last poll failed. Only the first failure in a row is logged. */
  #hasFailed = false;

  constructor(options: AuthStateOptions) {
    this.#options = options;
    this.#startedMs = options.env.clock.nowMs();
    this.store = new AuthStore(options.database, options.isSecured, options.keySalt);
    this.#snapshot = new AuthSnapshot(options.isSecured);
    this.#confirmedMs = options.env.clock.monotonicMs();
    this.loginActivity = new LoginActivity(options.loginIdleMs, (id) => this.#snapshot.token(id));
    this.fence = new Fence(this, options);
    this.signedTokens = new SignedTokens(this, options.database);
    this.#poll();
  }

  get snapshot(): AuthSnapshot {
    return this.#snapshot;
  }

  /** Whether the collection of users was created, replaced or fenced since the snapshot was read. */
  get isCollectionStale(): boolean {
    return !isSameDefinition(this.store.definition, this.#seen.definition);
  }

  get hasJustCaughtUp(): boolean {
    return this.#sinceCaughtUpMs < openForMs;
  }

  /**
   * Registers a listener that is called whenever users or permissions change. The listener receives a
   * function that tells whether a running request may continue. That function returns false if the
   * request relies on a permission that was just withdrawn. A second function tells whether the rights of a
   * principal may differ in any way.
   */
  onChange(listener: ChangeListener): void {
    this.#listeners.push(listener);
  }

  /** @throws NO_LEADER if the snapshot is so old that this node may have missed the withdrawal of permissions. */
  mustBeCurrent(): void {
    const { staleMs } = this.#options;
    if (this.#options.env.clock.monotonicMs() - this.#confirmedMs < staleMs) return;
    if (!this.#hasFailed && !this.#options.isCutOff()) return;
    throw themisError('NO_LEADER', {
      message: `this node has had no leader for ${Math.round(staleMs / 6000) / 10} minutes (limits.stalePermissionsMs), so its permissions may be out of date; use another node`,
    });
  }

  readonly isAllowed: Authorizer = (principal, request) =>
    this.#snapshot.decide(principal, request) && this.signedTokens.hasSafeRole(principal);

  /** See `RoleDirectory`. */
  readonly isWithinLimits: Authorizer = (principal, request) =>
    this.#snapshot.isWithinLimits(principal, request) && this.signedTokens.hasSafeRole(principal);

  /** Returns `AuthSnapshot.auditKey`, after creating the cluster's secret if there is none. */
  async auditKey(): Promise<string> {
    while (this.#snapshot.auditKey === undefined) {
      await this.store.change(ensureSecret);
      await this.catchUp();
    }
    return this.#snapshot.auditKey;
  }

  /** Stops polling. */
  close(): void {
    this.#isClosed = true;
  }

  /** Reloads the snapshot if the store has changed. Sees every change that this node applied before the call. */
  refresh(): Promise<void> {
    const read = this.#reading.then(() => this.#read());
    this.#reading = read.catch(() => undefined);
    return read;
  }

  /** Resolves when the snapshot includes every change that was committed on any node before the call. */
  catchUp(): Promise<void> {
    if (this.#nextCatchUp !== undefined) return this.#nextCatchUp;
    const next = this.#lastCatchUp.then(async () => {
      const { env, database } = this.#options;
      const waitMs = catchUpMs - this.#sinceCaughtUpMs;
      if (waitMs > 0) await env.timers.sleep(waitMs);
      // This catch-up may miss changes committed from now on, so later callers need a new one.
      this.#nextCatchUp = undefined;
      await database.store.syncCatalog();
      await this.store.version(0);
      await this.refresh();
      this.#caughtUpMs = env.clock.monotonicMs();
    });
    this.#nextCatchUp = next;
    this.#lastCatchUp = next.catch(() => undefined);
    return next;
  }

  get #sinceCaughtUpMs(): number {
    return this.#options.env.clock.monotonicMs() - this.#caughtUpMs;
  }

  async #read(): Promise<void> {
    const { definition } = this.store;
    const version = definition === undefined ? undefined : await this.store.version();
    if (isSameDefinition(definition, this.#seen.definition) && version === this.#seen.version)
      return;
    const before = this.#snapshot;
    this.#snapshot =
      definition === undefined
        ? new AuthSnapshot(this.#options.isSecured)
        : await this.store.read();
    this.#seen = { definition, version };
    for (const one of this.#snapshot.revocations()) {
      const isNew = one.createdMs >= this.#startedMs && !before.isRevoked(one.serial);
      if (isNew) this.#options.onRevoked(one);
    }
    const hasChanged = this.#snapshot.changesSince(before);
    for (const listener of this.#listeners)
      listener((principal, work) => !this.#hasLost(before, principal, work), hasChanged);
  }

  /**
   * Whether the principal has lost a permission, on any collection, that the running request `work`
   * relies on.
   */
  #hasLost(before: AuthSnapshot, principal: Principal, work: AccessRequest): boolean {
    const { namespace } = work;
    const permissions = reliedOn[work.permission];
    if (permissions === undefined) return false;
    const collections = this.#options.database.store.catalog().collections(namespace);
    return collections.some(({ name: collection }) =>
      permissions.some((permission) => {
        const request = { permission, namespace, collection };
        return before.decide(principal, request) && !this.#snapshot.decide(principal, request);
      }),
    );
  }

  #poll(): void {
    const { timers, log, clock } = this.#options.env;
    timers.after(pollMs, () => {
      if (this.#isClosed) return;
      const reading = this.store.collectionId === undefined ? Promise.resolve() : this.refresh();
      reading
        .then(() => {
          this.#hasFailed = false;
          if (!this.#options.isCutOff()) this.#confirmedMs = clock.monotonicMs();
        })
        .catch((error: unknown) => {
          if (this.#isClosed || this.#hasFailed || hasCode(error, 'SHUTTING_DOWN')) return;
          this.#hasFailed = true;
          // The current snapshot stays in force until the store is readable again.
          const message = isThemisError(error) ? error.message : String(error);
          log.write('warn', 'users could not be read', { error: message });
        })
        .finally(() => this.#poll());
    });
  }
}

function isSameDefinition(a: CollectionInfo | undefined, b: CollectionInfo | undefined): boolean {
  return a?.id === b?.id && a?.schemaVersion === b?.schemaVersion;
}
