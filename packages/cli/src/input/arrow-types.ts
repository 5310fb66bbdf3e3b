import type { RecordBatch } from '@themisdb/arrow';

type Field = RecordBatch['columns'][number]['field'];

/** An export of ThemisDB names these types of SQL, for which Arrow has only text, JSON or a list. */
const exportedType = /^(numeric|uuid|interval|json|vector(\(\d+\))?|geography)$/;

/** The SQL type that holds every value of an Arrow field. */
export function sqlTypeOf(field: Field): string {
  const { kind, width, precision = 0, scale = 0, extension } = field;
  const exported = field.metadata.get('themisdb:type') ?? '';
  if (exportedType.test(exported)) return exported;
  switch (kind) {
    case 'bool':
      return 'boolean';
    case 'int':
      return integerOf(width);
    case 'uint':
      return integerOf(2 * width);
    case 'float':
      return width === 8 ? 'double precision' : 'real';
    case 'decimal':
      return scale >= 0 && scale <= precision ? `numeric(${precision}, ${scale})` : 'numeric';
    case 'date':
    case 'time':
    case 'timestamp':
    case 'timestamptz':
      return kind;
    case 'duration':
    case 'interval':
      return 'interval';
    case 'binary':
      if (extension === 'parquet.geography') return 'geography';
      if (extension === 'parquet.geometry') return 'geometry';
      return extension === 'arrow.uuid' ? 'uuid' : 'bytea';
    case 'null':
    case 'text':
      return extension === 'arrow.json' ? 'jsonb' : 'text';
    case 'list': {
      const [item] = field.children as [Field];
      return item.children.length === 0 ? `${sqlTypeOf(item)}[]` : 'jsonb';
    }
    case 'map':
    case 'struct':
      return 'jsonb';
  }
}

/** In each list, a type can hold the values of those before it. */
const widening = [
  ['smallint', 'integer', 'bigint'],
  ['real', 'double precision'],
];

/** Returns a type that holds every value of two results of `sqlTypeOf`, if there is one. */
export function commonTypeOf(a: string, b: string): string | undefined {
  if (a === b) return a;
  const list = widening.find((each) => each.includes(a) && each.includes(b));
  if (list !== undefined) return list.findLast((each) => each === a || each === b);
  const isExact = (type: string): boolean =>
    /^(smallint|integer|bigint|numeric(\(.*\))?)$/.test(type);
  return isExact(a) && isExact(b) ? 'numeric' : undefined;
}

function integerOf(bytes: number): string {
  return bytes <= 2
    ? 'smallint'
    : bytes === 4
      ? 'integer'
      : bytes === 8
        ? 'bigint'
        : 'numeric(20, 0)';
}
