import { and, cosineDistance, desc, gt, sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import * as column from 'drizzle-orm/pg-core';
import pg from 'pg';
import { afterAll, expect, test } from 'vitest';
import { openInMemory } from './index.ts';

const posts = column.pgTable('posts', {
  id: column.integer(),
  tenant: column.integer(),
  body: column.text(),
  embedding: column.vector({ dimensions: 2 }),
});

const themis = await openInMemory();
await themis.sql(`CREATE TABLE posts (id int PRIMARY KEY, tenant int, body text, embedding vector(2), place geography);
  INSERT INTO posts SELECT g, g % 4, 'w' || g % 9, ARRAY[g, 200]::vector, ST_MakePoint(g / 100.0, 0) FROM generate_series(1, 400) g;
  CREATE INDEX ON posts USING gin (to_tsvector('english', body));
  CREATE INDEX ON posts USING hnsw (embedding vector_cosine_ops);
  CREATE INDEX ON posts USING gist (place);
  CREATE ROLE reader; GRANT SELECT ON posts TO reader; ALTER TABLE posts ENABLE ROW LEVEL SECURITY;
  CREATE POLICY own ON posts USING (tenant = (current_setting('request.jwt.claims')::jsonb ->> 'tenant')::int)`);
const port = await themis.listen();
const client = new pg.Client(themis.pgConfig());
await client.connect();
const db = drizzle(client);

afterAll(async () => {
  await client.end();
  await themis.close();
});

/** The executions that were left to the operators, by reason. */
async function operatorRuns(): Promise<string[]> {
  const headers = { authorization: `Bearer ${port.password}` };
  const text = await (await fetch(`${port.httpUrl}/metrics`, { headers })).text();
  expect(text).toContain('themis_query_programs_total');
  return text.match(/^themis_query_operator_runs_total.*/gm) ?? [];
}

const words = sql`to_tsvector('english', ${posts.body})`;
const query = sql`websearch_to_tsquery('english', ${'w1 or w2'})`;
const filter = gt(posts.id, 20);
const select = () => db.select({ id: posts.id, tenant: posts.tenant }).from(posts);
const matches = () => select().where(and(sql`${words} @@ ${query}`, filter));

test.each([
  ['ts_rank', matches().orderBy(desc(sql`ts_rank(${words}, ${query})`), posts.id)],
  ['bm25', matches().orderBy(desc(sql`bm25(${words}, ${query})`), posts.id)],
  [
    'vectors',
    select()
      .where(filter)
      .orderBy(cosineDistance(posts.embedding, [90, 200])),
  ],
  [
    'places',
    select()
      .where(filter)
      .orderBy(sql`place <-> ST_MakePoint(${1.003}, ${0})::geography`),
  ],
])(
  'a search by %s with a filter runs as a program, from `sql` and from an ORM',
  async (_, ordered) => {
    const search = ordered.limit(5);
    const { sql: text, params } = search.toSQL();
    const before = await operatorRuns();
    const { rows } = await themis.sql(text, params);
    expect(rows).toHaveLength(5);
    expect(await search).toEqual(rows);
    await client.query(`SET request.jwt.claims = '{"tenant": 1}'; SET ROLE reader`);
    expect((await search).map(({ tenant }) => tenant)).toEqual([1, 1, 1, 1, 1]);
    await client.query('RESET ROLE');
    expect(await operatorRuns()).toEqual(before);
  },
);
