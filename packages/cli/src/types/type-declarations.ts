import { shownName, isWideDecimal, type CollectionBody, type ColumnBody } from '@themisdb/protocol';
import { memberName, objectType, typeOfSchema, type Member } from './type-of-schema.ts';

/**
 * Generates a TypeScript module with one interface per collection and a `Collections` interface that
 * lists them.
 */
export function typeDeclarations(collections: readonly CollectionBody[]): string {
  const taken = new Set(['Collections', 'Inserts', 'Schema', 'Omit', 'Partial', 'Record']);
  const names = new Map<string, string>();
  for (const { name } of collections) {
    let type = typeNameOf(name);
    while (taken.has(type)) type += '_';
    taken.add(type);
    names.set(name, type);
  }
  const types = collections.map(
    (each) => `export type ${names.get(each.name)} = ${typeOf(each)};\n`,
  );
  const members = collections.flatMap((each) => membersFor(each, names.get(each.name)!));
  const inserts = collections.flatMap((each) => {
    const { name, columns = [] } = each;
    const filled = columns
      .filter(isFilledIn)
      .map((column) => JSON.stringify(column.name))
      .join(' | ');
    const type = names.get(name)!;
    return filled === '' ? [] : membersFor(each, `Omit<${type}, ${filled}> & Partial<${type}>`);
  });
  return `// Made by \`themisdb types\`. Whole numbers beyond 2^53 - 1 are read as bigint.

${types.join('\n')}
/** The documents of each collection. */
export interface Collections {
${members.join('')}}
${inserts.length === 0 ? '' : `\n/** The rows to insert, which can lack the columns that the database fills in. */\nexport interface Inserts {\n${inserts.join('')}}\n`}
/** For \`new ThemisClient<Schema>(…)\`. */
export interface Schema {
  rows: Collections;
${inserts.length === 0 ? '' : '  inserts: Inserts;\n'}}
`;
}

function typeOf({ type, columns, schema }: CollectionBody): string {
  const ends: Member[] = ['_from', '_to'].map((name) => ({
    name,
    type: 'string',
    isRequired: true,
  }));
  const edge = type === 'edge' ? objectType(ends) : undefined;
  const own =
    columns !== undefined
      ? objectType(columns.map(memberOf))
      : schema === undefined
        ? undefined
        : typeOfSchema(schema.rule);
  const parts = [own, edge].filter((part) => part !== undefined && part !== 'unknown');
  return parts.length === 0 ? 'Record<string, unknown>' : parts.join(' & ');
}

function memberOf(column: ColumnBody): Member {
  const { name, type, notNull = false } = column;
  const known = isWideDecimal(column)
    ? 'string'
    : (typeInSql(column) ?? typeOfColumn[type] ?? 'unknown');
  return { name, type: notNull ? known : `${known} | null`, isRequired: notNull };
}

function isFilledIn({ default: preset, defaultExpression, generated, sql }: ColumnBody): boolean {
  return (
    (preset ?? defaultExpression ?? generated ?? sql?.expression ?? sql?.identity) !== undefined
  );
}

/** The type of a column whose SQL type says more than its stored type. */
function typeInSql({ sql, type }: ColumnBody): string | undefined {
  if (sql === undefined) return undefined;
  if (sql.type === 'json') return 'unknown';
  if (sql.type === 'vector' || sql.type === 'halfvec') return 'number[]';
  const element =
    sql.enum?.labels.map((label) => JSON.stringify(label)).join(' | ') ??
    (/^_?(int[24]|float[48])$/.test(sql.type)
      ? 'number'
      : /^_(text|varchar|bpchar|citext|uuid|bytea|date|time|timestamp|timestamptz|interval)$/.test(
            sql.type,
          )
        ? 'string'
        : undefined);
  if (!element) return undefined;
  return type === 'array' ? `(${element} | null)[]` : element;
}

const typeOfColumn: Readonly<Record<string, string>> = {
  string: 'string',
  int: 'number | bigint',
  float: 'number | bigint',
  decimal: 'number',
  bytes: 'string',
  bool: 'boolean',
  timestamp: 'string',
  date: 'string',
  uuid: 'string',
  array: 'unknown[]',
  object: 'Record<string, unknown>',
};

/** Converts a collection name to a type name, such as `order-items` to `OrderItems`. */
function typeNameOf(collection: string): string {
  const words = collection.split(/[^A-Za-z0-9]+/).filter((word) => word !== '');
  const name = words.map((word) => word[0]!.toUpperCase() + word.slice(1)).join('');
  return /^[A-Za-z]/.test(name) ? name : `_${name}`;
}

/** A client takes the name of a table in SQL, and that of its collection. */
function membersFor(collection: CollectionBody, type: string): string[] {
  const names = new Set([shownName(collection), collection.name]);
  return [...names].map((name) => `  ${memberName(name)}: ${type};\n`);
}
