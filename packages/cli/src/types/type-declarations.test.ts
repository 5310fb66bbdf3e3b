import { expect, test } from 'vitest';
import type { Value } from '@themisdb/base';
import type { CollectionBody } from '@themisdb/protocol';
import { typeDeclarations } from './type-declarations.ts';
import { typeOfSchema } from './type-of-schema.ts';

test.each<[Value, string]>([
  [true, 'unknown'],
  [{ type: 'integer' }, 'number | bigint'],
  [{ type: 'integer', minimum: 0, maximum: 150 }, 'number'],
  [{ type: ['string', 'null'] }, 'string | null'],
  [{ type: 'array', items: { type: ['string', 'null'] } }, '(string | null)[]'],
  [{ enum: ['a', 1, null] }, '"a" | 1 | null'],
  [{ anyOf: [{ type: 'string' }, { const: 5 }] }, 'string | 5'],
  [{ type: 'object', additionalProperties: { type: 'number' } }, 'Record<string, number | bigint>'],
  [{ $ref: '#/$defs/a', $defs: { a: { type: 'boolean' } } }, 'boolean'],
  [{ allOf: [{ type: 'string', pattern: 'x' }, true] }, 'string'],
])('the type of %j is %s', (schema, type) => {
  expect(typeOfSchema(schema)).toBe(type);
});

test('terminates on a recursive schema', () => {
  const tree = {
    type: 'object',
    properties: { children: { type: 'array', items: { $ref: '#' } } },
  };
  expect(typeOfSchema(tree)).toMatch(/unknown\[\]/);
});

test('each collection has a type, and all are listed', () => {
  const common = { id: 1, namespace: 'default', indexes: [], count: 0, schemaVersion: 1 };
  const collections = [
    { ...common, name: 'notes', model: 'document', type: 'document' },
    {
      ...common,
      name: 'order-items',
      model: 'relational',
      type: 'document',
      columns: [
        { name: 'sku', type: 'string', notNull: true },
        { name: 'sold', type: 'timestamp' },
      ],
    },
    {
      ...common,
      name: 'knows',
      model: 'document',
      type: 'edge',
      schema: {
        rule: {
          type: 'object',
          properties: { since: { type: 'object', properties: { year: { type: 'integer' } } } },
          required: ['since'],
        },
      },
    },
  ] as const satisfies readonly CollectionBody[];
  expect(typeDeclarations(collections)).toBe(`\
// Made by \`themisdb types\`. Whole numbers beyond 2^53 - 1 are read as bigint.

export type Notes = Record<string, unknown>;

export type OrderItems = {
  sku: string;
  sold?: string | null;
};

export type Knows = {
  since: {
    year?: number | bigint;
  };
} & {
  _from: string;
  _to: string;
};

/** The documents of each collection. */
export interface Collections {
  notes: Notes;
  "order-items": OrderItems;
  knows: Knows;
}

/** For \`new ThemisClient<Schema>(…)\`. */
export interface Schema {
  rows: Collections;
}
`);
});

test('a table has the types of SQL, and a separate type for inserts', () => {
  const columns = [
    { name: 'id', type: 'int', notNull: true, sql: { type: 'int4', identity: 'always' } },
    { name: 'v', type: 'array', notNull: true, sql: { type: 'vector' } },
    { name: 'm', type: 'string', sql: { type: 'mood', enum: { labels: ['sad', 'ok'] } } },
  ];
  const text = typeDeclarations([{ name: 'users', columns } as unknown as CollectionBody]);
  expect(text).toContain('id: number;\n  v: number[];\n  m?: "sad" | "ok" | null;');
  expect(text).toContain('users: Omit<Users, "id"> & Partial<Users>;');
});
