/**
 * Keeps a value that is written after a revocation from being read under the old rights, however far a node lags.
 *
 * The fence is a new version of the definition of the users' collection, which is committed on all shards. It ends the
 * transactions that have used the old version, so it is set only where it is needed.
 *
 * 1. After the commit of a revocation, all nodes are asked to catch up.
 * 2. If one does not answer, the fence is set.
 * 3. The revocation is acknowledged once either step has succeeded. If a node and a shard are both unreachable, they may
 *    be serving clients behind a partition. The caller then gets an error, and the steps are repeated in the background.
 * 4. Values that are committed together with a revocation cannot wait for these steps, so their transaction sets the fence.
 *    So does the transaction in which a standby applies a revocation.
 *
 * The end of a login is a revocation too. But a browser must not be able to end the transactions of others,
 * so its logout takes only step 1, and fails if a node does not answer.
 *
 * After a crash between the commit and step 3, the caller has no acknowledgement. Its repetition takes the steps again.
 *
 * Invariants:
 * F1. Every authorized transaction uses the definition, so a shard refuses a node that has the old one.
 * F2. A node that has the new definition authorizes nothing until its users are at least as new.
 * F3. A reader of the change log, which has no transaction, calls `confirm` before it passes on what it has read.
 */
import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { OpenDatabase, RevocationFence } from '@themisdb/database';
import { retryError, systemNamespace, themisError } from '@themisdb/protocol';
import type { TokenRange } from '@themisdb/sharding';
import { areDefinitionsCurrent, type TransactionSchema } from '@themisdb/storage';
import type { AuthStore } from './auth-store.ts';

export interface FenceOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log' | 'reportBug'>;
  readonly database: OpenDatabase;
  /** Makes all other nodes catch up, and returns those that have not confirmed it. Default: there are none. */
  readonly updateOtherNodes?: (() => Promise<readonly number[]>) | undefined;
}

/** See `AuthState`. */
interface CachedUsers {
  readonly store: AuthStore;
  readonly isCollectionStale: boolean;
  refresh(): Promise<void>;
  catchUp(): Promise<void>;
}

const retryMs = 1000;

export class Fence implements RevocationFence {
  readonly #users: CachedUsers;
  readonly #options: FenceOptions;
  #isRefreshing = false;
  #retry: TimerHandle | undefined;

  constructor(users: CachedUsers, options: FenceOptions) {
    this.#users = users;
    this.#options = options;
  }

  definition(): CollectionInfo | undefined {
    const users = this.#users;
    if (!users.isCollectionStale) return users.store.definition;
    if (!this.#isRefreshing) {
      this.#isRefreshing = true;
      // The next poll reports a failure.
      void users
        .refresh()
        .catch(() => undefined)
        .then(() => (this.#isRefreshing = false));
    }
    throw retryError('stale catalog', 'permissions have just changed; run the request again');
  }

  async confirm(range?: TokenRange): Promise<void> {
    const { store } = this.#options.database;
    if (this.#users.store.definition === undefined) return;
    if (range === undefined || !(await areDefinitionsCurrent(store, systemNamespace, range)))
      await store.syncCatalog();
    if (this.#users.isCollectionStale) await this.#users.refresh();
  }

  set(schema: TransactionSchema): Promise<void> {
    return this.#users.store.fence(schema);
  }

  async enforce(): Promise<void> {
    const { updateOtherNodes } = this.#options;
    const users = this.#users;
    if (users.store.definition === undefined) return;
    const unreachable = (await updateOtherNodes?.()) ?? [];
    try {
      if (unreachable.length > 0) await users.store.fence();
      await users.catchUp();
    } catch (error) {
      if (!isThemisError(error)) throw error;
      this.#retryLater();
      throw themisError('REVOCATION_INCOMPLETE', {
        message: `the change is committed, but a node that is cut off may still apply the old rights (${error.message}); repeat it when all nodes or all shards are available`,
        details: { unreachable: [...unreachable] },
        cause: error,
      });
    }
  }

  /** Like `enforce`, but never sets the fence. @throws REVOCATION_INCOMPLETE */
  async announce(): Promise<void> {
    const unreachable = (await this.#options.updateOtherNodes?.()) ?? [];
    if (unreachable.length > 0)
      throw themisError('REVOCATION_INCOMPLETE', {
        message:
          'the login has ended, but a node that is cut off may accept it until that node has caught up',
        details: { unreachable: [...unreachable] },
      });
  }

  #retryLater(): void {
    const { env, database } = this.#options;
    this.#retry ??= env.timers.after(retryMs, () => {
      this.#retry = undefined;
      if (database.closing.aborted) return;
      this.enforce()
        .catch((error: unknown) => {
          if (!isThemisError(error)) throw error;
        })
        .catch((bug: unknown) => env.reportBug?.(bug));
    });
  }
}
