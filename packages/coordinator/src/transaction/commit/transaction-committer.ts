import { wholeRing, type Placement, type Timestamp, type ShardStore } from '@themisdb/storage';
import { sinceWithoutReads } from '@themisdb/storage/participant';
import { virtualShard } from '@themisdb/storage/format';
import { rangesOfHome, wholeHome } from '@themisdb/sharding';
import { type TransactionState } from '../state.ts';
import type { DistributedView } from '../../read/distributed-view.ts';
import { highest, type SnapshotProvider } from '../../read/snapshot-provider.ts';
import { splitByShard, type CommitExtras } from './split.ts';
import type { TwoPhaseCommit } from '../../commit/two-phase-commit.ts';

export interface TransactionCommitterDeps {
  /** Notes the version of a commit. */
  observe(timestamp: Timestamp): void;
  /** This node's replica of shard 1. */
  readonly first: ShardStore;
  readonly snapshots: Pick<SnapshotProvider, 'map'>;
  readonly twoPhaseCommit: TwoPhaseCommit;
  placement(): Placement | undefined;
}

export interface Committed {
  readonly version: Timestamp;
  /** The shard of a one-phase commit. */
  readonly onlyShard: number | undefined;
}

/** Commits the buffered writes of a transaction by the cheapest protocol that covers its shards. */
export class TransactionCommitter {
  readonly #deps: TransactionCommitterDeps;
  /**
   * For each shard, the collections whose definition it is known to have. Entries never become stale,
   * because shards do not discard definitions.
   */
  readonly #defined = new Map<number, Set<number>>();
  #floor: Timestamp = 0n;

  constructor(deps: TransactionCommitterDeps) {
    this.#deps = deps;
  }

  /** See `Store.commitAfter`. */
  commitAfter(timestamp: Timestamp): void {
    if (timestamp > this.#floor) this.#floor = timestamp;
  }

  /** Sends the writes to the shards once. Throws the same errors as `TwoPhaseCommit.commit`. */
  async commit(state: TransactionState, extras?: CommitExtras): Promise<Committed> {
    const { view } = state.reads;
    state.reads.commitAfter(this.#floor);
    const isInPlace =
      extras?.publication === undefined && !state.hasLayers && this.#isInPlace(view, state);
    const committed = isInPlace
      ? { version: await this.#inPlace(view, state, extras), onlyShard: virtualShard }
      : await this.#byShard(view, state, extras);
    this.#deps.observe(committed.version);
    return committed;
  }

  /**
   * Whether the transaction can commit directly to the local replica of shard 1, without being split by
   * shard. This requires that shard 1 owns all that it has used, and that this node is its leader.
   */
  #isInPlace(view: DistributedView, state: TransactionState): boolean {
    if (view.isPartial && !writesOnlyWholeTables(view, state)) return false;
    if (view.isSole) return this.#deps.first.participant.isLocal;
    const { fixed, reads, absent } = view;
    if (absent !== undefined) return false;
    const { shards } = (fixed ?? this.#deps.snapshots).map;
    const isOnFirst = shards.length === 1 && shards[0] === virtualShard;
    return (
      isOnFirst && (fixed !== undefined || reads.size === 0) && this.#deps.first.participant.isLocal
    );
  }

  #inPlace(
    view: DistributedView,
    state: TransactionState,
    extras: CommitExtras | undefined,
  ): Promise<Timestamp> {
    const writeBuffer = state.writes.buffer;
    writeBuffer.records.forEach(({ parts }) => view.use(parts.collection.id));
    writeBuffer.entries.forEach(({ index }) => view.use(index.collectionId));
    // At READ COMMITTED, each write was computed from the newest version under a lock.
    const isLocked = extras?.isPessimistic === true && state.options.isolation === 'read committed';
    const seen = { index: isLocked ? sinceWithoutReads : view.since(virtualShard) };
    const locking = extras && {
      isPessimistic: extras.isPessimistic,
      grant: extras.grants.get(virtualShard),
      advisoryGrant: extras.advisoryGrant,
    };
    return this.#deps.first.participant.commitInPlace(state.effects(seen, locking), {
      schema: view.schema,
      after: state.reads.after,
      ringRanges: view.isPartial ? rangesOfHome(wholeHome) : wholeRing,
    });
  }

  async #byShard(
    view: DistributedView,
    state: TransactionState,
    extras: CommitExtras | undefined,
  ): Promise<Committed> {
    const { first, snapshots, twoPhaseCommit } = this.#deps;
    // The commit must be ordered after the creation of every collection that it uses. Collections are created
    // on shard 1, so include that shard's last commit.
    const after = highest([
      view.timestamp,
      view.beside?.timestamp ?? 0n,
      state.reads.after,
      first.lastCommit,
    ]);
    const hasDefinition = (shard: number, id: number): boolean =>
      this.#defined.get(shard)?.has(id) === true;
    const writeSets = splitByShard(view, state, {
      after,
      map: (view.isPartial ? undefined : view.fixed?.map) ?? snapshots.map,
      extras,
      hasDefinition,
      placement: this.#deps.placement(),
    });
    if (writeSets.size === 0) {
      // The transaction removed everything that it had inserted.
      await view.validate();
      return { version: view.timestamp, onlyShard: undefined };
    }
    const version = await twoPhaseCommit.commit(writeSets, extras?.publication && 1);
    for (const [shard, { definitions }] of writeSets) {
      if (definitions.length === 0) continue;
      const known = this.#defined.get(shard) ?? new Set<number>();
      for (const id of view.schema.keys()) known.add(id);
      this.#defined.set(shard, known);
    }
    return { version, onlyShard: writeSets.size === 1 ? [...writeSets.keys()][0] : undefined };
  }
}

function writesOnlyWholeTables(view: DistributedView, { writes }: TransactionState): boolean {
  const { buffer, idempotencyRecords, points } = writes;
  if ((view.beside ?? points) !== undefined || idempotencyRecords.size > 0) return false;
  let isWhole = true;
  buffer.records.forEach(({ parts }) => (isWhole &&= parts.collection.home === wholeHome));
  return isWhole;
}
