import { compareValues, type Value } from '@themisdb/base';
import { utcContext } from '@themisdb/models';
import { routineById, type AggregateRoutine, type SqlContext } from '@themisdb/sql';
import type { EvaluationContext } from '../runtime/contract.ts';
import { KeySet } from '../runtime/key-table.ts';
import { valueBytes } from '../runtime/value-bytes.ts';
import { valueKey } from '../runtime/value-key.ts';
import type { Accumulator, AggregateFunction } from './aggregates.ts';

/** An aggregate call of SQL. Its input is the array of the arguments, or null for a row that FILTER rejects. */
export interface SqlAggregate {
  readonly id: string;
  readonly timeZone?: string;
  /** Set if the input is the only argument itself, and the aggregate ignores nulls and has a state of fixed size. */
  readonly isPlain?: boolean;
  /** Set for DISTINCT or ORDER BY. The input is then `[arguments, their sort keys, the keys of ORDER BY]`. */
  readonly order?: { readonly isDistinct: boolean; readonly descending: readonly boolean[] };
}

const prefix = 'PG ';

/** Returns the name by which a plan refers to an aggregate of SQL. */
export function sqlAggregateName(aggregate: SqlAggregate): string {
  return prefix + JSON.stringify(aggregate);
}

/** Reverses `sqlAggregateName`. Returns undefined for the name of an aggregate of AQL. */
export function parseSqlAggregate(name: string): SqlAggregate | undefined {
  return name.startsWith(prefix)
    ? (JSON.parse(name.slice(prefix.length)) as SqlAggregate)
    : undefined;
}

export function sqlAggregate(name: string): AggregateFunction | undefined {
  const spec = parseSqlAggregate(name);
  if (spec === undefined) return undefined;
  const routine = routineById<'aggregate'>(spec.id);
  const create = (): Accumulator =>
    spec.order === undefined ? new Streaming(routine, spec) : new Buffering(routine, spec);
  return { name, needsValue: true, summary: '', create };
}

function contextOf(context: EvaluationContext, { timeZone = 'UTC' }: SqlAggregate): SqlContext {
  return { ...utcContext, timeZone, charge: (bytes) => context.charge(bytes) };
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
  add(value: Value): void {
    if (value === null) return;
    if (this.#spec.isPlain !== true) return this.#inner.add(value as readonly Value[]);
    single[0] = value;
    this.#inner.add(single);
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

type Input = readonly [values: readonly Value[], keys: readonly Value[], order: readonly Value[]];

/** Keeps its inputs, and passes them to the routine in order once the result is needed. */
class Buffering implements Accumulator {
  bytes = 0;
  readonly #routine: AggregateRoutine;
  readonly #spec: SqlAggregate;
  readonly #inputs: Input[] = [];
  readonly #seen = new KeySet();

  constructor(routine: AggregateRoutine, spec: SqlAggregate) {
    this.#routine = routine;
    this.#spec = spec;
  }
  add(value: Value): void {
    if (value === null) return;
    const input = value as Input;
    if (this.#spec.order!.isDistinct) {
      const key = valueKey(input[1]);
      if (this.#seen.has(key)) return;
      this.#seen.add(key);
    }
    this.#inputs.push(input);
    this.bytes += 64 + valueBytes(value);
  }
  result(context: EvaluationContext): Value {
    const { descending } = this.#spec.order!;
    context.work(20 * this.#inputs.length);
    this.#inputs.sort(([, , a], [, , b]) => {
      for (let i = 0; i < descending.length; i++) {
        const order = compareValues(a[i]!, b[i]!);
        if (order !== 0) return descending[i]! ? -order : order;
      }
      return 0;
    });
    const inner = this.#routine.create();
    for (const [values] of this.#inputs) inner.add(values);
    return inner.result(contextOf(context, this.#spec));
  }
  partial(): Value {
    return [...this.#inputs];
  }
  merge(partial: Value): void {
    for (const input of partial as readonly Value[]) this.add(input);
  }
}
