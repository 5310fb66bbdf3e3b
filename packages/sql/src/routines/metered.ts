import type { Value, Steps } from '@themisdb/base';
import {
  Budget,
  callUnitsMax,
  chargedBytesMin,
  decimalUnits,
  inSteps,
  measureOf,
  mustFitBudget,
  spend,
  type Measure,
} from '../budget.ts';
import type {
  Accumulator,
  AggregateRoutine,
  ScalarRoutine,
  SqlContext,
  WorkCounter,
} from '../contract.ts';
import type { CallTypes } from './definition.ts';

const uncountedUnitsMax = 4_096;

/**
 * Gives each call of a routine a budget (see budget.ts), spends the size of the arguments, and charges the memory of a
 * large result in advance. Routines of small types, such as integers, are returned unchanged.
 *
 * @param passes See `RoutineFlags.passes`.
 */
export function metered(
  routine: ScalarRoutine,
  { parameters, result }: CallTypes,
  passes: number,
  isInterruptible: boolean = false,
): ScalarRoutine {
  const measures = parameters.map(measureOf);
  const all = [...measures, measureOf(result)].filter((measure) => measure !== undefined);
  if (all.length === 0) return routine;
  const chargesUnits = measureOf(result) !== undefined;
  if (passes === 0)
    return (args, context) => {
      const budget = new Budget(context, chargesUnits);
      return budget.settle(routine(args, budget));
    };
  const room = callUnitsMax / passes;
  const unitsOf = (args: readonly Value[]): number => {
    let units = 0;
    for (let i = 0; i < args.length && units <= room; i++)
      units += measures[i]?.(args[i]!, room - units) ?? 0;
    return Math.ceil(units * passes);
  };
  // Arithmetic is too frequent for an object per call, and the digits of its results are limited. Only their sum
  // over many rows matters, so they are charged afterwards.
  if (all.every((measure) => measure === decimalUnits))
    return (args, context) => {
      const units = unitsOf(args);
      if (units > 0) spend(context, units);
      const value = routine(args, context);
      if (typeof value === 'string') {
        context.work?.(passes * decimalUnits(value));
        if (value.length >= chargedBytesMin) context.charge(value.length);
      }
      return value;
    };
  if (!isInterruptible)
    return (args, context) => {
      const budget = new Budget(context, chargesUnits);
      budget.spend(unitsOf(args));
      return budget.settle(routine(args, budget));
    };
  // The replay of a suspended expression does not run the steps again, so all spending belongs into them.
  function* steps(args: readonly Value[], context: SqlContext): Steps {
    const budget = new Budget(context, chargesUnits);
    budget.spend(unitsOf(args));
    return budget.settle(yield* routine(args, budget) as unknown as Steps);
  }
  return (args, context) => inSteps(steps(args, context), context);
}

/** Like `metered`, for each row of an aggregate. */
export function meteredAggregate(
  routine: AggregateRoutine,
  { parameters }: CallTypes,
): AggregateRoutine {
  const measures = parameters.map(measureOf);
  if (measures.every((measure) => measure === undefined)) return routine;
  return { create: () => new MeteredAccumulator(routine.create(), measures) };
}

class MeteredAccumulator implements Accumulator {
  readonly #inner: Accumulator;
  readonly #measures: readonly (Measure | undefined)[];
  /** The size of the largest argument so far. The state can be as large, and each row is combined with it. */
  #units = 0;

  constructor(inner: Accumulator, measures: readonly (Measure | undefined)[]) {
    this.#inner = inner;
    this.#measures = measures;
  }

  get bytes(): number {
    return this.#inner.bytes;
  }
  expect(count: number): void {
    this.#inner.expect?.(count);
  }
  add(args: readonly Value[], context?: WorkCounter): void {
    if (this.#inner.onlyCollects === true) this.#units = 0;
    for (let i = 0; i < args.length; i++)
      this.#units = Math.max(this.#units, this.#measures[i]?.(args[i]!, callUnitsMax) ?? 0);
    mustFitBudget(this.#units);
    if (this.#units > uncountedUnitsMax) context?.work?.(this.#units);
    this.#inner.add(args);
  }
  result(context: SqlContext): Value {
    if (this.#units > uncountedUnitsMax) context.work?.(this.#units);
    return this.#inner.result(context);
  }
  partial(): Value {
    return this.#inner.partial();
  }
  merge(partial: Value): void {
    this.#inner.merge(partial);
  }
}
