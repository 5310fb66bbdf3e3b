import { thresholds, type Value } from '@themisdb/base';
import { identityKey } from '@themisdb/expression';

/** Whether a condition of a policy has passed rows, by their values in all attributes that it reads. */
export class Verdicts {
  readonly #byKey = new Map<string, boolean>();
  #isVolatile = false;

  /** Whether the condition has run something volatile, whatever its functions declare. Each row then needs its own test. */
  get isVolatile(): boolean {
    return this.#isVolatile;
  }

  readonly onVolatile = (): void => {
    this.#isVolatile = true;
    this.#byKey.clear();
  };

  /** Rows with the same key have the same verdict. */
  keyOf(values: readonly Value[] | undefined): string | undefined {
    return values === undefined || this.#isVolatile ? undefined : identityKey(values);
  }

  get(key: string | undefined): boolean | undefined {
    return key === undefined ? undefined : this.#byKey.get(key);
  }

  set(key: string | undefined, verdict: boolean): void {
    if (this.#byKey.size >= thresholds.rememberedResultsMax) this.#byKey.clear();
    else if (key !== undefined) this.#byKey.set(key, verdict);
  }
}
