import { hasCode } from '@themisdb/base';
import {
  allDependentsOf,
  shownNameOf,
  type CollectionInfo,
  type TrailingCopy,
} from '@themisdb/catalog';
import { retryError, themisError } from '@themisdb/protocol';
import type { CatalogView } from '@themisdb/storage';
import { WaitLimit } from '../../locks/lock-holder.ts';
import type { TransactionDeps } from '../deps.ts';
import type { SchemaHost } from './schema-host.ts';

/** A copy that trails by fewer writes is caught up while the writers wait. */
const trailingMax = 100;
/** Writers that keep ahead for so many rounds are stopped anyway. */
const roundsBehindMax = 3;
/** Writers queue behind a request for a table lock, so the first requests give up soon. Later ones wait long enough to show a deadlock. */
const patienceMs = { min: 250, max: 2000, attemptsPerDoubling: 4 };
/** The writers get this many times as long as they have waited. */
const pauseFactor = 4;

/**
 * The rewrites of a statement that let writers continue. They change the private catalog like any other, but their locks are postponed.
 *
 * 1. Each table is copied from a snapshot into a hidden collection.
 * 2. The copies follow the change log until they trail by few writes.
 * 3. All changed tables are locked. If an open transaction is in the way, the locks are released, and step 2 is repeated.
 * 4. The definitions are checked, and the tables are marked as `locked`, which ends their optimistic writers too.
 * 5. The copies catch up for the last time. From here on, the statement is one that has held its locks all along.
 *
 * Until step 3 nothing excludes other schema changes. Most wait for the copy of their own accord, and the others fail step 4.
 */
export class OnlineRewrites {
  /** See `TransactionSchema.online`. */
  readonly isJoint: boolean;
  /** See `TransactionSchema.afterSwitch`. */
  readonly checks: (() => Promise<void>)[] = [];
  readonly #deps: TransactionDeps;
  readonly #host: SchemaHost;
  /** The committed catalog at the start of the statement. */
  readonly #seen: CatalogView;
  /** The tables to lock, as the statement has found them, by id. */
  readonly #tables = new Map<number, CollectionInfo>();
  /** The ids of those that step 4 marks. */
  readonly #marked = new Set<number>();
  readonly #copies = new Map<CollectionInfo, TrailingCopy>();
  #hasSwitched = false;

  constructor(deps: TransactionDeps, host: SchemaHost, isJoint: boolean) {
    this.isJoint = isJoint;
    this.#deps = deps;
    this.#host = host;
    this.#seen = host.state.reads.view.committedCatalog;
  }

  get hasSwitched(): boolean {
    return this.#hasSwitched;
  }

  /** Whether locks have been postponed, and are yet to be taken. */
  get isPending(): boolean {
    return this.#tables.size > 0 && !this.#hasSwitched;
  }

  postponeLock(table: CollectionInfo): void {
    this.#tables.set(table.id, table);
  }

  postponeMark(id: number): void {
    this.#marked.add(id);
  }

  follow(target: CollectionInfo, copy: TrailingCopy): void {
    this.#copies.set(target, copy);
  }

  /** Takes steps 2 to 5. @param mark Commits the state `locked`. */
  async switchOver(mark: (tables: readonly CollectionInfo[]) => Promise<void>): Promise<void> {
    await this.#lockAll();
    this.#hasSwitched = true;
    await this.#deps.syncCatalog();
    for (const table of this.#tables.values()) this.#mustBeUnchanged(table);
    const marked = [...this.#tables.values()].filter(({ id }) => this.#marked.has(id));
    if (marked.length > 0) await mark(marked);
    for (const copy of this.#copies.values()) await copy.finish();
  }

  /** Returns the error for a copy whose job has been cancelled. Recovery removes a copy only then, or once its locks are lost. */
  async cancellation(): Promise<Error | undefined> {
    try {
      await this.#deps.syncCatalog();
      const catalog = this.#deps.catalog();
      const gone = [...this.#copies.keys()].find(({ id }) => catalog.byId(id) === undefined);
      if (gone === undefined) return undefined;
      await this.#host.confirmLocks();
      return themisError('QUERY_KILLED', {
        message: `the job that was rewriting "${shownNameOf(gone)}" has been cancelled`,
      });
    } catch (error) {
      if (hasCode(error, 'WRITE_CONFLICT', 'NO_LEADER')) return undefined;
      throw error;
    }
  }

  close(): void {
    for (const copy of this.#copies.values()) copy.close();
  }

  async #catchUp(): Promise<void> {
    for (let [least, behind] = [Infinity, 0]; behind < roundsBehindMax;) {
      let writes = 0;
      for (const copy of this.#copies.values()) writes += await copy.catchUp();
      if (writes <= trailingMax) return;
      if (writes < least) least = writes;
      else behind++;
    }
  }

  /** The table that was in the way comes first next time, which finds the order in which the application writes them. */
  async #lockAll(): Promise<void> {
    const { min, max, attemptsPerDoubling } = patienceMs;
    const { env } = this.#deps;
    const { signal, timeoutMs = Infinity } = this.#host.wait();
    let ids = [...this.#tables.keys()];
    for (let attempt = 0, leftMs = timeoutMs; ; attempt++) {
      await this.#catchUp();
      const waitMs = Math.min(max, min * 2 ** Math.floor(attempt / attemptsPerDoubling));
      const refusal = await this.#host.tryLockTables(ids, Math.min(waitMs, leftMs));
      if (refusal === undefined) return;
      leftMs -= (1 + pauseFactor) * waitMs;
      if (leftMs <= 0) throw refusal.error;
      ids = [refusal.id, ...ids.filter((id) => id !== refusal.id)];
      const limit = new WaitLimit(env, signal);
      await limit.race(env.timers.sleep(pauseFactor * waitMs)).finally(() => limit.end());
    }
  }

  /** A new view or function can depend on a table without changing its version. */
  #mustBeUnchanged(table: CollectionInfo): void {
    const now = this.#deps.catalog();
    const dependents = allDependentsOf([table], now).map(({ id }) => id);
    const versionIn = (catalog: CatalogView, id: number): number | undefined =>
      catalog.byId(id)?.schemaVersion;
    if (
      versionIn(now, table.id) !== table.schemaVersion ||
      dependents.some((id) => versionIn(now, id) !== versionIn(this.#seen, id))
    )
      throw retryError(
        'locks lost',
        `"${shownNameOf(table)}" was changed while it was being rewritten; run the statement again`,
      );
  }
}
