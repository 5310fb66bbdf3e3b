import { readFileSync } from 'node:fs';
import { open } from '@themisdb/server';
import { expect, onTestFinished, test } from 'vitest';

/** The results of the AQL blocks of each page, in order, and the users that are left afterwards. */
const pages: Readonly<Record<string, readonly [results: unknown[][], users: unknown[]]>> = {
  'explanation/data-modelling': [[[{ order: 'o1', customer: 'Ada' }]], [{ age: 36 }]],
  'how-to/from-postgresql': [
    [
      [],
      [{ city: 'Bonn', total: 120 }],
      [{ name: 'Ada', totals: expect.arrayContaining([0, 120]) }],
      [],
      [],
      [],
    ],
    [{ age: 37, visits: 1 }],
  ],
  'how-to/from-mongodb': [
    [[{ _key: 'ada', name: 'Ada' }], [{ tag: 'admin', n: 1 }], []],
    [{ age: 37, tags: ['admin', 'local'] }],
  ],
  'how-to/from-arangodb': [[['Ada']], [{ age: 36 }]],
};

test.each(Object.entries(pages))(
  'the queries of %s do what the page says',
  async (page, [results, users]) => {
    const database = await open('', { engine: 'memory' });
    onTestFinished(() => database.close());
    const ada = { name: 'Ada', age: 36, city: 'Bonn', tags: ['admin'] };
    for (const name of ['users', 'customers'])
      await (await database.createCollection({ name })).put('ada', ada);
    await database.collection('users').createIndex({ type: 'text', fields: ['name'] });
    const orders = await database.createCollection({ name: 'orders' });
    await orders.put('o1', { customer: 'ada', status: 'open', total: 120 });
    await orders.put('o2', { customer: 'ada', status: 'void', total: 0 });

    const text = readFileSync(new URL(`../../docs/${page}.md`, import.meta.url), 'utf8');
    const found = [];
    for (const [, query] of text.matchAll(/^```aql\n([^]*?)^```$/gm))
      found.push(await database.query(query!).all());
    expect(found).toEqual(results);
    expect(await database.query('FOR u IN users RETURN u').all()).toMatchObject(users);
  },
);

/** The tables that the SQL blocks of each guide assume. */
const assumedTables = {
  'migrate-a-schema': 'CREATE TABLE people (mail text, fax text, score int)',
  'expire-data': 'CREATE TABLE sessions (last_seen timestamptz)',
  'cache-results': 'CREATE TABLE films (year int)',
  'validate-documents': undefined,
  'shard-keys': undefined,
  tenants: undefined,
  transactions: undefined,
};

test.each(Object.entries(assumedTables))('the SQL of the guide %s runs', async (page, tables) => {
  const database = await open('', { engine: 'memory' });
  onTestFinished(() => database.close());
  if (tables !== undefined) await database.sql(tables);
  const text = readFileSync(new URL(`../../docs/how-to/${page}.md`, import.meta.url), 'utf8');
  const scripts = [...text.matchAll(/^```sql\n([^]*?)^```$/gm)];
  expect(scripts).not.toEqual([]);
  // Encryption needs a server's key file, with which `tests/operations` follows the guides.
  for (const [, script] of scripts)
    await database.sql(script!.replaceAll(/, encryption = '.*?'/g, ''));
});

test('the policies of the guide row-level-security show Ann only her note', async () => {
  const database = await open('', { engine: 'memory' });
  onTestFinished(() => database.close());
  const page = new URL('../../docs/how-to/row-level-security.md', import.meta.url);
  const seen = [];
  for (const [, script] of readFileSync(page, 'utf8').matchAll(/^```sql\n([^]*?)^```$/gm))
    seen.push(...(await database.sql(script!)).rows);
  expect(seen).toEqual([{ body: 'Buy milk' }, { body: 'Buy milk' }]);
});

test('the SQL of the guide time-travel reads a deleted row', async () => {
  const database = await open('', { engine: 'memory' });
  onTestFinished(() => database.close());
  await database.sql('CREATE TABLE films AS SELECT 1979 AS year');
  const { rows } = await database.sql<{ _rev: string }>('SELECT _rev FROM films');
  await database.sql('DELETE FROM films');
  const text = readFileSync(new URL('../../docs/how-to/time-travel.md', import.meta.url), 'utf8');
  const script = /^```sql\n([^]*?)^```$/m.exec(text)![1]!.replace(/\w{16}/, rows[0]!._rev);
  expect((await database.sql(script)).rows).toEqual([{ year: 1979 }]);
});
