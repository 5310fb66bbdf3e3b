import { compareBytes, isNumber, type Value, type Steps } from '@themisdb/base';
import { uuidFromBytes, type Uuid } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';
import { PathReader } from '../../format/codec/path-reader.ts';
import type {
  CountedReach,
  EdgeFilter,
  EdgeList,
  EdgeLists,
  EdgeRequest,
  ReachRequest,
} from '../../contract/adjacency.ts';
import { ownedPrefixBytes, tokenBytes } from '../../format/keys.ts';
import { CommittedRecord } from '../../format/record.ts';
import { EdgeChains } from './edge-chains.ts';
import { EdgeLabels } from './edge-labels.ts';
import { noVertex, type EdgeStore } from './edge-store.ts';
import { edgeWeight, vertexId } from './edge-values.ts';
import { LoadedSlots } from './loaded-slots.ts';
import { PackedEdges } from './packed-edges.ts';
import type { RecordWrite } from './record-writes.ts';
import { SlotTable } from './slot-table.ts';
import { Visits } from './visits.ts';

/** The edges of vertices with a higher degree are read from the on-disk index, one page at a time. */
const degreeMax = 131_072;
/** The same limit for a reader that may need only the first edges. */
const orderedDegreeMax = 8192;
/** Limits the total length of the target ids in one response, which leaves out the remaining vertices. */
const responseUnitsMax = 4_000_000;
/** A response takes no further list once it has this many edges, so that it is made in a few milliseconds. */
const responseEdgesMax = 50_000;
/**
 * Limits the memory for vertex ids separately, because they are stored on the JavaScript heap, which has
 * its own limit.
 */
const idBytesMaxDefault = 256 * 1024 * 1024;
/** Lists are not worth loading again for fewer changes than this. */
const changesMin = 1000;

/** The attributes that lists hold. */
export interface AdjacencySource {
  readonly collection: CollectionInfo;
  readonly link: EdgeRequest['link'];
  readonly weights: readonly string[];
  /** Those that filters test. */
  readonly labelled: readonly string[];
}

/** Returns the slots that pass a filter, or undefined if it cannot decide one of them. */
type Selection = (edges: EdgeStore, slots: number[]) => number[] | undefined;
const everySlot: Selection = (_, slots) => slots;

/**
 * In-memory adjacency lists for one edge collection, in both directions. Like a segment in memory, they are
 * append-only: each version of an edge gets a number (its slot), and readers skip the versions that their
 * snapshot cannot see. The edges of the loaded snapshot are kept apart from those written since, in half the memory.
 */
export class Adjacency {
  readonly #source: AdjacencySource;
  readonly #reader: PathReader;
  readonly #loadedSlots: LoadedSlots;
  readonly #loaded: PackedEdges;
  readonly #writtenSlots = new SlotTable();
  readonly #written: EdgeChains;
  /** The label of an edge is stored like a further weight. */
  readonly #labels: EdgeLabels;
  readonly #ids: string[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #idBytesMax: number;
  #idBytes = 0;

  /** @param expected The number of edges that will be loaded. */
  constructor(source: AdjacencySource, expected: number, idBytesMax: number = idBytesMaxDefault) {
    const { link, weights, labelled } = source;
    const ends = [link?._from.column ?? '_from', link?._to.column ?? '_to'];
    const attributes = [...ends, ...weights, ...labelled];
    const numbers = weights.length + Math.min(1, labelled.length);
    this.#labels = new EdgeLabels(labelled);
    this.#source = source;
    this.#idBytesMax = idBytesMax;
    this.#reader = new PathReader(attributes.map((name) => ({ steps: [name] })));
    this.#loadedSlots = new LoadedSlots(expected);
    this.#loaded = new PackedEdges(expected, numbers);
    this.#written = new EdgeChains(numbers);
  }

  get bytes(): number {
    const slotBytes = this.#loadedSlots.bytes + this.#writtenSlots.bytes;
    return (
      slotBytes + this.#loaded.bytes + this.#written.bytes + this.#idBytes + this.#labels.bytes
    );
  }

  /** The number of edge versions. */
  get count(): number {
    return this.#loadedSlots.count + this.#writtenSlots.count;
  }

  get living(): number {
    return this.count - this.#loadedSlots.dead - this.#writtenSlots.dead;
  }

  /** Whether most edge versions are superseded, or were written since the load. */
  get isWorn(): boolean {
    const { count, dead } = this.#loadedSlots;
    return this.#writtenSlots.count + dead > Math.max(changesMin, count - dead);
  }

