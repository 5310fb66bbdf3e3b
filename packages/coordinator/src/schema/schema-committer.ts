import { hasCode, retry, type Env, type RetryPolicy } from '@themisdb/base';
import { themisError, retryReasonOf } from '@themisdb/protocol';
import {
  emptyWriteSet,
  type Placement,
  type Shard,
  type ShardWriteSet,
  type CatalogView,
  type ShardStore,
} from '@themisdb/storage';
import {
  beingChanged,
  encodeStep,
  entriesOfStep,
  needlessGlobalIndex,
  onlineCopyOf,
  type SchemaStep,
} from '@themisdb/storage/catalog';
import { followsCatalog, schemaChanged } from '@themisdb/storage/participant';
import { catalogShardId } from '@themisdb/sharding';
import { TwoPhaseCommit } from '../commit/two-phase-commit.ts';
import { areLocksLost, firstShardToLock, isLockError, LockHolder } from '../locks/lock-holder.ts';
import type { SnapshotProvider } from '../read/snapshot-provider.ts';
import { ownersOfHomes } from './owners-of-homes.ts';

export interface SchemaCommitterDeps {
  readonly env: Env;
  readonly shards: ReadonlyMap<number, Shard>;
  /** This node's replica of shard 1. */
  readonly first: ShardStore;
  readonly snapshots: SnapshotProvider;
  placement(): Placement | undefined;
}

const attemptsMax = 100;
const retryMs = 20;
/** The longest wait for the open transactions that have locked rows of a table. They fail if it changes. */
const lockWaitMsMax = 3000;

/**
 * Commits schema changes. It runs on the leader of shard 1, whose own replica is the primary shard, so a
 * deposed leader with an outdated catalog cannot commit one.
 *
 * The creation of a collection is committed only on shard 1. Other shards receive the definition with the
 * first write or range move, except for the owners of its home. Co-locating a namespace is also committed only on shard 1, and reaches other
 * shards as part of the collection definitions. Every other schema change is a single transaction whose
 * write sets cover the whole ring.
 *
 * Invariant: a shard that owns ring tokens has either the current definition of a collection or no
 * definition at all. In the latter case, the collection is at version 1 and is empty on that shard.
 */
export class SchemaCommitter {
  readonly #deps: SchemaCommitterDeps;

  constructor(deps: SchemaCommitterDeps) {
    this.#deps = deps;
  }

  /** @throws INVALID_FIELD if a new index contradicts a placement policy, or INVALID_INDEX if it cannot be global. */
  mustAdmit(step: SchemaStep, base: CatalogView): void {
    for (const { info, isDropped } of entriesOfStep(step)) {
      const known = base.entry(info.id)?.info.indexes ?? [];
      const indexes = info.indexes.filter(({ id }) => known.every((index) => index.id !== id));
      if (isDropped || indexes.length === 0) continue;
      this.#deps.placement()?.mustAdmitIndexes({ ...info, indexes });
      // The definition of a collection that was co-located after its creation does not say so.
      if (indexes.some(({ global }) => global === true) && base.isColocated(info.namespace))
        throw needlessGlobalIndex(info.namespace);
    }
  }

