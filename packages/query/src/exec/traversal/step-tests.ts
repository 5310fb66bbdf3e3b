import { type Value } from '@themisdb/base';
import type { EvaluationContext } from '@themisdb/expression';
import type { Test } from '../filter.ts';
import { mapRows } from '../map-rows.ts';
import type { Execution } from '../operator.ts';
import type { EntityReader } from './entity-reader.ts';
import type { Origin, Step } from './step.ts';
import { warnOnce } from './warn-once.ts';
import { edgeDocument } from './neighbours.ts';

const typePath = { steps: ['type'] };

/** A `StepTest` of the plan, compiled. */
export interface StepTestCode {
  readonly part: 'edge' | 'vertex';
  readonly at: number | 'every' | 'last';
  readonly isType: boolean;
  /** The register from which the condition reads the edge or vertex under test. */
  readonly element: number;
  readonly test: Test;
}

/** Evaluates pushed-down path conditions during a traversal. */
export class StepTests {
  readonly #tests: readonly StepTestCode[];
  readonly #reader: EntityReader;
  readonly #run: Execution;
  /** Whether any edge tested by a TYPE clause had a `type` attribute. Undefined until the first edge is tested. */
  #hasMetType: boolean | undefined;

  constructor(tests: readonly StepTestCode[], reader: EntityReader, run: Execution) {
    this.#tests = tests;
    this.#reader = reader;
    this.#run = run;
  }

  /** Whether `passable` can reject a step. */
  get restrictsPaths(): boolean {
    return this.#tests.some(({ at }) => at !== 'last');
  }

  /** Returns the steps whose last edge and vertex allow a path to continue through them. */
  async passable(steps: readonly Step[]): Promise<readonly Step[]> {
    return this.#keep(steps, (test, step) => {
      const place = indexInPath(test, step);
      return test.at === place || (test.at === 'every' && place >= 0);
    });
  }

  /**
   * Returns the steps whose paths may be returned as results. The given steps must already have been
   * accepted by `passable`.
   */
  async endings(steps: readonly Step[]): Promise<readonly Step[]> {
    if (this.#tests.length === 0) return steps;
    const whole = await this.#filter(steps, (step, context) =>
      holdsForMissingPosition(this.#tests, step, context),
    );
    return this.#keep(whole, ({ at }) => at === 'last');
  }

  /** Called after the last search. Warns about a TYPE clause that could not have matched anything. */
  end(): void {
    if (this.#hasMetType !== false) return;
    warnOnce(
      this.#run,
      'type',
      'No edge was followed, because edges are selected by the attribute "type", and none of those met has it. To select an edge collection, name that collection.',
    );
  }

  /** Tests edges first, so that no vertex is read for a rejected edge. */
  async #keep(
    steps: readonly Step[],
    applies: (test: StepTestCode, step: Step) => boolean,
  ): Promise<readonly Step[]> {
    if (this.#tests.length === 0) return steps;
    let kept = steps;
    for (const part of ['edge', 'vertex'] as const) {
      const tests = this.#tests.filter((test) => test.part === part);
      const asked = kept.filter((step) => tests.some((test) => applies(test, step)));
      if (asked.length === 0) continue;
      if (part === 'edge') await this.#reader.edges(asked.map(({ edge }) => edge));
      else await this.#reader.vertices(asked);
      if (tests.some(({ isType }) => isType))
        this.#hasMetType ||= asked.some(({ edge }) => edge?.record?.read(typePath) !== null);
      kept = await this.#filter(kept, (step, context) => {
        const element = (): Value =>
          part === 'edge' ? edgeDocument(step.edge) : (step.record?.document() ?? null);
        return tests.every(
          (test) => !applies(test, step) || holds(test, step.origin, element(), context),
        );
      });
    }
    return kept;
  }

  async #filter(
    steps: readonly Step[],
    test: (step: Step, context: EvaluationContext) => boolean,
  ): Promise<readonly Step[]> {
    const results = await mapRows(steps, this.#run, test);
    const kept = steps.filter((_, i) => results[i]);
    this.#run.counters.filtered += steps.length - kept.length;
    return kept;
  }
}

/**
 * Evaluates a condition on a position that the path does not have, such as `p.edges[2]` on a path with
 * one edge. The missing edge or vertex counts as null.
 */
function holdsForMissingPosition(
  tests: readonly StepTestCode[],
  step: Step,
  context: EvaluationContext,
): boolean {
  return tests.every(
    (test) =>
      typeof test.at !== 'number' ||
      test.at <= indexInPath(test, step) ||
      holds(test, step.origin, null, context),
  );
}

function holds(
  { element, test }: StepTestCode,
  { scratch }: Origin,
  value: Value,
  context: EvaluationContext,
): boolean {
  scratch[element] = value;
  return test(scratch, context);
}

/** The index of a step's edge or vertex in its path. The start has no edge, so its edge index is -1. */
function indexInPath({ part }: StepTestCode, { depth }: Step): number {
  return part === 'edge' ? depth - 1 : depth;
}
