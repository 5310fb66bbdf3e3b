import { PathReader, type CollectionInfo } from '@themisdb/storage';
import type { Value } from '@themisdb/base';
import type { Run } from '../operator.ts';
import { EdgeList } from './edge-list.ts';

/** A whole graph whose vertices are numbered from 0. */
export interface GraphTable {
  /** The `_id` of each vertex, indexed by vertex number. */
  readonly vertices: readonly string[];
  readonly edges: EdgeList;
}

// The estimated memory per vertex: two copies of its id (in the array and as a map key), and the map entry.
const vertexBytes = 180;

/** Loads the vertices and then the edges. Dangling edge endpoints also count as vertices. */
export async function readGraph(
  parts: {
    readonly nodeId: number;
    readonly edges: readonly CollectionInfo[];
    readonly vertices: readonly CollectionInfo[];
  },
  run: Run,
): Promise<GraphTable> {
  const numbers = new Map<string, number>();
  const vertices: string[] = [];
  const numberOf = (id: string): number => {
    const known = numbers.get(id);
    if (known !== undefined) return known;
    numbers.set(id, vertices.length);
    run.memory.charge(vertexBytes);
    return vertices.push(id) - 1;
  };
  for await (const ids of read(parts.vertices, ['_id'], run, 'vertices'))
    for (const id of ids) numberOf(id as string);
  const edges = new EdgeList(run, parts.nodeId);
  for await (const ends of read(parts.edges, ['_from', '_to'], run, 'edges')) {
    for (let i = 0; i < ends.length; i += 2)
      edges.add(numberOf(ends[i] as string), numberOf(ends[i + 1] as string));
    await edges.spillIfNeeded();
  }
  return { vertices, edges };
}

/** Yields the attributes of each batch of records, concatenated. */
async function* read(
  collections: readonly CollectionInfo[],
  attributes: readonly string[],
  run: Run,
  what: string,
): AsyncGenerator<Value[], void> {
  const reader = new PathReader(attributes.map((name) => ({ steps: [name] })));
  let count = 0;
  for (const collection of collections) {
    for await (const records of run.transaction.scan(collection)) {
      const values = new Array<Value>(records.length * attributes.length).fill(null);
      records.forEach((record, i) => record.readPaths(reader, values, i * attributes.length));
      yield values;
      count += records.length;
      run.counters.scannedFull += records.length;
      run.report(`${count} ${what} read`);
      if (run.checkpoint()) await run.pause();
    }
  }
}
