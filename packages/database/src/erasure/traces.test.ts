import type { Table } from '@themisdb/models';
import { expect, test } from 'vitest';
import { Traces } from './traces.ts';

test('an oid stands for a table only in the backups of the cluster that has erased', () => {
  const [people, products] = ['people', 'products'].map(
    (name): Table => ({ oid: 7, name, type: 'document' }) as Table,
  ) as [Table, Table];
  const row = (name: string): string | null => (name === '_key' ? '1' : null);
  const erasure = { id: '', namespace: 'default', version: 'b', hashKey: 'secret', tables: [] };
  const cause = { version: 'b', subjects: new Set([7]) };
  const found = new Traces([people], [erasure]);
  found.mark(people, row, cause);
  const goes = (table: Table, origin?: string): boolean =>
    new Traces([table], [{ ...erasure, tables: found.marked(cause), origin }]).judge(
      table,
      row,
      'a',
    ).cause !== undefined;
  expect([goes(products), goes(products, 'other'), goes(people, 'other')]).toEqual([
    true,
    false,
    true,
  ]);
});
