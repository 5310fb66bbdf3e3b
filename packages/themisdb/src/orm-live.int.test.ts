// A live query of an ORM must yield what awaiting it on node-postgres yields, whichever driver it has and wherever it runs.
import { count, eq, relations, sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import * as column from 'drizzle-orm/pg-core';
import { drizzle as drizzleOnProxy } from 'drizzle-orm/pg-proxy';
import {
  CamelCasePlugin,
  Kysely,
  PostgresDialect,
  sql as kyselySql,
  type PostgresPool,
} from 'kysely';
import pg from 'pg';
import { afterAll, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { drizzleProxy, kyselyPool, openInMemory, ThemisClient, type OrmQuery } from './index.ts';

const authors = column.pgTable('authors', { id: column.integer(), name: column.text() });
const posts = column.pgTable('posts', {
  id: column.integer().notNull(),
  authorId: column.integer('author_id'),
  at: column.timestamp({ withTimezone: true }),
  day: column.date(),
  span: column.interval(),
  price: column.numeric(),
  views: column.bigint({ mode: 'bigint' }),
  tags: column.text().array(),
  isDraft: column.boolean('is_draft'),
  extra: column.jsonb(),
});
const postRelations = relations(posts, ({ one }) => ({
  author: one(authors, { fields: [posts.authorId], references: [authors.id] }),
}));
const schema = { authors, posts, postRelations };

const themis = await openInMemory();
await themis.sql(`CREATE TABLE authors (id int, name text); INSERT INTO authors VALUES (1, 'ann');
  CREATE TABLE posts (id int, author_id int, at timestamptz, day date, span interval, price numeric, views bigint,
    tags text[], is_draft boolean, extra jsonb, bytes bytea);
  INSERT INTO posts VALUES (1, 1, '2026-01-02 03:04:05.678Z', '2026-01-02', '1 day', 1.50, 9007199254740993, '{a,"b c"}',
    true, '{"a": [1]}', '\\x00ff');
  INSERT INTO posts (id) VALUES (2);
  CREATE ROLE ann LOGIN; GRANT SELECT ON posts TO ann;
  ALTER TABLE posts ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON posts USING (author_id = 1)`);
const port = await themis.listen();
const client = new ThemisClient({ url: port.httpUrl, auth: { token: port.password } });
const pool = new pg.Pool(themis.pgConfig());
const db = drizzle(pool, { schema });

afterAll(async () => {
  await Promise.all([pool.end(), client.close()]);
  await themis.close();
});

function kyselyOn(source: PostgresPool) {
  return new Kysely<{ posts: { id: number; day: Date; views: string } }>({
    dialect: new PostgresDialect({ pool: source }),
    plugins: [new CamelCasePlugin()],
  });
}

function poolWith(config: pg.PoolConfig): pg.Pool {
  const made = new pg.Pool(config);
  onTestFinished(() => made.end());
  return made;
}

async function first<Result>(results: AsyncIterable<Result>): Promise<Result> {
  for await (const result of results) return result;
  return expect.unreachable();
}

async function expectSame(
  reference: OrmQuery<unknown>,
  queries: readonly OrmQuery<unknown>[],
): Promise<void> {
  const expected = await reference.execute();
  for (const query of queries) {
    expect(await query.execute()).toStrictEqual(expected);
    expect(await first(themis.live(query))).toStrictEqual(expected);
    expect(await first(client.live(query))).toStrictEqual(expected);
  }
}

test("Drizzle's names, values, joins and relations are those of the awaited query", async () => {
  const remote = drizzleOnProxy(drizzleProxy(client), { schema });
  const queries: ((on: typeof db | typeof remote) => OrmQuery<unknown>)[] = [
    (on) =>
      on.select().from(posts).leftJoin(authors, eq(posts.authorId, authors.id)).orderBy(posts.id),
    (on) => on.select({ total: count(), last: sql`max(at)`, raw: sql`count(*)` }).from(posts),
    (on) => on.query.posts.findMany({ with: { author: true }, orderBy: posts.id }),
    (on) => on.query.posts.findFirst({ where: eq(posts.id, 0) }),
  ];
  for (const on of queries) await expectSame(on(db), [on(db), on(remote)]);
});

test("Kysely's plugins apply, and a date is written in the local time zone", async () => {
  vi.stubEnv('TZ', 'Asia/Kolkata');
  onTestFinished(() => void vi.unstubAllEnvs());
  const on = (source: PostgresPool) =>
    kyselyOn(source)
      .selectFrom('posts')
      .selectAll()
      .where('day', '=', new Date(2026, 0, 2));
  expect(await on(pool).execute()).toMatchObject([{ authorId: 1 }]);
  await expectSame(on(pool), [on(kyselyPool(pool)), on(kyselyPool(client))]);
});

test("a pool's own type parsers apply", async () => {
  const types = { getTypeParser: () => (text: string) => `<${text}>` };
  const query = kyselyOn(kyselyPool(poolWith({ ...themis.pgConfig(), types })))
    .selectFrom('posts')
    .select('id')
    .orderBy('id');
  expect(await first(themis.live(query))).toEqual([{ id: '<1>' }, { id: '<2>' }]);
});

test('a commit yields the next result, which has the type of the query', async () => {
  const query = db.select({ name: authors.name }).from(authors).where(eq(authors.id, 7));
  const all = [themis.live(query), client.live(query)];
  for (const results of all) expect((await results.next()).value).toEqual([]);
  await db.insert(authors).values({ id: 7, name: 'bob' });
  for (const results of all) {
    const rows = await first(results);
    expectTypeOf(rows).toEqualTypeOf<{ name: string | null }[]>();
    expect(rows).toEqual([{ name: 'bob' }]);
  }
});

test("an embedded database applies the policies of the pool's role, or of the given one", async () => {
  const ann = poolWith(themis.pgConfig('ann'));
  for (const results of [
    themis.live(drizzle(ann).select({ id: posts.id }).from(posts)),
    themis.live(kyselyOn(kyselyPool(ann)).selectFrom('posts').select('id')),
    themis.live(db.select({ id: posts.id }).from(posts), { role: 'ann' }),
  ])
    expect(await first(results)).toEqual([{ id: 1 }]);
});

const notes = column.pgTable('notes', { body: column.text() });
const createNotes = (name: string, body: string): string =>
  `CREATE TABLE ${name} AS SELECT '${body}' AS body; GRANT SELECT ON ${name} TO PUBLIC`;
await themis.sql('CREATE DATABASE shop');
await themis.inNamespace('shop').sql(createNotes('notes', 'shop'));
await themis.sql(`${createNotes('notes', 'public')}; CREATE SCHEMA acme; ${createNotes('acme.notes', 'acme')};
  CREATE ROLE bob LOGIN; GRANT USAGE ON SCHEMA acme TO bob; ALTER ROLE bob SET search_path = acme`);
const bodyInSession = `concat_ws(' ', body, current_user, session_user, current_setting('app.tenant', true), timestamptz '2026-01-01Z')`;

test.each<[pg.PoolConfig, string]>([
  [{ database: 'shop' }, "'shop' as its database"],
  [{ options: '-c search_path=acme' }, "'acme' as its setting search_path"],
  [{ options: '-c TimeZone=Asia/Tokyo' }, 'setting timezone'],
  [{ options: '-c app.tenant=7' }, 'setting app.tenant'],
  [{ user: 'bob' }, "'bob' as its role"],
  [{ options: '-c role=bob' }, "'bob' as its role"],
])('a pool with %j is followed when embedded, and refused by a client', async (config, message) => {
  const own = poolWith({ ...themis.pgConfig(), ...config });
  const kysely = new Kysely<{ notes: object }>({
    dialect: new PostgresDialect({ pool: kyselyPool(own) }),
  });
  const onDrizzle = (on: pg.Pool) =>
    drizzle(on)
      .select({ body: sql.raw(bodyInSession) })
      .from(notes);
  // Its runs must not be shared with the same statement in another session.
  const usual = themis.live(onDrizzle(pool));
  await usual.next();
  const queries: OrmQuery<unknown>[] = [
    onDrizzle(own),
    kysely.selectFrom('notes').select(kyselySql.raw(bodyInSession).as('body')),
  ];
  for (const query of queries) {
    expect(await first(themis.live(query))).toEqual(await query.execute());
    await expect(first(client.live(query))).rejects.toThrow(message);
  }
  await usual.return!();
});

test('the settings of a connection last beyond the first result, also with another role', async () => {
  const own = poolWith({ ...themis.pgConfig(), max: 1 });
  await own.query('SET search_path = acme');
  const results = themis.live(drizzle(own).select().from(notes), { role: 'bob' });
  expect((await results.next()).value).toEqual([{ body: 'acme' }]);
  await own.query("UPDATE notes SET body = 'new'");
  expect(await first(results)).toEqual([{ body: 'new' }]);
});

test('settings that cannot change a result are no obstacle', async () => {
  const own = poolWith({
    ...themis.pgConfig(),
    application_name: 'web',
    statement_timeout: 60_000,
    options: '-c default_transaction_isolation=serializable',
  });
  const query = drizzle(own).select().from(notes);
  await expectSame(query, [query]);
});

test('a query on the client of another namespace does not read this one', async () => {
  const query = drizzleOnProxy(drizzleProxy(client.namespace('shop')))
    .select()
    .from(notes);
  expect(await first(themis.live(query))).toEqual([{ body: 'shop' }]);
  await expect(first(client.live(query))).rejects.toThrow("'shop' as its database");
});

test('another server, a transaction and a temporary table are refused', async () => {
  const expectRefusal = async (query: OrmQuery<unknown>, message: string): Promise<void> => {
    await expect(first(themis.live(query))).rejects.toThrow(message);
    await expect(first(client.live(query))).rejects.toThrow(message);
  };
  const other = await openInMemory();
  onTestFinished(() => other.close());
  await expectRefusal(drizzle(poolWith(other.pgConfig())).select().from(notes), 'another server');
  await db.transaction((tx) => expectRefusal(tx.select().from(notes), 'in a transaction'));
  const own = poolWith({ ...themis.pgConfig(), max: 1 });
  await own.query('CREATE TEMP TABLE notes (body text)');
  await expectRefusal(drizzle(own).select().from(notes), 'temporary objects');
});

test('a query whose result would differ is refused with the way out', async () => {
  const all = db.select().from(posts);
  const refusals: [string, ...unknown[]][] = [
    ['kyselyPool(pool)', kyselyOn(pool).selectFrom('posts').selectAll()],
    [
      'drizzleProxy(client)',
      drizzleOnProxy(async () => ({ rows: [] }))
        .select()
        .from(posts),
    ],
    ['select({ count: count() })', db.$count(posts)],
    ['give any other query as SQL', db.delete(posts)],
    ['give any other query as SQL', kyselyOn(kyselyPool(pool)).deleteFrom('posts')],
    [
      'placeholder',
      db
        .select()
        .from(posts)
        .where(eq(posts.id, sql.placeholder('id'))),
    ],
    ['directly after it', all, [], { role: 'ann' }],
  ];
  for (const [message, ...args] of refusals)
    for (const live of [themis.live, client.live.bind(client) as unknown as typeof themis.live])
      await expect(async () => first(live(...(args as [never])))).rejects.toThrow(message);
});
