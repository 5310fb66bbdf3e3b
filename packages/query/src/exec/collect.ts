import { compareValues, type Value } from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';
import { KeyTable } from '../runtime/key-table.ts';
import { equal } from '../runtime/large-value.ts';
import { MergeSorter } from '../runtime/merge-sort.ts';
import { valuesKey, type ValueKey } from '../runtime/value-key.ts';
import { rebatch } from './chain.ts';
import { GroupOverflow } from './group-overflow.ts';
import {
  addRow,
  finishGroups,
  groupBytes,
  keepsInputs,
  readInputs,
  startGroup,
  type CollectDeps,
  type Group,
} from './group.ts';
import { HeldMemory } from './memory.ts';
import type { Batches, Operator, Origin, Row, Run } from './operator.ts';

/** Hash aggregation for COLLECT. The input may be in any order. */
export function makeHashCollect(deps: CollectDeps): Operator {
  return {
    nodeId: deps.nodeId,
    open: (input, run, origin) => hashGroups(input, deps, run, origin),
  };
}

/** A shard sends the inputs that its aggregates keep when they take this much memory, so that they fit into one message. */
const partialBytesMax = 16 * 1024 * 1024;

async function* hashGroups(input: Batches, deps: CollectDeps, run: Run, origin: Origin): Batches {
  const { pausable } = run;
  const { blockBytes } = run.memory;
  const held = new HeldMemory(run.memory);
  const keepsAny = deps.aggregates.some(keepsInputs);
  // The partial state of such an aggregate is a single value, so it is emitted in parts instead of being spilled.
  const emitsEarly = keepsAny && deps.stage === 'partial';
  const maySpill = !emitsEarly && (keepsAny || deps.groups.length > 0);
  let groups = new Groups(deps);
  for (const values of deps.fixedGroups ?? [])
    groups.add(valuesKey(values, run.context), startGroup(values, deps));
  let overflow: GroupOverflow | undefined;
  let bytes = 0;
  const charge = (): void => {
    held.charge(bytes);
    bytes = 0;
    if (maySpill && !held.fits()) overflow ??= new GroupOverflow(deps, run);
  };
  const inputs: Value[] = [];
  try {
    for await (const batch of input) {
      for (let i = 0; i < batch.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
        const row = batch[i]!;
        try {
          readInputs(row, deps, pausable, inputs);
          let group = groups.whole;
          let values = group?.values;
          if (values === undefined) {
            values = groupValues(row, deps, pausable);
            const key = valuesKey(values, pausable);
            group = groups.table.get(key);
            if (group === undefined && overflow === undefined) {
              groups.add(key, (group = startGroup(values, deps)));
              bytes += groupBytes(group);
            }
          }
          if (overflow === undefined) bytes += addRow(inputs, group!, deps, pausable);
          else bytes += overflow.add(values, inputs, group);
          if (bytes >= blockBytes) charge();
        } catch (error) {
          run.interrupted(error);
        }
      }
      charge();
      if (overflow !== undefined) await overflow.flush();
      if (emitsEarly && (held.bytes > partialBytesMax || !held.fits(3 * held.bytes))) {
        for (const part of rebatch(groups.list, run))
          yield await finishGroups(part, deps, run, origin);
        groups = new Groups(deps);
        held.release();
      }
    }
    let { list } = groups;
    if (overflow !== undefined) {
      groups = new Groups(deps);
      return yield* overflow.finish(list, held, origin);
    }
    if (deps.ordered && list.length > 1) list = await run.finish(groups.sorter!.finish(pausable));
    for (const batch of rebatch(list, run)) yield await finishGroups(batch, deps, run, origin);
  } finally {
    held.release();
    overflow?.close();
  }
}

/** The groups in memory. */
class Groups {
  readonly table = new KeyTable<Group>();
  /** In the order of their first rows. */
  readonly list: Group[] = [];
  /** The only group of a COLLECT without group expressions. */
  readonly whole: Group | undefined;

  readonly sorter: MergeSorter<Group> | undefined;

  constructor(deps: CollectDeps) {
    if (deps.ordered) this.sorter = new MergeSorter(byValues);
    if (deps.groups.length === 0) this.list.push((this.whole = startGroup([], deps)));
  }

  add(key: ValueKey, group: Group): void {
    this.table.set(key, group);
    this.list.push(group);
    this.sorter?.add(group);
  }
}

function byValues(a: Group, b: Group): number {
  for (let i = 0; i < a.values.length; i++) {
    const order = compareValues(a.values[i]!, b.values[i]!);
    if (order !== 0) return order;
  }
  return 0;
}

function groupValues(row: Row, { groups }: CollectDeps, context: EvaluationContext): Value[] {
  if (groups.length === 1) return [groups[0]!.value(row, context)];
  return groups.map((group) => group.value(row, context));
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
