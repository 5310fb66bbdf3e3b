/**
 * Divides tables, or gathers them in a home, with ordinary range moves. Their keys do not change, so their URNs, history and
 * changes stay as they are. A table changes its home by a schema step that moves no data, which the shards accept only if
 * they own the same rows before and after. Where that does not hold, it goes through `transitHome`:
 *
 * 1. The ranges of the transit, which are empty, go to the shards that have the table's rows.
 * 2. The table enters the transit.
 * 3. Those ranges move, with the rows, to the shards that the new home gives them to.
 * 4. The table takes its new home.
 * 5. The empty ranges return to the owners of their neighbours.
 *
 * Each step is derived from the catalog and the shard map. A table is correct and complete in every state, so an
 * interrupted move can be resumed, or reversed by asking for the former home.
 */
import { hasCode, type Env } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import {
  giveSameRows,
  overlapOf,
  rangesOfHome,
  ringRangesOf,
  rowTokensIn,
  tokensPerBlock,
  tokensPerValue,
  transitHome,
  valueBoundary,
  type Home,
  type ShardMap,
  type TokenRange,
} from '@themisdb/sharding';
import type { CatalogView } from '@themisdb/storage';
import type { SnapshotProvider } from '../read/snapshot-provider.ts';
import type { MoveStep, RangeMove } from './range-mover.ts';

/** A table and the home that it should have. */
export interface TableMove {
  /** The id of the table's first collection, which outlasts a truncation or a rewrite. */
  readonly table: number;
  readonly home: Home;
}

export interface TableMovesDeps {
  readonly env: Pick<Env, 'timers'>;
  readonly snapshots: Pick<SnapshotProvider, 'map' | 'refreshMap'>;
  catalog(): CatalogView;
  setHome(tables: readonly CollectionInfo[], home: Home): Promise<void>;
}

const busyMs = 200;
const idle: MoveStep = { range: { start: 0n, end: 0n }, entities: 0, bytes: 0 };

export function moveOfTable({ id, originId = id }: CollectionInfo, home: Home): TableMove {
  return { table: originId, home };
}

/** Whether a table can change its home without any data moving. */
export function isInPlace(map: ShardMap, from: Home, to: Home): boolean {
  return map.shards.every((shard) => giveSameRows(from, to, map.rangesOf(shard)));
}

/** Yields after each step, also after one that has moved nothing. */
export async function* moveTables(
  deps: TableMovesDeps,
  wanted: readonly TableMove[],
  moveRange: (move: RangeMove) => AsyncIterable<MoveStep>,
): AsyncGenerator<MoveStep, void> {
  const homes = new Map(wanted.map(({ table, home }) => [table, home]));
  const goalOf = ({ id, originId = id }: CollectionInfo): Home => homes.get(originId);
  for (;;) {
    await deps.snapshots.refreshMap();
    const { map } = deps.snapshots;
    const catalog = deps.catalog();
    // A table stays where it is if it has got a shard key, or its namespace has been co-located, before it could leave.
    const pending = catalog
      .all()
      .filter((each) => homes.has(each.originId ?? each.id) && each.home !== goalOf(each))
      .filter(
        ({ namespace, shardKey }) => shardKey === undefined && !catalog.isColocated(namespace),
      );
    const first = pending.find(({ home }) => home === transitHome) ?? pending[0];
    if (first === undefined) {
      for (const move of movesToReturnTransit(map)) yield* moveRange(move);
      return;
    }
    const [from, to] = [first.home, goalOf(first)];
    const isLast = from === transitHome || isInPlace(map, from, to);
    const moves = isInPlace(map, from, to) ? [] : movesToMirror(map, isLast ? to : from);
    for (const move of moves) yield* moveRange(move);
    if (moves.length > 0) continue;
    const group = pending.filter((each) => each.home === from && goalOf(each) === to);
    try {
      await deps.setHome(group, isLast ? to : transitHome);
    } catch (error) {
      // A table is being changed, or a range has moved meanwhile.
      if (!hasCode(error, 'WRITE_CONFLICT', 'MOVE_REFUSED', 'COLLECTION_NOT_FOUND')) throw error;
      await deps.env.timers.sleep(busyMs);
    }
    yield idle;
  }
}

function movesTo(map: ShardMap, to: number, wanted: TokenRange): RangeMove[] {
  return map.ranges.flatMap(({ shard: from, ...owned }) => {
    const range = from === to ? undefined : overlapOf(owned, wanted);
    return range === undefined ? [] : { from, to, range };
  });
}

/** Returns moves after which the transit gives each shard the same rows as `home`, or the first of those moves. */
function movesToMirror(map: ShardMap, home: Home): RangeMove[] {
  // The transit cannot divide a block, as an interrupted move may have done.
  const torn = map.ranges.find(
    ({ end }) => home === undefined && end % tokensPerBlock > tokensPerValue,
  );
  if (torn !== undefined)
    return movesTo(map, torn.shard, {
      start: torn.end,
      end: valueBoundary(torn.end) + tokensPerBlock,
    });
  return map.shards.flatMap((shard) =>
    rowTokensIn(home, map.rangesOf(shard))
      .flatMap((tokens) => ringRangesOf(transitHome, tokens))
      .flatMap((range) => movesTo(map, shard, range)),
  );
}

function movesToReturnTransit(map: ShardMap): RangeMove[] {
  return rangesOfHome(transitHome).flatMap((range) => movesTo(map, map.shardOf(range.end), range));
}
