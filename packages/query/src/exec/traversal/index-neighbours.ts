import type { Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import {
  edgeUuid,
  type EdgeList,
  type EdgeLists,
  type IndexEntry,
  type StoredRecord,
} from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
import { uuidOfKey } from '@themisdb/sharding';
import {
  edgeSides,
  endOf,
  type EdgeSide,
  type EdgePlan,
  type KnownAttribute,
  tryValueOfKey,
  vertexId,
  type LinkEnd,
} from '@themisdb/planner';
import type { Run } from '../operator.ts';
import { pageEdges, type Edge, type EdgePage, type Neighbours } from './neighbours.ts';

/** The cost of opening a range, in work units. */
const rangeUnits = 500;

/** Reads edges from adjacency lists in memory, or else from the indexes that begin with `_from` and `_to`. */
export class IndexNeighbours implements Neighbours {
  readonly #sides: readonly ReadSide[];
  readonly #run: Run;
  readonly #open = new Set<AsyncGenerator<Edge[], void>>();

  /** @param known The distinct values that edges may have, for each attribute that the query constrains. */
  constructor(
    edges: readonly EdgePlan[],
    known: ReadonlyMap<KnownAttribute, readonly Value[]>,
    run: Run,
  ) {
    this.#sides = edges.flatMap(edgeSides).map((side) => ({
      ...side,
      fields: side.known.map((each) => known.get(each)!),
    }));
    this.#run = run;
  }

  async read(vertices: readonly string[]): Promise<readonly EdgePage[]> {
    if (vertices.length === 0) return [];
    const bySide = await Promise.all(this.#sides.map((side) => this.#listsOf(side, vertices)));
    return Promise.all(
      vertices.map(async (vertex, i) => {
        const lists = bySide.map((each) => each[i]);
        if (lists.every((list) => list !== undefined)) return this.#listedPage(vertex, lists, 0);
        const stream = this.#edgesOf(vertex);
        this.#open.add(stream);
        return this.#page(stream);
      }),
    );
  }

  async close(): Promise<void> {
    const left = [...this.#open];
    this.#open.clear();
    await Promise.all(left.map((stream) => stream.return()));
  }

  /**
   * Returns the in-memory adjacency lists of the vertices. These lists hold only the endpoints of each
   * edge, so none are returned if the query needs other attributes from the edge index, such as a
   * weight.
   */
  async #listsOf(side: EdgeSide, vertices: readonly string[]): Promise<EdgeLists> {
    if (side.link !== undefined || side.index.paths.length > 1 || side.weightInEntry !== undefined)
      return [];
    return this.#run.transaction.edges(side.collection, { end: side.near, vertices });
  }

  /** Returns a page of edges from the concatenated adjacency lists, starting at `from`. */
  #listedPage(vertex: string, lists: readonly EdgeList[], from: number): EdgePage {
    const edges: Edge[] = [];
    const to = from + pageEdges;
    let before = 0;
    lists.forEach((list, side) => {
      const { collection, skipLoops } = this.#sides[side]!;
      const { targets } = list;
      const end = Math.min(targets.length, to - before);
      for (let i = Math.max(0, from - before); i < end; i++)
        if (!skipLoops || targets[i] !== vertex) edges.push(new ListedEdge(collection, list, i));
      before += targets.length;
    });
    this.#run.counters.scannedIndex += Math.min(before, to) - from;
    return {
      edges,
      next: before > to ? async () => this.#listedPage(vertex, lists, to) : undefined,
    };
  }

  async #page(stream: AsyncGenerator<Edge[], void>): Promise<EdgePage> {
    let edges: Edge[] = [];
    while (edges.length < pageEdges) {
      const { value, done } = await stream.next();
      if (done === true) {
        this.#open.delete(stream);
        return { edges, next: undefined };
      }
      edges = edges.length === 0 ? value : edges.concat(value);
    }
    return { edges, next: () => this.#page(stream) };
  }

  async *#edgesOf(vertex: string): AsyncGenerator<Edge[], void> {
    const { transaction, counters } = this.#run;
    const request = { batchRows: pageEdges };
    for (const side of this.#sides) {
      const near = side.link ? await this.#valueOf(side.link[side.near], vertex) : vertex;
      if (near === null) continue;
      for (const equal of combinations([near], side.fields)) {
        if (side.fields.length > 0 && this.#run.pausable.work(rangeUnits)) await this.#run.pause();
        const range = { equal };
        const { collection, index } = side;
        for await (const entries of transaction.scanIndex(collection, index, range, request)) {
          counters.scannedIndex += entries.length;
          const edges = await this.#edges(side, entries);
          yield side.skipLoops ? edges.filter(({ target }) => target !== vertex) : edges;
        }
      }
    }
  }

  /** The value with which a foreign key refers to a vertex, or null if it cannot. */
  async #valueOf(end: LinkEnd, vertex: string): Promise<Value> {
    const { target, referenced } = end;
    if (!vertex.startsWith(`${target.name}/`)) return null;
    const key = vertex.slice(target.name.length + 1);
    return (
      tryValueOfKey(end, key) ??
      (await this.#run.transaction.get(target, uuidOfKey(target, key)))?.read({
        steps: [referenced],
      }) ??
      null
    );
  }

  async #edges(side: EdgeSide, entries: readonly IndexEntry[]): Promise<Edge[]> {
    const { collection, farInEntry, weightInEntry } = side;
    if (farInEntry !== undefined) {
      const { part, position } = farInEntry;
      const edges: Edge[] = [];
      for (const entry of entries) {
        const target = vertexId(side.link?.[side.far], entry[part][position]!);
        const weight = weightInEntry && entry[weightInEntry.part][weightInEntry.position];
        if (target !== null) edges.push(new IndexedEdge(side, entry, target, weight));
      }
      return edges;
    }
    const uuids = entries.map(({ uuid }) => uuid);
    const records = await this.#run.transaction.getMany(collection, uuids);
    this.#run.counters.documentLookups += uuids.length;
    return records.flatMap((record) => {
      if (record === undefined) return [];
      const target = endOf(record, side.far, side.link);
      if (target === null) return [];
      return [
        { collection, uuid: record.uuid, target, weight: undefined, record, link: side.link },
      ];
    });
  }
}

