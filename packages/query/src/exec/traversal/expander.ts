import type { Evaluate } from '../../expression/contract.ts';
import { truthy } from '../../expression/convert.ts';
import type { GraphPlan, TraversalNode } from '../../plan/graph/graph-node.ts';
import { mapRows } from '../map-rows.ts';
import { recordBytes } from '../materialise.ts';
import type { Run } from '../operator.ts';
import type { EntityReader } from './entity-reader.ts';
import type { EdgePage, Neighbours } from './neighbours.ts';
import { repeatsEdge, repeatsVertex } from './repeats.ts';
import type { StepFields } from './step-fields.ts';
import type { StepTests } from './step-tests.ts';
import { nextStep, stepBytes, type Step } from './step.ts';
import { weightOf } from './weights.ts';

/** Steps that go on from one step, with the page of edges after theirs. */
export interface Children {
  readonly steps: readonly Step[];
  readonly next: (() => Promise<Children>) | undefined;
  /** Charged to the run until whoever holds them gives them up with `release`. */
  readonly bytes: number;
}

export interface ExpanderParts {
  readonly graph: GraphPlan;
  readonly uniqueVertices: TraversalNode['uniqueVertices'];
  readonly uniqueEdges: TraversalNode['uniqueEdges'];
  readonly isWeighted: boolean;
  /** PRUNE, with the registers its condition reads. */
  readonly prune?: { readonly condition: Evaluate; readonly fields: StepFields } | undefined;
  /** Steps it refuses are not taken. */
  readonly mayStep?: ((step: Step) => boolean) | undefined;
}

export interface ExpanderTools {
  readonly neighbours: Neighbours;
  readonly reader: EntityReader;
  readonly tests: StepTests;
  readonly run: Run;
}

/** Takes walks one edge further, many at once. */
export class Expander {
  readonly #parts: ExpanderParts;
  readonly #neighbours: Neighbours;
  readonly #reader: EntityReader;
  readonly #tests: StepTests;
  readonly #run: Run;
  /** Vertices met by this walk, with `uniqueVertices: "global"`. */
  #met = new Set<string>();
  #metBytes = 0;

  constructor(parts: ExpanderParts, tools: ExpanderTools) {
    this.#parts = parts;
    this.#neighbours = tools.neighbours;
    this.#reader = tools.reader;
    this.#tests = tools.tests;
    this.#run = tools.run;
  }

  /** Starts that fulfil the conditions on a path's first vertex. */
  async begin(starts: readonly Step[]): Promise<readonly Step[]> {
    // By weight a vertex is met when the lightest way to it is known: see `meets`.
    this.#met = new Set(this.#parts.isWeighted ? [] : starts.map(({ vertex }) => vertex));
    const steps = await this.#tests.passable(starts);
    await this.#prune(steps);
    return steps;
  }

