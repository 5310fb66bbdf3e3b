/** The shapes of state that the aggregates share. */
import type { Value, Steps } from '@themisdb/base';
import type { Accumulator, SqlContext } from '../contract.ts';
import { add, isSpecial, pack, scaleOf, unpack, type Decimal } from '../types/decimal.ts';
import { Budget, elementUnits, inSteps, keptBytes } from '../budget.ts';
import { mustFitText } from './strings.ts';

/** The memory of an accumulator without the values that it keeps. */
export const fixedBytes = 80;

export class Count implements Accumulator {
  readonly bytes: number = 32;
  #count = 0;

  /** `count(*)` has no argument. */
  add(args: readonly Value[]): void {
    if (args[0] !== null) this.#count++;
  }

  result(): Value {
    return this.#count;
  }

  partial(): Value {
    return this.#count;
  }

  merge(partial: Value): void {
    this.#count += partial as number;
  }
}

export interface Reduction<T extends Value> {
  /** Turns a row without nulls into a state. By default the state is the first argument. */
  readonly lift?: (args: never) => T;
  /** Whether a row counts even if its first argument is null. */
  readonly takesNull?: boolean;
  /** An associative operation. */
  readonly combine: (a: T, b: T) => T;
  readonly finish?: (state: T, count: number) => Value;
  /** The result without rows, which is null by default. */
  readonly empty?: Value;
}

/** Combines the rows that have no null argument into a state of bounded size. */
export class Reduce<T extends Value> implements Accumulator {
  readonly #reduction: Reduction<T>;
  #state: T | null = null;
  /** Undefined if the state has changed since it was measured. */
  #stateBytes: number | undefined;
  #count = 0;

  constructor(reduction: Reduction<T>) {
    this.#reduction = reduction;
  }

