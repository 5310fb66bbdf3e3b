import { Columns } from '@themisdb/columnar';
import { compareValues, type Value } from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';
import { equal } from '../runtime/large-value.ts';
import { MergeSorter } from '../runtime/merge-sort.ts';
import { rebatch } from './chain.ts';
import { GroupOverflow } from './group-overflow.ts';
import {
  addRow,
  finishGroups,
  keepsInputs,
  readInputs,
  startGroup,
  type CollectDeps,
  type Group,
} from './group.ts';
import { HeldMemory } from './memory.ts';
import type {
  AnyBatches,
  Batch,
  Batches,
  ColumnOperator,
  Operator,
  Origin,
  Row,
  Run,
} from './operator.ts';
import { Groups } from './groups.ts';
import { asColumns, rowsOf } from './batches.ts';

/** Hash aggregation for COLLECT. The input may be in any order. */
export function makeHashCollect(deps: CollectDeps): ColumnOperator {
  return {
    nodeId: deps.nodeId,
    columns: 'passes',
    open: (input, run, origin) => hashGroups(input, deps, run, origin),
  };
}

/** A shard sends the inputs that its aggregates keep when they take this much memory, so that they fit into one message. */
const partialBytesMax = 16 * 1024 * 1024;

async function* hashGroups(
  input: AnyBatches,
  deps: CollectDeps,
  run: Run,
  origin: Origin,
): AnyBatches {
  const { pausable } = run;
  const { blockBytes } = run.memory;
  const held = new HeldMemory(run.memory);
  const keepsAny = deps.aggregates.some(keepsInputs);
  // The partial state of such an aggregate is a single value, so it is emitted in parts instead of being spilled.
  const emitsEarly = keepsAny && deps.stage === 'partial';
  const maySpill = !emitsEarly && (keepsAny || deps.groups.length > 0);
  let groups = new Groups(deps, run);
  for (const values of deps.fixedGroups ?? []) groups.find(values, true, run.context);
  let overflow = undefined as GroupOverflow | undefined;
  const charge = (bytes: number): number => {
    held.charge(bytes);
    if (maySpill && !held.fits()) overflow ??= new GroupOverflow(deps, run);
    return 0;
  };
  const inputs: Value[] = [];
  const addRows = async (rows: Batch): Promise<void> => {
    let bytes = 0;
    await groups.prepareForRows();
    for (let i = 0; i < rows.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
      try {
        readInputs(rows[i]!, deps, pausable, inputs);
        const values = groupValues(rows[i]!, deps, pausable);
        const group = groups.find(values, overflow === undefined, pausable);
        bytes +=
          groups.takeBytes() +
          (overflow?.add(values, inputs, group) ?? addRow(inputs, group!, deps, pausable));
        if (bytes >= blockBytes) bytes = charge(bytes);
      } catch (error) {
        run.interrupted(error);
      }
    }
    charge(bytes);
    if (overflow !== undefined) await overflow.flush();
  };
  try {
    for await (const batch of input) {
      const takesColumns =
        overflow === undefined && (batch instanceof Columns || groups.hasColumns);
      for (const rows of takesColumns && (await groups.tryAdd(asColumns(batch), held))
        ? [undefined]
        : rowsOf(batch, run)) {
        if (rows === undefined) charge(groups.takeBytes());
        else await addRows(rows);
        if (run.checkpoint()) await run.pause();
        if (!emitsEarly || (held.bytes <= partialBytesMax && held.fits(3 * held.bytes))) continue;
        for (const part of rebatch(await groups.list(), run))
          yield await finishGroups(part, deps, run, origin);
        groups = new Groups(deps, run);
        held.release();
      }
    }
    const finished = overflow === undefined ? groups.tryColumns(origin) : undefined;
    if (finished !== undefined) return yield* finished;
    let list = await groups.list();
    if (overflow !== undefined) {
      groups = new Groups(deps, run);
      return yield* overflow.finish(list, held, origin);
    }
    if (deps.ordered && list.length > 1) list = await sorted(list, run);
    for (const batch of rebatch(list, run)) yield await finishGroups(batch, deps, run, origin);
  } finally {
    held.release();
    overflow?.close();
  }
}

async function sorted(groups: readonly Group[], run: Run): Promise<Group[]> {
  const sorter = new MergeSorter(byValues);
  for (const group of groups) {
    sorter.add(group);
    if (run.pausable.work(20)) await run.pause();
  }
  return await run.finish(sorter.finish(run.pausable));
}

function byValues(a: Group, b: Group): number {
  for (let i = 0; i < a.values.length; i++) {
    const order = compareValues(a.values[i]!, b.values[i]!);
    if (order !== 0) return order;
  }
  return 0;
}

function groupValues(row: Row, { groups }: CollectDeps, context: EvaluationContext): Value[] {
  if (groups.length === 1) return [groups[0]!.input.value(row, context)];
  return groups.map((group) => group.input.value(row, context));
}

/** Streaming aggregation for COLLECT over grouped input. It holds one group at a time. */
export function makeSortedCollect(deps: CollectDeps): Operator {
  return {
    nodeId: deps.nodeId,
    open: (input, run, origin) => sortedGroups(input, deps, run, origin),
  };
}

async function* sortedGroups(input: Batches, deps: CollectDeps, run: Run, origin: Origin): Batches {
  const { pausable } = run;
  const held = new HeldMemory(run.memory);
  const keepsAny = deps.aggregates.some(keepsInputs);
  const inputs: Value[] = [];
  let current: Group | undefined;
  let done: Group[] = [];
  // Takes the kept inputs of the group that was current at the start of the batch.
  let overflow: GroupOverflow | undefined;
  async function* finishDone(): Batches {
    if (overflow !== undefined)
      yield* overflow.finish(done.splice(0, 1), new HeldMemory(run.memory), origin);
    overflow = undefined;
    if (done.length > 0) yield await finishGroups(done, deps, run, origin);
    done = [];
  }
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
          if (overflow === undefined || done.length > 0)
            held.charge(addRow(inputs, current, deps, run.pausable));
          else held.charge(overflow.add(values, inputs, current));
        } catch (error) {
          run.interrupted(error);
        }
      }
      if (overflow !== undefined) await overflow.flush();
      if (done.length > 0) yield* finishDone();
      if (keepsAny && !held.fits()) overflow ??= new GroupOverflow(deps, run);
    }
    if (current !== undefined) done.push(current);
    yield* finishDone();
  } finally {
    held.release();
    overflow?.close();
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
export function makeCountCollect(nodeId: number, register: number): ColumnOperator {
  return {
    nodeId,
    columns: 'takes',
    open: (input, _run, origin) => countRows(input, register, origin),
  };
}

async function* countRows(input: AnyBatches, register: number, origin: Origin): Batches {
  let count = 0;
  for await (const batch of input) count += batch.length;
  const row = origin.row.slice();
  row[register] = count;
  yield [row];
}
