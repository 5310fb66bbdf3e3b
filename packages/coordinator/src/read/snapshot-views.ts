import { andThen, hasCode } from '@themisdb/base';
import { catalogShardId } from '@themisdb/sharding';
import type {
  Timestamp,
  TransactionOptions,
  CatalogView,
  ShardSnapshot,
  ShardStore,
} from '@themisdb/storage';
import { rangeOfNamespace } from '@themisdb/catalog';
import { DistributedView, type DistributedViewDeps } from './distributed-view.ts';
import { catchUp } from './shard-reads.ts';
import { ShardStates } from './shard-states.ts';
import { ClusterSnapshot, highest, mapOfStates } from './snapshot-provider.ts';
import { takeSnapshot } from './replica-snapshot.ts';

/** Waits until this node's replica of shard 1 has applied a timestamp. */
type CatchUp = (timestamp: Timestamp) => Promise<void> | undefined;

/** Opens views whose read timestamp is fixed before their first read. The caller must release each view. */
export class SnapshotViews {
  readonly #deps: DistributedViewDeps;
  readonly #first: ShardStore;
  readonly #catchUp: CatchUp;

  constructor(deps: DistributedViewDeps, first: ShardStore, reach: CatchUp) {
    this.#deps = deps;
    this.#first = first;
    this.#catchUp = reach;
  }

  /** Returns a view of the fewest shards that can serve the transaction. */
  open(options: TransactionOptions): Promise<DistributedView> {
    const { asOf, sameAs, maxLagMs = 0 } = options;
    if ((asOf ?? sameAs) !== undefined || maxLagMs > 0) return this.#atLeaders(options);
    const { shards, snapshots } = this.#deps;
    const isDivided = snapshots.map.shards.length > 1;
    const catching = (shards.size === 1 || isDivided) && catchUp(this.#deps, options.scope);
    return Promise.resolve(
      andThen(catching, (isCaughtUp) => {
        if (!isCaughtUp) return this.#ofPresent(options);
        if (!isDivided) return this.#ofOnlyShard({ ...options, isCaughtUp });
        const view = new DistributedView(
          this.#deps,
          { ...options, isCaughtUp },
          this.#deps.catalog(),
        );
        if (view.tryPin()) return view;
        view.release();
        return this.#ofPresent(options);
      }),
    );
  }

  #ofPresent(options: TransactionOptions): Promise<DistributedView> {
    const isCopied =
      options.isLongLived === true &&
      [...this.#deps.shards.values()].some(
        ({ isLocal, isRemote }) => !isLocal && isRemote === false,
      );
    return isCopied ? this.#onOwnReplicas(options) : this.#atLeaders(options);
  }

  async #onOwnReplicas(options: TransactionOptions): Promise<DistributedView> {
    for (const shard of this.#deps.shards.values()) if (!shard.isLocal) shard.recordStates?.();
    // A snapshot that has begun earlier may be older than the recorded states.
    const view = await this.#atLeaders({ ...options, arrivedMs: undefined });
    try {
      await view.readOwnReplicas();
      return view;
    } catch (error) {
      view.release();
      throw error;
    }
  }

  #atLeaders(options: TransactionOptions): Promise<DistributedView> {
    const isOnFirst =
      this.#deps.shards.size === 1 && (options.asOf ?? options.sameAs) === undefined;
    return isOnFirst ? this.#ofOnlyShard(options) : this.#ofNamespace(options);
  }

  /** Returns a view of the only shard, which a follower may serve. */
  async #ofOnlyShard(options: TransactionOptions): Promise<DistributedView> {
    const view = new DistributedView(this.#deps, options, this.#deps.catalog());
    try {
      if (view.tryPin()) {
        // Without a catch-up, only a leader has been pinned.
        if (!view.isOnOnlyReplica && options.isCaughtUp !== true)
          await view.fixed!.at(catalogShardId).confirm();
        return view;
      }
      await view.pin();
      await view.validate();
      view.committedCatalog = await this.catalogAt(view.fixed!);
      return view;
    } catch (error) {
      view.release();
      throw error;
    }
  }

  /**
   * Returns a view for reading a namespace. A co-located namespace lives on one shard, so the view covers
   * only that shard, as it does with `ringRange`. Otherwise it is a snapshot of all shards.
   */
  async #ofNamespace(options: TransactionOptions): Promise<DistributedView> {
    const { namespace, asOf } = options;
    const catalog = this.#deps.catalog();
    if (namespace === undefined || asOf !== undefined) return this.ofAllShards(options);
    const range = rangeOfNamespace(catalog, namespace) ?? options.ringRange;
    if (range === undefined) return this.ofAllShards(options);
    const view = new DistributedView(this.#deps, options, catalog);
    // Have the shard verify all of the namespace's collection definitions up front. Otherwise a later read
    // could fail on finding that this node's catalog is out of date.
    for (const { id } of catalog.collections(namespace)) view.use(id);
    try {
      await view.pin([range]);
      await view.validate();
      return view;
    } catch (error) {
      view.release();
      if (!hasCode(error, 'WRITE_CONFLICT')) throw error;
      return this.ofAllShards(options);
    }
  }

  /** Returns a view of a new snapshot, with the catalog as of that snapshot. */
  async ofAllShards(options: TransactionOptions): Promise<DistributedView> {
    const { asOf = 0n, after = 0n, arrivedMs, maxLagMs = 0, sameAs } = options;
    const { snapshots } = this.#deps;
    const sinceMs = arrivedMs === undefined ? undefined : arrivedMs - maxLagMs;
    const snapshot = await (sameAs === undefined
      ? takeSnapshot(this.#deps, { atLeast: highest([asOf, after]), sinceMs }, options)
      : snapshots.reopen(sameAs));
    return await this.#viewOf(snapshot, options);
  }

  /** Returns a view of states that were pinned at one timestamp elsewhere. It takes over their release. */
  ofStates(
    states: ReadonlyMap<number, ShardSnapshot>,
    timestamp: Timestamp,
  ): Promise<DistributedView> {
    const all = new ShardStates(mapOfStates(this.#deps.snapshots.map, states, new Map()), states);
    return this.#viewOf(new ClusterSnapshot(all, timestamp, -Infinity).hold(), { readOnly: true });
  }

  async #viewOf(snapshot: ClusterSnapshot, options: TransactionOptions): Promise<DistributedView> {
    try {
      const view = new DistributedView(this.#deps, options, await this.catalogAt(snapshot));
      view.adopt(snapshot);
      return view;
    } catch (error) {
      snapshot.release();
      throw error;
    }
  }

  /**
   * Returns the catalog as of a snapshot. If shard 1 is unavailable, falls back to the local catalog.
   * That is safe, because each shard checks the versions of the definitions used.
   */
  async catalogAt(snapshot: ShardStates): Promise<CatalogView> {
    const state = snapshot.states.get(catalogShardId);
    if (state === undefined) return this.#deps.catalog();
    if (this.#first.lastCommit < state.timestamp) await this.#catchUp(state.timestamp);
    return this.#first.context.catalogs.at(state.index) ?? this.#deps.catalog();
  }
}
