import { compareValues, equalValues, type Value } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import type { AnalyticFunction, AnalyticNode, Frame } from '../plan/relational.ts';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import type { Steps } from '../runtime/steps.ts';
import { valueBytes } from '../runtime/value-bytes.ts';
import { mustAggregate } from './aggregate-code.ts';
import { rebatch } from './chain.ts';
import { mapRows } from './map-rows.ts';
import { HeldMemory } from './memory.ts';
import type { Batches, Operator, Row, Run } from './operator.ts';
import { countWhile } from './spill/spool.ts';

export interface AnalyticDeps extends Pick<AnalyticNode, 'partition' | 'order' | 'functions'> {
  readonly nodeId: number;
  readonly inputs: readonly Evaluate[];
  /** The register of each function's result. */
  readonly registers: readonly number[];
}

/** The window functions of SQL. It holds one partition in memory, unless the only function is `row_number`. */
export function makeAnalytic(deps: AnalyticDeps): Operator {
  return { nodeId: deps.nodeId, open: (input, run) => analyticRows(input, deps, run) };
}

type Inputs = readonly Value[];

async function* analyticRows(input: Batches, deps: AnalyticDeps, run: Run): Batches {
  const held = new HeldMemory(run.memory);
  const streams = deps.functions.every(({ name }) => name === 'row_number');
  let rows: Row[] = [];
  let inputs: Inputs[] = [];
  let done: Row[] = [];
  let last: Inputs | undefined;
  let number = 0;
  const finishPartition = async (): Promise<void> => {
    const partition = new Partition(inputs, deps.order);
    for (const [f, each] of deps.functions.entries()) {
      const values = await run.finish(compute(each, partition, run.pausable));
      rows.forEach((row, i) => (row[deps.registers[f]!] = values[i]!));
    }
    for (const row of rows) done.push(row);
    [rows, inputs] = [[], []];
    held.release();
  };
  try {
    for await (const batch of input) {
      const computed = await mapRows(batch, run, (row, context) =>
        deps.inputs.map((each) => each(row, context)),
      );
      for (const [i, row] of batch.entries()) {
        const own = computed[i]!;
        if (last !== undefined && !areEqual(last, own, deps.partition)) {
          if (!streams) await finishPartition();
          number = 0;
        }
        last = own;
        number++;
        if (streams) {
          for (const register of deps.registers) row[register] = number;
          done.push(row);
          continue;
        }
        rows.push(row);
        inputs.push(own);
        held.charge(valueBytes(row) + valueBytes(own));
      }
      yield* rebatch(done, run);
      done = [];
    }
    if (rows.length > 0) await finishPartition();
    yield* rebatch(done, run);
  } finally {
    held.release();
  }
}

function areEqual(a: Inputs, b: Inputs, positions: readonly number[]): boolean {
  return positions.every((at) => equalValues(a[at]!, b[at]!));
}

/** A range of rows, without its end. */
type Range = readonly [start: number, end: number];

class Partition {
  readonly inputs: readonly Inputs[];
  /** For each row, the number of its peer group. */
  readonly groups: number[] = [];
  /** The first row of each peer group, and the number of rows. */
  readonly starts: number[] = [];

  constructor(inputs: readonly Inputs[], order: readonly number[]) {
    this.inputs = inputs;
    for (const [i, each] of inputs.entries()) {
      if (i === 0 || !areEqual(inputs[i - 1]!, each, order)) this.starts.push(i);
      this.groups.push(this.starts.length - 1);
    }
    this.starts.push(inputs.length);
  }

  peersOf(row: number): Range {
    const group = this.groups[row]!;
    return [this.starts[group]!, this.starts[group + 1]!];
  }

  /** The rows of a frame. An exclusion can divide it. */
  frameOf(row: number, frame: Frame): readonly Range[] {
    const [start, end] = [this.#bound(row, frame, 0), this.#bound(row, frame, 1)];
    if (frame.exclude === 'no others') return [[start, Math.max(start, end)]];
    const [from, to] = frame.exclude === 'current row' ? [row, row + 1] : this.peersOf(row);
    const parts: Range[] = [
      [start, from],
      frame.exclude === 'ties' ? [row, row + 1] : [0, 0],
      [to, end],
    ];
    return parts
      .map(([a, b]): Range => [Math.max(a, start), Math.min(b, end)])
      .filter(([a, b]) => a < b);
  }

  /** @param side 0 for the start of the frame, and 1 for its end. */
  #bound(row: number, { mode, start, end, key }: Frame, side: 0 | 1): number {
    const { inputs, starts } = this;
    const bound = side === 0 ? start : end;
    if (bound.kind === 'unbounded') return side * inputs.length;
    if (!('offset' in bound)) return mode === 'rows' ? row + side : this.peersOf(row)[side];
    const offset = inputs[row]![bound.offset]!;
    const which = side === 0 ? 'starting' : 'ending';
    if (offset === null) throw sqlError('22004', `frame ${which} offset must not be null`);
    if (offset === -1 && mode === 'range')
      throw sqlError('22013', 'invalid preceding or following size in window function');
    if (Number(offset) < 0) throw sqlError('22013', `frame ${which} offset must not be negative`);
    const step = side + (bound.kind === 'preceding' ? -1 : 1) * Number(offset);
    if (mode === 'rows') return Math.min(inputs.length, Math.max(0, row + step));
    if (mode === 'groups')
      return starts[Math.min(starts.length - 1, Math.max(0, this.groups[row]! + step))]!;
    const limit = inputs[row]![bound.limit!]!;
    if (limit === null) return this.peersOf(row)[side];
    const nullsFirst = inputs[0]![key!.input] === null;
    return countWhile(inputs, (each) => {
      const value = each[key!.input]!;
      if (value === null) return nullsFirst;
      return compareValues(value, limit) * (key!.descending ? -1 : 1) < side;
    });
  }
}