  /** For each step those that follow it, in the order of `steps`. */
  async expand(steps: readonly Step[]): Promise<readonly Children[]> {
    if (this.#run.checkpoint()) await this.#run.pause();
    const pages = await this.#neighbours.read(steps.map(({ vertex }) => vertex));
    return this.#children(steps, pages);
  }

  release(children: Children): void {
    this.#run.memory.release(children.bytes);
  }

  /** The walk is over. */
  end(): void {
    this.#run.memory.release(this.#metBytes);
    this.#metBytes = 0;
  }

  async #children(
    parents: readonly Step[],
    pages: readonly EdgePage[],
  ): Promise<readonly Children[]> {
    const candidates = await this.#candidates(parents, pages);
    const { uniqueVertices, isWeighted, mayStep, prune } = this.#parts;
    const isGlobal = uniqueVertices === 'global' && !isWeighted;
    // Without conditions, meeting the vertices drops all that has to go.
    const kept =
      isGlobal && this.#tests.isEmpty && mayStep === undefined
        ? candidates
        : await this.#allowed(candidates);
    if (isGlobal) this.#meet(kept);
    if (prune !== undefined) await this.#prune(joined(kept));
    return kept.map((steps, i): Children => {
      const { next } = pages[i]!;
      const bytes = steps.reduce((sum, step) => sum + bytesOf(step), 0);
      this.#run.memory.charge(bytes);
      return {
        steps,
        bytes,
        next: next && (async () => (await this.#children([parents[i]!], [await next()]))[0]!),
      };
    });
  }

  async #allowed(candidates: readonly Step[][]): Promise<Step[][]> {
    const allowed = await this.#tests.passable(await this.#unique(joined(candidates)));
    // Those that are allowed keep their order.
    let at = 0;
    return candidates.map((steps) => steps.filter((step) => step === allowed[at] && ++at > 0));
  }

  async #candidates(parents: readonly Step[], pages: readonly EdgePage[]): Promise<Step[][]> {
    const { weight, vertexCollections } = this.#parts.graph;
    const isVisited = (target: string): boolean =>
      vertexCollections === undefined || vertexCollections.includes(collectionOf(target));
    if (this.#parts.isWeighted && weight.attribute !== undefined) {
      const edges = pages.flatMap((page) => page.edges);
      await this.#reader.edges(edges.filter((edge) => edge.weight === undefined));
    }
    return parents.map((parent, i) =>
      pages[i]!.edges.filter(({ target }) => isVisited(target)).map((edge) =>
        nextStep(
          parent,
          edge,
          this.#parts.isWeighted ? weightOf(edge, parent.vertex, weight) : weight.otherwise,
        ),
      ),
    );
  }

  async #unique(steps: readonly Step[]): Promise<readonly Step[]> {
    const { mayStep } = this.#parts;
    const kept: Step[] = [];
    let looked = 0;
    for (const step of steps) {
      looked += step.depth;
      if (looked > looksMax) {
        looked = 0;
        if (this.#run.checkpoint()) await this.#run.pause();
      }
      if (!this.#repeats(step) && mayStep?.(step) !== false) kept.push(step);
    }
    return kept;
  }

  /** Where no vertex comes twice, no edge does. */
  #repeats(step: Step): boolean {
    switch (this.#parts.uniqueVertices) {
      case 'global':
        return this.#met.has(step.vertex);
      case 'path':
        return repeatsVertex(step);
      case 'none':
        return this.#parts.uniqueEdges === 'path' && repeatsEdge(step);
    }
  }

  /** Keeps the first step to each vertex. */
  #meet(groups: Step[][]): void {
    groups.forEach((steps, i) => {
      groups[i] = steps.filter(({ vertex }) => this.meets(vertex));
    });
  }

  /** True the first time a walk comes to the vertex. */
  meets(vertex: string): boolean {
    const { size } = this.#met;
    if (this.#met.add(vertex).size === size) return false;
    this.#metBytes += metBytes;
    this.#run.memory.charge(metBytes);
    return true;
  }

  async #prune(steps: readonly Step[]): Promise<void> {
    const { prune } = this.#parts;
    if (prune === undefined) return;
    await prune.fields.read(steps, this.#reader);
    const values = await mapRows(steps, this.#run, (step, context) => {
      const row = step.origin.scratch;
      prune.fields.fill(step, row);
      return prune.condition(row, context);
    });
    for (const [i, step] of steps.entries()) {
      step.prune = values[i]!;
      step.isPruned = truthy(step.prune);
    }
  }
}

/** Steps of paths looked at between two looks at the clock. */
const looksMax = 50_000;
const metBytes = 100;

function bytesOf({ edge, record }: Step): number {
  return (
    stepBytes +
    (edge?.record === undefined ? 0 : recordBytes) +
    (record === undefined ? 0 : recordBytes)
  );
}

function collectionOf(id: string): string {
  return id.slice(0, id.indexOf('/'));
}

/** Many times as fast as `flat()`. */
function joined(groups: readonly (readonly Step[])[]): Step[] {
  const all: Step[] = [];
  for (const steps of groups) for (const step of steps) all.push(step);
  return all;
}
