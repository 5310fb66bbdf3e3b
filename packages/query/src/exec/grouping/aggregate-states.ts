import { thresholds, type Value } from '@themisdb/base';
import {
  Columns,
  Constant,
  fieldsOf,
  grown,
  nullNumber,
  Numbers,
  sequence,
  Struct,
  Values,
  vectorOf,
  type Vector,
} from '@themisdb/columnar';
import {
  type Accumulator,
  type SortedInput,
  type SortingAccumulator,
  valueBytes,
} from '@themisdb/expression';
import type { CollectNode } from '@themisdb/planner';
import { builtIn } from '@themisdb/sql';
import type { AggregateCode } from './aggregate-code.ts';
import { mapRows } from '../map-rows.ts';
import type { QueryAccount } from '../memory.ts';
import type { Execution } from '../operator.ts';
import { DistinctRows } from '../spill/distinct-rows.ts';
import { ascending, Sorter } from '../spill/sorter.ts';
import { totalsOf, type Totals } from '../vectors/totals.ts';
import { firstPositions, positionsWhere, tryCodes } from '../vectors/apply-closure.ts';

/** The states of one aggregate, for all groups that are in memory. */
export interface AggregateStates {
  /** The memory beyond the fixed size of the states. */
  readonly bytes: number;
  /** Adds each input to the group with its id. `groups` is the number of groups. */
  add(inputs: Vector, ids: Int32Array, groups: number): Promise<void>;
  /** From now on, the inputs that would enlarge the states go to disk. */
  spill(): Promise<void>;
  /**
   * Reads the inputs of a group back from disk. The groups must ascend. Present if that can take much memory, which
   * `results` frees again.
   */
  readonly restore?: ((id: number, held: QueryAccount) => Promise<void>) | undefined;
  /** May be called once for each group. */
  results(ids: Int32Array): Promise<Vector>;
  /** Called after the last `add`. `release` returns memory that the states no longer need. */
  end?(release: (bytes: number) => void): Promise<void>;
  close(): void;
}

interface Step {
  readonly groups: readonly unknown[];
  readonly nodeId: number;
  /** The results of `partial` are states, which are the inputs of `whole`. */
  readonly stage?: CollectNode['stage'];
}

export function statesOf(code: AggregateCode, step: Step, run: Execution): AggregateStates {
  return code.countsDistinct ? new DistinctCounts(step, run) : new Accumulators(code, step, run);
}

/** Returns the ids in register 0 and the inputs in register 1. With `areLists`, each element gets a row. */
function* pairsOf(ids: Int32Array, inputs: Vector, areLists: boolean): Generator<Columns, void> {
  if (!areLists)
    return yield Columns.ofVectors([new Numbers(new Float64Array(ids)), inputs], ids.length);
  const [owners, items]: [number[], Value[]] = [[], []];
  const take = (): Iterable<Columns> =>
    pairsOf(new Int32Array(owners.splice(0)), vectorOf(items.splice(0)), false);
  for (let i = 0; i < ids.length; i++)
    for (const item of inputs.at(i) as readonly Value[]) {
      owners.push(ids[i]!);
      if (items.push(item) === thresholds.columnRowsMax) yield* take();
    }
  if (items.length > 0) yield* take();
}

function withoutRepeats(inputs: Vector, ids: Int32Array): [Vector, Int32Array] {
  const codes =
    inputs instanceof Struct ? tryCodes([inputs, new Numbers(new Float64Array(ids))]) : undefined;
  if (codes === undefined) return [inputs, ids];
  const firsts = new Int32Array(firstPositions(codes));
  return [inputs.gather(firsts), firsts.map((row) => ids[row]!)];
}

const timeDirections = new Map([
  [builtIn('first(anyelement, anycompatible)'), -1],
  [builtIn('last(anyelement, anycompatible)'), 1],
]);

/** Of consecutive rows of one group, `first(value, time)` needs only the earliest, and `last` the latest. */
function withoutLosers(
  { sql }: AggregateCode,
  inputs: Vector,
  ids: Int32Array,
): [Vector, Int32Array] {
  const direction =
    sql === undefined || sql.order !== undefined
      ? undefined
      : timeDirections.get(sql.routine.signature);
  const times = inputs instanceof Struct ? inputs.fields[1] : undefined;
  if (direction === undefined || !(times instanceof Numbers) || times.kind !== 'timestamp')
    return [inputs, ids];
  const { data } = times;
  if (data.includes(nullNumber)) return [inputs, ids];
  const rows: number[] = [];
  for (let i = 0; i < ids.length; i++) {
    if (i === 0 || ids[i] !== ids[i - 1]) rows.push(i);
    else if (direction * (data[i]! - data[rows.at(-1)!]!) > 0) rows[rows.length - 1] = i;
  }
  const winners = new Int32Array(rows);
  return [inputs.gather(winners), winners.map((row) => ids[row]!)];
}

