// Converts the rows of a record batch to JSON, so that they pass the same checks as every other import.

import { hasCode, isThemisError, toHex } from '@themisdb/base';
import { sqlColumnType } from '@themisdb/models';
import {
  attributeFor,
  doubleDigits,
  parseJson,
  stringifyLosslessly,
  type ColumnBody,
} from '@themisdb/protocol';
import {
  calendar,
  columnStorage,
  decimals,
  documentStorage,
  jsonTextMark,
  types,
  utcContext,
  type SqlContext,
  type SqlType,
} from '@themisdb/sql';
import { damaged, integerAt, rangeOf, textOf, viewOf } from './flatbuffer.ts';
import type { ArrowArray, RecordBatch } from './reader.ts';
import { columnLabel, invalid, type ArrowType, type Field } from './schema.ts';

type Column = Parameters<typeof sqlColumnType>[0];
/** Returns the JSON text of the value at a position. */
type Cell = (position: number) => string;

interface Target {
  /** The declared type of the column or of its elements. */
  readonly type?: SqlType | undefined;
  /** The column, if SQL has declared it. */
  readonly column?: Column | undefined;
  /** Set within a jsonb column of SQL. It receives the warning about dropped zeros. */
  readonly jsonb?: SqlContext | undefined;
  /** Counts towards the length of the row, which dictionaries and lists of nulls can make far longer than the batch. */
  readonly spend: (length: number) => void;
}

/** The least that a value counts towards the length of its row. */
const valueLengthMin = 8;

/**
 * Returns a function that gives the JSON text of a row, or the reason for which the row cannot be stored exactly. That
 * function throws if the batch is damaged.
 *
 * @param declared The columns of the collection that receives the rows.
 * @param warn Is told when jsonb drops trailing zeros. Without it, such a row is refused.
 */
export function jsonRows(
  batch: RecordBatch,
  declared: readonly (Column | ColumnBody)[] | undefined,
  lengthMax: number,
  warn?: (message: string) => void,
): (row: number) => string | Error {
  let left = 0;
  const spend = (length: number): void => {
    if ((left -= length) < 0) throw invalid(`the row is longer than ${lengthMax} bytes`);
  };
  const byName = new Map(declared?.map((column) => [column.name, column as Column]));
  const members = batch.columns.map((array) => {
    const name = attributeFor(
      array.field.name,
      declared,
      batch.columns.map(({ field }) => field.name),
    );
    const column = byName.get(name);
    const type = column && sqlColumnType(column).type;
    const isJsonb = column?.sql !== undefined && (type?.element ?? type) === types.jsonb;
    const report = (): void => {
      const problem = 'jsonb cannot keep the trailing zeros of a number';
      if (warn === undefined)
        throw invalid(
          `${problem}; remove them, or use themisdb import, which drops them with a warning`,
        );
      warn(`${columnLabel(name)}: ${problem}, so they were dropped`);
    };
    const cell = cellOf(array, {
      type,
      jsonb: isJsonb ? { ...utcContext, warn: report } : undefined,
      column: column?.sql && column,
      spend,
    });
    return { name, label: `${JSON.stringify(name)}:`, cell };
  });
  return (row) => {
    left = lengthMax;
    let text = '';
    for (const { name, label, cell } of members) {
      try {
        text += (text === '' ? '' : ',') + label + cell(row);
      } catch (error) {
        if (!isThemisError(error) || hasCode(error, 'BAD_REQUEST')) throw error;
        return invalid(`${columnLabel(name)}: ${(error as Error).message}`);
      }
    }
    return `{${text}}`;
  };
}

function isSet(bits: Uint8Array, position: number): boolean {
  return ((bits[position >>> 3]! >> (position & 7)) & 1) === 1;
}

function cellOf(array: ArrowArray, target: Target): Cell {
  const { length, validity, field } = array;
  const cell = array.dictionary ? dictionaryCell(array, target) : valueCell(array, target);
  return (i) => {
    if (i < 0 || i >= length)
      throw damaged(`an offset of ${columnLabel(field.name)} is out of range`);
    const text = validity === undefined || isSet(validity, i) ? cell(i) : 'null';
    target.spend(Math.max(valueLengthMin, field.children.length === 0 ? text.length : 0));
    return text;
  };
}

function dictionaryCell({ field, values, dictionary }: ArrowArray, target: Target): Cell {
  const indexAt = integers(values, field.dictionary!.index);
  const cells: Cell[] = [];
  return (i) => {
    let index = Number(indexAt(i));
    for (const [p, part] of dictionary!.entries()) {
      if (index < part.length) return (cells[p] ??= cellOf(part, target))(index);
      index -= part.length;
      target.spend(1);
    }
    throw damaged(`the dictionary of ${columnLabel(field.name)} lacks an entry`);
  };
}

