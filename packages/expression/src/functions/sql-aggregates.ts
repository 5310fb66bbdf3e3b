import { compareValues, type Value } from '@themisdb/base';
import {
  mustFitBudget,
  implementationOf,
  utcContext,
  type AggregateRoutine,
  type SqlContext,
  type Routine,
  type OutputFormats,
} from '@themisdb/sql';
import type { EvaluationContext } from '../runtime/contract.ts';
import { KeySet } from '../runtime/key-table.ts';
import { valueBytes } from '../runtime/value-bytes.ts';
import { valueKey, type ValueKey } from '../runtime/value-key.ts';
import type { Accumulator, AggregateFunction } from './aggregates.ts';
import type { AggregateOptions } from '../tree/expression.ts';
import { settleCall } from '../runtime/steps.ts';

/** An aggregate call of SQL. */
export interface SqlAggregate extends AggregateOptions {
  readonly routine: Routine;
  readonly formats?: OutputFormats | undefined;
}

export function sqlAggregate(spec: SqlAggregate): AggregateFunction {
  const routine = implementationOf<'aggregate'>(spec.routine);
  const create = (): Accumulator =>
    spec.order === undefined ? new Streaming(routine, spec) : new SortingAccumulator(routine, spec);
  return { name: spec.routine.signature.name, needsValue: true, summary: '', create };
}

function contextOf(
  context: EvaluationContext,
  { timeZone = 'UTC', formats }: SqlAggregate,
): SqlContext {
  return {
    ...utcContext,
    timeZone,
    formats,
    charge: (bytes) => context.charge(bytes),
    work: (units) => context.work(units),
    finish: (steps) => settleCall(steps, context),
  };
}

/** Accumulators do not keep their arguments, so all share this array. */
const single: Value[] = [null];

class Streaming implements Accumulator {
  readonly #inner: ReturnType<AggregateRoutine['create']>;
  readonly #spec: SqlAggregate;

  constructor(routine: AggregateRoutine, spec: SqlAggregate) {
    this.#inner = routine.create();
    this.#spec = spec;
  }
  get bytes(): number {
    return this.#inner.bytes;
  }
  add(value: Value, context?: EvaluationContext): void {
    if (value === null) return;
    if (this.#spec.isPlain !== true) return this.#inner.add(value as readonly Value[], context);
    single[0] = value;
    this.#inner.add(single, context);
  }
  result(context: EvaluationContext): Value {
    return this.#inner.result(contextOf(context, this.#spec));
  }
  partial(): Value {
    return this.#inner.partial();
  }
  merge(partial: Value): void {
    this.#inner.merge(partial);
  }
}

export type SortedInput = readonly [
  values: readonly Value[],
  keys: readonly Value[],
  order: readonly Value[],
];

/** Compares the keys of ORDER BY. */
function compareOrder(
  a: readonly Value[],
  b: readonly Value[],
  descending: readonly boolean[],
): number {
  for (let i = 0; i < a.length; i++) {
    const order = compareValues(a[i]!, b[i]!);
    if (order !== 0) return descending[i] === true ? -order : order;
  }
  return 0;
}

/** The number of inputs that an ordered-set aggregate has to expect. */
function countValues(inputs: readonly SortedInput[]): number {
  return inputs.reduce((count, [values]) => count + Number(values.at(-1) !== null), 0);
}

/**
 * An aggregate with DISTINCT or ORDER BY. It keeps its inputs, and passes them to the routine in order once the result is
 * needed. If there are many, the caller sorts them instead: it takes those that are kept with `drain`, announces
 * all others with `expect`, and then passes all to `addInOrder`.
 */
export class SortingAccumulator implements Accumulator {
  readonly #routine: AggregateRoutine;
  readonly #spec: SqlAggregate;
  /** The values of all inputs, one after another, because four arrays for each would burden the garbage collector. */
  #flat: Value[] = [];
  /** All inputs have the shape of this one. */
  #first: SortedInput | undefined;
  #inputBytes = 0;
  #seen: KeySet | undefined;
  #expected = 0;
  #inner: ReturnType<AggregateRoutine['create']> | undefined;
  #lastKey: ValueKey | undefined;

  constructor(routine: AggregateRoutine, spec: SqlAggregate) {
    this.#routine = routine;
    this.#spec = spec;
  }
  get bytes(): number {
    return this.#inputBytes + (this.#inner?.bytes ?? 0);
  }
  add(value: Value): void {
    if (value === null) return;
    const input = value as SortedInput;
    if (this.#spec.order!.isDistinct) {
      const key = valueKey(input[1]);
      if ((this.#seen ??= new KeySet()).has(key)) return;
      this.#seen.add(key);
    }
    this.#first ??= input;
    for (const part of input) for (const each of part) this.#flat.push(each);
    this.#inputBytes += 64 + valueBytes(value);
  }
  drain(): SortedInput[] {
    const inputs = this.#inputs();
    this.expect(countValues(inputs));
    [this.#flat, this.#inputBytes, this.#seen, this.#first] = [[], 0, undefined, undefined];
    return inputs;
  }
  expect(count: number): void {
    this.#expected += count;
  }
  addInOrder(input: SortedInput, context: EvaluationContext): void {
    if (this.#spec.order!.isDistinct) {
      const key = valueKey(input[1]);
      if (key === this.#lastKey) return;
      this.#lastKey = key;
    }
    (this.#inner ??= this.#start(this.#expected)).add(input[0], context);
  }
  result(context: EvaluationContext): Value {
    const { descending } = this.#spec.order!;
    const inputs = this.#inputs();
    context.work(20 * inputs.length);
    inputs.sort((a, b) => compareOrder(a[2], b[2], descending));
    const inner = this.#inner ?? this.#start(countValues(inputs));
    // All rows are added in one step. Collecting them is cheap, and the memory limit bounds it.
    let units = 0;
    const counter = {
      work(more: number): boolean {
        mustFitBudget((units += more) - inner.bytes);
        return false;
      },
    };
    for (const [values] of inputs) inner.add(values, counter);
    return inner.result(contextOf(context, this.#spec));
  }
  partial(): Value {
    return this.#inputs();
  }
  merge(partial: Value): void {
    for (const input of partial as readonly Value[]) this.add(input);
  }
  #inputs(): SortedInput[] {
    const inputs: SortedInput[] = [];
    let at = 0;
    const next = (part: 0 | 1 | 2): Value[] =>
      this.#flat.slice(at, (at += this.#first![part].length));
    while (at < this.#flat.length) inputs.push([next(0), next(1), next(2)]);
    return inputs;
  }
  #start(count: number): ReturnType<AggregateRoutine['create']> {
    const inner = this.#routine.create();
    inner.expect?.(count);
    return inner;
  }
}