  get bytes(): number {
    return fixedBytes + (this.#stateBytes ??= keptBytes(this.#state));
  }

  add(args: readonly Value[]): void {
    if ((args[0] === null && this.#reduction.takesNull !== true) || args[1] === null) return;
    const { lift } = this.#reduction;
    this.#include(lift === undefined ? (args[0] as T) : lift(args as never), 1);
  }

  result(): Value {
    const { finish, empty = null } = this.#reduction;
    if (this.#state === null) return empty;
    return finish === undefined ? this.#state : finish(this.#state, this.#count);
  }

  partial(): Value {
    return [this.#state, this.#count];
  }

  merge(partial: Value): void {
    const [state, count] = partial as readonly [T | null, number];
    if (state !== null) this.#include(state, count);
  }

  #include(state: T, count: number): void {
    const combined = this.#state === null ? state : this.#reduction.combine(this.#state, state);
    if (combined !== this.#state) this.#stateBytes = undefined;
    this.#state = combined;
    this.#count += count;
  }
}

const carriedDigitsMax = 40;

/** Sums decimals of one scale in a double, and carries that into an exact total before it loses digits. */
export class DecimalSum implements Accumulator {
  readonly #finish: (sum: Decimal, count: number) => Value;
  #total: Decimal = 0;
  /** By scale, the units that did not fit into the double. */
  #carries: bigint[] | undefined;
  #units = 0;
  #scale = 0;
  #count = 0;

  constructor(finish: (sum: Decimal, count: number) => Value) {
    this.#finish = finish;
  }

  get bytes(): number {
    return fixedBytes + keptBytes(this.#total);
  }

  add(args: readonly Value[]): void {
    const value = args[0] as Decimal | null;
    if (value === null) return;
    this.#count++;
    const units = typeof value === 'object' ? value[0] : value;
    if (typeof units !== 'number') return this.#carry(value);
    const scale = typeof value === 'object' ? value[1] : 0;
    if (
      scale !== this.#scale ||
      Math.abs(this.#units) + Math.abs(units) > Number.MAX_SAFE_INTEGER
    ) {
      this.#carry([this.#units, this.#scale]);
      this.#units = 0;
      this.#scale = scale;
    }
    this.#units += units;
  }

  result(): Value {
    return this.#count === 0 ? null : this.#finish(this.#sum(), this.#count);
  }

  partial(): Value {
    return [this.#sum(), this.#count];
  }

  merge(partial: Value): void {
    const [sum, count] = partial as readonly [Decimal, number];
    this.#total = add(this.#total, sum);
    this.#count += count;
  }

  #carry(value: Decimal): void {
    const digits = typeof value === 'string' ? value.length : scaleOf(value);
    if (digits > carriedDigitsMax || isSpecial(value))
      return void (this.#total = add(this.#total, value));
    const { units, scale } = unpack(value);
    if (units !== 0n || scale > 0)
      (this.#carries ??= [])[scale] = (this.#carries[scale] ?? 0n) + units;
  }

  #sum(): Decimal {
    this.#carries?.forEach((units, scale) => (this.#total = add(this.#total, pack(units, scale))));
    this.#carries = undefined;
    return add(this.#total, [this.#units, this.#scale]);
  }
}

/** Converts one item of a `Collect`, within a budget for that item alone. */
type Convert<Item, Result> = (item: Item, budget: Budget, index: number) => Result;

const unitsPerStep = 10_000;
const piecesPerChunk = 1_024;

/** There may be millions of items, so other work can run in between. */
function* forEachItem<Item>(
  items: readonly Item[],
  context: SqlContext,
  visit: Convert<Item, unknown>,
): Steps<void> {
  let units = 0;
  for (let i = 0; i < items.length; i++) {
    const budget = new Budget(context);
    budget.spend(elementUnits);
    visit(items[i]!, budget, i);
    units += budget.units;
    if (units < unitsPerStep) continue;
    units = 0;
    yield;
  }
}

/** Converts the items of a `Collect` in time slices. */
export function mappedItems<Item, Result>(
  items: readonly Item[],
  context: SqlContext,
  convert: Convert<Item, Result>,
): Result[] {
  function* steps(): Steps<Result[]> {
    context.charge(8 * items.length);
    const results: Result[] = [];
    yield* forEachItem(items, context, (item, budget, i) => results.push(convert(item, budget, i)));
    return results;
  }
  return inSteps(steps(), context);
}

/** Concatenates a text for each item of a `Collect`, in time slices. */
export function joinedItems<Item>(
  items: readonly Item[],
  context: SqlContext,
  textOf: Convert<Item, string>,
): string {
  function* steps(): Steps<string> {
    const chunks: string[] = [];
    let pieces: string[] = [];
    let length = 0;
    yield* forEachItem(items, context, (item, budget, i) => {
      const text = textOf(item, budget, i);
      length += text.length;
      mustFitText(length);
      budget.charge(2 * text.length);
      if (pieces.push(text) < piecesPerChunk) return;
      chunks.push(pieces.join(''));
      pieces = [];
    });
    return chunks.concat(pieces).join('');
  }
  return inSteps(steps(), context);
}

/** Keeps one item for each row, in order. Without items the result is null. */
export class Collect<T extends Value> implements Accumulator {
  readonly onlyCollects: boolean = true;
  bytes = 64;
  readonly #items: T[] = [];
  readonly #pick: (args: readonly Value[]) => T | undefined;
  readonly #finish: (items: readonly T[], context: SqlContext) => Value;

  /** @param pick Returns the item of a row, or undefined to skip the row. */
  constructor(
    pick: (args: readonly Value[]) => T | undefined,
    finish: (items: readonly T[], context: SqlContext) => Value,
  ) {
    this.#pick = pick;
    this.#finish = finish;
  }

  add(args: readonly Value[]): void {
    const item = this.#pick(args);
    if (item !== undefined) this.#push(item);
  }

  result(context: SqlContext): Value {
    return this.#items.length === 0 ? null : this.#finish(this.#items, context);
  }

  partial(): Value {
    return [...this.#items];
  }

  merge(partial: Value): void {
    for (const item of partial as readonly T[]) this.#push(item);
  }

  #push(item: T): void {
    this.#items.push(item);
    this.bytes += keptBytes(item);
  }
}