function integers(values: Uint8Array, { kind, width }: ArrowType): (position: number) => bigint {
  const view = viewOf(values);
  const signed = (i: number): bigint => {
    if (width < 8) return BigInt(integerAt(values, i * width, width));
    let at = (i + 1) * width - 8;
    let value = view.getBigInt64(at, true);
    while ((at -= 8) >= i * width) value = (value << 64n) | view.getBigUint64(at, true);
    return value;
  };
  return kind === 'uint' ? (i) => BigInt.asUintN(8 * width, signed(i)) : signed;
}

function valueCell(array: ArrowArray, target: Target): Cell {
  const { field, values, children } = array;
  const { type, jsonb, spend } = target;
  const { width, scale = 0 } = field;
  const integer = integers(values, field);
  switch (field.kind) {
    case 'null':
      return () => 'null';
    case 'bool':
      return (i) => String(isSet(values, i));
    case 'int':
    case 'uint':
      return (i) => String(integer(i));
    case 'float': {
      const view = viewOf(values);
      return (i) => floatJson(floatAt(view, i * width, width), target);
    }
    case 'decimal': {
      const isNumber =
        type === undefined || type === types.jsonb
          ? field.precision! <= doubleDigits && scale >= 0
          : type.category === 'N' && type !== types.numeric;
      if (!isNumber) return (i) => `"${decimalText(integer(i), scale)}"`;
      return (i) => {
        const units = integer(i);
        const text = decimalText(units, scale);
        if (String(units < 0n ? -units : units).length <= field.precision!)
          return reportingZeros(text, target);
        throw invalid(
          `${text} has more than the ${field.precision} digits that the file declares; write the file again with a wider type`,
        );
      };
    }
    case 'binary':
      if (
        width === 16 &&
        field.layout === undefined &&
        (type === types.uuid || field.extension === 'arrow.uuid')
      )
        return (i) =>
          `"${toHex(bytesAt(array, i)).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')}"`;
      return (i) => `"${toHex(bytesAt(array, i))}"`;
    case 'text': {
      if (type === types.json)
        return (i) => JSON.stringify(jsonTextMark + textOf(bytesAt(array, i)));
      const isJson = field.extension === 'arrow.json' && type?.category !== 'S';
      return (i) =>
        isJson
          ? embeddedJson(textOf(bytesAt(array, i)), target)
          : JSON.stringify(textOf(bytesAt(array, i)));
    }
    case 'list': {
      const item = cellOf(children[0]!, { ...target, type: type?.element });
      return (i) => `[${itemsAt(array, i, item).join(',')}]`;
    }
    case 'map': {
      const [key, value] = children[0]!.children.map((child) => cellOf(child, { jsonb, spend }));
      return (i) => {
        const names = itemsAt(array, i, key!).map((text) =>
          text.startsWith('"') ? text : JSON.stringify(text),
        );
        if (new Set(names).size < names.length) throw invalid('a map has the same key twice');
        return `{${itemsAt(array, i, value!)
          .map((text, k) => `${names[k]}:${text}`)
          .join(',')}}`;
      };
    }
    case 'struct': {
      const labels = children.map((child) => `${JSON.stringify(child.field.name)}:`);
      const cells = children.map((child) => cellOf(child, { jsonb, spend }));
      const { length } = labels.join('');
      return (i) => {
        spend(length);
        return `{${cells.map((cell, k) => labels[k]! + cell(i)).join(',')}}`;
      };
    }
    default:
      return (i) => `"${timeText(field, integer(i), type)}"`;
  }
}

function boundsAt(
  { field: { layout, width }, values }: ArrowArray,
  i: number,
): [start: number, end: number] {
  if (layout === undefined) return [i * width, (i + 1) * width];
  const [start, end] = [
    integerAt(values, i * width, width),
    integerAt(values, (i + 1) * width, width),
  ];
  if (end < start) throw damaged('its offsets decrease');
  return [start, end];
}

function itemsAt(array: ArrowArray, i: number, item: Cell): string[] {
  const items: string[] = [];
  const [start, end] = boundsAt(array, i);
  for (let at = start; at < end; at++) items.push(item(at));
  return items;
}

const inlineBytesMax = 12;

function bytesAt(array: ArrowArray, i: number): Uint8Array {
  const { field, values, data } = array;
  if (field.layout !== 'views') {
    const [start, end] = boundsAt(array, i);
    return rangeOf(data[0] ?? values, start, end - start);
  }
  const length = integerAt(values, 16 * i, 4);
  if (length <= inlineBytesMax) return rangeOf(values, 16 * i + 4, length);
  const buffer = data[integerAt(values, 16 * i + 8, 4)];
  if (buffer === undefined) throw damaged('a view refers to no buffer');
  return rangeOf(buffer, integerAt(values, 16 * i + 12, 4), length);
}

function floatAt(view: DataView, at: number, width: number): number {
  if (width > 2) return width === 8 ? view.getFloat64(at, true) : view.getFloat32(at, true);
  const bits = view.getUint16(at, true);
  const [sign, exponent, fraction] = [bits >> 15 ? -1 : 1, (bits >> 10) & 31, (bits & 1023) / 1024];
  if (exponent === 31) return fraction === 0 ? sign * Infinity : Number.NaN;
  return sign * (exponent === 0 ? fraction * 2 ** -14 : (1 + fraction) * 2 ** (exponent - 15));
}

