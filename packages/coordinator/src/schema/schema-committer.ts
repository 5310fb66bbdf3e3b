import { hasCode, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { emptyWriteSet, type Shard, type ShardWriteSet } from '@themisdb/storage';
import {
  encodeStep,
  entriesOfStep,
  type CatalogView,
  type SchemaStep,
  type ShardStore,
} from '@themisdb/storage/internal';
import { TwoPhaseCommit } from '../commit/two-phase-commit.ts';
import { staleHintOf } from '../read/distributed-view.ts';
import type { SnapshotProvider } from '../read/snapshot-provider.ts';

export interface SchemaCommitterDeps {
  readonly env: Pick<Env, 'log' | 'timers'>;
  readonly shards: ReadonlyMap<number, Shard>;
  /** This node's replica of shard 1. */
  readonly first: ShardStore;
  readonly snapshots: SnapshotProvider;
}

const attemptsMax = 100;
const retryMs = 20;

/**
 * Commits schema changes. It runs on the leader of shard 1, whose own replica is the primary shard, so a
 * deposed leader with an outdated catalog cannot commit one.
 *
 * The creation of a collection is committed only on shard 1. Other shards receive the definition with the
 * first write or range move. Co-locating a namespace is also committed only on shard 1, and reaches other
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

  /** The caller runs one change at a time. @throws NOT_LEADER, or NO_LEADER if a shard is unavailable. */
  async commit(step: SchemaStep): Promise<void> {
    const { env, shards, first, snapshots } = this.#deps;
    const base = first.context.views.current.catalog;
    const reachable = new Map<number, Shard>([...shards, [1, first.participant]]);
    const twoPhaseCommit = new TwoPhaseCommit({ env, shards: reachable });
    for (let attempt = 1; ; attempt++) {
      const writeSets = this.#writeSets(step, base);
      await this.#mustBeAvailable([...writeSets.keys()].filter((shard) => shard !== 1));
      first.context.pipeline.mustLead();
      if (first.catalog().version !== base.version)
        throw themisError('NOT_LEADER', {
          message: 'another leader has changed the catalog in the meantime; send the request again',
          details: { leader: null },
        });
      try {
        await twoPhaseCommit.commit(writeSets, 1);
        return;
      } catch (error) {
        if (!hasCode(error, 'WRITE_CONFLICT') || attempt === attemptsMax) throw error;
        await (staleHintOf(error) === 'map' ? snapshots.refreshMap() : env.timers.sleep(retryMs));
      }
    }
  }

  /**
   * Checks that the shards are available before any of them prepares. A prepared schema change locks its
   * collections, so it must not be left waiting for an unavailable shard.
   */
  async #mustBeAvailable(ids: readonly number[]): Promise<void> {
    const shards = ids.map((id) => this.#deps.shards.get(id)!);
    for (const { outage } of shards) if (outage !== undefined) throw outage;
    await Promise.all(shards.map((shard) => shard.latest()));
  }

  #writeSets(step: SchemaStep, base: CatalogView): ReadonlyMap<number, ShardWriteSet> {
    const { snapshots, first } = this.#deps;
    const changed = entriesOfStep(step).flatMap(({ info }) => base.entry(info.id)?.info ?? []);
    const schema = new Map(changed.map(({ id, schemaVersion }) => [id, schemaVersion]));
    const writeSet = {
      ...emptyWriteSet,
      schema,
      schemaStep: encodeStep(step),
      after: first.lastCommit,
    };
    if (step.type === 'colocated' || (step.type === 'collection' && changed.length === 0))
      return new Map([[1, writeSet]]);
    const { map } = snapshots;
    return new Map(
      [...new Set([1, ...map.shards])].map((shard) => [
        shard,
        { ...writeSet, ringRanges: map.rangesOf(shard) },
      ]),
    );
  }
}
