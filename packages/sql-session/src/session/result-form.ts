/** The columns and the values of a result in the HTTP and embedded APIs. */
import { noItems, objectFrom, type Value } from '@themisdb/base';
import { externalValue } from '@themisdb/models';
import type { SqlNotation, SqlResponse } from '@themisdb/protocol';
import {
  columnStorage,
  formatType,
  innerArray,
  isVector,
  plainDocument,
  toDocument,
  types,
  withinBudget,
  type SqlContext,
  type SqlType,
} from '@themisdb/sql';
import type { Portal } from '../statement/portal.ts';
import type { SqlRow } from '../statement/statement.ts';
import { isTime } from './json-parameters.ts';

type Columns = NonNullable<Portal['columns']>;

/** Converts a value that is not null. */
type Conversion = (value: Value, context: SqlContext) => Value;

/** The types whose values are their own JSON. */
const plainTypes: ReadonlySet<SqlType> = new Set([
  types.bool,
  types.int2,
  types.int4,
  types.text,
  types.varchar,
]);

export class ResultForm {
  readonly columns: SqlResponse['columns'];
  readonly notation: SqlNotation | undefined;
  /** Undefined for a column that needs none. */
  readonly #conversions: readonly (Conversion | undefined)[];
  readonly #isPlain: boolean;

  constructor(columns: Columns, notation: SqlNotation | undefined) {
    this.notation = notation;
    this.columns = Object.freeze(
      columns.map(({ name, type, typmod }) => ({
        name,
        type: formatType(type, typmod < 0 ? undefined : typmod),
        ...(notation === 'text' && { oid: type.oid }),
      })),
    );
    this.#conversions = columns.map(({ type, typmod }): Conversion | undefined => {
      if (notation === 'text') return (value, context) => type.output(value, context);
      if (plainTypes.has(type)) return undefined;
      return withinBudget(
        type,
        notation === 'sql'
          ? (value, context) => toJson(type, value, context)
          : documentFormOf(type, typmod),
      );
    });
    this.#isPlain = this.#conversions.every((convert) => convert === undefined);
  }

  convert(value: Value, column: number, context: SqlContext): Value {
    const convert = this.#conversions[column];
    return convert === undefined || value === null ? value : convert(value, context);
  }

  /** A row that needs no conversion is not copied. */
  convertRow(row: SqlRow, context: SqlContext): SqlRow {
    const conversions = this.#conversions;
    if (this.#isPlain && row.length === conversions.length) return row;
    const values = row.slice(0, conversions.length);
    for (let i = 0; i < conversions.length; i++) {
      const value = row[i] ?? null;
      const convert = conversions[i];
      values[i] = convert === undefined || value === null ? value : convert(value, context);
    }
    return values;
  }
}

/** All executions of a statement have the same list of columns. */
const forms = new WeakMap<Columns, ResultForm>();

export function resultFormOf(
  columns: Columns | undefined,
  notation: SqlNotation | undefined,
): ResultForm {
  const all = columns ?? noItems;
  let form = forms.get(all);
  if (form === undefined || form.notation !== notation)
    forms.set(all, (form = new ResultForm(all, notation)));
  return form;
}

/** Returns the conversion to the form that a column of this type has in entities and in AQL. */
function documentFormOf(type: SqlType, typmod: number): Conversion {
  const { element, fields } = type;
  if (type === types.geometry) return (value) => value;
  if (element !== undefined) {
    const convert = documentFormOf(element, typmod);
    return (value, context) => mapElements(element, value, (item) => convert(item, context));
  }
  if (fields !== undefined) {
    const parts = fields.map((field) => documentFormOf(field.type, field.typmod ?? -1));
    return (row, context) =>
      objectFrom(
        Object.fromEntries(
          fields.map(({ name }, i) => {
            const value = (row as SqlRow)[i]!;
            return [name, value === null ? null : parts[i]!(value, context)];
          }),
        ),
      );
  }
  if (isTime(type)) return (value) => externalValue(value, 'time');
  if (![types.numeric, types.time, types.interval, types.oid].includes(type))
    return (value, context) => toJson(type, value, context);
  const { store } = columnStorage(type, typmod);
  return (value) => (store === undefined ? value : store(value));
}

function mapElements(element: SqlType, items: Value, convert: (value: Value) => Value): Value {
  return (items as readonly Value[]).map((item) => {
    const inner = innerArray(element, item);
    if (inner) return mapElements(element, inner, convert);
    return item === null ? null : convert(item);
  });
}

/** The notation `sql`. It differs from `to_json` for decimals, bytes and vectors. */
function toJson(type: SqlType, value: Value, context: SqlContext): Value {
  const { element } = type;
  if (type === types.bytea) return value;
  if (element !== undefined)
    return mapElements(element, value, (item) => toJson(element, item, context));
  if (type === types.numeric) return type.output(value, context);
  // Unlike `jsonb`, a floating-point number has a negative zero.
  if (Object.is(value, -0) && (type === types.float4 || type === types.float8)) return value;
  return plainDocument(toDocument(isVector(type) ? types._float4 : type, value, context));
}
