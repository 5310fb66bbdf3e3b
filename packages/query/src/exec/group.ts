import { valueBytes } from '../runtime/value-bytes.ts';
import type { Value } from '@themisdb/base';
import type { CollectNode } from '../plan/node.ts';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { mustBeComparableAtOnce } from '../runtime/large-value.ts';
import type { Accumulator, AggregateFunction } from '../functions/index.ts';
import { mapRows } from './map-rows.ts';
import type { Origin, Row, Run } from './operator.ts';
import type { Calculation } from './vectors/calculation.ts';

export interface CollectDeps {
  readonly nodeId: number;
  readonly groups: readonly { readonly register: number; readonly input: Calculation }[];
  readonly fixedGroups?: CollectNode['fixedGroups'];
  readonly aggregates: readonly AggregateCode[];
  readonly into: { readonly register: number; readonly value: Evaluate } | undefined;
  readonly count: number | undefined;
  /** Whether to emit the groups in ascending order. */
  readonly ordered: boolean;
  readonly stage?: CollectNode['stage'];
}
export interface AggregateCode {
  readonly register: number;
  readonly input: Calculation;
  readonly aggregate: AggregateFunction;
  /** Whether the accumulator's memory must be tracked. */
  readonly grows: boolean;
  /** Whether the result is an array of the values. */
  readonly collects: boolean;
  readonly countsDistinct: boolean;
  /** For a `SortingAccumulator`: whether each of its sort keys is descending. */
  readonly sortsBy: readonly boolean[] | undefined;
  /** Whether the accumulator never compares or keeps its inputs. */
  readonly isPlain: boolean;
}

/** The running state of one group. */
export interface Group {
  readonly values: readonly Value[];
  readonly accumulators: Accumulator[];
  readonly members: Value[];
  rows: number;
}

export function startGroup(values: readonly Value[], { aggregates }: CollectDeps): Group {
  const accumulators = aggregates.map(({ aggregate }) => aggregate.create());
  return { values, accumulators, members: [], rows: 0 };
}

/** Evaluates the inputs of the aggregates and of INTO for one row. */
export function readInputs(
  row: Row,
  { aggregates, into, stage, count }: CollectDeps,
  context: EvaluationContext,
  inputs: Value[],
): void {
  for (let i = 0; i < aggregates.length; i++) {
    const value = aggregates[i]!.input.value(row, context);
    // In the stage `whole`, the inputs are partial aggregates from the shards. They need no size check,
    // because each shard has already checked the values that it aggregated.
    inputs[i] =
      stage === 'whole' || aggregates[i]!.isPlain ? value : mustBeComparableAtOnce(value, context);
  }
  if (into !== undefined) inputs[aggregates.length] = into.value(row, context);
  // For WITH COUNT INTO, each input row from a shard stands for a whole group of rows, and carries
  // their number.
  else if (stage === 'whole' && count !== undefined) inputs[aggregates.length] = row[count]!;
}

/** Whether an aggregate keeps its inputs although its result need not contain them, so that they can be sorted on disk. */
export function keepsInputs({ countsDistinct, sortsBy }: AggregateCode): boolean {
  return countsDistinct || sortsBy !== undefined;
}

/** Adds a row and returns the bytes the group grew by. `skipsKept` leaves those that `keepsInputs` to the caller. */
export function addRow(
  inputs: readonly Value[],
  group: Group,
  { aggregates, into, stage, count }: CollectDeps,
  context: EvaluationContext,
  skipsKept = false,
): number {
  let bytes = 0;
  const isWhole = stage === 'whole';
  group.rows += isWhole && count !== undefined ? Number(inputs[aggregates.length]) : 1;
  for (let i = 0; i < aggregates.length; i++) {
    const { grows } = aggregates[i]!;
    if (skipsKept && keepsInputs(aggregates[i]!)) continue;
    const accumulator = group.accumulators[i]!;
    if (grows) bytes -= accumulator.bytes;
    if (isWhole) accumulator.merge(inputs[i]!);
    else accumulator.add(inputs[i]!, context);
    if (grows) bytes += accumulator.bytes;
  }
  if (into === undefined) return bytes;
  const value = inputs[aggregates.length]!;
  group.members.push(value);
  return bytes + 8 + valueBytes(value);
}

export function groupBytes(values: readonly Value[], { aggregates }: CollectDeps): number {
  let bytes = 200 + aggregates.length * 64;
  for (const value of values) bytes += 8 + valueBytes(value);
  return bytes;
}

export async function finishGroups(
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
