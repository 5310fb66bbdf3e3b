import { afterAll, beforeAll, expect, expectTypeOf, test } from 'vitest';
import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { aql, from, ThemisClient, type Collection } from './index.ts';

interface User {
  name: string;
  age: number;
  address: { city: string };
}

let server: RunningServer;
let client: ThemisClient;
let users: Collection<User>;

beforeAll(async () => {
  server = await startServer(makeConfig({ port: 0, engine: 'memory', 'log-level': 'error' }));
  client = new ThemisClient({ url: server.url });
  users = await client.createCollection<User>({ name: 'users' });
  await users.batchPut([
    { name: 'Eve', age: 36, address: { city: 'Bonn' } },
    { name: 'Ada', age: 36, address: { city: 'London' } },
    { name: 'Bob', age: 24, address: { city: 'Bonn' } },
  ]);
});
afterAll(async () => {
  await client.close();
  await server.stop();
});

test('it makes AQL that one can read, and rows of the right type', async () => {
  const query = from(users)
    .filter('age', '>', 20)
    .sort('age', 'DESC')
    .sort('name')
    .limit(2, { offset: 1 })
    .select('name');
  expect(query.query.split('\n')).toEqual([
    'FOR doc IN @@p0',
    '  FILTER doc.age > @p1',
    '  SORT doc.age DESC, doc.name ASC',
    '  LIMIT @p2, @p3',
    '  RETURN { "name": doc.name }',
  ]);
  const rows = await client.query(query).all();
  expect(rows).toEqual([{ name: 'Eve' }, { name: 'Bob' }]);
  expectTypeOf(rows).toEqualTypeOf<{ name: string }[]>();
  // @ts-expect-error An age is a number.
  from(users).filter('age', '==', 'old');
  // @ts-expect-error Users have no such attribute.
  from(users).sort('agee');
});

test('one builder can begin several queries, and mixes with the aql tag', async () => {
  const inBonn = from(users).filter('address.city', 'IN', ['Bonn']);
  const young = inBonn.filter(aql`doc.age < ${30} OR doc.name == ${'Ada'}`);
  expect(await client.query(young.count()).first()).toBe(1);
  expect(await client.query(aql`RETURN LENGTH(${inBonn.toAql()})`).first()).toBe(2);
  expect(await client.query(inBonn.countBy('age')).all()).toEqual([
    { value: 24, total: 1 },
    { value: 36, total: 1 },
  ]);
});

test('names from users cannot change the query', async () => {
  const odd = await client.createCollection({ name: 'odd' });
  const names = ['filter', 'null', 'x"] || true || doc["y', 'a\\', '@p0', '`', '_1', 'é\n\u0001'];
  await odd.batchPut(names.map((name) => ({ [name]: 1 })));
  for (const name of names) {
    const query = from('odd').filter(name, '==', 1).sort(name).select(name);
    expect(await client.query(query).all()).toEqual([{ [name]: 1 }]);
  }
  expect(() => from(odd).filter('a', '== 1 ||' as '==', 1)).toThrow(/allowed: ==/);
  expect(() => from(odd).sort('a', 'ASC REMOVE doc IN odd' as 'ASC')).toThrow(/allowed: ASC/);
  expect(() => from(odd).filter({ query: 'false', params: {} })).toThrow(/aql tag/);
});
