import { equalValues, isArray, type Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo, IndexEntry, StoredRecord } from '@themisdb/storage';
import { edgeSides, type EdgeSide } from '../../plan/graph/edge-access.ts';
import type { EdgePlan, KnownAttribute } from '../../plan/graph/graph-node.ts';
import type { Run } from '../operator.ts';
import { pageEdges, type Edge, type EdgePage, type Neighbours } from './neighbours.ts';

/** Reads edges from the indexes that begin with `_from` and `_to`. */
export class IndexNeighbours implements Neighbours {
  readonly #sides: readonly ReadSide[];
  readonly #run: Run;
  readonly #open = new Set<AsyncGenerator<Edge[], void>>();

  constructor(edges: readonly EdgePlan[], known: ReadonlyMap<KnownAttribute, Value>, run: Run) {
    this.#sides = edges.flatMap(edgeSides).map((side) => ({
      ...side,
      prefixes: prefixesOf(side.known.map((each) => valuesOf(each, known))),
    }));
    this.#run = run;
  }

  read(vertices: readonly string[]): Promise<readonly EdgePage[]> {
    return Promise.all(
      vertices.map((vertex) => {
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
      for (const prefix of side.prefixes) {
        const range = { equal: [vertex, ...prefix] };
        const { collection, index } = side;
        for await (const entries of transaction.scanIndex(collection, index, range, request)) {
          counters.scannedIndex += entries.length;
          const edges = await this.#edges(side, entries);
          yield side.skipLoops ? edges.filter(({ target }) => target !== vertex) : edges;
        }
      }
    }
  }

  async #edges(side: EdgeSide, entries: readonly IndexEntry[]): Promise<Edge[]> {
    const { collection, farInEntry, weightInEntry } = side;
    if (farInEntry !== undefined) {
      const { part, position } = farInEntry;
      return entries.map((entry) => {
        const target = entry[part][position] as string;
        const weight = weightInEntry && entry[weightInEntry.part][weightInEntry.position];
        return new IndexedEdge(collection, entry, target, weight);
      });
    }
    const uuids = entries.map(({ uuid }) => uuid);
    const records = await this.#run.transaction.getMany(collection, uuids);
    this.#run.counters.documentLookups += uuids.length;
    const path = { steps: [side.far] };
    return records.flatMap((record) => {
      if (record === undefined) return [];
      const target = record.read(path) as string;
      return [{ collection, uuid: record.uuid, target, weight: undefined, record }];
    });
  }
}

/** Most walks never ask for the uuid of most edges, so it is decoded on demand. */
class IndexedEdge implements Edge {
  readonly collection: CollectionInfo;
  readonly target: string;
  readonly weight: Value | undefined;
  record: StoredRecord | undefined;
  readonly #entry: IndexEntry;

  constructor(
    collection: CollectionInfo,
    entry: IndexEntry,
    target: string,
    weight: Value | undefined,
  ) {
    this.collection = collection;
    this.target = target;
    this.weight = weight;
    this.#entry = entry;
  }

  get uuid(): Uuid {
    return this.#entry.uuid;
  }
}

interface ReadSide extends EdgeSide {
  /** Values of the fields after the near end: one range of the index for each list. */
  readonly prefixes: readonly (readonly Value[])[];
}

/** What the attribute may be, each value once; nothing where a list was expected and is none. */
function valuesOf(
  attribute: KnownAttribute,
  known: ReadonlyMap<KnownAttribute, Value>,
): readonly Value[] {
  const value = known.get(attribute)!;
  if (!attribute.many) return [value];
  if (!isArray(value)) return [];
  return value.filter((item, i) => value.findIndex((other) => equalValues(item, other)) === i);
}

function prefixesOf(fields: readonly (readonly Value[])[]): Value[][] {
  let prefixes: Value[][] = [[]];
  for (const values of fields) {
    prefixes = prefixes.flatMap((prefix) => values.map((value) => [...prefix, value]));
  }
  return prefixes;
}
