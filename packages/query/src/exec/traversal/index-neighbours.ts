import type { Awaitable, Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import {
  edgeUuid,
  vertexId,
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
  tryValueOfId,
  type LinkEnd,
} from '@themisdb/planner';
import type { Execution } from '../operator.ts';
import { pageEdges, type Edge, type EdgePage, type Neighbours } from './neighbours.ts';

/** The cost of opening a range, in work units. */
const rangeUnits = 500;
/** A response with fewer edges than this has not left out any list for lack of room. */
const fullResponseEdgesMin = 8000;
/** About this many entries of an index become edges between two pauses. Each may need its record. */
const entriesPerTurn = 2000;

/** Reads edges from adjacency lists in memory, or else from the indexes that begin with `_from` and `_to`. */
export class IndexNeighbours implements Neighbours {
  readonly #sides: readonly ReadSide[];
  readonly #run: Execution;
  readonly #open = new Set<AsyncGenerator<Edge[], void>>();
  #entriesInTurn = 0;
  #pause: Promise<void> | undefined;

  /** @param known The distinct values that edges may have, for each attribute that the query constrains. */
  constructor(
    edges: readonly EdgePlan[],
    known: ReadonlyMap<KnownAttribute, readonly Value[]>,
    run: Execution,
  ) {
    this.#sides = edges.flatMap(edgeSides).map((side) => ({
      ...side,
      fields: side.known.map((each) => known.get(each)!),
    }));
    this.#run = run;
  }

  async read(vertices: readonly string[], isUnordered = false): Promise<readonly EdgePage[]> {
    if (vertices.length === 0) return [];
    const bySide = await Promise.all(
      this.#sides.map((side) => this.#listsOf(side, vertices, isUnordered)),
    );
    const mayBeCut =
      vertices.length > 1 && bySide.some((lists) => edgesIn(lists) >= fullResponseEdgesMin);
    const pages = vertices.map((vertex, i): Awaitable<EdgePage> => {
      const lists = bySide.map((each) => each[i]);
      if (lists.every((list) => list !== undefined)) return this.#listedPage(vertex, lists, 0);
      if (mayBeCut && isUnordered)
        return { edges: [], next: async () => (await this.read([vertex], true))[0]! };
      const stream = this.#edgesOf(vertex);
      this.#open.add(stream);
      return this.#page(stream);
    });
    return pages.some((page) => page instanceof Promise)
      ? Promise.all(pages.map((page) => Promise.resolve(page)))
      : (pages as EdgePage[]);
  }

  async close(): Promise<void> {
    const left = [...this.#open];
    this.#open.clear();
    await Promise.all(left.map((stream) => stream.return()));
  }

  /** Returns no adjacency lists if the index selects the edges, or gives them another order that matters. */
  async #listsOf(
    side: EdgeSide,
    vertices: readonly string[],
    isUnordered: boolean,
  ): Promise<EdgeLists> {
    const { collection, index, known, link, near: end, weightInEntry } = side;
    if (known.length > 0 || (index.paths.length > 1 && !isUnordered)) return [];
    // The shards cannot decrypt.
    const isEncrypted = collection.encryption !== undefined;
    if (isEncrypted && link !== undefined) return [];
    const weight = isEncrypted ? undefined : side.weight;
    const lists = await this.#run.transaction
      .reader(collection)
      .edges(
        { end, vertices, link, weight, isUnordered, needsRecords: side.farInEntry === undefined },
        link && ((vertex) => tryValueOfId(link[end], vertex)),
      );
    return weightInEntry === undefined ? lists : lists.map((list) => list?.weights && list);
  }

  /** Returns a page of edges from the concatenated adjacency lists, starting at `from`. */
  #listedPage(vertex: string, lists: readonly EdgeList[], from: number): EdgePage {
    const edges: Edge[] = [];
    const to = from + pageEdges;
    let before = 0;
    lists.forEach((list, n) => {
      const side = this.#sides[n]!;
      const { targets } = list;
      const end = Math.min(targets.length, to - before);
      for (let i = Math.max(0, from - before); i < end; i++)
        if (!side.skipLoops || targets[i] !== vertex) edges.push(new ListedEdge(side, list, i));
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
        for await (const entries of transaction
          .reader(collection)
          .scanIndex(index, range, request)) {
          counters.scannedIndex += entries.length;
          while (this.#entriesInTurn >= entriesPerTurn) await this.#nextTurn();
          this.#entriesInTurn += entries.length;
          const edges = await this.#edges(side, entries);
          yield side.skipLoops ? edges.filter(({ target }) => target !== vertex) : edges;
        }
      }
    }
  }

  /** The vertices of a frontier are read concurrently, so they share one pause, after which only some go on. */
  #nextTurn(): Promise<void> {
    return (this.#pause ??= this.#run.pause().then(() => {
      this.#entriesInTurn = 0;
      this.#pause = undefined;
    }));
  }

  /** The value with which a foreign key refers to a vertex, or null if it cannot. */
  async #valueOf(end: LinkEnd, vertex: string): Promise<Value> {
    const value = tryValueOfId(end, vertex);
    if (value !== undefined) return value;
    const { target, referenced, idPrefix } = end;
    const record = await this.#run.transaction
      .reader(target)
      .get(uuidOfKey(target, vertex.slice(idPrefix.length)));
    return record?.read({ steps: [referenced] }) ?? null;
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
    const records = await this.#run.transaction.reader(collection).getMany(uuids);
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
  readonly weight: Value | undefined;
  readonly link: Edge['link'];
  record: StoredRecord | undefined;
  readonly #list: EdgeList;
  readonly #position: number;
  #uuid: Uuid | undefined;

  constructor({ collection, link }: EdgeSide, list: EdgeList, position: number) {
    const weight = list.weights?.[position] ?? -1;
    this.weight = weight >= 0 ? weight : Number.isNaN(weight) ? null : undefined;
    this.link = link;
    this.collection = collection;
    this.target = list.targets[position]!;
    this.#list = list;
    this.#position = position;
  }

  get uuid(): Uuid {
    return (this.#uuid ??= edgeUuid(this.#list, this.#position));
  }
}

function edgesIn(lists: EdgeLists): number {
  return lists.reduce((sum, list) => sum + (list?.targets.length ?? 0), 0);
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
