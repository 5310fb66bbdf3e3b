import { valueBytes } from '../runtime/value-bytes.ts';
import { compareValues, type Value } from '@themisdb/base';
import type { CollectNode } from '../plan/node.ts';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { KeyTable } from '../runtime/key-table.ts';
import { equal, weighed } from '../runtime/large-value.ts';
import { MergeSorter } from '../runtime/merge-sort.ts';
import { valuesKey } from '../runtime/value-key.ts';
import type { Accumulator, AggregateFunction } from '../functions/index.ts';
import { rebatch } from './chain.ts';
import { HeldMemory } from './memory.ts';
import { mapRows } from './map-rows.ts';
import type { Batches, Operator, Origin, Row, Run } from './operator.ts';

export interface CollectDeps {
  readonly groups: readonly { readonly register: number; readonly value: Evaluate }[];
  readonly aggregates: readonly AggregateCode[];
  readonly into: { readonly register: number; readonly value: Evaluate } | undefined;
  readonly count: number | undefined;
  /** Whether to emit the groups in ascending order. */
  readonly ordered: boolean;
  readonly stage?: CollectNode['stage'];
}
export interface AggregateCode {
  readonly register: number;
  readonly value: Evaluate;
  readonly aggregate: AggregateFunction;
  /** Whether the accumulator's memory must be tracked. */
  readonly grows: boolean;
}

/** The running state of one group. */
interface Group {
  readonly values: readonly Value[];
  readonly accumulators: readonly Accumulator[];
  readonly members: Value[];
  rows: number;
}

/** Hash aggregation for COLLECT. The input may be in any order. */
export function makeHashCollect(nodeId: number, deps: CollectDeps): Operator {
  return { nodeId, open: (input, run, origin) => hashGroups(input, deps, run, origin) };
}

async function* hashGroups(input: Batches, deps: CollectDeps, run: Run, origin: Origin): Batches {
  const { pausable } = run;
  const table = new KeyTable<Group>();
  const sorter = new MergeSorter(byValues);
  let groups: Group[] = [];
  const whole = deps.groups.length === 0 ? startGroup([], deps) : undefined;
  const held = new HeldMemory(run.memory);
  const find = (values: readonly Value[]): Group => {
    const key = valuesKey(values, pausable);
    let group = table.get(key);
    if (group === undefined) {
      group = startGroup(values, deps);
      table.set(key, group);
      if (deps.ordered) sorter.add(group);
      else groups.push(group);
      held.charge(groupBytes(group));
    }
    return group;
  };
  const inputs: Value[] = [];
  try {
    for await (const batch of input) {
      let bytes = 0;
      for (let i = 0; i < batch.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
        const row = batch[i]!;
        try {
          readInputs(row, deps, pausable, inputs);
          bytes += addRow(inputs, whole ?? find(groupValues(row, deps, pausable)), deps);
        } catch (error) {
          run.interrupted(error);
        }
      }
      held.charge(bytes);
    }
    if (whole !== undefined) groups.push(whole);
    else if (deps.ordered) groups = await run.finish(sorter.finish(pausable));
    for (const batch of rebatch(groups, run)) yield await finishGroups(batch, deps, run, origin);
  } finally {
    held.release();
  }
}

function groupValues(row: Row, { groups }: CollectDeps, context: EvaluationContext): Value[] {
  if (groups.length === 1) return [groups[0]!.value(row, context)];
  return groups.map((group) => group.value(row, context));
}

/** Streaming aggregation for COLLECT over grouped input. It holds one group at a time. */
export function makeSortedCollect(nodeId: number, deps: CollectDeps): Operator {
  return { nodeId, open: (input, run, origin) => sortedGroups(input, deps, run, origin) };
}

async function* sortedGroups(input: Batches, deps: CollectDeps, run: Run, origin: Origin): Batches {
  const { pausable } = run;
  const held = new HeldMemory(run.memory);
  const inputs: Value[] = [];
  let current: Group | undefined;
  let done: Group[] = [];
  try {
    for await (const batch of input) {
      for (let i = 0; i < batch.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
        const row = batch[i]!;
        try {
          readInputs(row, deps, pausable, inputs);
          const values = groupValues(row, deps, pausable);
          if (!isGroupOf(current, values, pausable)) {
            if (current !== undefined) done.push(current);
            held.release();
            current = startGroup(values, deps);
          }
          held.charge(addRow(inputs, current, deps));
        } catch (error) {
          run.interrupted(error);
        }
      }
      if (done.length === 0) continue;
      yield await finishGroups(done, deps, run, origin);
      done = [];
    }
    if (current !== undefined) yield await finishGroups([current], deps, run, origin);
  } finally {
    held.release();
  }
}

