import { hasCode, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Shard } from '@themisdb/storage';
import {
  catalogNumber,
  claimOf,
  emptyWriteSet,
  encodeStep,
  type CatalogView,
  type SchemaStep,
  type ShardStore,
  type ShardWriteSet,
} from '@themisdb/storage/internal';
import { TwoPhaseCommit } from '../commit/two-phase-commit.ts';
import type { DistributedSnapshot } from '../read/engine.ts';

export interface CatalogCopiesDeps {
  readonly env: Pick<Env, 'log' | 'timers'>;
  readonly shards: ReadonlyMap<number, Shard>;
  /** This node's replica of shard 1. */
  readonly first: ShardStore;
  /** Reads all shards at a new moment. */
  readonly look: () => Promise<DistributedSnapshot>;
}

const attemptsMax = 100;
const retryMs = 20;

/**
 * Keeps the catalogue the same on every shard that is in use. The leader of shard 1 does it, and its own replica
 * decides each of these transactions: a deposed leader, whose catalogue may be outdated, cannot commit one.
 *
 * A shard that was added later is not in use until `takeIntoUse`, because not every node may know it yet.
 */
export class CatalogCopies {
  readonly #deps: CatalogCopiesDeps;

  constructor(parts: CatalogCopiesDeps) {
    this.#deps = parts;
  }

  /** Commits a step on all shards as one transaction. The caller holds the lock of the catalogue. NOT_LEADER. */
  async commitStep(step: SchemaStep): Promise<void> {
    const catalog = this.#catalog;
    const { states, map } = await this.#deps.look();
    const parts = new Map<number, ShardWriteSet>();
    const part = writeSetOfStep(step);
    for (const [shard, state] of states) {
      const isEmpty = !map.shards.includes(shard);
      if (isEmpty && state.owned === undefined) continue;
      // An earlier leader may have been interrupted while it copied.
      if (isEmpty && state.catalog !== catalogNumber(catalog)) await this.#copy(shard, catalog);
      parts.set(shard, part);
    }
    await this.#commit(parts, catalog);
  }

  /** Gives a new shard the catalogue; no effect on one that has it. Every node must know the shard. NOT_LEADER. */
  async takeIntoUse(shard: number): Promise<void> {
    const { states, map } = await this.#deps.look();
    if (map.shards.includes(shard)) return;
    const catalog = this.#catalog;
    const state = states.get(shard)!;
    if (state.owned === undefined) await this.#commit(new Map([[shard, claimOf([])]]), catalog);
    if (state.catalog !== catalogNumber(catalog)) await this.#copy(shard, catalog);
  }

  get #catalog(): CatalogView {
    return this.#deps.first.context.views.current.catalog;
  }

  async #copy(shard: number, catalog: CatalogView): Promise<void> {
    const { entries, named } = catalog.content;
    const steps: SchemaStep[] = [
      ...[...entries].map((entry) => ({ type: 'collection', entry }) as const),
      { type: 'graphs', graphs: named.graphs },
      { type: 'analyzers', analyzers: named.analyzers },
    ];
    for (const step of steps) await this.#commit(new Map([[shard, writeSetOfStep(step)]]), catalog);
  }

  /** Waits for transactions that use what the parts change. `base` is the catalogue they were made from. */
  async #commit(parts: ReadonlyMap<number, ShardWriteSet>, base: CatalogView): Promise<void> {
    const { env, shards, first } = this.#deps;
    const twoPhaseCommit = new TwoPhaseCommit({
      env,
      shards: new Map<number, Shard>([...shards, [1, first.participant]]),
    });
    for (let attempt = 1; ; attempt++) {
      if (catalogNumber(this.#catalog) !== catalogNumber(base))
        throw themisError('NOT_LEADER', {
          message: 'another leader has changed the catalogue meanwhile; send the request again',
          details: { leader: null },
        });
      try {
        await twoPhaseCommit.commit(new Map([[1, emptyWriteSet], ...parts]), 1);
        return;
      } catch (error) {
        if (!hasCode(error, 'WRITE_CONFLICT') || attempt === attemptsMax) throw error;
        await env.timers.sleep(retryMs);
      }
    }
  }
}

function writeSetOfStep(step: SchemaStep): ShardWriteSet {
  return { ...emptyWriteSet, schema: encodeStep(step) };
}
