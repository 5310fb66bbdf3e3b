// Writes the results of AQL, which have no declared types.

import { attribute, isNumber, isObject, type Value } from '@themisdb/base';
import { tryStored } from '@themisdb/models';
import { stringifyLosslessly } from '@themisdb/protocol';
import { formatType, sqlTypeOfColumn, types, type StoredColumn } from '@themisdb/sql';
import { invalid } from './schema.ts';
import { ArrowWriter, encodingOf, jsonEncoding, type OutputColumn } from './writer.ts';

export interface DocumentColumn extends StoredColumn {
  readonly name: string;
}

const json = { ...jsonEncoding(stringifyLosslessly), typeName: 'jsonb' };

/** Writes the given attributes of each result, or else whole results in the JSON column `value`. */
export function documentWriter(columns?: readonly DocumentColumn[]): ArrowWriter<Value> {
  return new ArrowWriter<Value>(
    columns?.map(outputOf) ?? [{ ...json, name: 'value', select: (row) => row }],
  );
}

function outputOf(column: DocumentColumn): OutputColumn<Value> {
  const { name } = column;
  const { type, typmod, load } = sqlTypeOfColumn(column);
  const encoding =
    type === types.jsonb
      ? json
      : {
          ...encodingOf(type, typmod),
          typeName: formatType(type, typmod < 0 ? undefined : typmod),
        };
  const select = (row: Value): Value => {
    if (!isObject(row))
      throw invalid('the result is not an object; return one with an attribute for each column');
    const value = attribute(row, name);
    const stored = tryStored(value, column);
    if (
      stored === undefined ||
      (column.type === 'timestamp' && /\.\d{6}0*[1-9]/.test(value as string))
    )
      throw invalid(
        `the type ${column.type} cannot hold ${stringifyLosslessly(value).slice(0, 100)}; convert the value, or declare the column as json`,
      );
    return stored === null || load === undefined ? stored : load(stored);
  };
  return { ...encoding, name, select };
}

/** The types that can be inferred, in order of preference. */
const holds = {
  string: (value: Value) => typeof value === 'string',
  bool: (value: Value) => typeof value === 'boolean',
  int: (value: Value) =>
    typeof value === 'bigint'
      ? BigInt.asIntN(64, value) === value
      : Number.isSafeInteger(value) && !Object.is(value, -0),
  float: (value: Value) =>
    typeof value === 'bigint' ? BigInt(Number(value)) === value : isNumber(value),
};
type Inferred = keyof typeof holds;
const inferable = Object.keys(holds) as readonly Inferred[];

/** Finds for each attribute a type that holds all its values exactly. */
export class ColumnInference {
  readonly #candidates = new Map<string, readonly Inferred[]>();

  add(name: string, value: Value): void {
    const before = this.#candidates.get(name) ?? inferable;
    this.#candidates.set(
      name,
      value === null ? before : before.filter((type) => holds[type](value)),
    );
  }

  get columns(): DocumentColumn[] {
    return [...this.#candidates].map(([name, [type]]) => ({ name, type: type ?? 'json' }));
  }
}
