import { isArray, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/** The steps that every validation may take. A step is 50 to 100 ns. */
const baseSteps = 50_000;
/** The further steps per nested value and per sixteen characters of the instance. */
const stepsPerValue = 500;
/** A validation cannot pause, so this bounds the time for which it blocks the event loop. */
const stepsMax = 8_000_000;
const compileStepsMax = 2_000_000;
/** Limits the call stack. */
const depthMax = 1200;

/**
 * The step budget of one compiled schema. Through `$ref`, a schema of a few bytes can demand exponential
 * work, so a validation may only take a number of steps that is linear in the size of its instance.
 */
export class SchemaWork {
  #steps = 0;
  #limit = 0;
  #depth = 0;
  /** The instance, until its size has been added to the limit. Most validations never need the size. */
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

  /** Call before the work is done. @throws INVALID_SCHEMA, LIMIT_EXCEEDED */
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

  /** Counts a pattern search. The estimate is a worst case, so only the highest budget applies to it. */
  addSearch(steps: number): void {
    this.#raiseLimit(steps);
    this.add(steps + 1);
  }

  #raiseLimit(steps: number): void {
    this.#limit = Math.min(stepsMax, this.#limit + steps);
  }
}

/**
 * The number of nested values, where sixteen characters count as one. Counting stops beyond the highest
 * budget, because a value that shares its parts can be exponentially large.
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
