import { Prng, type Steps } from '@themisdb/base';
import type { Code, CodeTable } from './code-table.ts';
import type { Hnsw } from './hnsw.ts';

/** Recall is measured on this many nearest neighbours. */
const nearest = 10;
const samples = 50;
const widths = [20, 40, 80, 160, 320, 640];
/** The beam width used until the first measurement. */
const widthDefault = 160;

/** Finds the positions of the nearest vectors by brute force, yielding between time slices. */
type FindAll = (code: Code, count: number) => Steps<ReadonlySet<number>>;

/**
 * Maps a target recall to an HNSW beam width (ef). The mapping depends on the data, so it is measured by
 * running sample queries with and without the graph, each time the index has grown by a tenth.
 */
export class RecallTable {
  readonly #codes: CodeTable;
  readonly #graph: Hnsw;
  readonly #findAll: FindAll;
  readonly #random = new Prng(2);
  #recalls: readonly number[] | undefined;
  #measuredAt = 0;
  #inFlight: Steps<void> | undefined;

  constructor(codes: CodeTable, graph: Hnsw, findAll: FindAll) {
    this.#codes = codes;
    this.#graph = graph;
    this.#findAll = findAll;
  }

  /** Measures for about 2 ms if a measurement is due. Returns true while work remains. */
  work(): boolean {
    if (this.#inFlight === undefined) {
      if (this.#graph.linked < this.#measuredAt * 1.1 + 1) return false;
      this.#inFlight = this.#measure();
    }
    if (this.#inFlight.next().done !== true) return true;
    this.#inFlight = undefined;
    return false;
  }

  /** Returns the beam width that achieves `recall`, or Infinity if none does. */
  widthFor(recall: number): number {
    if (this.#recalls === undefined) return widthDefault;
    return widths[this.#recalls.findIndex((each) => each >= recall)] ?? Infinity;
  }

  *#measure(): Steps<void> {
    const { linked } = this.#graph;
    const found = widths.map(() => 0);
    for (let i = 0; i < samples; i++) {
      const code = this.#sample(Math.floor(((i + 0.5) * linked) / samples));
      const expected = yield* this.#findAll(code, nearest);
      for (const [at, width] of widths.entries()) {
        const near = this.#graph.search(this.#codes.load(code), width, () => true);
        for (const { position } of near.slice(0, nearest)) if (expected.has(position)) found[at]!++;
        yield;
      }
    }
    this.#recalls = found.map((count) => count / (samples * nearest));
    this.#measuredAt = linked;
  }

  /**
   * Creates a realistic sample query. An indexed vector would be too easy to find, so it is displaced by
   * the distance to its tenth neighbour.
   */
  #sample(position: number): Code {
    const target = this.#codes.targetAt(position);
    const others = this.#graph.search(target, 4 * nearest, (other) => other !== position);
    const neighbour = others[nearest - 1]?.position ?? position;
    return this.#codes.moved(position, this.#codes.distance(position, neighbour), this.#random);
  }
}
