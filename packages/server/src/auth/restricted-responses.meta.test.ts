// What a restricted token gets must not depend on the rows and columns that its queries do not return. Two databases differ
// only in those, and must respond alike to the same requests, most of which fail.
import { Prng } from '@themisdb/base';
import { seedsByEffort } from '@themisdb/testing/effort';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connectSql } from '../testing/postgres-client.ts';
import { startTestServer, type TestServer } from '../testing/test-server.ts';

const texts = [null, '', 'pin', 'taken', 'none', 'a.b', '['];
const numbers = [null, -5, 0, 1, 3, 2147483647];

/** Each text has the parameters $1, an integer, and $2, a text. */
const statements = [
  'UPDATE posts SET likes = likes + $1 WHERE id = 3 AND $2::text IS NULL',
  'UPDATE posts SET title = $2 WHERE id = $1',
  'UPDATE posts SET parent = $1 WHERE id = 3 AND $2::text IS NULL',
  'INSERT INTO posts (id, title, likes) SELECT $1, $2, -1',
  'INSERT INTO posts (id, title) SELECT $1::int + 100, secret FROM posts WHERE id = 3 AND $2::text IS NULL',
  `SELECT id FROM posts WHERE (doc ->> $2)::int > $1 AND team = 'a'`,
  `SELECT id FROM posts WHERE (doc ->> $2)::date IS NULL AND id = $1 AND team = 'a'`,
  `SELECT id FROM posts WHERE current_setting(doc ->> $2) = '' OR id = $1 + 9`,
  'SELECT id FROM posts WHERE $1::int > 0 AND convert(doc ->> $2) > 0',
  `SELECT id FROM posts WHERE to_tsquery('english', 'the ' || (doc ->> $2)) IS NULL AND id = $1 + 9`,
];
const queries = [
  `FOR p IN posts FILTER p.team == 'a' || p.id == @n + 9 || p.secret == @t RETURN p.id`,
  'FOR p IN posts FILTER REGEX_TEST(@n, CONCAT(@t, p.secret)) || DATE_YEAR(p.secret) RETURN p.id',
  'FOR p IN posts FILTER p.id == @n && ASSERT(@t == null, p.secret) RETURN 1',
  'UPDATE {id: 3} WITH {likes: @n, title: @t} IN posts',
];

let server: TestServer;
const tokens = new Map<string, string>();

beforeAll(async () => {
  server = await startTestServer();
  const root = await connectSql(server.running.port);
  await root.query('CREATE ROLE member');
  const grants = [
    ...statements.map((query) => ({ query, params: [0, ''], free: [1, 2], types: null })),
    ...queries.map((query) => ({
      query,
      params: { n: 0, t: '' },
      free: ['n', 't'],
      language: 'aql',
    })),
    { query: 'SELECT refuse()' },
  ];
  for (const [database, otherRows] of [['first', 1] as const, ['second', 7] as const]) {
    await root.query(`CREATE DATABASE ${database}`);
    const sql = await connectSql(server.running.port, { database });
    await sql.query(`
      CREATE TABLE posts (id int PRIMARY KEY, team text, title text NOT NULL, likes int CHECK (likes >= 0),
        parent int REFERENCES posts, secret text, doc jsonb, EXCLUDE (title WITH =) WHERE (id > 99));
      INSERT INTO posts VALUES (1, 'a', 'mine', 0, NULL, 'own', '{}');
      INSERT INTO posts SELECT id, 'b', '${database}' || id, 1, NULL, '${database}', '{"pin": "${database}"}'
        FROM (SELECT 3 UNION ALL SELECT generate_series(50, 50 + ${otherRows})) t (id);
      CREATE FUNCTION convert(t text) RETURNS int LANGUAGE plpgsql AS $$DECLARE n int; BEGIN
        EXECUTE format('SELECT %s', coalesce(t, '0')) INTO n; RETURN n; END$$;
      CREATE FUNCTION refuse() RETURNS void LANGUAGE plpgsql AS $$BEGIN RAISE 'too late' USING HINT = 'Be early.'; END$$;
      GRANT ALL ON posts TO member`);
    const made = await sql.query(
      `SELECT themis_token('member', '{"sub": "ann"}', 600, $1) AS token`,
      [JSON.stringify(grants)],
    );
    tokens.set(database, made.rows[0].token);
    await sql.end();
  }
  await root.end();
});

afterAll(() => server.stop());

async function send(database: string, path: string, json: object, accept: string): Promise<string> {
  const headers = {
    authorization: `Bearer ${tokens.get(database)}`,
    'x-themis-namespace': database,
    accept,
  };
  const { status, text } = await server.send('POST', path, { json, headers });
  expect([401, 403], text).not.toContain(status);
  return `${status} ${text.replace(/"(request_id|query_id)":"[^"]*"/g, '')}`;
}

test.each(seedsByEffort(1, 3, 30))(
  'responses do not depend on other rows, seed %i',
  async (seed) => {
    const prng = new Prng(seed);
    for (const query of [...statements, ...queries])
      for (let i = 0; i < 4; i++) {
        const [n, t] = i === 0 ? [3, 'pin'] : [prng.pick(numbers), prng.pick(texts)];
        const isSql = statements.includes(query);
        const path = isSql ? '/query/sql' : '/query/aql';
        const json = { query, params: isSql ? [n, t] : { n, t } };
        const accept = prng.pick(['application/json', 'application/x-ndjson']);
        const first = await send('first', path, json, accept);
        expect(await send('second', path, json, accept), JSON.stringify(json)).toBe(first);
      }
  },
);

test('an error keeps its codes and names, and RAISE its texts', async () => {
  const errorOf = async (json: object): Promise<unknown> =>
    JSON.parse((await send('first', '/query/sql', json, '*/*')).slice(4).replace(/,,/, ',')).error;
  expect(await errorOf({ query: statements[0], params: [-(2 ** 31), null] })).toMatchObject({
    code: 'SCHEMA_VIOLATION',
    details: { sqlstate: '23514', constraint: 'posts_likes_check' },
  });
  expect(await errorOf({ query: 'SELECT refuse()' })).toMatchObject({
    message: 'too late',
    details: { hint: 'Be early.' },
  });
});
