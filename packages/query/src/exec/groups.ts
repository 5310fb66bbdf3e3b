import type { Value } from '@themisdb/base';
import { Columns, Constant, vectorOf, type Vector } from '@themisdb/columnar';
import type { Origin, Run } from './operator.ts';
import type { EvaluationContext } from '../runtime/contract.ts';
import type { HeldMemory } from './memory.ts';
import { HashTable } from './vectors/hash-table.ts';
import { totalsOf, type Totals } from './vectors/totals.ts';
import { tryVectors } from './vectors/calculation.ts';
import { groupBytes, startGroup, type CollectDeps, type Group } from './group.ts';
import { mustBeComparableAtOnce } from '../runtime/large-value.ts';
import { columnRowsMax } from './batches.ts';

/**
 * The groups of a COLLECT that are in memory, numbered in the order of their first rows. Sums, counts and extremes over columns
 * are kept in `Totals`, so a `Group` with accumulators is created only when something else needs it.
 */
export class Groups {
  size = 0;
  /** Whether batches have been added as columns. */
  hasColumns = false;
  readonly #deps: CollectDeps;
  readonly #run: Run;
  readonly #table: HashTable | undefined;
  /** The values of all groups, for each group expression. */
  readonly #values: Value[][];
  readonly #made: (Group | undefined)[] = [];
  /** For each aggregate, and then for WITH COUNT INTO. */
  #totals: (Totals | undefined)[] = [];
  #hasRows = false;
  #hasAccumulators = false;
  #newBytes = 0;

  constructor(deps: CollectDeps, run: Run) {
    this.#deps = deps;
    this.#run = run;
    this.#values = deps.groups.map(() => []);
    if (deps.groups.length > 0) this.#table = new HashTable(deps.groups.length, run);
    else this.#append([]);
  }

  /** Returns the growth of the groups since the last call. A `Group` counts even before it is created. */
  takeBytes(): number {
    const bytes = this.#newBytes;
    this.#newBytes = 0;
    return bytes;
  }

  /** Call `prepareForRows` first. It can be suspended, like an expression. */
  find(values: readonly Value[], adds: boolean, context: EvaluationContext): Group | undefined {
    const id = this.#table?.idOf(values, adds, context) ?? 0;
    if (id === this.size) this.#append(values);
    return id < 0 ? undefined : this.#at(id);
  }

  /** Brings the accumulators up to date, before they receive rows. */
  async prepareForRows(): Promise<void> {
    this.#hasRows = true;
    for (const index of this.#totals.keys()) await this.#merge(index);
  }

  /** Returns false, and adds nothing, if the batch has to be added row by row. */
  async tryAdd(columns: Columns, held: HeldMemory): Promise<boolean> {
    const run = this.#run;
    const { groups, aggregates, into, stage } = this.#deps;
    const { length } = columns;
    const mayGrow = groups.length > 0 || aggregates.some(({ grows }) => grows);
    if (
      into !== undefined ||
      stage === 'whole' ||
      (mayGrow && !held.fits(length * (groupBytes([], this.#deps) + 4 * columns.rowBytes)))
    )
      return false;
    const inputs = await tryVectors(
      [...aggregates, ...groups].map(({ input }) => input),
      columns,
      run,
    );
    if (inputs === undefined) return false;
    if (!this.hasColumns) this.#beginColumns();
    const keys = inputs.splice(aggregates.length, groups.length, new Constant(true, length));
    const ids = (await this.#table?.ids(keys, length, true, run)) ?? new Int32Array(length);
    for (let row = 0; this.size < (this.#table?.size ?? 0); row++)
      if (ids[row] === this.size) this.#append(keys.map((key) => key.at(row)));
    for (const index of this.#totals.keys()) {
      const add = (): boolean =>
        this.#totals[index]?.tryAdd(inputs[index]!, ids, this.size) === true;
      if (add()) continue;
      await this.#merge(index);
      if (!add()) await this.#addEach(index, inputs[index]!, ids);
    }
    return true;
  }

  async list(): Promise<Group[]> {
    if (this.hasColumns) await this.prepareForRows();
    await this.#forEach((id) => this.#at(id));
    return this.#made as Group[];
  }

  /** Returns the finished groups as columns, if that needs no accumulator. */
  tryColumns({ row }: Origin): Columns[] | undefined {
    const { groups, aggregates, count, ordered, stage } = this.#deps;
    if (
      !this.hasColumns ||
      this.#hasAccumulators ||
      ordered ||
      stage !== undefined ||
      !this.#totals.every((each) => each?.isFinal === true && !each.isEmpty)
    )
      return undefined;
    const registers = [
      ...[...groups, ...aggregates].map(({ register }) => register),
      ...(count === undefined ? [] : [count]),
    ];
    return Array.from({ length: Math.ceil(this.size / columnRowsMax) }, (_, n) => {
      const [start, end] = [n * columnRowsMax, Math.min(this.size, (n + 1) * columnRowsMax)];
      const vectors = [
        ...this.#values.map((values) => vectorOf(values.slice(start, end))),
        ...this.#totals.map((each) => each!.results(start, end)),
      ];
      return Columns.of([row], end - start).with(registers, vectors);
    });
  }

  #beginColumns(): void {
    const { aggregates, count } = this.#deps;
    const length = aggregates.length + (count === undefined ? 0 : 1);
    this.#totals = Array.from({ length }, (_, index) => this.#newTotals(index, this.#hasRows));
    this.hasColumns = true;
  }

  #newTotals(index: number, isContinued: boolean): Totals | undefined {
    const totals = totalsOf(this.#deps.aggregates[index]?.aggregate.name ?? 'COUNT');
    return isContinued && totals?.dependsOnOrder === true ? undefined : totals;
  }

  #append(values: readonly Value[]): void {
    for (let i = 0; i < values.length; i++) this.#values[i]!.push(values[i]!);
    this.size = this.#made.push(undefined);
    this.#newBytes += groupBytes(values, this.#deps);
  }

  #at(id: number): Group {
    return this.#made[id] ?? this.#make(id);
  }

  #make(id: number): Group {
    this.#hasAccumulators = true;
    return (this.#made[id] = startGroup(
      this.#values.map((values) => values[id]!),
      this.#deps,
    ));
  }

  async #merge(index: number): Promise<void> {
    const totals = this.#totals[index];
    if (totals === undefined) return;
    this.#totals[index] = this.#newTotals(index, true);
    if (totals.isEmpty) return;
    await this.#forEach((id) => {
      const group = this.#at(id);
      const accumulator = group.accumulators[index];
      if (accumulator !== undefined) totals.mergeInto(accumulator, id, this.#run.pausable);
      else group.rows += (totals.results(id, id + 1).at(0) ?? 0) as number;
    });
  }

  async #forEach(visit: (id: number) => unknown): Promise<void> {
    for (let id = 0; id < this.size; id++) {
      visit(id);
      if (this.#run.pausable.work(10)) await this.#run.pause();
    }
  }

  async #addEach(index: number, inputs: Vector, ids: Int32Array): Promise<void> {
    const { pausable } = this.#run;
    const { grows, isPlain } = this.#deps.aggregates[index]!;
    for (let i = 0; i < ids.length; i++) {
      const accumulator = this.#at(ids[i]!).accumulators[index]!;
      const value = inputs.at(i);
      if (grows) this.#newBytes -= accumulator.bytes;
      accumulator.add(isPlain ? value : mustBeComparableAtOnce(value, pausable), pausable);
      if (grows) this.#newBytes += accumulator.bytes;
      if (pausable.work(1)) await this.#run.pause();
    }
  }
}