  /** If true, edges may be missing and the lists must be evicted. */
  get isFull(): boolean {
    return this.#idBytes > this.#idBytesMax;
  }

  /**
   * Adds the next record of the snapshot, in scan order.
   * @param supersededAt The log index of the first write to the record since the snapshot, or Infinity.
   */
  load(key: Uint8Array, value: Uint8Array, supersededAt: number): void {
    const slot = this.#loadedSlots.add(key.subarray(ownedPrefixBytes));
    if (supersededAt < Infinity) this.#loadedSlots.kill(slot, supersededAt);
    this.#put(this.#loaded, slot, key, value);
  }

  /** Must run to its end before the first `read`. Yields where the caller may pause. */
  finishLoad(): Steps<void> {
    return this.#loaded.pack(this.#ids.length);
  }

  /** Applies a write of the batch that ends at log index `at`. */
  write(write: RecordWrite, at: number): void {
    const loaded = this.#loadedSlots;
    const written = this.#writtenSlots;
    if (!('key' in write)) {
      loaded.killRange(write, at);
      return written.killRange(write.gte, write.lt, at);
    }
    const { key, value } = write;
    const newer = written.find(key, ownedPrefixBytes);
    const older = newer === undefined ? loaded.find(key.subarray(ownedPrefixBytes)) : undefined;
    if (newer !== undefined) written.kill(newer, at);
    if (older !== undefined) loaded.kill(older, at);
    if (value !== undefined)
      this.#put(this.#written, written.add(key, ownedPrefixBytes, at), key, value);
  }

  /** Returns the lists that the snapshot at log index `at` sees, without the edges whose owners are in `replaced`. */
  read(
    { end, vertices, weight, isUnordered, filter }: EdgeRequest,
    at: number,
    replaced: readonly Uint8Array[],
  ): EdgeLists {
    const select = this.#selectionBy(filter);
    if (this.isFull || select === undefined) return [];
    const loaded = this.#loaded;
    const written = this.#written;
    const [isLoadedVisible, isWrittenVisible] = this.#visibilityAt(at, replaced);
    const side = end === '_from' ? 0 : 1;
    const attribute = weight === undefined ? -1 : this.#source.weights.indexOf(weight);
    const weightOf = (edge: number): number =>
      edge >= 0 ? loaded.weights[attribute]![edge]! : written.weights[attribute]![~edge]!;
    const lengthMax = isUnordered === true ? degreeMax : orderedDegreeMax;
    let units = 0;
    let edgeCount = 0;
    return vertices.map((vertex) => {
      const number = this.#numbers.get(vertex);
      const targets: string[] = [];
      /** The slots of loaded edges, and the complements of those of written edges. */
      let edges: number[] = [];
      if (number !== undefined) {
        const degree = loaded.degreeOf(number, side) + written.degreeOf(number, side);
        const isResponseFull = units > responseUnitsMax || edgeCount >= responseEdgesMax;
        if (degree > lengthMax || (degree > 0 && isResponseFull)) return undefined;
        const older = select(loaded, loaded.slotsOf(number, side, isLoadedVisible));
        const added = select(written, written.slotsOf(number, side, isWrittenVisible));
        if (older === undefined || added === undefined) return undefined;
        edges = older;
        for (const slot of added) edges.push(~slot);
        if (added.length > 0 && isUnordered !== true) edges = this.#inScanOrder(edges);
      }
      edgeCount += edges.length;
      for (const edge of edges) {
        const other = edge >= 0 ? loaded.otherEndOf(edge, side) : written.otherEndOf(~edge, side);
        // An update can make such a row an edge, so a transaction has to read the row itself.
        if (other === noVertex) return undefined;
        const target = this.#ids[other]!;
        units += target.length;
        if (units > responseUnitsMax) return undefined;
        targets.push(target);
      }
      return {
        targets,
        weights: attribute < 0 ? undefined : edges.map(weightOf),
        ownerAt: (position) => this.#ownerOf(edges[position]!),
      };
    });
  }

