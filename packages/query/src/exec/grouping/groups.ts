import { thresholds, type Value } from '@themisdb/base';
import { Columns, sequence, type Vector } from '@themisdb/columnar';
import type { CollectNode } from '@themisdb/planner';
import type { AggregateCode } from './aggregate-code.ts';
import { statesOf, type AggregateStates } from './aggregate-states.ts';
import type { QueryAccount } from '../memory.ts';
import type { Origin, Execution } from '../operator.ts';
import { keyBytes } from '../spill/distinct-rows.ts';
import { Partitions } from '../spill/partitions.ts';
import { SortKeys } from '../spill/sort-keys.ts';
import { ascending, inOrderOf } from '../spill/sorter.ts';
import type { Calculation } from '../vectors/calculation.ts';
import { HashTable, positionsOf } from '../vectors/hash-table.ts';

export interface CollectDeps {
  readonly nodeId: number;
  readonly groups: readonly { readonly register: number; readonly input: Calculation }[];
  readonly fixedGroups?: CollectNode['fixedGroups'];
  /** INTO and WITH COUNT INTO are among these. */
  readonly aggregates: readonly AggregateCode[];
  /** Whether to emit the groups in ascending order. */
  readonly ordered: boolean;
  /** Whether the rows of each group are adjacent in the input. */
  readonly isGrouped: boolean;
  readonly stage?: CollectNode['stage'];
}

const stateBytes = 64;

/**
 * The groups of a COLLECT, numbered in the order of their first rows. After `spill`, the groups in memory keep aggregating,
 * and the rows of all others go to partitions, each of which is aggregated in the same way at the end. It must be closed.
 *
 * A batch of input has the group values, and then the inputs of the aggregates.
 */
export class Groups {
  readonly held: QueryAccount;
  readonly #deps: CollectDeps;
  readonly #run: Execution;
  #states: readonly AggregateStates[];
  #table: HashTable | undefined;
  #values: Columns[] = [];
  #valueBytes = 0;
  #hasSpilled = false;
  #others: Partitions | undefined;

  constructor(deps: CollectDeps, run: Execution) {
    this.held = run.memory.open();
    this.#deps = deps;
    this.#run = run;
    this.#states = deps.aggregates.map((code) => statesOf(code, deps, run));
    if (deps.groups.length > 0) this.#table = new HashTable(deps.groups.length, run);
  }

