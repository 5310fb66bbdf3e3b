import { isWideDecimal, type CollectionBody, type ColumnBody } from '@themisdb/protocol';
import { memberName, objectType, typeOfSchema, type Member } from './type-of-schema.ts';

/**
 * Generates a TypeScript module with one interface per collection and a `Collections` interface that
 * lists them.
 */
export function typeDeclarations(collections: readonly CollectionBody[]): string {
  const names = new Map(collections.map(({ name }) => [name, typeNameOf(name)]));
  const types = collections.map(
    (each) => `export type ${names.get(each.name)} = ${typeOf(each)};\n`,
  );
  const members = [...names].map(([name, type]) => `  ${memberName(name)}: ${type};\n`);
  return `// Made by \`themisdb types\`. Whole numbers beyond 2^53 - 1 are read as bigint.

${types.join('\n')}
/** The documents of each collection. */
export interface Collections {
${members.join('')}}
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
  const known = isWideDecimal(column) ? 'string' : (typeOfColumn[type] ?? 'unknown');
  return { name, type: notNull ? known : `${known} | null`, isRequired: notNull };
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
