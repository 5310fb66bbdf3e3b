// Query fragments: the part of a plan that runs where the data is.
//
// 1. The coordinating node takes a snapshot of all shards, and groups the shards by the node that holds each
//    shard's snapshot. It sends the fragment once to each of those nodes.
// 2. A node scans its shards one after another, in ring order, and feeds all rows into one pipeline. It therefore
//    sends one partial aggregate for each group, or one list of top rows, however many shards it leads.
// 3. A fragment with joins also receives references to the snapshots of all other shards. It reads the joined
//    collections from its own replica if that has the same state, and otherwise directly from the owners.
//
// Nothing is persisted. If a node stops, the coordinating node runs that node's share itself, from the history
// (`resumedFragment`). Where that is impossible, the query fails with WRITE_CONFLICT and is retried.
//
// Invariants:
// F1. Every shard that can hold data of the collection is scanned by exactly one node.
// F2. All nodes read the same snapshot, with the definitions under which the query was planned.
import type { Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { shardName, type ShardMap } from '@themisdb/sharding';
import type {
  FragmentOutput,
  FragmentRequest,
  FragmentRunner,
  NodeRows,
  Transaction,
  CatalogView,
} from '@themisdb/storage';
import { schemaChanged, type FragmentHost } from '@themisdb/storage/participant';
import type { DistributedView } from './distributed-view.ts';
import { coverCollection, recovering } from './scans.ts';
import { ResumableState } from './resumable-state.ts';
import { resumedFragment } from './resumed-fragment.ts';
import { ShardStates } from './shard-states.ts';
import { mapOfStates } from './snapshot-provider.ts';

export interface FragmentsDeps {
  /** Returns the shard map as this node last saw it. */
  map(): ShardMap;
  /** Whether this node leads a shard. */
  leads(shard: number): boolean;
  /** Returns the catalog of the whole database as of a snapshot. */
  catalogAt(states: ShardStates): Promise<CatalogView>;
  /** Begins a read-only transaction on shard snapshots that the caller keeps open. */
  beginOn(states: ShardStates, catalog: CatalogView): Transaction;
}

/** Runs this node's share of query fragments. */
export class Fragments implements FragmentHost {
  /** The function that executes fragments. It is set by the query engine. */
  runner: FragmentRunner | undefined;
  readonly #deps: FragmentsDeps;

  constructor(deps: FragmentsDeps) {
    this.#deps = deps;
  }

  /** The number of shards that own data. */
  get shards(): number {
    return this.#deps.map().shards.length;
  }

  get areSpread(): boolean {
    const { shards } = this.#deps.map();
    return shards.length > 1 && !shards.every((shard) => this.#deps.leads(shard));
  }

  async *run(
    request: FragmentRequest,
    shardCatalog: CatalogView,
  ): AsyncGenerator<FragmentOutput, void> {
    if (this.runner === undefined)
      throw themisError('NOT_IMPLEMENTED', { message: 'this node does not run queries' });
    const deps = this.#deps;
    const { collections, scanned, states } = request;
    const outages = absentFrom(deps.map(), states);
    const all =
      collections.length > 1
        ? new ShardStates(mapOfStates(deps.map(), states, outages), states, outages)
        : undefined;
    const catalog =
      all === undefined || isPlannedWith(request, shardCatalog)
        ? shardCatalog
        : await deps.catalogAt(all);
    if (!isPlannedWith(request, catalog)) throw schemaChanged();
    const begun: Transaction[] = [];
    const begin = (on: ShardStates): Transaction =>
      begun[begun.push(deps.beginOn(on, catalog)) - 1]!;
    try {
      const parts = scanned.map(({ shard, position }) => {
        return { position, transaction: begin(ShardStates.of(shard, states.get(shard)!)) };
      });
      const joins = all === undefined ? parts[0]!.transaction : begin(all);
      yield* this.runner({ parts, joins }, request.fragment);
    } finally {
      for (const transaction of begun) transaction.rollback();
    }
  }
}

/** The shards that the snapshot left out. The coordinating node has checked that the fragment needs none of them. */
function absentFrom({ shards }: ShardMap, states: FragmentRequest['states']): Map<number, Error> {
  return new Map(
    shards
      .filter((shard) => !states.has(shard))
      .map((shard) => [
        shard,
        themisError('NO_LEADER', {
          message: `${shardName(shard)} has no leader`,
          details: { shard },
        }),
      ]),
  );
}

/** Checks invariant F2 for the definitions. */
function isPlannedWith({ collections, schema }: FragmentRequest, catalog: CatalogView): boolean {
  return collections.every((id) => catalog.byId(id)?.schemaVersion === schema.get(id));
}

/**
 * Runs a fragment on every node that leads a shard with data. Returns undefined if one of them has lost its snapshot.
 * @param host Runs fragments on this node.
 * @param collections The ids of the scanned collection and then of the joined ones.
 */
export async function runFragment(
  host: FragmentHost,
  view: DistributedView,
  collections: readonly number[],
  fragment: Value,
  hasFixedOrder: boolean,
): Promise<readonly NodeRows[] | undefined> {
  const states = await coverCollection(view, collections[0]!);
  for (const joined of collections.slice(1)) {
    await coverCollection(view, joined);
    for (const shard of view.holdersOf(states.map, joined)) states.at(shard);
  }
  const holders = new Set(collections.flatMap((id) => view.holdersOf(states.map, id)));
  const remote = [...holders]
    .map((shard) => states.at(shard))
    .filter((state) => state instanceof ResumableState);
  const isAnyLost = async (): Promise<boolean> =>
    (await Promise.all(remote.map((state) => state.isLost()))).includes(true);
  if (await isAnyLost()) return undefined;
  const byNode = new Map<number | undefined, { shard: number; position: number }[]>();
  view.holdersOf(states.map, collections[0]).forEach((shard, position) => {
    const { node } = states.at(shard);
    if (!byNode.has(node)) byNode.set(node, []);
    byNode.get(node)!.push({ shard, position });
  });
  return [...byNode.values()].map((scanned) => {
    const needed =
      collections.length > 1 ? [...states.states.keys()] : scanned.map(({ shard }) => shard);
    const request: FragmentRequest = {
      fragment,
      collections,
      schema: view.schema,
      scanned,
      states: new Map(needed.map((shard) => [shard, ResumableState.unwrap(states.at(shard))])),
    };
    const rows = resumedFragment({
      first: states.at(scanned[0]!.shard).run(request),
      async again() {
        if (!(await isAnyLost())) return undefined;
        const resumable = new Map(needed.map((shard) => [shard, states.at(shard)]));
        return host.run({ ...request, states: resumable }, view.committedCatalog);
      },
      hasFixedOrder,
    });
    return {
      shards: scanned.map(({ shard, position }) => ({ name: shardName(shard), position })),
      rows: recovering(view, rows),
    };
  });
}
