import type { Env } from '@themisdb/base';
import type { CopyReport, CopyRequest, Shard, ShardStore } from '@themisdb/storage';
import type { TwoPhaseCommit } from '../commit/two-phase-commit.ts';
import type { SnapshotProvider } from '../read/snapshot-provider.ts';
import { InPlaceSplit, type SplitOptions } from './in-place-split.ts';
import { RangeMover, type MoveStep, type RangeMove } from './range-mover.ts';
import { recordOwners } from './record-owners.ts';
import type { ShardContext } from '@themisdb/storage/commit';
import { moveTables, type TableMove, type TableMovesDeps } from './table-moves.ts';

interface RangeMovesDeps extends TableMovesDeps {
  readonly env: Env;
  readonly shards: ReadonlyMap<number, Shard>;
  /** This node's replicas. */
  readonly replicas: ReadonlyMap<number, ShardStore>;
  readonly context: ShardContext;
  readonly snapshots: SnapshotProvider;
  readonly twoPhaseCommit: TwoPhaseCommit;
}

/** The operations of a `Coordinator` that change which shard owns a ring range. */
export class RangeMoves {
  readonly #deps: RangeMovesDeps;
  /** The shards whose log is known to record their ring ranges. */
  readonly #recordedOwners = new Set<number>();

  constructor(deps: RangeMovesDeps) {
    this.#deps = deps;
  }

  /**
   * Moves a ring range between two shards while it is served, and yields after each step. The caller may
   * stop or repeat the move at any time. Every node must know the target shard.
   *
   * @param stepBytes Returns the size that the next step should have, in bytes.
   */
  async *moveRange(
    move: RangeMove,
    { stepBytes }: { readonly stepBytes?: () => number } = {},
  ): AsyncGenerator<MoveStep, void> {
    const { env, shards, context, twoPhaseCommit, snapshots } = this.#deps;
    const mover = new RangeMover({ env, shards, context, twoPhaseCommit });
    for (;;) {
      const step = await mover.step(move, stepBytes?.());
      if (step === undefined) return await snapshots.refreshMap();
      yield step;
      await env.timers.sleep(0);
    }
  }

  /**
   * Like `moveRange`, but splits the shard in place if that is possible (see `InPlaceSplit`). The target must be a
   * new shard, and every node that holds it must also hold the source.
   */
  async *splitRange(
    move: RangeMove,
    { nodes, stepBytes, copyStepBytes = stepBytes }: SplitOptions,
  ): AsyncGenerator<MoveStep, void> {
    const { env, shards, snapshots } = this.#deps;
    const split = new InPlaceSplit({ env, shards, nodes }, move);
    if (yield* split.run(copyStepBytes)) await snapshots.refreshMap();
    else yield* this.moveRange(move, { stepBytes });
  }

  /** Gives tables another home while they are served, and yields after each step. This node must lead shard 1. */
  moveTables(
    wanted: readonly TableMove[],
    options: { readonly stepBytes?: () => number } = {},
  ): AsyncGenerator<MoveStep, void> {
    return moveTables(this.#deps, wanted, (move) => this.moveRange(move, options));
  }

  /** Performs this node's part of `splitRange`. */
  async copyForSplit(from: number, to: number, request: CopyRequest): Promise<CopyReport> {
    const [source, target] = [from, to].map((shard) => this.#deps.replicas.get(shard)?.context);
    if (source === undefined || target === undefined || source.pipeline.applied.index === 0)
      return { type: 'impossible', reason: 'a node with the target has no replica of the source' };
    return await source.splits.copyTo(target.splits, request);
  }

  /**
   * Makes every shard record its ring ranges in its log. Until then, the ranges are derived from the initial
   * number of shards, which is unknown to nodes that join later.
   */
  recordOwners(): Promise<void> {
    return recordOwners(this.#deps.shards, this.#deps.snapshots, this.#recordedOwners);
  }
}