/** COUNT_DISTINCT, with one table of the pairs of group and value. */
class DistinctCounts implements AggregateStates {
  readonly #stage: Step['stage'];
  readonly #run: Execution;
  readonly #pairs: DistinctRows;
  #counts = new Float64Array();
  /** The values of each group, in the stage `partial`. */
  readonly #lists: Value[][] = [];
  #listBytes = 0;

  constructor({ groups, nodeId, stage }: Step, run: Execution) {
    this.#stage = stage;
    this.#run = run;
    this.#pairs = new DistinctRows(groups.length === 0 ? [1] : [0, 1], run, nodeId);
  }

  get bytes(): number {
    return this.#pairs.bytes + this.#listBytes;
  }

  async add(inputs: Vector, ids: Int32Array, groups: number): Promise<void> {
    this.#counts = grown(this.#counts, groups);
    for (const pairs of pairsOf(ids, inputs, this.#stage === 'whole')) {
      this.#count(await this.#pairs.add(pairs));
      if (this.#run.pausable.work(pairs.length)) await this.#run.pause();
    }
  }

  async spill(): Promise<void> {
    this.#pairs.spill();
  }

  async end(release: (bytes: number) => void): Promise<void> {
    release(this.#pairs.bytes);
    for await (const pairs of this.#pairs.rest()) this.#count(pairs);
  }

  async results(ids: Int32Array): Promise<Vector> {
    return vectorOf(
      Array.from(ids, (id) =>
        this.#stage === 'partial' ? (this.#lists[id] ?? []) : (this.#counts[id] ?? 0),
      ),
    );
  }

  close(): void {
    this.#pairs.close();
  }

  #count(pairs: Columns): void {
    const { data: ids } = pairs.column(0) as Numbers;
    for (let i = 0; i < ids.length; i++) this.#counts[ids[i]!]!++;
    if (this.#stage !== 'partial') return;
    const values = pairs.column(1);
    for (let i = 0; i < ids.length; i++) {
      const value = values.at(i);
      (this.#lists[ids[i]!] ??= []).push(value);
      this.#listBytes += 8 + valueBytes(value);
    }
  }
}

/**
 * Any other aggregate. Sums, counts and extremes of vectors stay in `Totals` as long as they can, so a group gets an
 * accumulator only when something else needs it. Every accumulator receives its values in input order.
 */
class Accumulators implements AggregateStates {
  bytes = 0;
  restore: AggregateStates['restore'];
  readonly #code: AggregateCode;
  readonly #step: Step;
  readonly #run: Execution;
  readonly #takesStates: boolean;
  readonly #all: (Accumulator | undefined)[] = [];
  #hasAccumulators = false;
  /** Null if the aggregate has none, or can no longer use them. */
  #totals: Totals | null | undefined;
  /** The inputs that wait, in memory or on disk: the group, the input, and the keys of its ORDER BY. */
  #deferred: Sorter | undefined;
  /** After `spill`, the size at which the inputs begin to wait. Most states never reach it, because they stop growing. */
  #bytesMax = Infinity;
  #reading: AsyncGenerator<Columns, void> | undefined;

  constructor(code: AggregateCode, step: Step, run: Execution) {
    this.#code = code;
    this.#step = step;
    this.#takesStates = step.stage === 'whole' || code.takesStates === true;
    this.#run = run;
  }

  async add(allInputs: Vector, allIds: Int32Array, groups: number): Promise<void> {
    const { stage } = this.#step;
    const { grows, ignoresRepeats, sortsBy } = this.#code;
    const areStates = this.#takesStates;
    const [inputs, ids] = ignoresRepeats
      ? withoutRepeats(allInputs, allIds)
      : areStates
        ? [allInputs, allIds]
        : withoutLosers(this.#code, allInputs, allIds);
    // Vectors are sorted all together, rather than by each accumulator.
    if (sortsBy !== undefined && !ignoresRepeats && stage !== 'partial' && inputs instanceof Struct)
      await this.spill();
    if (this.#deferred !== undefined) return this.#defer(inputs, ids, areStates, true);
    if (this.#tryTotals(inputs, ids, groups)) return;
    const { pausable } = this.#run;
    if (this.#totals?.isEmpty === false) {
      for (let id = 0; id < groups; id++) {
        this.#totals.mergeInto(this.#at(id), id, pausable);
        if (pausable.work(10)) await this.#run.pause();
      }
      this.#totals = undefined;
      if (this.#tryTotals(inputs, ids, groups)) return;
    }

    for (let i = 0; i < ids.length; i++) {
      if (this.bytes > this.#bytesMax) {
        this.#startDeferring();
        return this.#defer(inputs.slice(i, ids.length), ids.subarray(i), areStates, true);
      }
      const accumulator = this.#at(ids[i]!);
      if (grows) this.bytes -= accumulator.bytes;
      if (areStates) accumulator.merge(inputs.at(i));
      else accumulator.add(inputs.at(i), pausable);
      if (grows) this.bytes += accumulator.bytes;
      if (pausable.work(2)) await this.#run.pause();
    }
  }

  async spill(): Promise<void> {
    const { collects, sortsBy } = this.#code;
    if (this.#deferred !== undefined) return;
    this.#bytesMax = this.bytes + this.#run.memory.blockBytes;
    if (collects || sortsBy !== undefined) this.#startDeferring();
    if (sortsBy === undefined) return;
    const kept = this.#all.map((each) => (each as SortingAccumulator | undefined)?.drain() ?? []);
    this.bytes = 0;
    await this.#defer(new Values(kept), sequence(kept.length), true, false);
  }

  async results(ids: Int32Array): Promise<Vector> {
    const isPartial = this.#step.stage === 'partial';
    const totals = this.#totals?.isEmpty === false ? this.#totals : undefined;
    const direct = this.#hasAccumulators
      ? undefined
      : isPartial
        ? totals?.tryPartials(ids)
        : totals?.tryResults(ids);
    if (direct !== undefined) return direct;
    const accumulators: Accumulator[] = [];
    for (const id of ids) {
      const accumulator = this.#all[id] ?? this.#code.aggregate.create();
      if (id < this.#all.length) this.#all[id] = undefined;
      totals?.mergeInto(accumulator, id, this.#run.pausable);
      accumulators.push(accumulator);
    }
    return vectorOf(
      await mapRows(accumulators, this.#run, (each, context) =>
        isPartial ? each.partial() : each.result(context),
      ),
    );
  }

  close(): void {
    this.#reading?.return().catch(() => undefined);
    this.#deferred?.close();
  }

  #tryTotals(inputs: Vector, ids: Int32Array, groups: number): boolean {
    if (this.#totals === undefined) {
      if (inputs instanceof Values) return false;
      this.#totals = totalsOf(this.#code.aggregate.name, this.#code.sql) ?? null;
    }
    if (this.#totals === null || (this.#hasAccumulators && this.#totals.dependsOnOrder))
      return false;
    return this.#takesStates
      ? this.#totals.tryMerge(inputs, ids, groups)
      : this.#totals.tryAdd(inputs, ids, groups);
  }

  #at(id: number): Accumulator {
    this.#hasAccumulators = true;
    while (this.#all.length <= id) this.#all.push(undefined);
    return (this.#all[id] ??= this.#code.aggregate.create());
  }

  #startDeferring(): void {
    const order = [
      ascending(0),
      ...(this.#code.sortsBy ?? []).map((descending, k) => ({ register: 2 + k, descending })),
    ];
    this.#deferred = new Sorter(order, this.#run, this.#step.nodeId);
    this.restore = this.#restorer();
  }

  async #defer(
    inputs: Vector,
    ids: Int32Array,
    areStates: boolean,
    areNew: boolean,
  ): Promise<void> {
    const { sortsBy } = this.#code;
    for (const pairs of pairsOf(ids, inputs, areStates && sortsBy !== undefined))
      await this.#deferred!.add(sortsBy === undefined ? pairs : this.#withSortKeys(pairs, areNew));
  }

  /** Takes each `SortedInput` apart, and leaves out those that FILTER has rejected. */
  #withSortKeys(all: Columns, areNew: boolean): Columns {
    const given = all.column(1);
    const kept = positionsWhere(
      given instanceof Struct ? given.presence : given,
      (input) => input !== null,
    );
    const pairs = kept.length === all.length ? all : all.select(kept);
    if (pairs.length === 0) return pairs;
    const ids = pairs.column(0) as Numbers;
    const [values, keys, order] = fieldsOf(pairs.column(1)) as [Vector, Vector, Vector];
    const last = fieldsOf(values).at(-1);
    for (let i = 0; areNew && i < pairs.length; i++)
      if (last?.at(i) !== null) (this.#at(ids.data[i]!) as SortingAccumulator).expect(1);
    return Columns.ofVectors(
      [ids, new Struct([values, keys], new Constant(true, pairs.length)), ...fieldsOf(order)],
      pairs.length,
    );
  }

  #restorer(): AggregateStates['restore'] {
    const [run, sorter] = [this.#run, this.#deferred!];
    const reading = (this.#reading = (async function* () {
      yield* await sorter.finish();
    })());
    let [batch, next]: [Columns | void, number] = [Columns.of([[]], 0), 0];
    return async (id, held) => {
      const accumulator = this.#at(id);
      for (; batch !== undefined; [batch, next] = [(await reading.next()).value, 0]) {
        const [ids, inputs, { length }] = [batch.column(0), batch.column(1), batch];
        const before = accumulator.bytes;
        for (; next < length && ids.at(next) === id; next++) {
          const input = inputs.at(next);
          if (this.#code.sortsBy !== undefined)
            (accumulator as SortingAccumulator).addInOrder(input as SortedInput, run.pausable);
          else if (this.#takesStates) accumulator.merge(input);
          else accumulator.add(input, run.pausable);
          if (run.pausable.work(4)) await run.pause();
        }
        held.charge(accumulator.bytes - before);
        if (next < length) return;
      }
    };
  }
}
