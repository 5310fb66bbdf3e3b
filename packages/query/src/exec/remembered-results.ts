import { thresholds, type Value } from '@themisdb/base';
import { valueBytes } from '@themisdb/expression';
import { HeldMemory } from './memory.ts';
import type { MemoryMeter } from './operator.ts';

const resultBytesMax = 4096;
/** Results are remembered only while the query uses less than this share of its memory. */
const memoryShareMax = 1 / 8;

/** The results of one call of a stable function within one execution, by the `identityKey` of their arguments. */
export class RememberedResults {
  readonly #results = new Map<string, Value>();
  readonly #memory: MemoryMeter;
  readonly #held: HeldMemory;
  #environment: readonly unknown[] = [];

  constructor(memory: MemoryMeter) {
    this.#memory = memory;
    this.#held = new HeldMemory(memory);
  }

  /** Forgets all results, unless they were computed in this environment. See `CodeRunner.environmentOf`. */
  enter(environment: readonly unknown[]): void {
    const known = this.#environment;
    if (known.length === environment.length && known.every((each, i) => each === environment[i]))
      return;
    this.#environment = environment;
    this.#clear();
  }

  get(key: string): Value | undefined {
    return this.#results.get(key);
  }

  set(key: string, result: Value): void {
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
