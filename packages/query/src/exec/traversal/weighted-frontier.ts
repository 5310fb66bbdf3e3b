import type { Run } from '../operator.ts';
import { recordBytes } from '../scans/materialize.ts';
import type { Children, Expander } from './expander.ts';
import { Heap } from './heap.ts';
import { stepBytes, type Step } from './step.ts';

const togetherMax = 64;

/**
 * One side of a bidirectional Dijkstra search, with the lightest known path to each vertex. Several vertices are
 * expanded in one read, and a vertex is expanded again if a lighter path to it turns up.
 */
export class WeightedFrontier {
  readonly #expander: Expander;
  readonly #run: Run;
  readonly #steps = new Map<string, Step>();
  readonly #queue = new Heap<Step>();
  #bytes = 0;

  constructor(centre: Step, expander: Expander, run: Run) {
    this.#expander = expander;
    this.#run = run;
    this.#steps.set(centre.vertex, centre);
    this.#queue.push(centre);
  }

  stepTo(vertex: string): Step | undefined {
    return this.#steps.get(vertex);
  }

  get size(): number {
    return this.#queue.size;
  }

  /** Every vertex that is nearer than this has been expanded by its lightest path. */
  get radius(): number {
    return this.#queue.near(1)[0]?.weight ?? Infinity;
  }

  /** Expands the nearest vertices, and reports each path that is lighter than the known one. */
  async grow(onLighter: (step: Step) => void): Promise<void> {
    const parents: Step[] = [];
    for (let left = Math.min(togetherMax, Math.ceil(this.size / 4)); left > 0; left--) {
      const step = this.#queue.pop()!;
      if (this.stepTo(step.vertex) === step) parents.push(step);
    }
    for (const first of await this.#expander.expand(parents))
      for (let page: Children | undefined = first; page !== undefined; page = await page.next?.()) {
        this.#expander.release(page);
        for (const step of page.steps) if (this.#relax(step)) onLighter(step);
        if (this.#run.checkpoint()) await this.#run.pause();
      }
  }

  release(): void {
    this.#run.memory.release(this.#bytes);
  }

  #relax(step: Step): boolean {
    const known = this.stepTo(step.vertex);
    if (known !== undefined && known.weight <= step.weight) return false;
    const bytes = stepBytes + (step.edge?.record === undefined ? 0 : recordBytes);
    this.#run.memory.charge(bytes);
    this.#bytes += bytes;
    this.#steps.set(step.vertex, step);
    this.#queue.push(step);
    return true;
  }
}
