import { type Evaluate, KeySet, truthy } from '@themisdb/expression';
import type { GraphPlan, TraversalNode } from '@themisdb/planner';
import { mapRows } from '../map-rows.ts';
import { recordBytes } from '../scans/materialize.ts';
import type { QueryAccount } from '../memory.ts';
import type { Execution } from '../operator.ts';
import type { EntityReader } from './entity-reader.ts';
import type { EdgePage, Neighbours } from './neighbours.ts';
import { repeatsEdge, repeatsVertex } from './repeats.ts';
import type { StepFields } from './step-fields.ts';
import type { StepTests } from './step-tests.ts';
import { collectionOf, nextStep, stepBytes, type Step } from './step.ts';
import { weightOf } from './weights.ts';

/**
 * The steps that extend a path by one edge, for one page of the edges of its last vertex, and a function
 * that reads the next page.
 */
export interface Children {
  readonly steps: readonly Step[];
  readonly next: (() => Promise<Children>) | undefined;
  /** Bytes that stay charged to the run until the holder calls `release`. */
  readonly bytes: number;
}

export interface ExpanderDeps {
  readonly graph: GraphPlan;
  readonly uniqueVertices: TraversalNode['uniqueVertices'];
  readonly uniqueEdges: TraversalNode['uniqueEdges'];
  readonly isWeighted: boolean;
  /** PRUNE, with the registers its condition reads. */
  readonly prune?: { readonly condition: Evaluate; readonly fields: StepFields } | undefined;
  /** A predicate that can reject steps. */
  readonly mayStep?: ((step: Step) => boolean) | undefined;
  /** Rejects an edge before a step is made for it, and before the conditions are tested. `weight` is that of the whole path. */
  readonly mayLeadTo?: ((target: string, parent: Step, weight: number) => boolean) | undefined;
  /** Like `mayStep`, for the steps that have passed the conditions. */
  readonly keeps?: ((step: Step) => boolean) | undefined;
  /** See `Neighbours`. */
  readonly isUnordered?: boolean | undefined;
}

export interface ExpanderTools {
  readonly neighbours: Neighbours;
  readonly reader: EntityReader;
  readonly tests: StepTests;
  readonly run: Execution;
}

/**
 * The number of vertices that a first read should cover. On one shard, reads start small because a LIMIT
 * may end the traversal. On several, a round of RPCs costs more than reading too much.
 */
export function firstReadSize({ transaction }: Execution): number {
  return transaction.isDistributed ? 64 : 1;
}

/** Extends a batch of paths by one edge. */
export class Expander {
  readonly #deps: ExpanderDeps;
  readonly #neighbours: Neighbours;
  readonly #reader: EntityReader;
  readonly #tests: StepTests;
  readonly #run: Execution;
  /** The visited vertices, for `uniqueVertices: "global"`. */
  #visited = new KeySet();
  readonly #visitedMemory: QueryAccount;

  constructor(deps: ExpanderDeps, tools: ExpanderTools) {
    this.#deps = deps;
    this.#neighbours = tools.neighbours;
    this.#reader = tools.reader;
    this.#tests = tools.tests;
    this.#run = tools.run;
    this.#visitedMemory = tools.run.memory.open();
  }

