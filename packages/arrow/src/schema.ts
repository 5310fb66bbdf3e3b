// Reads the tables of Arrow's Schema.fbs.

import { Type } from '@uwdata/flechette';
import { themisError } from '@themisdb/protocol';
import { damaged, type FlatTable } from './flatbuffer.ts';

export interface ArrowType {
  readonly kind:
    | 'null'
    | 'bool'
    | 'int'
    | 'uint'
    | 'float'
    | 'decimal'
    | 'date'
    | 'time'
    | 'timestamp'
    | 'timestamptz'
    | 'duration'
    | 'interval'
    | 'binary'
    | 'text'
    | 'list'
    | 'map'
    | 'struct';
  /** How values of different lengths are found. Without it, all have the same length. */
  readonly layout?: 'offsets' | 'views';
  /** The bytes of a value, an offset or a view, or the elements of a list of fixed length. */
  readonly width: number;
  /** The digits after the point of a decimal, or of the seconds of a time. */
  readonly scale?: number;
  readonly precision?: number;
}

export interface Field extends ArrowType {
  readonly name: string;
  readonly children: readonly Field[];
  readonly metadata: ReadonlyMap<string, string>;
  /** The name of the extension type, such as `arrow.json`. */
  extension: string | undefined;
  readonly dictionary: { readonly id: number; readonly index: ArrowType } | undefined;
}

export const extensionKey = 'ARROW:extension:name';
const depthMax = 64;
const fieldsMax = 20_000;

export function invalid(message: string): Error {
  return themisError('INVALID_FIELD', { message });
}

export function columnLabel(name: string): string {
  return `column ${JSON.stringify(name.slice(0, 100))}`;
}

export function mustHaveDistinctNames(fields: readonly { readonly name: string }[]): void {
  const seen = new Set<string>();
  for (const { name } of fields) {
    if (seen.has(name)) throw invalid(`${columnLabel(name)} occurs twice; rename one`);
    seen.add(name);
  }
}

export function readSchema(schema: FlatTable): Field[] {
  if (schema.integer(0, 2) !== 0)
    throw invalid('the Arrow data is big-endian; write it as little-endian');
  let count = 0;
  const readFields = (tables: readonly FlatTable[], depth: number): Field[] => {
    if (depth > depthMax || (count += tables.length) > fieldsMax)
      throw invalid(`an Arrow schema may have at most ${fieldsMax} fields in ${depthMax} levels`);
    const fields = tables.map((table) => readField(table, readFields(table.tables(5), depth + 1)));
    mustHaveDistinctNames(fields);
    return fields;
  };
  return readFields(schema.tables(1), 0);
}

function readField(table: FlatTable, children: readonly Field[]): Field {
  const name = table.text(0);
  const type = readType(table.integer(2, 1), table.table(3), name);
  const { kind } = type;
  const childCount =
    kind === 'struct' ? children.length : Number(kind === 'list' || kind === 'map');
  if (
    type.width < 0 ||
    children.length !== childCount ||
    (kind === 'map' && (children[0]!.children.length !== 2 || children[0]!.dictionary))
  )
    throw invalidType(name);
  const metadata = new Map(table.tables(6).map((entry) => [entry.text(0), entry.text(1)]));
  const encoding = table.table(4);
  return {
    ...type,
    name,
    children,
    metadata,
    extension: metadata.get(extensionKey),
    dictionary: encoding && {
      id: encoding.integer(0, 8),
      index: encoding.table(1)
        ? readType(Type.Int, encoding.table(1), name)
        : { kind: 'int', width: 4 },
    },
  };
}

const plainTypes: Readonly<Record<number, ArrowType>> = {
  [Type.Null]: { kind: 'null', width: 0 },
  [Type.Bool]: { kind: 'bool', width: 1 / 8 },
  [Type.Struct]: { kind: 'struct', width: 0 },
  [Type.Binary]: { kind: 'binary', layout: 'offsets', width: 4 },
  [Type.LargeBinary]: { kind: 'binary', layout: 'offsets', width: 8 },
  [Type.BinaryView]: { kind: 'binary', layout: 'views', width: 16 },
  [Type.Utf8]: { kind: 'text', layout: 'offsets', width: 4 },
  [Type.LargeUtf8]: { kind: 'text', layout: 'offsets', width: 8 },
  [Type.Utf8View]: { kind: 'text', layout: 'views', width: 16 },
  [Type.List]: { kind: 'list', layout: 'offsets', width: 4 },
  [Type.LargeList]: { kind: 'list', layout: 'offsets', width: 8 },
  [Type.Map]: { kind: 'map', layout: 'offsets', width: 4 },
};

function readType(id: number, table: FlatTable | undefined, name: string): ArrowType {
  if (id in plainTypes) return plainTypes[id]!;
  if (table === undefined) throw invalidType(name);
  const valid = (found: number | undefined): number => {
    if (found === undefined) throw invalidType(name);
    return found;
  };
  const byUnit = (choices: readonly number[], unit: number): number =>
    valid(choices[table.integer(0, 2, unit)]);
  const widthOf = (bits: number, choices: readonly number[]): number =>
    valid(choices.find((width) => 8 * width === bits));
  const scales = [0, 3, 6, 9];
  switch (id) {
    case Type.Int:
      return {
        kind: table.integer(1, 1) === 0 ? 'uint' : 'int',
        width: widthOf(table.integer(0, 4), [1, 2, 4, 8]),
      };
    case Type.Float:
      return { kind: 'float', width: byUnit([2, 4, 8], 0) };
    case Type.Decimal: {
      const [precision, scale] = [table.integer(0, 4), table.integer(1, 4)];
      if (Math.abs(scale) > 128) throw invalidType(name);
      return {
        kind: 'decimal',
        width: widthOf(table.integer(2, 4, 128), [4, 8, 16, 32]),
        precision,
        scale,
      };
    }
    case Type.Date:
      return { kind: 'date', width: byUnit([4, 8], 1) };
    case Type.Time:
      return { kind: 'time', width: byUnit([4, 4, 8, 8], 1), scale: byUnit(scales, 1) };
    case Type.Timestamp:
      return {
        kind: table.text(1) === '' ? 'timestamp' : 'timestamptz',
        width: 8,
        scale: byUnit(scales, 0),
      };
    case Type.Duration:
      return { kind: 'duration', width: 8, scale: byUnit(scales, 1) };
    case Type.Interval:
      return { kind: 'interval', width: byUnit([4, 8, 16], 0) };
    case Type.FixedSizeBinary:
      return { kind: 'binary', width: table.integer(0, 4) };
    case Type.FixedSizeList:
      return { kind: 'list', width: table.integer(0, 4) };
    default: {
      const type = Object.entries(Type).find(([, each]) => each === id)?.[0] ?? id;
      throw invalid(
        `${columnLabel(name)} has the Arrow type ${type}, which cannot be imported; cast it to a plain type`,
      );
    }
  }
}

function invalidType(name: string): Error {
  return damaged(`the type of ${columnLabel(name)} is invalid`);
}

export function leavesOf(field: Field): Field[] {
  return field.children.length === 0 ? [field] : field.children.flatMap(leavesOf);
}
