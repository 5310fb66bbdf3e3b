import { thresholds, type Value } from '@themisdb/base';
import { valueBytes } from '@themisdb/expression';
import type { LetNode } from '@themisdb/planner';
import type { QueryAccount } from './memory.ts';
import type { Execution } from './operator.ts';

const resultBytesMax = 4096;
/** Results are remembered only while the query uses less than this share of its memory. */
const memoryShareMax = 1 / 8;

/** Returns the results that the calls of a node's function have had in an execution, if they may be reused. */
export function resultsOf(
  { stableCall, reusesResults }: LetNode,
  run: Execution,
): RememberedResults | undefined {
  const { readOnly, snapshot } = run.transaction;
  // Without a snapshot, a function sees the writes of the query.
  return reusesResults === true && (readOnly || snapshot !== undefined)
    ? run.shared(stableCall!, () => new RememberedResults(run.memory))
    : undefined;
}

/** The results of a stable function within one execution, by the `identityKey` of their arguments. */
export class RememberedResults {
  readonly #results = new Map<string, Value>();
  readonly #memory: QueryAccount;
  readonly #held: QueryAccount;
  #environment: readonly unknown[] = [];
  #isVolatile = false;

  constructor(memory: QueryAccount) {
    this.#memory = memory;
    this.#held = memory.open();
  }

  /** Forgets all results, unless they were computed in this environment. See `CodeRunner.environmentOf`. */
  enter(environment: readonly unknown[]): void {
    const known = this.#environment;
    if (known.length === environment.length && known.every((each, i) => each === environment[i]))
      return;
    this.#environment = environment;
    this.#clear();
  }

  /** A function that makes ids is often declared stable, because PostgreSQL calls it for each row anyway. */
  readonly onVolatile = (): void => {
    this.#isVolatile = true;
    this.#clear();
  };

  get(key: string): Value | undefined {
    return this.#results.get(key);
  }

  set(key: string, result: Value): void {
    if (this.#isVolatile) return;
    const { used, limit } = this.#memory;
    const bytes = 64 + 2 * key.length + valueBytes(result);
    if (bytes > resultBytesMax) return;
    if (this.#results.size >= thresholds.rememberedResultsMax) return this.#clear();
    if (used + bytes > limit * memoryShareMax) return this.#clear();
    this.#held.charge(bytes);
    this.#results.set(key, result);
  }

  #clear(): void {
    this.#results.clear();
    this.#held.release();
  }
}
