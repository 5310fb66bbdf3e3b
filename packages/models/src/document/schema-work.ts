import { isArray, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/** The base budget of steps for every validation. A step takes 50 to 100 ns. */
const baseSteps = 50_000;
/**
 * The steps that are added to the budget for each value inside the validated document. Sixteen
 * characters of a string count as one value.
 */
const stepsPerValue = 500;
/**
 * The absolute limit on steps. A validation cannot yield, so this bounds how long it blocks the event
 * loop.
 */
const stepsMax = 8_000_000;
const compileStepsMax = 2_000_000;
/** The maximum nesting of subschemas during validation, which prevents a stack overflow. */
const depthMax = 1200;

/**
 * The step budget of one compiled schema. Through `$ref`, a schema of a few bytes can demand exponential
 * work, so a validation may only take a number of steps that is linear in the size of its instance.
 */
export class SchemaWork {
  #steps = 0;
  #limit = 0;
  #depth = 0;
  /**
   * The value being validated, if its size has not been added to the budget yet. It is measured lazily,
   * because most validations stay within the base budget.
   */
  #unmeasured: Value | undefined;
  #isCompiling = false;

  /** The steps of the last validation, or of the compilation before the first one. */
  get steps(): number {
    return this.#steps;
  }

  /** Runs the compilation of `schema`. @throws INVALID_SCHEMA if it takes too many steps. */
  compiling<Result>(schema: Value, compile: () => Result): Result {
    this.#isCompiling = true;
    this.#limit = compileStepsMax;
    this.add(sizeOf(schema));
    const result = compile();
    this.#isCompiling = false;
    return result;
  }

  begin(instance: Value): void {
    this.#steps = this.#depth = 0;
    this.#limit = baseSteps;
    this.#unmeasured = instance;
  }

  end(): void {
    this.#unmeasured = undefined;
  }

  /** Counts the start of a subschema. */
  enter(steps: number): void {
    if (++this.#depth > depthMax) throw tooComplex(`${depthMax} levels of subschemas`);
    this.add(steps);
  }

  leave(): void {
    this.#depth--;
  }

  /**
   * Charges steps against the budget. Call this before doing the work.
   *
   * @throws INVALID_SCHEMA or LIMIT_EXCEEDED.
   */
  add(steps: number): void {
    this.#steps += steps;
    if (this.#steps <= this.#limit) return;
    if (this.#isCompiling) throw tooComplex(`${compileStepsMax} steps to compile`);
    if (this.#unmeasured !== undefined) {
      this.#raiseLimit(stepsPerValue * sizeOf(this.#unmeasured));
      this.#unmeasured = undefined;
    }
    if (this.#steps <= this.#limit) return;
    if (this.#limit < stepsMax) throw tooComplex(`${this.#limit} steps for this document`);
    throw themisError('LIMIT_EXCEEDED', {
      message: `validating this document takes more than ${stepsMax} steps; use smaller documents, or fewer alternatives and simpler patterns in the schema`,
      details: { limit: 'schema', max: stepsMax },
    });
  }

  /**
   * Charges for a regular expression search. `steps` is a worst-case estimate that real searches rarely
   * reach. It is therefore checked only against the absolute limit `stepsMax`, and not against the
   * budget.
   */
  addSearch(steps: number): void {
    this.#raiseLimit(steps);
    this.add(steps + 1);
  }

  #raiseLimit(steps: number): void {
    this.#limit = Math.min(stepsMax, this.#limit + steps);
  }
}

/**
 * Returns the size of a value as the number of values inside it. Sixteen characters of a string count as
 * one value. Counting stops once it exceeds `room`, because a value that references the same array many
 * times can be exponentially large.
 */
export function sizeOf(value: Value, room: number = stepsMax): number {
  if (typeof value === 'string') return 1 + (value.length >> 4);
  if (typeof value !== 'object' || value === null) return 1;
  let size = 1;
  for (const item of isArray(value) ? value : Object.values(value)) {
    if (size > room) break;
    size += sizeOf(item, room - size);
  }
  return size;
}

function tooComplex(cost: string): Error {
  return themisError('INVALID_SCHEMA', {
    message: `schema at #: it needs more than ${cost}; simplify its references, alternatives or patterns`,
    details: { at: '#' },
  });
}
