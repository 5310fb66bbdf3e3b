/**
 * Bounds the work of one call of a function, operator, cast, or input or output routine.
 *
 * Most calls cannot be interrupted, so other sessions wait until they return. A call's work is therefore counted in units of
 * about 20 ns, and it fails with 54000 before it exceeds `callUnitsMax`. The executor yields between calls.
 *
 * 1. `metered` wraps every routine, and spends the size of its arguments before it runs. This covers a routine that
 *    takes linear time, and whose result is not much larger than its arguments.
 * 2. Any other routine calls `spend` before each further piece of work.
 *
 * Memory is charged before it is used, too. If the result can be large, each unit that is spent is also charged as a byte, and
 * the surplus is returned after the call. A routine that builds more than that calls `charge` first.
 *
 * `routines/budget.test.ts` checks these rules for all routines, and `routines/stalls.test.ts` checks the time of a unit.
 */
import {
  isArray,
  isObject,
  type Value,
  type Steps,
  runToCompletion,
  type Meter,
} from '@themisdb/base';
import type { OutputFormats, SqlCatalog, SqlContext, SqlType } from './contract.ts';
import { sqlError } from './errors.ts';
import { innerArray } from './dimensions.ts';

export const callUnitsMax: number = 2 ** 25;
/** The holder of a token may be anybody, and is therefore stopped sooner. */
export const tokenShare: number = 1 / 8;
const tokenUnitsMax: number = tokenShare * callUnitsMax;
/** The units for one element of an array, a record or a JSON document. A character takes one unit. */
export const elementUnits = 12;
/** The units for one digit of a `numeric` that a double cannot hold. */
const digitUnits = 32;
/** Smaller results are covered by the memory that a query reserves for its rows. */
export const chargedBytesMin = 4_096;

/** A context for text forms that do not depend on a session. */
export const utcContext: SqlContext = {
  timeZone: 'UTC',
  nowMs: 0,
  clockMs: () => 0,
  random: () => 0,
  randomBytes: (length) => new Uint8Array(length),
  charge() {},
  catalog: { oidOf: () => undefined, nameOf: () => undefined },
};

/** A context for reading a client's text outside an SQL statement. */
export const clocklessContext: SqlContext = { ...utcContext, lacksClock: true };

/** @throws 54000 */
export function mustFitBudget(units: number, context?: SqlContext): void {
  if (units <= (context?.catalog.hasTokenLimits === true ? tokenUnitsMax : callUnitsMax)) return;
  throw sqlError('54000', 'these values need too much work in one function call or conversion', {
    detail:
      'One call can process about 30 million characters or 2 million elements, and fewer if it does much for each. The holder of a token gets an eighth of that.',
    hint: 'Split the values over several rows.',
  });
}

/** A row is sent in one step. The limit leaves room for the largest row of a table, even if all its characters need escapes. */
const rowLengthMax = 100 * 2 ** 20;

/** @param length The bytes or characters of a row that is sent to a client. @throws 54000 */
export function mustFitRow(length: number): void {
  if (length <= rowLengthMax) return;
  throw sqlError('54000', `a row of the result is longer than ${rowLengthMax / 2 ** 20} MiB`, {
    hint: 'Split the values over several rows.',
  });
}

/** The context of one call. */
export class Budget implements SqlContext {
  readonly #outer: SqlContext;
  readonly #chargesUnits: boolean;
  #units = 0;
  /** The bytes that were charged for the units, and those that the routine has charged itself. */
  #advanceBytes = 0;
  #ownBytes = 0;

  /** @param chargesUnits Whether each unit is charged as a byte. The caller must then pass the result to `settle`. */
  constructor(outer: SqlContext, chargesUnits: boolean = false) {
    this.#outer = outer;
    this.#chargesUnits = chargesUnits;
  }

  get units(): number {
    return this.#units;
  }

