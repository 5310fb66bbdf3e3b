import { memoryExhausted } from '@themisdb/protocol';
import { runsCode, type Loader, type TextColumn } from '@themisdb/storage';
import { type CollectionInfo, sqlNameOf } from '@themisdb/catalog';
import {
  isThemisError,
  makeObject,
  thresholds,
  throwIfAborted,
  withDigits,
  type Abortable,
  type Lease,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { sqlColumnType } from '@themisdb/models';
import { asSqlViolation } from '@themisdb/query';
import { defaultText, tableColumns, type TableColumn } from '@themisdb/planner';
import { valueBytes } from '@themisdb/expression';
import {
  decodeText,
  qualifiedName,
  sqlError,
  sqlstateOf,
  toSqlError,
  types,
  userTypeOf,
  type SqlContext,
  type SqlType,
} from '@themisdb/sql';
import type { SqlRow } from '../statement/statement.ts';
import { BinaryReader } from './copy-binary.ts';
import { type CopyFormat, type Fields } from './copy-format.ts';
import type { TransactionBlock } from '../statement/transaction-block.ts';
import { TextReader, type RecordReader, type Records } from './record-reader.ts';

export interface CopyFromDeps {
  /** Its transaction has locked the definition of the collection. */
  readonly block: TransactionBlock;
  readonly context: SqlContext;
  readonly collection: CollectionInfo;
  readonly columns: readonly TableColumn[];
  readonly format: CopyFormat;
  /** Whether the rows may be placed in this node's region. A staged load would involve all others. */
  readonly isAtHome: boolean;
  readonly signal: Abortable;
  readonly lease: () => Lease;
  /** An INSERT that takes one array of texts for each column. */
  readonly insert: string;
  run(text: string, params: readonly Value[]): Promise<SqlRow[]>;
  receive(): AsyncIterable<Uint8Array>;
}

const batchBytesMin = 60_000;

/**
 * COPY FROM STDIN. The fields of a table go to its `Loader` as bytes. The columns of other models are computed from
 * their entities, so those take batches of INSERT, which are staged when they outgrow the write buffer.
 */
export class CopyFrom {
  readonly #deps: CopyFromDeps;
  #line = 0;

  constructor(deps: CopyFromDeps) {
    this.#deps = deps;
  }

  /** Returns the number of rows. */
  async run(): Promise<number> {
    const { block, collection, columns } = this.#deps;
    if (runsCode(collection)) return await this.#runWithTriggers();
    // An empty batch checks the permissions before the client sends anything.
    await this.#insert([], []);
    if (
      collection.layout === undefined ||
      (collection.sql?.view ?? collection.sql?.partitioning) !== undefined
    )
      return await this.#read((records) => this.#insert(this.#textsOf(records), records.lines));
    const loader = await block.run((transaction) =>
      transaction.beginLoad(collection, {
        isStatement: true,
        avoidsLock: this.#deps.isAtHome,
        columns: columns.map((column) => this.#textColumn(column)),
        refusal: async (error, line, written) =>
          this.#at(
            await asSqlViolation(error, { collection, written }, { transaction }),
            `line ${line}`,
          ),
      }),
    );
    try {
      const count = await this.#read((records) => this.#load(loader, records));
      await block.run(() => loader.finish());
      return count;
    } finally {
      await loader.close();
    }
  }

  /** A statement trigger fires once, so with one all rows go into a single INSERT. */
  async #runWithTriggers(): Promise<number> {
    const { collection, lease } = this.#deps;
    if (
      collection.sql!.triggers?.some(
        ({ level, events }) => level === 'statement' && events.includes('insert'),
      ) !== true
    )
      return await this.#read((records) => this.#insert(this.#textsOf(records), records.lines));
    const [rows, lines, memory] = [[] as Fields[], [] as number[], lease()];
    try {
      const count = await this.#read((records) => {
        const texts = this.#textsOf(records);
        if (!memory.tryAdd(valueBytes(texts))) throw memoryExhausted(memory);
        rows.push(...texts);
        lines.push(...records.lines);
        return Promise.resolve();
      });
      await this.#insert(rows, lines);
      return count;
    } finally {
      memory.close();
    }
  }

  async #read(write: (records: Records) => Promise<void>): Promise<number> {
    const { format, columns, signal, block } = this.#deps;
    const reader: RecordReader = format.isBinary
      ? new BinaryReader(columns.length)
      : new TextReader(format, columns);
    let count = 0;
    const drain = async (): Promise<void> => {
      try {
        for (
          let records;
          (records = reader.take(thresholds.copiedRowsMax)) !== undefined;
          count += records.lines.length
        ) {
          throwIfAborted(signal);
          block.mustNotBeAborted();
          await write(records);
        }
      } catch (error) {
        throw this.#at(error, `line ${reader.line}`);
      }
    };
    for await (const chunk of this.#deps.receive()) {
      reader.push(chunk);
      if (reader.pendingBytes >= batchBytesMin) await drain();
    }
    reader.push(undefined);
    await drain();
    return count;
  }

  async #load(loader: Loader, { bytes, bounds, lines }: Records): Promise<void> {
    const defaults = await this.#defaults(lines.length);
    const row = { bytes, bounds, at: 0, others: defaults[0] };
    try {
      for (let i = 0; i < lines.length; i++, row.at += 2 * this.#deps.columns.length) {
        if (i < defaults.length) row.others = defaults[i];
        const adding = loader.addFields(row, (this.#line = lines[i]!));
        if (adding !== undefined) await adding;
      }
    } catch (error) {
      throw this.#at(error, `line ${this.#line}`);
    }
  }

  /** Computes the defaults of the omitted columns for some rows. Returns nothing if they have none. */
  async #defaults(rows: number): Promise<ValueObject[]> {
    const { collection, columns } = this.#deps;
    const omitted = tableColumns(collection).filter(
      (column) => !columns.includes(column) && defaultText(collection, column) !== undefined,
    );
    if (omitted.length === 0) return [];
    const list = omitted.map(
      (column) => `(${defaultText(collection, column)})::${castName(column.type)}`,
    );
    const found = await this.#deps.run(
      `SELECT ${list.join(', ')} FROM pg_catalog.generate_series(1, $1::int)`,
      [rows],
    );
    const converters = omitted.map((column) => this.#storing(column));
    return found.map((values) => {
      const stored = makeObject();
      values.forEach(
        (value, i) =>
          (stored[omitted[i]!.attribute] = value === null ? null : converters[i]!(value)),
      );
      return stored;
    });
  }

  #storing({ type, typmod, spec }: TableColumn): (value: Value) => Value {
    const store = spec && sqlColumnType(spec).store;
    return (value) => {
      const fitted = typmod === -1 ? value : (type.applyModifier?.(value, typmod, false) ?? value);
      return store === undefined ? fitted : withDigits(store(fitted, this.#deps.context), 'hidden');
    };
  }

  #textColumn(column: TableColumn): TextColumn {
    const { format, context } = this.#deps;
    const { name, type } = column;
    const [form, limit = 0] = usualForm(column);
    const store = this.#storing(column);
    const parse: TextColumn['parse'] = (bytes, start, end) => {
      const text = format.isBinary ? undefined : decodeText(bytes, start, end);
      try {
        return store(
          text === undefined ? type.receive(bytes.slice(start, end)) : type.input(text, context),
        );
      } catch (error) {
        throw this.#at(error, placeOf(this.#line, name, text));
      }
    };
    return {
      name: column.attribute,
      form: format.isBinary && form !== 'text' ? undefined : form,
      limit,
      parse,
    };
  }

  #textsOf({ bytes, bounds, lines }: Records): Fields[] {
    const { columns, format, context } = this.#deps;
    let at = 0;
    const next = ({ type }: TableColumn): string | null => {
      const [start, end] = [bounds[at++]!, bounds[at++]!];
      if (start < 0) return null;
      return format.isBinary
        ? type.output(type.receive(bytes.slice(start, end)), context)
        : decodeText(bytes, start, end);
    };
    return lines.map((line) => {
      try {
        return columns.map(next);
      } catch (error) {
        throw this.#at(error, `line ${line}`);
      }
    });
  }

  async #insert(rows: readonly Fields[], lines: readonly number[]): Promise<void> {
    const { columns, insert, context } = this.#deps;
    try {
      await this.#deps.run(
        insert,
        columns.map((_, i) => rows.map((fields) => fields[i]!)),
      );
    } catch (error) {
      const isDataError = /^2[23]/.test(sqlstateOf(error));
      const half = rows.length >> 1;
      if (isDataError && half > 0) {
        // The INSERT does not know the line, so bisect the batch. One of its halves fails again.
        await this.#insert(rows.slice(0, half), lines.slice(0, half));
        await this.#insert(rows.slice(half), lines.slice(half));
      }
      const [first, last] = [lines[0] ?? 1, lines.at(-1) ?? 1];
      for (const [i, text] of ((isDataError && rows[0]) || []).entries()) {
        try {
          if (text !== null) columns[i]!.type.input(text, context);
        } catch (invalid) {
          throw this.#at(invalid, placeOf(first, columns[i]!.name, text!));
        }
      }
      throw this.#at(error, first === last ? `line ${first}` : `lines ${first} to ${last}`);
    }
  }

  #at(error: unknown, place: string): unknown {
    const { signal, collection } = this.#deps;
    if (!isThemisError(error) || error.details['context'] !== undefined || signal.aborted)
      return error;
    const { sqlstate, message, ...facts } = toSqlError(error);
    return sqlError(sqlstate, message, {
      ...facts,
      context: `COPY ${sqlNameOf(collection)}, ${place}`,
    });
  }
}

