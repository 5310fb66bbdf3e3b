import { drizzle } from 'drizzle-orm/node-postgres';
import pg from 'pg';
import { openInMemory } from 'themisdb';
import { beforeEach, expect, inject, onTestFinished, test } from 'vitest';
import { tasks } from '../src/schema.js';

let db;

beforeEach(async () => {
  db = await openInMemory({ image: inject('image') });
  return () => db.close();
});

function as(role) {
  const pool = new pg.Pool(db.pgConfig(role));
  onTestFinished(() => pool.end());
  return drizzle(pool);
}

test('users see only the tasks that involve them', async () => {
  await as('ada')
    .insert(tasks)
    .values([
      { title: 'Buy a present', assignee: 'ada' },
      { title: 'Book a table', assignee: 'bob' },
    ]);
  expect(await as('bob').select().from(tasks)).toEqual([
    { id: 2, title: 'Book a table', author: 'ada', assignee: 'bob' },
  ]);
});

test('nobody writes in the name of another', async () => {
  const forged = as('bob')
    .insert(tasks)
    .values({ title: 'Take a day off', author: 'ada', assignee: 'bob' });
  await expect(forged).rejects.toMatchObject({ cause: { code: '42501' } });
});

test('a new task appears in the list of its assignee', async () => {
  const lists = db.live('SELECT title FROM tasks', [], { role: 'bob' });
  expect((await lists.next()).value).toEqual([]);
  await as('ada').transaction((tx) => tx.insert(tasks).values({ title: 'Call', assignee: 'bob' }));
  expect((await lists.next()).value).toEqual([{ title: 'Call' }]);
});
