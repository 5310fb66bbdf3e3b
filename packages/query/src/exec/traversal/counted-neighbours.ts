import type { GraphReads } from '../../contract/query-engine.ts';
import type { EdgePage, Neighbours } from './neighbours.ts';

/** Counts vertex and edge reads for PROFILE. */
export class CountedNeighbours implements Neighbours {
  readonly #neighbours: Neighbours;
  readonly #reads: GraphReads;

  constructor(neighbours: Neighbours, reads: GraphReads) {
    this.#neighbours = neighbours;
    this.#reads = reads;
  }

  async read(vertices: readonly string[], isUnordered?: boolean): Promise<readonly EdgePage[]> {
    this.#reads.rounds++;
    this.#reads.vertices += vertices.length;
    const pages = await this.#neighbours.read(vertices, isUnordered);
    return pages.map((page) => this.#counted(page, 0));
  }

  async close(): Promise<void> {
    await this.#neighbours.close();
  }

  #counted({ edges, next }: EdgePage, before: number): EdgePage {
    const degree = before + edges.length;
    this.#reads.edges += edges.length;
    this.#reads.largestDegree = Math.max(this.#reads.largestDegree, degree);
    return { edges, next: next && (async () => this.#counted(await next(), degree)) };
  }
}
