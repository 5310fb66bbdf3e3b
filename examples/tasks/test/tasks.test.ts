import { drizzle } from 'drizzle-orm/pg-proxy';
import { drizzleProxy, openInMemory, ThemisClient, type Database } from 'themisdb';
import { beforeEach, expect, inject, onTestFinished, test } from 'vitest';
import { drizzleOptions, taskList } from '../src/db/queries';
import { session, tasks, user } from '../src/db/schema';

let themis: Database;
let url: string;

beforeEach(async () => {
  themis = await openInMemory({ image: inject('image') });
  url = (await themis.listen()).httpUrl;
  return () => themis.close();
});

/** Connects as the browser of a user does. */
function clientOf(sub: string) {
  const token = () => themis.tokenFor({ role: 'member', claims: { sub } });
  const client = new ThemisClient({ url, auth: { token } });
  onTestFinished(() => client.close());
  return client;
}

const as = (sub: string) => drizzle(drizzleProxy(clientOf(sub)), drizzleOptions);

const forbidden = { cause: { details: { sqlstate: '42501' } } };

test('users see only the tasks that involve them', async () => {
  await as('ada')
    .insert(tasks)
    .values([
      { title: 'Buy a present', assigneeId: 'ada' },
      { title: 'Book a table', assigneeId: 'bob' },
    ]);
  expect(await taskList(as('bob'))).toMatchObject([{ title: 'Book a table', author: 'ada' }]);
});

test('nobody writes in the name of another', async () => {
  const forged = { title: 'Take a day off', authorId: 'ada', assigneeId: 'bob' };
  await expect(as('bob').insert(tasks).values(forged)).rejects.toMatchObject(forbidden);
});

test('nobody reads sessions or email addresses', async () => {
  await expect(as('bob').select().from(session)).rejects.toMatchObject(forbidden);
  await expect(as('bob').select({ email: user.email }).from(user)).rejects.toMatchObject(forbidden);
});

test('a new task appears in the list of its assignee', async () => {
  const client = clientOf('bob');
  const lists = client.live(taskList(drizzle(drizzleProxy(client), drizzleOptions)));
  expect((await lists.next()).value).toEqual([]);
  await as('ada').insert(tasks).values({ title: 'Call', assigneeId: 'bob' });
  expect((await lists.next()).value).toMatchObject([
    { title: 'Call', createdAt: expect.any(Date) },
  ]);
});