/** The name of a type in a cast, which does not depend on the search path. */
export function castName(type: SqlType): string {
  return qualifiedName(type.name, userTypeOf(type)?.schema ?? 'pg_catalog');
}

function placeOf(line: number, column: string, text: string | undefined): string {
  return `line ${line}, column ${column}${text === undefined ? '' : `: "${text.slice(0, 100)}"`}`;
}

function usualForm({ type, typmod, spec }: TableColumn): [TextColumn['form'], limit?: number] {
  switch (type) {
    case types.int2:
      return ['integer', 2 ** 15 - 1];
    case types.int4:
      return ['integer', 2 ** 31 - 1];
    case types.int8:
      return ['integer', Number.MAX_SAFE_INTEGER];
    case types.numeric:
      return [spec?.type === 'decimal' && typmod >= 0 ? 'decimal' : undefined];
    case types.bool:
      return ['boolean'];
    case types.date:
      return ['date'];
    case types.timestamp:
    case types.timestamptz:
      return [
        typmod !== -1 && typmod < 6
          ? undefined
          : type === types.timestamp
            ? 'timestamp'
            : 'instant',
      ];
    case types.text:
    case types.varchar:
      return ['text', typmod < 0 ? 2 ** 30 : typmod - 4];
    case types.bpchar:
      return typmod < 0 ? [undefined] : ['padded', typmod - 4];
    default:
      return [undefined];
  }
}
