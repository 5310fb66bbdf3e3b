import type { ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { runsCode } from '../../contract/stored-code.ts';
import type { InsertOptions, RefusedRow, WriteResult } from '../../contract/transaction.ts';
import { tryDraw } from './new-row.ts';
import type { TransactionState } from '../state.ts';
import type { TransactionWriter } from './writer.ts';

/** Inserts into a partitioned table. SQL routes in its plans instead, because ON CONFLICT searches the partition first. */
export class RoutedInsert {
  readonly #state: TransactionState;
  readonly #writer: TransactionWriter;
  readonly #table: CollectionInfo;

  constructor(state: TransactionState, writer: TransactionWriter, table: CollectionInfo) {
    this.#state = state;
    this.#writer = writer;
    this.#table = table;
  }

  async one(document: ValueObject, options?: InsertOptions): Promise<WriteResult> {
    return await this.#asStatement(() => this.#insert(document, options));
  }

  async many(documents: readonly ValueObject[]): Promise<(WriteResult | RefusedRow)[]> {
    return await this.#asStatement(() =>
      this.#writer.code.each(documents, (row) => this.#insert(row)),
    );
  }

  async #asStatement<Result>(work: () => Promise<Result>): Promise<Result> {
    const collection = this.#writer.current(this.#table);
    return await (runsCode(collection)
      ? this.#writer.code.statement([{ collection, event: 'insert' }], {}, work)
      : work());
  }

  async #insert(given: ValueObject, options?: InsertOptions): Promise<WriteResult> {
    const state = this.#state;
    const rules = state.context.rulesOf(this.#writer.current(this.#table), state.view.catalog)!;
    const [partition, row] = rules.route!(
      (await tryDraw(state, rules, given)) ?? given,
      state.origin,
    );
    return await this.#writer.insert(partition, row, options);
  }
}