  /** The caller runs one change at a time. @throws NOT_LEADER, or NO_LEADER if a shard is unavailable. */
  async commit(step: SchemaStep): Promise<void> {
    const { env, shards, first } = this.#deps;
    const base = first.context.views.current.catalog;
    this.mustAdmit(step, base);
    for (const { info } of step.type === 'collection' ? entriesOfStep(step) : [])
      if (onlineCopyOf(base, info.id) !== undefined) throw beingChanged(info);
    const reachable = new Map<number, Shard>([...shards, [1, first.participant]]);
    const holder = new LockHolder({ env, shards: reachable }, { isRestartable: true });
    try {
      await this.#awaitWriters(holder, step, base);
      await this.#commit(step, reachable, undefined, () => {
        first.context.pipeline.mustLead();
        // Transactions commit their schema changes from any node. Only those that concern this one matter.
        const now = first.context.views.current.catalog;
        if (now.named !== base.named || !followsCatalog(now, step))
          throw themisError('NOT_LEADER', {
            message:
              'another leader has changed the catalog in the meantime; send the request again',
            details: { leader: null },
          });
      });
    } finally {
      holder.close();
    }
  }

  /** Commits a step of a `SchemaTransaction`, from any node. `grant` identifies its locks on shard 1. */
  stage(step: SchemaStep, grant: number): Promise<void> {
    const { shards, first } = this.#deps;
    return this.#commit(step, shards, grant, () => {
      if (!followsCatalog(first.context.views.current.catalog, step)) throw schemaChanged();
    });
  }

  /** @param mustBeCurrent Throws if the step can no longer be committed. */
  async #commit(
    step: SchemaStep,
    shards: ReadonlyMap<number, Shard>,
    grant: number | undefined,
    mustBeCurrent: () => void,
  ): Promise<void> {
    const { env, first, snapshots } = this.#deps;
    const twoPhaseCommit = new TwoPhaseCommit({ env, shards });
    let isSent = false;
    const policy: RetryPolicy = {
      attemptsMax,
      isTransient: (error) => isSent && hasCode(error, 'WRITE_CONFLICT') && !areLocksLost(error),
      pause: (error) =>
        retryReasonOf(error) === 'stale map' ? snapshots.refreshMap() : env.timers.sleep(retryMs),
    };
    await retry(policy, async () => {
      isSent = false;
      const writeSets = this.#writeSets(step, first.context.views.current.catalog);
      if (grant !== undefined)
        writeSets.set(catalogShardId, {
          ...writeSets.get(catalogShardId)!,
          locking: { isPessimistic: false, grant },
        });
      await this.mustBeAvailable(writeSets.keys());
      mustBeCurrent();
      isSent = true;
      await twoPhaseCommit.commit(writeSets, 1);
    });
  }

  /** Lets open pessimistic transactions finish, because their clients do not expect to have to retry. */
  async #awaitWriters(holder: LockHolder, step: SchemaStep, base: CatalogView): Promise<void> {
    const { env, shards, snapshots } = this.#deps;
    const writable = entriesOfStep(step).filter(({ info }) => {
      const known = base.byId(info.id);
      return known !== undefined && known.state === undefined;
    });
    const isAnyDown = [...shards.values()].some(({ outage }) => outage !== undefined);
    if (isAnyDown) return;
    const endMs = env.clock.monotonicMs() + lockWaitMsMax;
    try {
      for (const { info } of writable) {
        const how = { timeoutMs: endMs - env.clock.monotonicMs() };
        const first = firstShardToLock(snapshots.map, base.byId(info.id));
        await holder.lockTable(info.id, 'barrier', how, first);
      }
    } catch (error) {
      const isOver = isLockError(error, '55P03') || isLockError(error, '40P01');
      if (!isOver && !areLocksLost(error)) throw error;
    }
  }

  /**
   * Checks that the shards are available before any of them locks or prepares. A schema change excludes the writers of its
   * collections, so it must not be left waiting for an unavailable shard.
   */
  async mustBeAvailable(ids: Iterable<number>): Promise<void> {
    const shards = [...ids].filter((id) => id !== 1).map((id) => this.#deps.shards.get(id)!);
    for (const { outage } of shards) if (outage !== undefined) throw outage;
    await Promise.all(shards.map((shard) => shard.latest()));
  }

  #writeSets(step: SchemaStep, base: CatalogView): Map<number, ShardWriteSet> {
    const { snapshots, first } = this.#deps;
    const changed = entriesOfStep(step).flatMap(({ info }) => base.entry(info.id)?.info ?? []);
    const schema = new Map(changed.map(({ id, schemaVersion }) => [id, schemaVersion]));
    const writeSet = {
      ...emptyWriteSet,
      schema,
      schemaStep: encodeStep(step),
      after: first.lastCommit,
    };
    const { map } = snapshots;
    const isLocal =
      step.type === 'colocated' || (step.type === 'collection' && changed.length === 0);
    const owners = isLocal ? ownersOfHomes(map, step) : map.shards;
    if (owners.length === 0) return new Map([[1, writeSet]]);
    return new Map(
      [...new Set([1, ...owners])].map((shard) => [
        shard,
        { ...writeSet, ringRanges: map.rangesOf(shard) },
      ]),
    );
  }
}
