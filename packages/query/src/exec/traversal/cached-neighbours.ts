import { recordBytes } from '../scans/materialize.ts';
import type { QueryAccount } from '../memory.ts';
import type { Execution } from '../operator.ts';
import type { EdgePage, Neighbours } from './neighbours.ts';
import { stepBytes } from './step.ts';

/**
 * Caches the edges of vertices, for searches that expand the same vertices repeatedly. Vertices with more than one page
 * of edges are not cached.
 */
export class CachedNeighbours implements Neighbours {
  readonly #below: Neighbours;
  readonly #memory: QueryAccount;
  readonly #known = new Map<string, EdgePage>();

  constructor(below: Neighbours, run: Execution) {
    this.#below = below;
    this.#memory = run.memory.open();
  }

  async read(vertices: readonly string[], isUnordered?: boolean): Promise<readonly EdgePage[]> {
    const missing = vertices.filter((vertex) => !this.#known.has(vertex));
    const pages = await this.#below.read(missing, isUnordered);
    const found = new Map(missing.map((vertex, i) => [vertex, pages[i]!]));
    for (const [vertex, page] of found) if (page.next === undefined) this.#remember(vertex, page);
    return vertices.map((vertex) => this.#known.get(vertex) ?? found.get(vertex)!);
  }

  close(): Promise<void> {
    this.#memory.release();
    return this.#below.close();
  }

  #remember(vertex: string, page: EdgePage): void {
    this.#memory.charge(stepBytes + page.edges.length * (stepBytes + recordBytes));
    this.#known.set(vertex, page);
  }
}
