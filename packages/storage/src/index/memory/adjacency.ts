import { compareBytes, isNumber, type Value } from '@themisdb/base';
import { uuidFromBytes, type Uuid } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';
import { PathReader } from '../../format/codec/path-reader.ts';
import type { EdgeList, EdgeLists, EdgeRequest } from '../../contract/adjacency.ts';
import type { StoredRecord } from '../../contract/transaction.ts';
import { tokenBytes } from '../../format/keys.ts';
import { edgeWeight, vertexId } from './edge-values.ts';
import { grown, type SlotTable } from './slot-table.ts';

/** The edges of vertices with a higher degree are read from the on-disk index, one page at a time. */
const degreeMax = 131_072;
/** The same limit for a reader that may need only the first edges. */
const orderedDegreeMax = 8192;
/** Limits the total length of the target ids in one response, which leaves out the remaining vertices. */
const responseUnitsMax = 4_000_000;
/**
 * Limits the memory for vertex ids separately, because they are stored on the JavaScript heap, which has
 * its own limit.
 */
const idBytesMax = 256 * 1024 * 1024;
/** Stands for a foreign key that is null. */
const noVertex = -1;

/** The attributes that lists hold. */
export interface AdjacencySource {
  readonly collection: CollectionInfo;
  readonly link: EdgeRequest['link'];
  readonly weights: readonly string[];
}

/**
 * In-memory adjacency lists for one edge collection, in both directions. Like a segment in memory, they are
 * append-only: each version of an edge gets a number (its slot), and readers skip the versions that their
 * snapshot cannot see.
 */
export class Adjacency {
  readonly #table: SlotTable;
  readonly #source: AdjacencySource;
  readonly #reader: PathReader;
  /** By attribute and slot, encoded as in `EdgeList`. */
  readonly #weights: Float64Array[];
  readonly #ids: string[] = [];
  readonly #numbers = new Map<string, number>();
  #idBytes = 0;
  /** Where each list begins in `cells`, and its length. Vertex n has the lists 2n (outgoing) and 2n + 1 (incoming). */
  #starts = new Uint32Array(64);
  #lengths = new Uint32Array(64);
  /**
   * Two cells per edge: its slot, and the number of the vertex at its other end. The capacity of each
   * list is its length rounded up to a power of two.
   */
  #cells = new Int32Array(256);
  #end = 0;

  constructor(table: SlotTable, source: AdjacencySource) {
    const { link, weights } = source;
    const attributes = [link?._from.column ?? '_from', link?._to.column ?? '_to', ...weights];
    this.#source = source;
    this.#reader = new PathReader(attributes.map((name) => ({ steps: [name] })));
    this.#weights = weights.map(() => new Float64Array(64));
    this.#table = table;
  }

  get bytes(): number {
    const weightBytes = this.#weights.length * (this.#weights[0]?.byteLength ?? 0);
    return weightBytes + this.#idBytes + 2 * this.#starts.byteLength + this.#cells.byteLength;
  }

  /** If true, edges may be missing and the lists must be evicted. */
  get isFull(): boolean {
    return this.#idBytes > idBytesMax;
  }

