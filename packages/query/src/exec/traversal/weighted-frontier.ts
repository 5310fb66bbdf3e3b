import { MinHeap, compareStrings } from '@themisdb/base';
import { KeyTable } from '@themisdb/expression';
import type { QueryAccount } from '../memory.ts';
import type { Execution } from '../operator.ts';
import { Expander, type Children, type ExpanderDeps, type ExpanderTools } from './expander.ts';
import { stepBytes, type Step } from './step.ts';

const togetherMax = 64;

/**
 * One side of a bidirectional Dijkstra search, with the lightest known path to each vertex. Several vertices are
 * expanded in one read, and a vertex is expanded again if a lighter path to it turns up. Ties are broken by ids, so
 * the result does not depend on the order in which edges are read.
 */
export class WeightedFrontier {
  readonly #expander: Expander;
  readonly #run: Execution;
  readonly #attribute: string;
  readonly #steps = new KeyTable<Step>();
  readonly #queue = new MinHeap<Step>((a, b) => a.vertex < b.vertex);
  readonly #memory: QueryAccount;
  #expanded = 0;
  /** Whether a path of some weight to a vertex can be a part of the result. */
  #isPromising: (vertex: string, weight: number) => boolean = () => true;

  constructor(centre: Step, deps: Pick<ExpanderDeps, 'graph' | 'mayStep'>, tools: ExpanderTools) {
    this.#expander = new Expander(
      {
        ...deps,
        uniqueVertices: 'none',
        uniqueEdges: 'none',
        isWeighted: true,
        isUnordered: true,
        mayLeadTo: (target, _, weight) =>
          this.#isPromising(target, weight) && weight <= (this.stepTo(target)?.weight ?? Infinity),
      },
      tools,
    );
    this.#run = tools.run;
    this.#memory = tools.run.memory.open();
    this.#attribute = deps.graph.weight.attribute!;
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

  /**
   * Expands the nearest vertices, and reports each vertex to which a lighter path was found.
   *
   * @param weightMax The weight of the best known path between both ends.
   */
  async grow(
    other: WeightedFrontier,
    weightMax: number,
    onLighter: (vertex: string) => void,
  ): Promise<void> {
    const { radius } = other;
    this.#isPromising = (vertex, weight) =>
      weight + radius <= weightMax ||
      weight + (other.stepTo(vertex)?.weight ?? Infinity) <= weightMax;
    const parents: Step[] = [];
    // A batch may turn out to be needless, so it adds only a quarter to the work so far.
    const count = Math.min(togetherMax, 1 + (this.#expanded >> 2));
    while (parents.length < count && this.size > 0 && this.radius + radius <= weightMax) {
      const step = this.#queue.pop()!;
      if (this.stepTo(step.vertex) === step) parents.push(step);
    }
    this.#expanded += parents.length;
    const lighter: Step[] = [];
    for (const first of await this.#expander.expand(parents))
      for (
        let page: Children | undefined = first;
        page !== undefined;
        page = page.next && (await page.next())
      ) {
        this.#expander.release(page);
        for (const step of page.steps) if (this.#isBetter(step)) lighter.push(this.#keep(step));
        if (this.#run.checkpoint()) await this.#run.pause();
      }
    for (const step of lighter) {
      if (this.stepTo(step.vertex) !== step) continue;
      this.#queue.push(step);
      onLighter(step.vertex);
      if (this.#run.pausable.work(10)) await this.#run.pause();
    }
  }

  release(): void {
    this.#memory.release();
  }

  #isBetter({ vertex, weight, parent, edge }: Step): boolean {
    const known = this.stepTo(vertex);
    if (known === undefined || weight < known.weight) return true;
    return (
      weight === known.weight &&
      parent === known.parent &&
      compareStrings(edge!.uuid, known.edge!.uuid) < 0
    );
  }

  /** Keeps a step without the record of its edge, which is read again if it is on the final path. */
  #keep(given: Step): Step {
    const edge = given.edge!;
    const weight = edge.record?.read({ steps: [this.#attribute] });
    const step =
      weight === undefined
        ? given
        : { ...given, edge: { ...edge, uuid: edge.uuid, weight, record: undefined } };
    this.#memory.charge(stepBytes);
    this.#steps.set(step.vertex, step);
    return step;
  }
}
