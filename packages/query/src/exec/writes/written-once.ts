// An SQL statement writes each row once. UPDATE and DELETE ignore further matches; MERGE and ON CONFLICT refuse them.
import type { Value } from '@themisdb/base';
import { Columns, vectorOf } from '@themisdb/columnar';
import { sqlError } from '@themisdb/sql';
import type { Evaluate } from '@themisdb/expression';
import { rowsOf } from '../batches.ts';
import { mapRows } from '../map-rows.ts';
import { HeldMemory } from '../memory.ts';
import type { Batches, Run } from '../operator.ts';
import { DistinctRows } from '../spill/distinct-rows.ts';
import { firstOccurrences } from '../return.ts';

const keyRegister = -2;
/** The memory of a key in a `Set`. */
const keyBytes = 64;

/** Yields the first row for each key. */
export async function* firstMatches(
  input: Batches,
  key: Evaluate,
  run: Run,
  nodeId: number,
): Batches {
  async function* keyed(): AsyncIterable<Columns> {
    for await (const batch of input)
      if (batch.length > 0)
        yield Columns.of(batch).with([keyRegister], [vectorOf(await mapRows(batch, run, key))]);
  }
  for await (const found of firstOccurrences(keyed(), keyRegister, run, nodeId))
    yield* rowsOf(found.without([keyRegister]), run);
}

const hints = {
  MERGE: 'Ensure that not more than one source row matches any one target row.',
  'ON CONFLICT DO UPDATE':
    'Ensure that no rows proposed for insertion within the same command have duplicate constrained values.',
};

/** Refuses a repeated key with 21000: at once if it is recent, and otherwise in `finish`. It must be closed. */
export class WrittenKeys {
  readonly #command: keyof typeof hints;
  readonly #run: Run;
  readonly #nodeId: number;
  readonly #recent = new Set<Value>();
  #older: { readonly rows: DistinctRows; readonly held: HeldMemory } | undefined;
  /** The number of older keys that are not known to be distinct. */
  #unconfirmed = 0;

  constructor(command: 'MERGE' | 'ON CONFLICT DO UPDATE', run: Run, nodeId: number) {
    this.#command = command;
    this.#run = run;
    this.#nodeId = nodeId;
  }

  mustNotBeRecent(key: Value): void {
    if (this.#recent.has(key)) throw this.#refusal();
  }

  add(key: Value): Promise<void> | undefined {
    return this.#recent.add(key).size * keyBytes < this.#run.memory.blockBytes
      ? undefined
      : this.#flush();
  }

  async finish(): Promise<void> {
    if (this.#older === undefined) return;
    await this.#flush();
    this.#older.held.release();
    for await (const { length } of this.#older.rows.rest()) this.#unconfirmed -= length;
    if (this.#unconfirmed > 0) throw this.#refusal();
  }

  close(): void {
    this.#older?.held.release();
    this.#older?.rows.close();
  }

  async #flush(): Promise<void> {
    const { rows, held } = (this.#older ??= {
      rows: new DistinctRows([0], this.#run, this.#nodeId),
      held: new HeldMemory(this.#run.memory),
    });
    const keys = Columns.ofVectors([vectorOf([...this.#recent])], this.#recent.size);
    this.#recent.clear();
    this.#unconfirmed += keys.length;
    for await (const { length } of rows.addWithin(keys, held)) this.#unconfirmed -= length;
  }

  #refusal(): Error {
    return sqlError('21000', `${this.#command} command cannot affect row a second time`, {
      hint: hints[this.#command],
    });
  }
}
