import { PathReader, vertexId } from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
import type { Awaitable, Value } from '@themisdb/base';
import type { EdgeSource, Link } from '@themisdb/planner';
import type { Execution } from '../operator.ts';
import { Spool } from '../spill/spool.ts';
import { EdgeList } from './edge-list.ts';
import { VertexOverflow } from './vertex-overflow.ts';

/** A whole graph whose vertices are numbered from 0, in the order of their first occurrence. */
export interface GraphTable {
  readonly vertexCount: number;
  readonly edges: EdgeList;
  /** Returns a function that gives the `_id` of a vertex. It is fastest for ascending numbers. */
  idReader(): (vertex: number) => Awaitable<Value>;
}

// The estimated memory per vertex, without the characters of its id: the string and the map entry.
const vertexBytes = 120;
/** Blocks of ids are small, because connected components read them in random order. */
const idsPerBlock = 150;

/** Loads the vertices and then the edges. Dangling edge endpoints also count as vertices. */
export async function readGraph(
  parts: {
    readonly nodeId: number;
    readonly edges: readonly EdgeSource[];
    readonly vertices: readonly CollectionInfo[];
  },
  run: Execution,
): Promise<GraphTable> {
  const { nodeId } = parts;
  const held = run.memory.open();
  const numbers = new Map<Value, number>();
  const edges = new EdgeList(run, nodeId);
  let overflow: VertexOverflow | undefined;
  const numberOf = (id: Value): number => {
    const known = numbers.get(id);
    if (known !== undefined) return known;
    held.charge(vertexBytes + 2 * (id as string).length);
    return numbers.set(id, numbers.size).size - 1;
  };
  const hasRoom = (ids: readonly Value[]): boolean => held.fits(ids.length * 2 * vertexBytes);
  for await (const ids of read(
    parts.vertices.map((collection) => ({ collection })),
    ['_id'],
    run,
    'vertices',
  )) {
    if (overflow === undefined && hasRoom(ids)) ids.forEach(numberOf);
    else await (overflow ??= new VertexOverflow(numbers, run, nodeId)).addVertices(ids);
  }
  for await (const ends of read(parts.edges, ['_from', '_to'], run, 'edges')) {
    if (overflow === undefined && hasRoom(ends))
      for (let i = 0; i < ends.length; i += 2)
        edges.add(numberOf(ends[i]!), numberOf(ends[i + 1]!));
    else await (overflow ??= new VertexOverflow(numbers, run, nodeId)).addEdges(ends);
    await edges.spillIfNeeded();
  }
  const first = [...numbers.keys()];
  numbers.clear();
  if (overflow === undefined)
    return { vertexCount: first.length, edges, idReader: () => (vertex) => first[vertex]! };
  const ids = new Spool(run, nodeId);
  const addIds = async (list: readonly Value[]): Promise<void> => {
    for (let i = 0; i < list.length; i += idsPerBlock)
      await ids.write(list.slice(i, i + idsPerBlock).map((id) => [id]));
  };
  await addIds(first.splice(0));
  held.release();
  await overflow.finish(ids.length, addIds, edges);
  return {
    vertexCount: ids.length,
    edges,
    idReader() {
      const cursor = ids.cursor(0);
      return (vertex) => (cursor.has(vertex) ? cursor.at(vertex) : cursor.load(vertex));
    },
  };
}

/** Yields the attributes of each batch of records, concatenated. */
async function* read(
  sources: readonly EdgeSource[],
  attributes: readonly string[],
  run: Execution,
  what: string,
): AsyncGenerator<Value[], void> {
  let count = 0;
  for (const { collection, link } of sources) {
    const names = link ? [link._from.column, link._to.column] : attributes;
    const reader = new PathReader(names.map((name) => ({ steps: [name] })));
    for await (const records of run.transaction.reader(collection).scan()) {
      const values = new Array<Value>(records.length * attributes.length).fill(null);
      records.forEach((record, i) => record.readPaths(reader, values, i * attributes.length));
      yield link ? linkedIds(link, values) : values;
      count += records.length;
      run.counters.scannedFull += records.length;
      run.report(`${count} ${what} read`);
      if (run.checkpoint()) await run.pause();
    }
  }
}

/** Converts pairs of foreign keys to pairs of ids. A row with a null is not an edge. */
function linkedIds({ _from, _to }: Link, keys: readonly Value[]): Value[] {
  const ids: Value[] = [];
  for (let i = 0; i < keys.length; i += 2)
    if (keys[i] !== null && keys[i + 1] !== null)
      ids.push(vertexId(_from, keys[i]!), vertexId(_to, keys[i + 1]!));
  return ids;
}