  /** Creates groups that exist even without rows. */
  async declare(tuples: readonly (readonly Value[])[]): Promise<void> {
    const all = Columns.of(tuples);
    await this.#idsOf(
      this.#deps.groups.map((_, k) => all.column(k)),
      all.length,
    );
  }

  /** Adds rows from `start` on, as many as the memory allows without a check. Returns the position of the next row. */
  async add(vectors: readonly Vector[], start: number, end: number): Promise<number> {
    const width = this.#deps.groups.length;
    const length = this.held.rowsAtOnce(
      end - start,
      this.#others === undefined ? this.#growthOf(vectors) : 0,
    );
    const part =
      length === vectors[0]?.length
        ? vectors
        : vectors.map((vector) => vector.slice(start, start + length));
    let ids = width === 0 ? firstGroup(length) : await this.#idsOf(part.slice(0, width), length);
    let inputs = part.slice(width);
    if (this.#others !== undefined) {
      await this.#others.add(Columns.ofVectors(part, length).select(positionsOf(ids, 'unknown')));
      const known = positionsOf(ids, 'known');
      [ids, inputs] = [ids.filter((id) => id >= 0), inputs.map((input) => input.gather(known))];
    }
    for (let i = 0; i < inputs.length && ids.length > 0; i++)
      await this.#states[i]!.add(inputs[i]!, ids, this.#size);
    this.#charge();
    return start + length;
  }

  async spill(): Promise<void> {
    if (this.#hasSpilled) return;
    const { groups, isGrouped, nodeId } = this.#deps;
    this.#hasSpilled = true;
    if (groups.length > 0 && !isGrouped)
      this.#others = new Partitions([...groups.keys()], this.#run, nodeId);
    for (const states of this.#states) await states.spill();
    this.#charge();
  }

  /** Yields a row for each group. */
  finish(origin: Origin): AsyncIterable<Columns> {
    const { groups, isGrouped, nodeId, ordered } = this.#deps;
    const sorts = ordered && !isGrouped && groups.length > 0;
    return sorts && (this.#hasSpilled || this.#states.some(({ restore }) => restore !== undefined))
      ? inOrderOf(
          this.#finish(origin, false),
          groups.map(({ register }) => register),
          this.#run,
          nodeId,
        )
      : this.#finish(origin, sorts);
  }

  close(): void {
    this.#drop();
    this.#others?.close();
  }

  get #size(): number {
    return this.#table?.size ?? 1;
  }

  /** Estimates by how much a row can enlarge the groups. */
  #growthOf(vectors: readonly Vector[]): number {
    const {
      groups: { length },
      aggregates,
    } = this.#deps;
    let bytes = length === 0 ? 0 : stateBytes * aggregates.length;
    for (let i = 0; i < vectors.length; i++)
      if (i < length || (!this.#hasSpilled && aggregates[i - length]!.grows))
        bytes += keyBytes(vectors[i]!);
    return bytes;
  }

  #charge(): void {
    let bytes = (this.#table?.bytes ?? 0) + this.#valueBytes;
    for (const states of this.#states) bytes += states.bytes + stateBytes * this.#size;
    this.held.resize(Math.ceil(bytes));
  }

  async #idsOf(keys: readonly Vector[], length: number): Promise<Int32Array> {
    const known = this.#size;
    const ids = await this.#table!.ids(keys, length, this.#others === undefined, this.#run);
    if (this.#size === known) return ids;
    const added = Columns.ofVectors(keys, length).select(positionsOf(ids, known));
    this.#valueBytes += added.compact();
    this.#values.push(added);
    return ids;
  }

  async *#finish(origin: Origin, sorts: boolean): AsyncIterable<Columns> {
    const run = this.#run;
    const { groups, aggregates } = this.#deps;
    const registers = [...groups, ...aggregates].map(({ register }) => register);
    for (const states of this.#states)
      if (states.end !== undefined) await states.end((bytes) => this.held.release(bytes));
    let values = this.#values.length === 0 ? undefined : Columns.concat(this.#values.splice(0));
    const order =
      sorts && this.#size > 1
        ? await new SortKeys(
            values!,
            groups.map((_, k) => ascending(k)),
          ).sorted(run)
        : sequence(this.#size);
    const restorers = this.#states.flatMap(({ restore }) => restore ?? []);
    const step = aggregates.some(({ collects }) => collects)
      ? run.batchRows
      : thresholds.columnRowsMax;
    for (let start = 0; start < order.length;) {
      const { used: bytes } = this.held;
      let ids = order.length <= step && start === 0 ? order : order.subarray(start, start + step);
      if (restorers.length > 0) ids = await this.#restore(ids, restorers);
      const vectors = groups.map((_, k) => values!.column(k).gather(ids));
      for (const states of this.#states) vectors.push(await states.results(ids));
      yield Columns.of([origin.row], ids.length).with(registers, vectors);
      this.held.release(this.held.used - bytes);
      start += ids.length;
      if (run.checkpoint()) await run.pause();
    }
    values = undefined;
    this.#drop();
    if (this.#others !== undefined) yield* this.#finishOthers(this.#others, origin);
  }

  /** Reads back the inputs of as many groups as make a batch, and returns their ids. */
  async #restore(
    ids: Int32Array,
    restorers: readonly NonNullable<AggregateStates['restore']>[],
  ): Promise<Int32Array> {
    const bytesMax = this.held.used + this.#run.memory.blockBytes;
    let count = 0;
    for (; count < ids.length && this.held.used <= bytesMax; count++)
      for (const restore of restorers) await restore(ids[count]!, this.held);
    return ids.subarray(0, count);
  }

  async *#finishOthers(others: Partitions, origin: Origin): AsyncIterable<Columns> {
    const { groups, aggregates } = this.#deps;
    await others.flush();
    for (const blocks of others.lists) {
      const inner = new Groups(this.#deps, this.#run);
      try {
        for await (const batch of others.file.batches(blocks)) {
          const vectors = [...groups, ...aggregates].map((_, i) => batch.column(i));
          for (let row = 0; row < batch.length;) {
            row = await inner.add(vectors, row, batch.length);
            if (!inner.held.fits()) await inner.spill();
          }
        }
        yield* inner.#finish(origin, false);
      } finally {
        inner.close();
      }
    }
  }

  #drop(): void {
    for (const states of this.#states) states.close();
    [this.#states, this.#table] = [[], undefined];
    this.held.release();
  }
}

const zeros = new Int32Array(thresholds.columnRowsMax);

function firstGroup(rows: number): Int32Array {
  return rows <= zeros.length ? zeros.subarray(0, rows) : new Int32Array(rows);
}
