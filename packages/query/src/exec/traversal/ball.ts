import { KeyTable } from '@themisdb/expression';
import type { Children, Expander } from './expander.ts';
import type { Step } from './step.ts';

const togetherMax = 256;

/** The vertices within a radius of one vertex, with a path to each. It grows one breadth-first level at a time. */
export class SearchFrontier {
  readonly #expander: Expander;
  readonly #steps = new KeyTable<Step>();
  readonly #held: Children[] = [];
  #edge: readonly Step[] = [];
  #radius = 0;

  constructor(expander: Expander) {
    this.#expander = expander;
  }

  async begin(centre: Step): Promise<void> {
    this.#edge = await this.#expander.begin([centre]);
    for (const step of this.#edge) this.#steps.set(step.vertex, step);
  }

  /** The path to a visited vertex. */
  stepTo(vertex: string): Step | undefined {
    return this.#steps.get(vertex);
  }

  /**
   * The distance from the centre in edges. An unvisited vertex is beyond the radius, or unreachable once the search is
   * exhausted.
   */
  distanceTo(vertex: string): number {
    const beyond = this.#edge.length === 0 ? Infinity : this.#radius + 1;
    return this.#steps.get(vertex)?.depth ?? beyond;
  }

  /** The number of vertices at the outermost level, which predicts the cost of the next `grow`. */
  get edgeSize(): number {
    return this.#edge.length;
  }

  /** Expands by one level. Stops early at the first step that satisfies `isFound`. */
  async grow(isFound: (step: Step) => boolean = () => false): Promise<Step | undefined> {
    const next: Step[] = [];
    for (let at = 0; at < this.#edge.length; at += togetherMax) {
      const parents = this.#edge.slice(at, at + togetherMax);
      for (const first of await this.#expander.expand(parents)) {
        for (let children: Children | undefined = first; children !== undefined;) {
          this.#held.push(children);
          for (const step of children.steps) {
            this.#steps.set(step.vertex, step);
            if (isFound(step)) return step;
            next.push(step);
          }
          children = await children.next?.();
        }
      }
    }
    this.#edge = next;
    this.#radius++;
    return undefined;
  }

  release(): void {
    for (const children of this.#held) this.#expander.release(children);
    this.#expander.end();
  }
}
