import { throwIfAborted } from '@themisdb/base';
import {
  byHome,
  holdsData,
  homeForWholeTable,
  liesWithNamespace,
  mustHaveNoGlobalIndex,
  shownNameOf,
  type CollectionInfo,
} from '@themisdb/catalog';
import { systemNamespace, themisError } from '@themisdb/protocol';
import { wholeHome, homeOfNamespace, type Home, type ShardMap } from '@themisdb/sharding';
import type { CatalogView, TableMoveOptions } from '@themisdb/storage';
import type { RangeMoves } from './range-moves.ts';
import { isInPlace, moveOfTable, type TableMove, type TableMovesDeps } from './table-moves.ts';

/** Moves tables to a home, and resolves when they have arrived. */
export type TableMover = (
  tables: readonly CollectionInfo[],
  home: Home,
  how: TableMoveOptions,
) => Promise<void>;

interface TablePlacerDeps extends Pick<TableMovesDeps, 'snapshots' | 'setHome'> {
  readonly moves: RangeMoves;
  readonly wholeBytesMax: number;
  catalog(): CatalogView;
  /** Estimates the size of a collection on all shards. */
  bytesOf(collection: CollectionInfo): Promise<number>;
}

/** Checks and carries out the requests to divide tables, to make them whole, and to co-locate a namespace. */
export class TablePlacer {
  /** In a cluster, the manager replaces this by a job, which survives a failover and gives way to other work. */
  mover: TableMover = (tables, home, how) => this.#moveHere(tables, home, how);
  readonly #deps: TablePlacerDeps;
  #isMoving = false;

  constructor(deps: TablePlacerDeps) {
    this.#deps = deps;
  }

  /** See `Store.setWhole`. */
  async setWhole(table: CollectionInfo, isWhole: boolean, how: TableMoveOptions): Promise<void> {
    const catalog = this.#deps.catalog();
    const tables = withPartitions(catalog, catalog.find(table.namespace, table.name));
    if (catalog.isColocated(table.namespace)) {
      if (isWhole) return;
      throw refused(
        `namespace "${table.namespace}" is co-located, so its tables cannot be divided`,
      );
    }
    if (isWhole) mustHaveNoShardKey(tables, 'whole');
    const home = isWhole ? homeForWholeTable(catalog, table.namespace) : undefined;
    const moving = tables.filter((each) => each.home !== home);
    if (home !== undefined && moving.length > 0)
      await this.#mustFit([...catalog.lookupStored(byHome, home), ...moving]);
    await this.#move(moving, home, how);
  }

  /** Moves the collections of a namespace to its range. */
  async gather(namespace: string, how: TableMoveOptions): Promise<void> {
    const moving = this.#deps
      .catalog()
      .collections(namespace)
      .filter((each) => holdsData(each) && !liesWithNamespace(each));
    mustHaveNoShardKey(moving, 'co-located');
    mustHaveNoGlobalIndex(moving);
    await this.#move(moving, homeOfNamespace(namespace), how);
  }

  /** Moves the whole tables of a namespace to its range, and leaves its divided ones as they are. */
  moveOut(namespace: string, how: TableMoveOptions): Promise<void> {
    const tables = this.#deps.catalog().lookup(namespace, byHome, wholeHome);
    return this.#move(tables, homeOfNamespace(namespace), how);
  }

  /** The error has no size, which would tell a tenant about the others. */
  async #mustFit(tables: readonly CollectionInfo[]): Promise<void> {
    const { wholeBytesMax } = this.#deps;
    let bytes = 0;
    for (const table of tables) bytes += await this.#deps.bytesOf(table);
    if (bytes > wholeBytesMax || wholeBytesMax === 0)
      throw refused('the whole tables would then exceed cluster.wholeBytesMax');
  }

  async #move(tables: readonly CollectionInfo[], home: Home, how: TableMoveOptions): Promise<void> {
    if (tables.length === 0) return;
    // The users are found by their place on the ring, so they would seem to be gone.
    if (tables[0]!.namespace === systemNamespace)
      throw refused(`${systemNamespace} belongs to the server, so its collections cannot move`);
    const { snapshots } = this.#deps;
    await snapshots.refreshMap();
    if (needsNoMove(snapshots.map, tables, home)) await this.#deps.setHome(tables, home);
    else await this.mover(tables, home, how);
  }

  async #moveHere(
    tables: readonly CollectionInfo[],
    home: Home,
    { signal }: TableMoveOptions,
  ): Promise<void> {
    if (this.#isMoving) throw refused('another table is moving; try again when it has arrived');
    this.#isMoving = true;
    const { moves } = this.#deps;
    try {
      for await (const _ of moves.moveTables(tables.map((each) => moveOfTable(each, home))))
        if (signal !== undefined) throwIfAborted(signal);
    } catch (error) {
      const back: TableMove[] = tables.map((each) => moveOfTable(each, each.home));
      if (signal?.aborted === true) for await (const _ of moves.moveTables(back));
      throw error;
    } finally {
      this.#isMoving = false;
    }
  }
}

function withPartitions(catalog: CatalogView, table: CollectionInfo | undefined): CollectionInfo[] {
  if (table === undefined) return [];
  const partitions = table.sql?.partitioning?.partitions ?? [];
  return [
    table,
    ...partitions.flatMap(({ name }) =>
      withPartitions(catalog, catalog.find(table.namespace, name)),
    ),
  ];
}

function needsNoMove(map: ShardMap, tables: readonly CollectionInfo[], home: Home): boolean {
  return [...new Set(tables.map((each) => each.home))].every((from) => isInPlace(map, from, home));
}

function mustHaveNoShardKey(tables: readonly CollectionInfo[], wanted: string): void {
  const keyed = tables.find(({ shardKey }) => shardKey !== undefined);
  if (keyed !== undefined)
    throw refused(
      `${shownNameOf(keyed)} has the shard key "${keyed.shardKey}", so it cannot be ${wanted}`,
    );
}

function refused(message: string): Error {
  return themisError('MOVE_REFUSED', { message });
}
