import { PathReader, type CollectionInfo } from '@themisdb/storage';
import type { Value } from '@themisdb/base';
import type { Run } from '../operator.ts';

/**
 * A whole graph whose vertices are numbered from 0. Edge `i` leads from vertex `from[i]` to vertex
 * `to[i]`.
 */
export interface GraphTable {
  /** The `_id` of each vertex, indexed by vertex number. */
  readonly vertices: readonly string[];
  readonly from: Uint32Array;
  readonly to: Uint32Array;
}

// The estimated memory per vertex: two copies of its id (in the array and as a map key), and the map entry.
const vertexBytes = 180;

/** Loads the vertices and then the edges. Dangling edge endpoints also count as vertices. */
export async function readGraph(
  parts: {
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
  await eachRow(parts.vertices, ['_id'], run, 'vertices', ([id]) => void numberOf(id as string));
  const from = new Numbers(run);
  const to = new Numbers(run);
  await eachRow(parts.edges, ['_from', '_to'], run, 'edges', ([start, end]) => {
    from.add(numberOf(start as string));
    to.add(numberOf(end as string));
  });
  return { vertices, from: from.take(), to: to.take() };
}

async function eachRow(
  collections: readonly CollectionInfo[],
  attributes: readonly string[],
  run: Run,
  what: string,
  visit: (values: readonly Value[]) => void,
): Promise<void> {
  const reader = new PathReader(attributes.map((name) => ({ steps: [name] })));
  const values: Value[] = [];
  let count = 0;
  for (const collection of collections) {
    for await (const records of run.transaction.scan(collection)) {
      for (const record of records) {
        record.readPaths(reader, values);
        visit(values);
      }
      count += records.length;
      run.counters.scannedFull += records.length;
      run.report(`${count} ${what} read`);
      if (run.checkpoint()) await run.pause();
    }
  }
}

/** A growable array of 32-bit integers. */
class Numbers {
  readonly #run: Run;
  #items = new Uint32Array(1024);
  #length = 0;

  constructor(run: Run) {
    this.#run = run;
  }

  add(item: number): void {
    if (this.#length === this.#items.length) {
      this.#run.memory.charge(this.#items.byteLength);
      const larger = new Uint32Array(this.#items.length * 2);
      larger.set(this.#items);
      this.#items = larger;
    }
    this.#items[this.#length++] = item;
  }

  take(): Uint32Array {
    return this.#items.subarray(0, this.#length);
  }
}
