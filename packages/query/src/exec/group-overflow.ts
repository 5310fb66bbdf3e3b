import { compareValues, type Value } from '@themisdb/base';
import {
  compareOrder,
  countValues,
  type SortedInput,
  type SortingAccumulator,
} from '../functions/sql-aggregates.ts';
import { valueKey } from '../runtime/value-key.ts';
import { mustAggregate } from './aggregate-code.ts';
import {
  addRow,
  finishGroups,
  groupBytes,
  startGroup,
  type CollectDeps,
  type Group,
} from './group.ts';
import { HeldMemory } from './memory.ts';
import type { Batches, Origin, Row, Run } from './operator.ts';
import { byFirstKey, ExternalSorter, ledBy, type Entry } from './spill/external-sorter.ts';

// An entry has the keys `[...group values, kind, distinct value]` and the row `[position, ...inputs]`. A kind of 0 or
// more marks a value of the COUNT_DISTINCT with that index among the aggregates, or an input of a `SortingAccumulator`.
// Such an input has its sort keys in place of the distinct value, and the entry of its row has only a count.

/** The kind of the entry that refers to a group in memory. Its position is negative and counts from the last group. */
const resident = -2;
/** The kind of the entry for an input row. */
const inputRow = -1;

/**
 * Continues a COLLECT whose groups have outgrown their memory. The groups in memory stay there but stop growing. All
 * other input is sorted by group, and then aggregated one group at a time. Every accumulator receives its values in
 * input order, so even sums of doubles equal those that are computed in memory.
 */
export class GroupOverflow {
  readonly #deps: CollectDeps;
  readonly #run: Run;
  readonly #sorter: ExternalSorter;
  /** Whether groups hold arrays of their rows' values. */
  readonly #collects: boolean;
  /** The indexes of the COUNT_DISTINCT aggregates. */
  readonly #distinct: readonly number[];
  /** The indexes of the aggregates that sort their inputs. */
  readonly #sorting: readonly number[];
  readonly #emptyRow: Row;
  #pending: Entry[] = [];
  #position = 0;

  constructor(deps: CollectDeps, run: Run) {
    const { aggregates, into, nodeId } = deps;
    this.#deps = deps;
    this.#run = run;
    this.#collects = into !== undefined || aggregates.some(({ collects }) => collects);
    this.#distinct = aggregates.flatMap(({ countsDistinct }, i) => (countsDistinct ? [i] : []));
    this.#sorting = aggregates.flatMap(({ sortsBy }, i) => (sortsBy === undefined ? [] : [i]));
    // Without groups, the values of a single COUNT_DISTINCT follow all other entries, whose value is null.
    const isOnlyDistinct = this.#distinct.length === 1 && this.#sorting.length === 0;
    const leading = deps.groups.length === 0 && isOnlyDistinct ? 1 : 0;
    const order = this.#sorting.length === 0 ? byAllKeys : bySortKeys(deps);
    this.#sorter = new ExternalSorter(ledBy(order, leading), run, nodeId);
    this.#emptyRow = Array.from({ length: aggregates.length + 2 }, () => null);
  }

