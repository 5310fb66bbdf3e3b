import { failShared } from '@themisdb/base/shared-state';
import type { Timers, TimerHandle } from '@themisdb/base';
import {
  watchKeepAliveMs,
  type Shard,
  type Transaction,
  type Watch,
  type Watches,
  type ShardStore,
} from '@themisdb/storage';
import {
  type Catalog,
  type CatalogReads,
  isTemporary,
  byOid,
  isDeepEqual,
} from '@themisdb/catalog';
import type { StoreTransaction } from '../transaction/transaction.ts';
import { ShardWatcher } from './shard-watcher.ts';
import { registrationsOf } from './watched-reads.ts';

interface Entry {
  readonly namespace: string;
  readonly reads: CatalogReads;
  readonly watchers: readonly ShardWatcher[];
  readonly onChange: () => void;
}

/** Implements `Watches` with one `ShardWatcher` for each shard, and this node's copy of the catalog. */
export class DistributedWatches implements Watches {
  readonly #timers: Timers;
  readonly #shards: ReadonlyMap<number, Shard>;
  readonly #catalogReplica: ShardStore;
  readonly #watchers = new Map<number, ShardWatcher>();
  readonly #entries = new Map<number, Entry>();
  /** The catalog for which all entries are valid. Undefined until the first one is added. */
  #catalog: Catalog | undefined;
  #keepAlive: TimerHandle | undefined;
  #lastId = 0;

  constructor(timers: Timers, shards: ReadonlyMap<number, Shard>, catalogReplica: ShardStore) {
    this.#timers = timers;
    this.#shards = shards;
    this.#catalogReplica = catalogReplica;
  }

  add(
    transaction: Transaction,
    namespace: string,
    onChange: () => void,
  ): ReturnType<Watches['add']> {
    if (this.#catalog === undefined)
      this.#catalogReplica.context.pipeline.onApplied(this.#followCatalog);
    this.#followCatalog();
    const id = ++this.#lastId;
    const state = (transaction as StoreTransaction).transactionState;
    const parts = [...registrationsOf(state, id, this.#shards.keys())];
    const watchers = parts.map(([shard]) => this.#watcherOf(shard));
    const reads = transaction.catalog.reads!;
    this.#entries.set(id, { namespace, reads, watchers, onChange });
    const registered = Promise.all(parts.map(([, part], i) => watchers[i]!.add(part)));
    if (
      changesAccess(transaction.catalog, this.#catalog!).has(namespace) ||
      !reads.holdFor(this.#catalog!)
    )
      this.#invalidate(id);
    this.#keepAlive ??= this.#timers.after(watchKeepAliveMs, this.#pollAll);
    const watch: Watch = { cancel: this.#remove.bind(this, id) };
    return { watch, registered };
  }

  close(): void {
    this.#keepAlive?.cancel();
    for (const watcher of this.#watchers.values()) watcher.close();
  }

  #watcherOf(shard: number): ShardWatcher {
    let watcher = this.#watchers.get(shard);
    if (watcher === undefined || watcher.isLost)
      this.#watchers.set(
        shard,
        (watcher = new ShardWatcher(this.#shards.get(shard)!, this.#invalidate)),
      );
    return watcher;
  }

  /** Polls that start together share one message to each node. */
  readonly #pollAll = (): void => {
    // A Raft snapshot replaces the catalog without an applied command.
    this.#followCatalog();
    for (const [shard, watcher] of this.#watchers) {
      if (watcher.isIdle) watcher.close();
      if (watcher.isLost) this.#watchers.delete(shard);
      else watcher.poll().catch(failShared);
    }
    const isInUse = this.#watchers.size + this.#entries.size > 0;
    this.#keepAlive = isInUse ? this.#timers.after(watchKeepAliveMs, this.#pollAll) : undefined;
  };

  readonly #followCatalog = (): void => {
    const before = this.#catalog;
    const after = (this.#catalog = this.#catalogReplica.catalog());
    if (before === after || before === undefined) return;
    if (this.#entries.size === 0) return;
    const changed = changesAccess(before, after);
    for (const [id, { namespace, reads }] of this.#entries)
      if (changed.has(namespace) || !reads.holdFor(after)) this.#invalidate(id);
  };

  readonly #invalidate = (id: number): void => {
    const entry = this.#entries.get(id);
    this.#remove(id);
    entry?.onChange();
  };

  #remove(id: number): void {
    for (const watcher of this.#entries.get(id)?.watchers ?? []) watcher.remove(id);
    this.#entries.delete(id);
  }
}

/** The namespaces in which a role may have lost a privilege. Privileges follow the newest catalog, which records no reads. */
function changesAccess(earlier: Catalog, later: Catalog): Set<string> {
  const namespaces = new Set<string>();
  for (const { before, after } of later.changesSince(earlier)) {
    const { namespace, name, oid, sql } = (before ?? after)!;
    if (isTemporary(name) || (before === undefined && sql?.kind !== 'schema')) continue;
    const successor = after ?? later.lookup(namespace, byOid, oid)[0];
    if (!isDeepEqual(before?.access, successor?.access)) namespaces.add(namespace);
  }
  return namespaces;
}