/** Traversals rarely need an edge's uuid, so it is decoded on demand. */
class IndexedEdge implements Edge {
  readonly collection: CollectionInfo;
  readonly target: string;
  readonly weight: Value | undefined;
  record: StoredRecord | undefined;
  readonly link: Edge['link'];
  readonly #entry: IndexEntry;

  constructor(
    { collection, link }: EdgeSide,
    entry: IndexEntry,
    target: string,
    weight: Value | undefined,
  ) {
    this.collection = collection;
    this.target = target;
    this.weight = weight;
    this.link = link;
    this.#entry = entry;
  }

  get uuid(): Uuid {
    return this.#entry.uuid;
  }
}

class ListedEdge implements Edge {
  readonly collection: CollectionInfo;
  readonly target: string;
  readonly weight: undefined;
  record: StoredRecord | undefined;
  readonly #list: EdgeList;
  readonly #position: number;
  #uuid: Uuid | undefined;

  constructor(collection: CollectionInfo, list: EdgeList, position: number) {
    this.collection = collection;
    this.target = list.targets[position]!;
    this.#list = list;
    this.#position = position;
  }

  get uuid(): Uuid {
    return (this.#uuid ??= edgeUuid(this.#list, this.#position));
  }
}

interface ReadSide extends EdgeSide {
  /**
   * The permitted values of each index field after the first. One index range is read for each
   * combination.
   */
  readonly fields: readonly (readonly Value[])[];
}

function* combinations(
  prefix: readonly Value[],
  fields: readonly (readonly Value[])[],
): Generator<readonly Value[], void> {
  if (fields.length === 0) yield prefix;
  else if (fields.every((values) => values.length > 0))
    for (const value of fields[0]!) yield* combinations([...prefix, value], fields.slice(1));
}