  /** Takes the inputs of a row. `group` is its group, if that is in memory. Returns the bytes that it grew by. */
  add(values: readonly Value[], inputs: readonly Value[], group: Group | undefined): number {
    for (const index of this.#distinct) {
      const input = inputs[index]!;
      for (const value of this.#deps.stage === 'whole' ? (input as readonly Value[]) : [input]) {
        const key = valueKey(value);
        if (group?.accumulators[index]!.has!(key) === true) continue;
        this.#pending.push({ row: this.#emptyRow, keys: [...values, index, key] });
      }
    }
    for (const index of this.#sorting) {
      const input = inputs[index]!;
      const all = this.#deps.stage === 'whole' ? input : input === null ? [] : [input];
      for (const each of all as readonly SortedInput[]) this.#addSorted(values, index, each, 1);
      inputs = inputs.with(index, countValues(all as readonly SortedInput[]));
    }
    if (group !== undefined && !this.#collects) return this.#addRow(inputs, group);
    const row = this.#rowAt(this.#position++);
    for (let i = 0; i < inputs.length; i++)
      if (!this.#distinct.includes(i)) row[i + 1] = inputs[i]!;
    this.#pending.push({ row, keys: [...values, inputRow, null] });
    return 0;
  }

  /** @param age Breaks ties: 0 for an input from before the overflow, and otherwise 1. */
  #addSorted(
    values: readonly Value[],
    index: number,
    [args, keys, order]: SortedInput,
    age: 0 | 1,
  ): number {
    const row = this.#emptyRow.with(index + 1, [args, keys, []]);
    return this.#pending.push({ row, keys: [...values, index, [...order, age]] });
  }

  #addRow(inputs: readonly Value[], group: Group): number {
    for (const index of this.#sorting)
      (group.accumulators[index] as SortingAccumulator).expect(inputs[index] as number);
    return addRow(inputs, group, this.#deps, this.#run.pausable, true);
  }

  /** Must be called after each batch. */
  async flush(): Promise<void> {
    const pending = this.#pending;
    this.#pending = [];
    for (let i = 0; i < pending.length; i += 1000)
      await this.#sorter.add(pending.slice(i, i + 1000));
  }

  /**
   * Emits all groups, and closes the overflow.
   *
   * @param groups The groups in memory, in the order of their first rows. The array is emptied.
   * @param held The memory of `groups`, which is released when they have been finished.
   */
  async *finish(groups: Group[], held: HeldMemory, origin: Origin): Batches {
    const { ordered, nodeId } = this.#deps;
    for (const [i, { values, accumulators }] of groups.entries()) {
      const row = this.#rowAt(i - groups.length);
      if (this.#pending.push({ row, keys: [...values, resident, null] }) >= 1000)
        await this.flush();
      for (const index of this.#sorting) {
        const accumulator = accumulators[index] as SortingAccumulator;
        held.release(Math.min(held.bytes, accumulator.bytes));
        for (const input of accumulator.drain())
          if (this.#addSorted(values, index, input, 0) >= 1000) await this.flush();
      }
    }
    await this.flush();
    const byPosition = new ExternalSorter(byFirstKey, this.#run, nodeId);
    try {
      for await (const done of this.#aggregate(groups.splice(0))) {
        const finished = done.map(({ group }) => group);
        const rows = await finishGroups(finished, this.#deps, this.#run, origin);
        if (ordered) yield rows;
        else await byPosition.add(rows.map((row, i) => ({ row, keys: [done[i]!.position] })));
      }
      held.release();
      this.close();
      for await (const entries of await byPosition.finish()) yield entries.map(({ row }) => row);
    } finally {
      byPosition.close();
    }
  }

  close(): void {
    this.#sorter.close();
  }

  /** Yields complete groups in the order of their values, each with the position of its first row. */
  async *#aggregate(residents: (Group | undefined)[]): AsyncGenerator<Placed[], void> {
    const deps = this.#deps;
    const run = this.#run;
    const width = deps.groups.length;
    const held = new HeldMemory(run.memory);
    let done: Placed[] = [];
    let group: Group | undefined;
    let last: Entry | undefined;
    let bytes = 0;
    try {
      for await (const entries of await this.#sorter.finish()) {
        for (const entry of entries) {
          const { row, keys } = entry;
          const kind = keys[width] as number;
          if (group === undefined || compareKeys(keys, group.values, width) !== 0) {
            if (done.length >= run.batchRows || held.bytes + bytes > 4 * run.memory.blockBytes) {
              held.charge(bytes);
              yield done;
              [done, bytes] = [[], 0];
              held.release();
            }
            const position = row[0] as number;
            if (kind === resident) {
              group = residents[residents.length + position]!;
              residents[residents.length + position] = undefined;
            } else
              bytes += groupBytes((group = startGroup(keys.slice(0, width), deps)).values, deps);
            this.#countFromNowOn(group);
            done.push({ group, position });
          }
          if (kind === inputRow) bytes += this.#addRow(row.slice(1), group);
          else if (this.#sorting.includes(kind)) {
            const accumulator = group.accumulators[kind] as SortingAccumulator;
            bytes -= accumulator.bytes;
            accumulator.addInOrder(row[kind + 1] as SortedInput);
            bytes += accumulator.bytes;
          } else if (kind >= 0 && byAllKeys(entry, last!) !== 0)
            group.accumulators[kind]!.add(null);
          last = entry;
        }
        held.charge(bytes);
        bytes = 0;
      }
      if (done.length > 0) yield done;
    } finally {
      held.release();
    }
  }

  /** Replaces the sets of COUNT_DISTINCT by counters, because sorting has made duplicates adjacent. */
  #countFromNowOn({ accumulators }: Group): void {
    for (const index of this.#distinct) {
      const counter = mustAggregate('COUNT').create();
      counter.merge(accumulators[index]!.result(this.#run.context));
      accumulators[index] = counter;
    }
  }

  #rowAt(position: number): Row {
    const row = this.#emptyRow.slice();
    row[0] = position;
    return row;
  }
}

interface Placed {
  readonly group: Group;
  readonly position: number;
}

function byAllKeys(a: Entry, b: Entry): number {
  return compareKeys(a.keys, b.keys, a.keys.length);
}

function bySortKeys({ groups: { length }, aggregates }: CollectDeps): typeof byAllKeys {
  return (a, b) => {
    const descending = aggregates[a.keys[length] as number]?.sortsBy;
    if (descending === undefined) return byAllKeys(a, b);
    return (
      compareKeys(a.keys, b.keys, length + 1) ||
      compareOrder(a.keys[length + 1] as Value[], b.keys[length + 1] as Value[], descending)
    );
  };
}

function compareKeys(a: readonly Value[], b: readonly Value[], count: number): number {
  for (let i = 0; i < count; i++) {
    const order = compareValues(a[i]!, b[i]!);
    if (order !== 0) return order;
  }
  return 0;
}