  /** Searches the snapshot at log index `at` breadth first, on the numbers of the vertices. Returns undefined if it gives up. */
  reach(
    { start, ends, depthMax, edgesMax, filter }: ReachRequest,
    at: number,
  ): CountedReach | undefined {
    const select = this.#selectionBy(filter);
    if (this.isFull || select === undefined) return undefined;
    const first = this.#numbers.get(start);
    if (first === undefined)
      return { vertices: [start], depths: [0], cycleLength: Infinity, edgesRead: 0 };
    const [isLoadedVisible, isWrittenVisible] = this.#visibilityAt(at, []);
    const stores: [EdgeStore, (slot: number) => boolean][] = [[this.#loaded, isLoadedVisible]];
    if (this.#writtenSlots.count > 0) stores.push([this.#written, isWrittenVisible]);
    const sides = ends.map((end) => (end === '_from' ? 0 : 1));
    const visits = new Visits(first, sides.length > 1, new Map());
    const { vertices, depths } = visits;
    let edgesRead = 0;
    /** They take time, but the count that the caller gets must not reveal them. */
    let edgesSkipped = 0;
    for (let parent = 0; parent < vertices.length && depths[parent]! < depthMax; parent++)
      for (const side of sides)
        for (const [edges, isVisible] of stores) {
          const degree = edges.degreeOf(vertices[parent]!, side);
          if (edgesRead + edgesSkipped + degree > edgesMax) return undefined;
          const all = edges.slotsOf(vertices[parent]!, side, isVisible);
          const slots = select(edges, all);
          if (slots === undefined) return undefined;
          edgesSkipped += all.length - slots.length;
          for (const slot of slots) {
            const target = edges.otherEndOf(slot, side);
            if (target !== noVertex) visits.follow(parent, target);
            edgesRead++;
          }
        }
    const { cycleLength } = visits;
    return {
      vertices: vertices.map((number) => this.#ids[number]!),
      depths,
      cycleLength,
      edgesRead,
    };
  }

  /** Returns undefined if the lists lack an attribute of the filter. */
  #selectionBy(filter: EdgeFilter | undefined): Selection | undefined {
    if (filter === undefined) return everySlot;
    if (filter.attributes.length === 0) return filter.test([]) === true ? everySlot : undefined;
    const test = this.#labels.testOf(filter);
    if (test === undefined) return undefined;
    return ({ weights }, slots) => {
      const labels = weights.at(-1)!;
      const passed: number[] = [];
      for (const slot of slots) {
        const verdict = test(labels[slot]!);
        if (verdict === undefined) return undefined;
        if (verdict) passed.push(slot);
      }
      return passed;
    };
  }

  #visibilityAt(
    at: number,
    replaced: readonly Uint8Array[],
  ): [loaded: (slot: number) => boolean, written: (slot: number) => boolean] {
    const loaded = this.#loadedSlots;
    const visible = this.#writtenSlots.visibleAt(at);
    if (replaced.length === 0)
      return [(slot) => loaded.isVisible(slot, at), (slot) => visible.has(slot)];
    const older = new Set(replaced.map((owner) => loaded.find(owner)));
    const newer = new Set(replaced.map((owner) => this.#writtenSlots.findAt(owner, 0, at)));
    return [
      (slot) => loaded.isVisible(slot, at) && !older.has(slot),
      (slot) => visible.has(slot) && !newer.has(slot),
    ];
  }

  #ownerOf(edge: number): Uint8Array {
    return edge >= 0 ? this.#loadedSlots.ownerOf(edge) : this.#writtenSlots.ownerOf(~edge);
  }

  #inScanOrder(edges: readonly number[]): number[] {
    return edges
      .map((edge) => ({ edge, owner: this.#ownerOf(edge) }))
      .sort((a, b) => compareBytes(a.owner, b.owner))
      .map(({ edge }) => edge);
  }

  #put(edges: EdgeStore, slot: number, key: Uint8Array, value: Uint8Array): void {
    if (this.isFull) return;
    const { collection, link, weights, labelled } = this.#source;
    const values = new Array<Value>(2 + weights.length + labelled.length).fill(null);
    new CommittedRecord(collection, key, value).readPaths(this.#reader, values, 0);
    const from = this.#numberOf(vertexId(link?._from, values[0]!));
    const to = this.#numberOf(vertexId(link?._to, values[1]!));
    // They are encoded as in `EdgeList`.
    const numbers = weights.map((name, i) => {
      const weight = edgeWeight(collection, name, values[2 + i]!);
      return isNumber(weight) ? Number(weight) : weight === null ? NaN : -1;
    });
    if (labelled.length > 0) numbers.push(this.#labels.labelOf(values.slice(-labelled.length)));
    edges.add(slot, from, to, numbers);
  }

  #numberOf(id: string | null): number {
    if (id === null) return noVertex;
    const known = this.#numbers.get(id);
    if (known !== undefined) return known;
    const number = this.#ids.push(id) - 1;
    this.#numbers.set(id, number);
    this.#idBytes += 64 + id.length;
    return number;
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