  /** @throws 54000 */
  spend(units: number): void {
    this.#units += units;
    if (this.#units > tokenUnitsMax) mustFitBudget(this.#units, this.#outer);
    this.#outer.work?.(units);
    if (!this.#chargesUnits || this.#units - this.#advanceBytes < chargedBytesMin) return;
    const bytes = Math.ceil(this.#units) - this.#advanceBytes;
    this.#advanceBytes += bytes;
    this.#outer.charge(bytes);
  }

  charge(bytes: number): void {
    this.#ownBytes += bytes;
    this.#outer.charge(bytes);
  }

  /** Ends the call, and returns the part of the advance that its result does not need. */
  settle(result: Value): Value {
    if (this.#advanceBytes === 0) return result;
    const chargedBytes = this.#advanceBytes + this.#ownBytes;
    const surplus = chargedBytes - documentUnits(result, chargedBytes);
    if (surplus > 0) this.#outer.charge(-Math.min(surplus, this.#advanceBytes));
    return result;
  }

  warn(message: string): void {
    this.#outer.warn?.(message);
  }

  get timeZone(): string {
    return this.#outer.timeZone;
  }
  get formats(): OutputFormats | undefined {
    return this.#outer.formats;
  }
  get nowMs(): number {
    return this.#outer.nowMs;
  }
  get lacksClock(): boolean | undefined {
    return this.#outer.lacksClock;
  }
  get catalog(): SqlCatalog {
    return this.#outer.catalog;
  }
  clockMs(): number {
    return this.#outer.clockMs();
  }
  randomBytes(length: number): Uint8Array {
    return this.#outer.randomBytes(length);
  }

  random(): number {
    return this.#outer.random();
  }
}

/** The budget of the running call, or a new one for a conversion outside any call. */
export function budgetOf(context: SqlContext): Budget {
  return context instanceof Budget ? context : new Budget(context);
}

/** @throws 54000 */
export function spend(context: SqlContext, units: number): void {
  budgetOf(context).spend(units);
}

/** A meter that spends a multiple of the units that it is told, and never asks for a pause. */
export function spendingMeter(context: SqlContext, factor: number): Pick<Meter, 'work'> {
  return {
    work(units) {
      spend(context, factor * units);
      return false;
    },
  };
}

/** Returns the units for one pass over a value. A part that occurs twice counts twice. It may stop above `room`. */
export type Measure = (value: Value, room: number) => number;

/** The `Measure` of a type, or undefined if all its values are small. */
export function measureOf(type: SqlType): Measure | undefined {
  const { element, fields, name } = type;
  if (type.length > 0) return undefined;
  if (name === 'numeric') return decimalUnits;
  if (name === 'vector' || name === 'halfvec')
    return (value) => (isArray(value) ? value.length : 0);
  if (type.subtype !== undefined) {
    const measureBound = measureOf(type.subtype);
    return (bounds, room) =>
      ((bounds as readonly (readonly Value[])[] | null) ?? []).reduce(
        (units, [value]) => units + elementUnits + (measureBound?.(value!, room) ?? 0),
        0,
      );
  }
  const parts = fields?.map((field) => field.type) ?? (element && [element]);
  if (parts === undefined) return documentUnits;
  const measures = parts.map(measureOf);
  const each = parts.reduce((sum, part) => sum + itemUnits(part), 0) / (parts.length || 1);
  const hasLargeParts = measures.some((measure) => measure !== undefined);
  return function measure(items, room): number {
    if (!isArray(items)) return 0;
    if (element !== undefined && innerArray(element, items[0]))
      return items.reduce<number>(
        (sum, item) =>
          sum > room
            ? sum
            : sum + 2 * elementUnits + measure(innerArray(element, item)!, room - sum),
        0,
      );
    let units = items.length * each;
    for (let i = 0; hasLargeParts && i < items.length && units <= room; i++)
      units += measures[i % measures.length]?.(items[i]!, room - units) ?? 0;
    return units;
  };
}

/** Whether the conversion of a value from or to its text can take long enough to justify a look at the clock. */
export function isCostly(value: Value): boolean {
  return typeof value === 'string'
    ? value.length > 10_000
    : typeof value === 'object' && value !== null;
}

/** Limits a conversion of arrays, records or documents that is not a routine, as a call is limited. */
export function withinBudget(
  type: SqlType,
  convert: (value: Value, context: SqlContext) => Value,
): (value: Value, context: SqlContext) => Value {
  if ((type.element ?? type.fields) === undefined && type.name !== 'jsonb') return convert;
  const measure = measureOf(type);
  return (value, context) => {
    mustFitBudget(measure?.(value, callUnitsMax) ?? 0, context);
    return convert(value, context);
  };
}

/** Returns a check for rows that are converted in one step, so that their values share the budget of a call. @throws 54000 */
export function rowBudget(types: readonly SqlType[]): (row: readonly Value[]) => void {
  const measures = types.map(measureOf);
  return (row) => {
    let units = 0;
    for (let i = 0; i < measures.length && units <= callUnitsMax; i++)
      units += measures[i]?.(row[i] ?? null, callUnitsMax - units) ?? 0;
    mustFitBudget(units);
  };
}

/** The units for one element of a type. Converting a time or a real takes much longer than copying it. */
export function itemUnits({ category, name, subtype }: SqlType): number {
  if (name === 'numeric' || name === 'float8' || name === 'char') return 2 * elementUnits;
  if (name === 'bytea' || name === 'hstore' || category === 'A') return 3 * elementUnits;
  if (name === 'tsvector' || name === 'tsquery') return 4 * elementUnits;
  if (subtype !== undefined) return elementUnits + itemUnits(subtype);
  if (category === 'I') return 24 * elementUnits;
  return 'DTG'.includes(category) || name === 'float4' || name === 'tid' || name.startsWith('reg')
    ? 8 * elementUnits
    : elementUnits;
}

/** A decimal is an integer, the pair of its units and its scale, or the string of its digits. */
export function decimalUnits(value: Value): number {
  const digits =
    typeof value === 'string' ? value.length : isArray(value) ? (value[1] as number) : 0;
  return digits > 22 ? digits * digitUnits : 0;
}

/** The `Measure` of texts and JSON documents. */
export function documentUnits(value: Value, room: number, depth: number = 0): number {
  if (typeof value === 'string') return value.length;
  // Such a number is written with hundreds of digits.
  if (typeof value === 'number')
    return value !== 0 && (Math.abs(value) > 1e20 || Math.abs(value) < 1e-20) ? 400 : 0;
  if (typeof value !== 'object' || value === null) return 0;
  let units = 0;
  if (isArray(value)) {
    units = value.length * (elementUnits + depth);
    for (let i = 0; i < value.length && units <= room; i++)
      units += documentUnits(value[i]!, room - units, depth + 1);
    return units;
  }
  const names = Object.keys(value);
  // The names are sorted for the text and for the sort key, and a verbatim number (see types/json.ts) is parsed.
  const each =
    elementUnits +
    depth +
    elementUnits * (names.length > 4096 ? 24 : names.length > 64 || names[0] === '\0' ? 10 : 1);
  for (const name of names) {
    if (units > room) break;
    units += each + name.length + documentUnits(value[name]!, room - units, depth + 1);
  }
  return units;
}

/** Estimates the memory of a value that an aggregate keeps. */
export function keptBytes(value: Value): number {
  if (typeof value === 'string') return 24 + 2 * value.length;
  let bytes = 16;
  if (isArray(value) || isObject(value))
    for (const part of isArray(value) ? value : Object.values(value)) bytes += keptBytes(part);
  return bytes;
}

/** Runs steps in time slices, if the context can pause. */
export function inSteps<T>(steps: Steps<T>, context: SqlContext): T {
  return context.finish ? context.finish(steps) : runToCompletion(steps);
}