  put(slot: number, record: StoredRecord): void {
    if (this.isFull) return;
    const { collection, link, weights } = this.#source;
    const values = new Array<Value>(2 + weights.length).fill(null);
    record.readPaths(this.#reader, values, 0);
    const fromId = vertexId(link?._from, values[0]!);
    const toId = vertexId(link?._to, values[1]!);
    const from = fromId === null ? noVertex : this.#numberOf(fromId);
    const to = toId === null ? noVertex : this.#numberOf(toId);
    if (from !== noVertex) this.#insert(2 * from, slot, to);
    if (to !== noVertex) this.#insert(2 * to + 1, slot, from);
    for (const [i, old] of this.#weights.entries()) {
      if (slot >= old.length) this.#weights[i] = grown(old, new Float64Array(2 * slot));
      const weight = edgeWeight(collection, weights[i]!, values[2 + i]!);
      this.#weights[i]![slot] = isNumber(weight) ? Number(weight) : weight === null ? NaN : -1;
    }
  }

  read(
    { end, vertices, weight, isUnordered }: EdgeRequest,
    isVisible: (slot: number) => boolean,
  ): EdgeLists {
    const cells = this.#cells;
    const weights = this.#weights.find((_, i) => this.#source.weights[i] === weight);
    const lengthMax = isUnordered === true ? degreeMax : orderedDegreeMax;
    let units = 0;
    return vertices.map((vertex) => {
      const number = this.#numbers.get(vertex);
      const targets: string[] = [];
      const slots: number[] = [];
      if (number !== undefined) {
        const list = 2 * number + (end === '_from' ? 0 : 1);
        const length = this.#lengths[list]!;
        if (length > lengthMax) return undefined;
        for (let i = 0, at = this.#starts[list]!; i < length; i++, at += 2) {
          if (!isVisible(cells[at]!)) continue;
          // An update can make such a row an edge, so a transaction has to read the row itself.
          if (cells[at + 1] === noVertex) return undefined;
          const target = this.#ids[cells[at + 1]!]!;
          units += target.length;
          if (units > responseUnitsMax) return undefined;
          slots.push(cells[at]!);
          targets.push(target);
        }
      }
      return {
        targets,
        weights: weights && slots.map((slot) => weights[slot]!),
        ownerAt: (position) => this.#table.ownerOf(slots[position]!),
      };
    });
  }

  #numberOf(id: string): number {
    const known = this.#numbers.get(id);
    if (known !== undefined) return known;
    const number = this.#ids.push(id) - 1;
    this.#numbers.set(id, number);
    this.#idBytes += 64 + id.length;
    if (2 * number === this.#starts.length) {
      this.#starts = grown(this.#starts, new Uint32Array(4 * number));
      this.#lengths = grown(this.#lengths, new Uint32Array(4 * number));
    }
    return number;
  }

  #insert(list: number, slot: number, other: number): void {
    const length = this.#lengths[list]!++;
    if (length >= degreeMax) return;
    if ((length & (length - 1)) === 0) this.#moveToEnd(list, length);
    const start = this.#starts[list]!;
    const at = start + 2 * this.#insertPosition(slot, start, length);
    if (at < start + 2 * length) this.#cells.copyWithin(at + 2, at, start + 2 * length);
    this.#cells[at] = slot;
    this.#cells[at + 1] = other;
  }

  /**
   * Finds the position of an edge in a sorted list. It checks the end before doing a binary search, because
   * edges are loaded in sorted order.
   */
  #insertPosition(slot: number, start: number, length: number): number {
    let low = 0;
    for (let high = length, middle = length - 1; low < high; middle = (low + high) >> 1) {
      if (this.#table.compare(this.#cells[start + 2 * middle]!, slot) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Moves a full list to the end of `cells`, doubling its capacity. */
  #moveToEnd(list: number, length: number): void {
    const end = this.#end + 2 * Math.max(1, 2 * length);
    if (end > this.#cells.length)
      this.#cells = grown(this.#cells, new Int32Array(Math.ceil(1.5 * end)));
    const start = this.#starts[list]!;
    this.#cells.copyWithin(this.#end, start, start + 2 * length);
    this.#starts[list] = this.#end;
    this.#end = end;
  }
}

/** Merges the edges of one vertex from several shards into the list that a single shard would return. */
export function mergeEdges(parts: readonly EdgeList[], { isUnordered }: EdgeRequest): EdgeList {
  const filled = parts.filter(({ targets }) => targets.length > 0);
  if (filled.length === 1) return filled[0]!;
  const edges: { readonly part: EdgeList; readonly at: number; owner: Uint8Array | undefined }[] =
    [];
  for (const part of filled)
    part.targets.forEach((_, at) => edges.push({ part, at, owner: undefined }));
  const ownerOf = (edge: (typeof edges)[number]): Uint8Array =>
    (edge.owner ??= edge.part.ownerAt(edge.at));
  if (isUnordered !== true) edges.sort((a, b) => compareBytes(ownerOf(a), ownerOf(b)));
  const hasWeights = filled.every(({ weights }) => weights !== undefined);
  return {
    targets: edges.map(({ part, at }) => part.targets[at]!),
    weights: hasWeights ? edges.map(({ part, at }) => part.weights![at]!) : undefined,
    ownerAt: (position) => ownerOf(edges[position]!),
  };
}

export function edgeUuid(list: EdgeList, position: number): Uuid {
  return uuidFromBytes(list.ownerAt(position), tokenBytes);
}
