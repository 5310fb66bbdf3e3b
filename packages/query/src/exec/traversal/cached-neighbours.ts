import { recordBytes } from '../scans/materialize.ts';
import type { Execution } from '../operator.ts';
import type { EdgePage, Neighbours } from './neighbours.ts';
import { stepBytes } from './step.ts';

/**
 * Caches the edges of vertices, for searches that expand the same vertices repeatedly. Vertices with more than one page
 * of edges are not cached.
 */
export class CachedNeighbours implements Neighbours {
  readonly #below: Neighbours;
  readonly #run: Execution;
  readonly #known = new Map<string, EdgePage>();
  #bytes = 0;

  constructor(below: Neighbours, run: Execution) {
    this.#below = below;
    this.#run = run;
  }

  async read(vertices: readonly string[], isUnordered?: boolean): Promise<readonly EdgePage[]> {
    const missing = vertices.filter((vertex) => !this.#known.has(vertex));
    const pages = await this.#below.read(missing, isUnordered);
    const found = new Map(missing.map((vertex, i) => [vertex, pages[i]!]));
    for (const [vertex, page] of found) if (page.next === undefined) this.#remember(vertex, page);
    return vertices.map((vertex) => this.#known.get(vertex) ?? found.get(vertex)!);
  }

  close(): Promise<void> {
    this.#run.memory.release(this.#bytes);
    this.#bytes = 0;
    return this.#below.close();
  }

  #remember(vertex: string, page: EdgePage): void {
    const bytes = stepBytes + page.edges.length * (stepBytes + recordBytes);
    this.#bytes += bytes;
    this.#run.memory.charge(bytes);
    this.#known.set(vertex, page);
  }
}