type Compute = (row: number, partition: Partition, values: Inputs, own: AnalyticFunction) => Value;

function shifted(sign: 1 | -1): Compute {
  return (row, { inputs }, [, offset = 1, otherwise = null], { argument }) => {
    if (offset === null) return null;
    const other = inputs[row + sign * (offset as number)];
    return other === undefined ? otherwise : (other[argument] as Inputs)[0]!;
  };
}

/** The value at a position in the frame, from 0. A negative position counts from its end. */
function inFrame(positionOf: (values: Inputs) => number | null): Compute {
  return (row, partition, values, { frame, argument }) => {
    let position = positionOf(values);
    if (position === null) return null;
    const ranges = partition.frameOf(row, frame);
    if (position < 0) position += ranges.reduce((sum, [start, end]) => sum + end - start, 0);
    for (const [start, end] of ranges) {
      if (position >= 0 && position < end - start)
        return (partition.inputs[start + position]![argument] as Inputs)[0]!;
      position -= end - start;
    }
    return null;
  };
}

const windowFunctions: Readonly<Record<string, Compute>> = {
  row_number: (row) => row + 1,
  rank: (row, partition) => partition.peersOf(row)[0] + 1,
  dense_rank: (row, { groups }) => groups[row]! + 1,
  percent_rank: (row, partition) =>
    partition.peersOf(row)[0] / Math.max(1, partition.inputs.length - 1),
  cume_dist: (row, partition) => partition.peersOf(row)[1] / partition.inputs.length,
  ntile(row, { inputs }, _, { argument }) {
    const [buckets] = inputs[0]![argument] as readonly (number | null)[];
    if (buckets === null) return null;
    if (buckets! <= 0) throw sqlError('22014', 'argument of ntile must be greater than zero');
    const size = Math.floor(inputs.length / buckets!);
    const larger = inputs.length % buckets!;
    return 1 + Math.floor(row < larger * (size + 1) ? row / (size + 1) : (row - larger) / size);
  },
  lag: shifted(-1),
  lead: shifted(1),
  first_value: inFrame(() => 0),
  last_value: inFrame(() => -1),
  nth_value: inFrame(([, n]) => {
    if (n !== null && (n as number) <= 0)
      throw sqlError('22016', 'argument of nth_value must be greater than zero');
    return n === null ? null : (n as number) - 1;
  }),
};

function* compute(
  own: AnalyticFunction,
  partition: Partition,
  context: EvaluationContext,
): Steps<Value[]> {
  const { inputs } = partition;
  const values: Value[] = [];
  if (!Object.hasOwn(windowFunctions, own.name)) return yield* aggregated(own, partition, context);
  for (const [row, each] of inputs.entries()) {
    values.push(windowFunctions[own.name]!(row, partition, each[own.argument] as Inputs, own));
    if (context.work(4)) yield;
  }
  return values;
}

/** A frame that only grows at its end continues with the accumulator of the row before. */
function* aggregated(
  { name, argument, frame }: AnalyticFunction,
  partition: Partition,
  context: EvaluationContext,
): Steps<Value[]> {
  const { inputs } = partition;
  const aggregate = mustAggregate(name);
  const values: Value[] = [];
  let accumulator = aggregate.create();
  let covered: Range | undefined;
  for (let row = 0; row < inputs.length; row++) {
    let ranges = partition.frameOf(row, frame);
    const only = ranges.length === 1 ? ranges[0] : undefined;
    if (only !== undefined && only[0] === covered?.[0] && only[1] >= covered[1]) {
      if (only[1] === covered[1]) {
        values.push(values.at(-1)!);
        continue;
      }
      ranges = [[covered[1], only[1]]];
    } else accumulator = aggregate.create();
    covered = only;
    for (const [start, end] of ranges)
      for (let i = start; i < end; i++) {
        accumulator.add(inputs[i]![argument]!);
        if (context.work(4)) yield;
      }
    values.push(accumulator.result(context));
    if (accumulator.bytes > 1024) context.charge(valueBytes(values.at(-1)!));
    if (context.work(10 + (accumulator.bytes >> 4))) yield;
  }
  return values;
}