function floatJson(value: number, { type, column }: Target): string {
  if (Object.is(value, -0)) return '-0.0';
  // Without an exponent, the shortest digits of a large double would be read as a different integer.
  if (Number.isFinite(value))
    return Math.abs(value) < 2 ** 53 ? String(value) : value.toExponential();
  if (column === undefined || type?.category !== 'N')
    throw invalid(
      `a document cannot hold ${value}; replace it with null, or import into a table with a float8 column`,
    );
  return JSON.stringify(String(value));
}

const storeJsonb = columnStorage(types.jsonb, -1).store!;

/** The jsonb of SQL keeps trailing zeros, and tells a JSON null from NULL. */
function embeddedJson(text: string, target: Target): string {
  const { type, jsonb } = target;
  return stringifyLosslessly(
    jsonb !== undefined && type === types.jsonb
      ? storeJsonb(type.input(text, utcContext), jsonb)
      : parseJson(reportingZeros(text, target)),
  );
}

/** Returns a text that will be read as plain JSON, and reports the zeros that a jsonb column loses by that. */
function reportingZeros(text: string, { jsonb }: Target): string {
  if (jsonb !== undefined) documentStorage.store!(types.jsonb.input(text, utcContext), jsonb);
  return text;
}

function decimalText(units: bigint, scale: number): string {
  return decimals.decimalText(decimals.pack(units, scale));
}

const nanosPerDay = 86_400_000_000_000n;

/**
 * INT96 is decoded as nanoseconds modulo 2^64, so a time outside the years 1678 to 2261 seems to have fractions of a
 * microsecond. A placeholder such as 9999-12-31 lies at the start or the end of a minute, by which it is recovered.
 */
function int96Nanos(wrapped: bigint): bigint {
  if (wrapped % 1_000n === 0n) return wrapped;
  // The years 1 to 9999.
  for (let overflows = -4n; overflows <= 14n; overflows++) {
    const nanos = wrapped + (overflows << 64n);
    if (
      [0n, 1_000n, 1_000_000n, 1_000_000_000n].some(
        (rest) => (nanos + rest) % 60_000_000_000n === 0n,
      )
    )
      return nanos;
  }
  throw invalid(
    'an INT96 timestamp must be whole microseconds, and whole minutes outside the years 1678 to 2261; write the file with the type TIMESTAMP',
  );
}

/** Formats a date, a time or an interval in ISO 8601. */
function timeText(
  { kind, width, scale = 3, extension }: Field,
  given: bigint,
  target: SqlType | undefined,
): string {
  const value = extension === 'parquet.int96' && scale === 9 ? int96Nanos(given) : given;
  const isTimeColumn = target?.category === 'D' || target?.category === 'T';
  const exact = (nanos: bigint): bigint => {
    if (!isTimeColumn || nanos % 1_000n === 0n) return nanos;
    throw invalid(
      'the value has nanoseconds, and the column holds microseconds; round it, or import it into a text column',
    );
  };
  const seconds = (nanos: bigint): string =>
    `T${calendar.trimFraction(decimalText(exact(nanos), 9))}S`;
  if (kind === 'interval') {
    const [first, second] = [BigInt.asIntN(32, value), BigInt.asIntN(32, value >> 32n)];
    if (width === 4) return `P${first}M`;
    return width === 8
      ? `P${first}D${seconds(second * 1_000_000n)}`
      : `P${first}M${second}D${seconds(value >> 64n)}`;
  }
  const nanos = exact(
    value * (kind === 'date' && width === 4 ? nanosPerDay : decimals.tenTo(9 - scale)),
  );
  if (kind === 'duration') return `P${seconds(nanos)}`;
  // DuckDB writes infinite dates and timestamps as the largest integers.
  if (kind !== 'time' && (value < 0n ? -value : value) === (1n << BigInt(8 * width - 1)) - 1n)
    return value < 0n ? '-infinity' : 'infinity';
  const days = kind === 'time' ? 0n : decimals.quotient(nanos, nanosPerDay, 'floor');
  const rest = Number(nanos - days * nanosPerDay);
  if (rest < 0 || rest > (kind === 'date' ? 0 : nanosPerDay))
    throw invalid(`${value} is not a ${kind}`);
  const time =
    calendar.timeValue(Math.floor(rest / 1_000)) +
    (scale === 9 && !isTimeColumn ? String(rest % 1_000).padStart(3, '0') : '');
  if (kind === 'time') return time;
  const date = calendar.dateValue(Number(days));
  if (!isTimeColumn && !/^\d{4}-/.test(date))
    throw invalid('a year outside 1 to 9999 needs a table with a date or timestamp column');
  return kind === 'date'
    ? date
    : `${date}T${time}${kind === 'timestamptz' || isTimeColumn ? 'Z' : ''}`;
}