  get firstReadSize(): number {
    return firstReadSize(this.#run);
  }

  /** Returns the start steps that satisfy the conditions on a path's first vertex. */
  async begin(starts: readonly Step[]): Promise<readonly Step[]> {
    // In weighted order, a vertex is only marked as visited once its lightest path is known (see `meets`).
    this.#visited = new KeySet();
    if (!this.#deps.isWeighted) for (const { vertex } of starts) this.#visited.add(vertex);
    const steps = await this.#tests.passable(starts);
    await this.#prune(steps);
    return steps;
  }

  /** Returns the children of each step, in the order of `steps`. */
  async expand(steps: readonly Step[]): Promise<readonly Children[]> {
    const pages = await this.#neighbours.read(
      steps.map(({ vertex }) => vertex),
      this.#deps.isUnordered,
    );
    return this.#children(steps, pages);
  }

  release(children: Children): void {
    this.#run.memory.release(children.bytes);
  }

  /** Releases the memory charged for the visited vertices. Call this when the traversal has finished. */
  end(): void {
    this.#visitedMemory.release();
  }

  async #children(
    parents: readonly Step[],
    pages: readonly EdgePage[],
  ): Promise<readonly Children[]> {
    this.#run.pausable.work(pages.reduce((units, { edges }) => units + 10 * edges.length, 100));
    if (this.#run.checkpoint()) await this.#run.pause();
    const candidates = await this.#candidates(parents, pages);
    const { uniqueVertices, isWeighted, mayStep, keeps, prune } = this.#deps;
    const isGlobal = uniqueVertices === 'global' && !isWeighted;
    // Without conditions, the visited check is the only filter that is needed.
    const needsNoPath =
      isGlobal || (uniqueVertices === 'none' && this.#deps.uniqueEdges === 'none');
    const kept =
      needsNoPath && !this.#tests.restrictsPaths && (mayStep ?? keeps) === undefined
        ? candidates
        : await this.#allowed(candidates);
    if (isGlobal) this.#markVisited(kept);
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
    const { keeps } = this.#deps;
    const passable = await this.#tests.passable(await this.#unique(joined(candidates)));
    const allowed = keeps === undefined ? passable : passable.filter(keeps);
    // `allowed` has the remaining candidates of all groups in their original order, so a single pass
    // can assign them back to their groups.
    let at = 0;
    return candidates.map((steps) => steps.filter((step) => step === allowed[at] && ++at > 0));
  }

  async #candidates(parents: readonly Step[], pages: readonly EdgePage[]): Promise<Step[][]> {
    const { graph, isWeighted, mayLeadTo, uniqueVertices } = this.#deps;
    const { weight, vertexCollections } = graph;
    if (isWeighted && weight.attribute !== undefined)
      await this.#reader.edges(
        pages.flatMap(({ edges }) => edges.filter((edge) => edge.weight === undefined)),
      );
    const visited = uniqueVertices === 'global' && !isWeighted ? this.#visited : undefined;
    return parents.map((parent, i) => {
      const steps: Step[] = [];
      for (const edge of pages[i]!.edges) {
        const { target } = edge;
        if (
          vertexCollections?.includes(collectionOf(target)) === false ||
          visited?.has(target) === true
        )
          continue;
        const added = isWeighted
          ? weightOf(edge, parent.vertex, weight, this.#run)
          : weight.otherwise;
        if (added < Infinity && mayLeadTo?.(target, parent, parent.weight + added) !== false)
          steps.push(nextStep(parent, edge, added));
      }
      return steps;
    });
  }

  async #unique(steps: readonly Step[]): Promise<readonly Step[]> {
    const { mayStep } = this.#deps;
    const kept: Step[] = [];
    let looked = 0;
    for (const step of steps) {
      looked += step.depth;
      if (looked > stepsPerCheckpoint) {
        looked = 0;
        if (this.#run.checkpoint()) await this.#run.pause();
      }
      if (!this.#repeats(step) && mayStep?.(step) !== false) kept.push(step);
    }
    return kept;
  }

  /** Whether a step violates uniqueness. Unique vertices imply unique edges. */
  #repeats(step: Step): boolean {
    switch (this.#deps.uniqueVertices) {
      case 'global':
        return this.#visited.has(step.vertex);
      case 'path':
        return repeatsVertex(step);
      case 'none':
        return this.#deps.uniqueEdges === 'path' && repeatsEdge(step);
    }
  }

  /** Keeps the first step to each vertex. */
  #markVisited(groups: Step[][]): void {
    groups.forEach((steps, i) => {
      groups[i] = steps.filter(({ vertex }) => this.meets(vertex));
    });
  }

  /** Marks a vertex as visited. Returns true on the first visit. */
  meets(vertex: string): boolean {
    if (this.#visited.has(vertex)) return false;
    this.#visited.add(vertex);
    this.#visitedMemory.charge(metBytes);
    return true;
  }

  async #prune(steps: readonly Step[]): Promise<void> {
    const { prune } = this.#deps;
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

/** The number of path steps to examine between two checkpoints. */
const stepsPerCheckpoint = 50_000;
const metBytes = 100;

function bytesOf({ edge, record }: Step): number {
  return (
    stepBytes +
    (edge?.record === undefined ? 0 : recordBytes) +
    (record === undefined ? 0 : recordBytes)
  );
}

/** Flattens the groups, many times faster than `flat()`. */
function joined(groups: readonly (readonly Step[])[]): Step[] {
  const all: Step[] = [];
  for (const steps of groups) for (const step of steps) all.push(step);
  return all;
}