function isGroupOf(
  group: Group | undefined,
  values: readonly Value[],
  context: EvaluationContext,
): group is Group {
  return group !== undefined && values.every((value, i) => equal(value, group.values[i]!, context));
}

/** COLLECT WITH COUNT INTO, without groups. */
export function makeCountCollect(nodeId: number, register: number): Operator {
  return { nodeId, open: (input, _run, origin) => countRows(input, register, origin) };
}

async function* countRows(input: Batches, register: number, origin: Origin): Batches {
  let count = 0;
  for await (const batch of input) count += batch.length;
  const row = origin.row.slice();
  row[register] = count;
  yield [row];
}

function startGroup(values: readonly Value[], { aggregates }: CollectDeps): Group {
  const accumulators = aggregates.map(({ aggregate }) => aggregate.create());
  return { values, accumulators, members: [], rows: 0 };
}

/** Evaluates the inputs of the aggregates and of INTO for one row. */
function readInputs(
  row: Row,
  { aggregates, into, stage, count }: CollectDeps,
  context: EvaluationContext,
  inputs: Value[],
): void {
  for (let i = 0; i < aggregates.length; i++) {
    const value = aggregates[i]!.value(row, context);
    // Partial states from shards are exempt from the size limit of `weighed`, because each shard has
    // checked its inputs.
    inputs[i] = stage === 'whole' ? value : weighed(value, context);
  }
  if (into !== undefined) inputs[aggregates.length] = into.value(row, context);
  // A partial group carries the number of rows that it represents.
  else if (stage === 'whole' && count !== undefined) inputs[aggregates.length] = row[count]!;
}

/** Adds a row and returns the bytes the group grew by. */
function addRow(
  inputs: readonly Value[],
  group: Group,
  { aggregates, into, stage, count }: CollectDeps,
): number {
  let bytes = 0;
  const isWhole = stage === 'whole';
  group.rows += isWhole && count !== undefined ? Number(inputs[aggregates.length]) : 1;
  for (let i = 0; i < aggregates.length; i++) {
    const { grows } = aggregates[i]!;
    const accumulator = group.accumulators[i]!;
    if (grows) bytes -= accumulator.bytes;
    if (isWhole) accumulator.merge(inputs[i]!);
    else accumulator.add(inputs[i]!);
    if (grows) bytes += accumulator.bytes;
  }
  if (into === undefined) return bytes;
  const value = inputs[aggregates.length]!;
  group.members.push(value);
  return bytes + 8 + valueBytes(value);
}

function groupBytes({ values, accumulators }: Group): number {
  let bytes = 200 + accumulators.length * 64;
  for (const value of values) bytes += 8 + valueBytes(value);
  return bytes;
}

function byValues(a: Group, b: Group): number {
  for (let i = 0; i < a.values.length; i++) {
    const order = compareValues(a.values[i]!, b.values[i]!);
    if (order !== 0) return order;
  }
  return 0;
}

async function finishGroups(
  groups: readonly Group[],
  deps: CollectDeps,
  run: Run,
  origin: Origin,
): Promise<Row[]> {
  const rows = await mapRows(groups, run, (group, context) =>
    finishGroup(group, deps, context, origin),
  );
  if (run.checkpoint()) await run.pause();
  return rows;
}

function finishGroup(
  group: Group,
  deps: CollectDeps,
  context: EvaluationContext,
  origin: Origin,
): Row {
  const row = origin.row.slice();
  deps.groups.forEach(({ register }, i) => (row[register] = group.values[i]!));
  deps.aggregates.forEach(({ register }, i) => {
    const accumulator = group.accumulators[i]!;
    row[register] = deps.stage === 'partial' ? accumulator.partial() : accumulator.result(context);
  });
  if (deps.into !== undefined) row[deps.into.register] = group.members;
  if (deps.count !== undefined) row[deps.count] = group.rows;
  return row;
}
