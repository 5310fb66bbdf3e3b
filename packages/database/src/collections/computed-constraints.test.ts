import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import type { ColumnSpec, ForeignKeySpec } from '@themisdb/catalog';
import type { Collection, Database } from '../embedded/types.ts';
import { testRootKeys, withDatabase } from '../testing/test-database.ts';
import type { CollectionChange } from './collection-change.ts';

const input: ColumnSpec = { name: 'x', type: 'string' };
const copy: ColumnSpec = { name: 'p', type: 'string', generated: 'TO_STRING(x)', unique: true };

function table(
  database: Database,
  name: string,
  columns: readonly ColumnSpec[],
  foreignKeys?: readonly ForeignKeySpec[],
): Promise<Collection> {
  return database.createCollection({ name, model: 'relational', columns, foreignKeys });
}

function toParent(column: string): ForeignKeySpec {
  return { column: 'p', references: { collection: 'parent', column } };
}

test('no change recomputes either end of a foreign key into an orphan', () =>
  withDatabase({ shards: 2 }, async ({ database }) => {
    const ends = [
      await table(database, 'parent', [input, copy]),
      await table(database, 'child', [input, copy], [toParent('p')]),
    ];
    for (const end of ends) await end.put('a', { x: '1.0' });
    const changes: CollectionChange[] = [
      { alterColumns: [{ name: 'p', generated: 'CONCAT(x, "!")' }] },
      { alterColumns: [{ name: 'x', type: 'float' }] },
    ];
    for (const end of ends) {
      for (const change of changes)
        await expect(end.alter(change)).rejects.toMatchObject({ code: 'FOREIGN_KEY_VIOLATION' });
      await end.alter({ renameColumns: { x: 'y' } });
      expect(await end.get('a')).toMatchObject({ y: '1.0', p: '1.0' });
    }
  }));

test('the first columns of a collection do not normalize a referenced attribute', () =>
  withDatabase({}, async ({ database, open }) => {
    await open.store.createCollection('default', { name: 'parent', model: 'relational' });
    const parent = database.collection('parent');
    await parent.createIndex({ type: 'persistent', fields: ['u'], unique: true });
    await table(database, 'child', [{ name: 'p', type: 'string' }], [toParent('u')]);
    await expect(parent.alter({ columns: [{ name: 'u', type: 'uuid' }] })).rejects.toMatchObject({
      code: 'FOREIGN_KEY_VIOLATION',
    });
  }));

test('a foreign key that could not be enforced is refused', () =>
  withDatabase({ rootKeys: () => testRootKeys(1) }, async ({ database }) => {
    const parent = await database.createCollection({
      name: 'parent',
      encryption: { fields: { secret: ['equality'] } },
    });
    for (const field of ['a.b', 'tags[*]', 'LOWER(email)', 'secret']) {
      await parent.createIndex({ type: 'persistent', fields: [field], unique: true });
      await expect(
        table(database, 'child', [{ name: 'p', type: 'string' }], [toParent(field)]),
      ).rejects.toThrow('cannot be referenced');
    }
    await expect(
      table(database, 'child', [input, copy], [{ ...toParent('_key'), onDelete: 'set null' }]),
    ).rejects.toThrow('is generated, so it cannot be set to null');
  }));

test('the indexes of a collection are limited, also those that a change implies', longTest, () =>
  withDatabase({}, async ({ database }) => {
    const wide = await table(database, 'wide', [input, { name: 'j', type: 'json' }]);
    const index = (...fields: string[]): Promise<unknown> =>
      wide.createIndex({ type: 'persistent', fields });
    for (let n = 0; n < 16; n++)
      await index(...Array.from({ length: 32 }, (_, i) => `SUBSTRING(x, ${n}, ${i})`));
    await expect(index('LOWER(x)')).rejects.toThrow('may have 512 indexed expressions');
    for (let n = 16; n < 128; n++) await index(`j.a${n}`);
    await expect(index('x')).rejects.toThrow('may have 128 indexes');
    await expect(wide.alter({ alterColumns: [{ name: 'x', unique: true }] })).rejects.toThrow(
      'may have 128 indexes',
    );
  }),
);

test('the computed columns of a row share one limit', () =>
  withDatabase({}, async ({ database }) => {
    const columns = Array.from({ length: 200 }, (_, n): ColumnSpec => {
      return { name: `g${n}`, type: 'int', generated: 'LENGTH(CONCAT(x, x))' };
    });
    const row = { x: 'x'.repeat(100_000) };
    await (await table(database, 'one', [input, columns[0]!])).put('a', row);
    const many = await table(database, 'many', [input, ...columns]);
    await expect(many.put('a', row)).rejects.toMatchObject({ code: 'LIMIT_EXCEEDED' });
    await many.put('a', { x: 'small' });
    await expect(many.put('a', { unknown: 1 })).rejects.toThrow(/g28, …$/);
  }));
