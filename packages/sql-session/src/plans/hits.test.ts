import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';
import { withSearchedTable } from '../testing/searched-table.ts';

const from = "FROM posts, websearch_to_tsquery('english', «'x0'») q WHERE words @@ q";
const nearest = "ORDER BY embedding <=> «'[1,200]'» LIMIT 10";

/** Each query with the number of records that it may fetch. */
const queries: Readonly<Record<string, number>> = {
  [`SELECT count(*) ${from}`]: 0,
  [`SELECT tag, count(*), sum(id), max(title) ${from} GROUP BY 1`]: 0,
  [`SELECT count(*) ${from} AND tag + id % 3 < «4»`]: 0,
  [`SELECT * ${from} ORDER BY title DESC LIMIT «10»`]: 10,
  [`SELECT body ${from.replace('x0', 'w1 or w2 or w3 or w4 or w5')} ORDER BY id DESC LIMIT 2`]: 2,
  [`SELECT meta ${from} AND id % «40» = 1`]: 10,
  [`SELECT ts_rank(words, q) ${from} ORDER BY 1 DESC LIMIT 10`]: 50,
  [`SELECT ts_rank(words, q, 1) ${from} ORDER BY 1 DESC LIMIT 10`]: 50,
  [`SELECT ts_rank(words, q) FROM posts, to_tsquery(«'x:*'») q WHERE words @@ q ORDER BY 1 DESC LIMIT 10`]: 50,
  [`SELECT count(*) ${from.replace('x0', '-x1')}`]: 0,
  [`SELECT body ${from} AND tag = «2» AND title > 'tb' ORDER BY id DESC LIMIT 3`]: 10,
  [`SELECT body, count(*) OVER () ${from} ORDER BY ts_rank(words, q) DESC, id LIMIT 10`]: 10,
  [`SELECT body ${from} ORDER BY ts_rank(words, q) DESC, id LIMIT 10`]: 10,
  [`SELECT body ${from} ORDER BY ts_rank_cd(words, q) * tag DESC, id LIMIT 10`]: 10,
  [`SELECT count(*), max(ts_rank(words, q)) ${from} AND ts_rank(words, q) > «0.08»`]: 0,
  [`SELECT count(*), sum(id) ${from} OR id < «9»`]: 0,
  // One record is the candidate of the trigram index.
  [`SELECT tag, count(*) ${from} OR title ILIKE «'%C4CA%'» GROUP BY 1`]: 1,
  [`SELECT body ${from} OR title ILIKE «'%C4CA%'» ORDER BY ts_rank(words, q), id LIMIT 10`]: 11,
  [`SELECT body, count(*) OVER () ${from} ORDER BY bm25(words, q) DESC, id LIMIT 10`]: 10,
  [`SELECT bm25(words, q) ${from} AND id % 20 = «4» ORDER BY 1 DESC LIMIT 10`]: 20,
  [`SELECT id FROM posts WHERE embedding <=> '[1,200]' < «0.0001» ORDER BY embedding <=> '[1,200]' LIMIT 10`]: 100,
  [`SELECT id FROM posts WHERE 1 - (embedding <=> '[1,200]') >= «0.9999» ORDER BY embedding <=> '[1,200]' LIMIT 10`]: 100,
  [`SELECT id FROM posts WHERE embedding <=> '[1,200]' > «0.0001» ORDER BY embedding <=> '[1,200]' LIMIT 10`]: 100,
  [`SELECT id FROM posts WHERE reverse(title) LIKE «'a%'» ${nearest}`]: 50,
  [`SELECT id FROM posts WHERE meta->>'a' = «'7'» OR meta ? 'b' ${nearest}`]: 20,
  [`SELECT id FROM posts WHERE tag = «3» AND title > «'tc'» ${nearest}`]: 30,
  [`SELECT id FROM posts WHERE body LIKE «'%nothing'» ${nearest}`]: 0,
  [`SELECT * FROM aql('FOR p IN posts FILTER p.id % 30 == @n LET s = APPROX_NEAR_COSINE(p.embedding, [1, 200])
    FILTER s > 0.9 SORT s DESC LIMIT 10 RETURN p.id', «'{"n": 3}'»)`]: 20,
};

test.each(byEffort([4], [1, 4]))(
  'a search fetches only the records that it needs, on %i shards',
  longTest,
  (shards) =>
    withSearchedTable(shards, async ({ sql, search, searchAgain, underPolicy }) => {
      const count = async (step: number): Promise<void> => {
        for (const [query, recordsMax] of Object.entries(queries).filter(
          (_, i) => i % step === 0,
        )) {
          const { recordsFetched, rowsScanned } = await searchAgain(query);
          expect.soft(recordsFetched, query).toBeLessThanOrEqual(recordsMax);
          expect.soft(rowsScanned, query).toBe(0);
        }
      };
      await count(1);
      await underPolicy();
      await count(byEffort(6, 1));
      await sql.rows('RESET ROLE');
      const inBoth = (...texts: string[]): Promise<unknown> =>
        sql.rows(...texts.flatMap((text) => [text, text.replace('posts', 'plain')]));
      const compare = async (): Promise<void> => {
        for (const query of Object.keys(queries).slice(1, byEffort(6, Infinity)))
          await search(query);
      };
      await inBoth(
        "UPDATE posts SET tag = NULL, title = repeat('za', 300) || id WHERE id % 90 = 1",
      );
      await sql.rows('BEGIN');
      await inBoth(
        "UPDATE posts SET tag = 2, body = repeat('x0 ', 300) WHERE id % 100 = 4",
        'DELETE FROM posts WHERE id = 9',
      );
      await compare();
      await sql.rows('SET LOCAL ROLE reader');
      await search(`SELECT id, bm25(words, q) ${from}`);
      await sql.rows('RESET ROLE');
      await inBoth(
        'ALTER TABLE posts RENAME tag TO old_tag',
        'ALTER TABLE posts ADD tag int DEFAULT 2',
      );
      await search(`SELECT tag, old_tag, count(*) ${from} AND tag = 2 GROUP BY 1, 2`);
      await sql.rows('ROLLBACK', 'SET ROLE reader');
      await compare();
    }),
);

test('the newest matches of a common word are found along the ordered index', longTest, () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(
      'CREATE TABLE notes (id int PRIMARY KEY, words tsvector)',
      "INSERT INTO notes SELECT g, ('w' || g % 10)::tsvector FROM generate_series(1, 8000) g",
      'CREATE INDEX ON notes USING gin (words)',
      "SELECT count(*) FROM notes WHERE words @@ 'w1'",
    );
    const query = "SELECT * FROM notes WHERE words @@ 'w1' ORDER BY id DESC LIMIT 2";
    expect(await sql.rows(query)).toEqual(["7991|'w1'", "7981|'w1'"]);
    const { recordsFetched, rowsRead } = await measure(query);
    expect(recordsFetched).toBe(2);
    expect(rowsRead).toBeLessThan(300);
  }),
);

test('a filter that fails on the columns of an index is still an error', longTest, () =>
  withSearchedTable(1, async ({ sql, searchAgain }) => {
    const query = (id: number): string => `SELECT id ${from} AND 1 / (id - «${id}») = 1`;
    await searchAgain(query(1000));
    const { message } = await sql.outcome(query(3).replace(/[«»]/g, ''));
    expect(message).toBe('division by zero');
  }),
);

test('a search can be cancelled in the middle', longTest, () =>
  withSearchedTable(1, async ({ sql, search, env, files: { engine } }) => {
    const multiGet = engine.multiGet.bind(engine);
    for (const query of [
      `SELECT tag, count(*) ${from} GROUP BY 1`,
      `SELECT id FROM posts WHERE title LIKE '%ab%' ${nearest}`,
    ]) {
      engine.multiGet = async (keys, options) => {
        engine.multiGet = multiGet;
        sql.session.cancel(sqlError('57014', 'cancelled'));
        await env.timers.sleep(10);
        return await multiGet(keys, options);
      };
      expect((await sql.outcome(query.replace(/[«»]/g, ''))).sqlstate).toBe('57014');
      await search(query);
    }
  }),
);

test('the columns of an index tell numbers apart by their trailing zeros', longTest, () =>
  withSearchedTable(1, async ({ sql, searchAgain }) => {
    for (const table of ['posts', 'plain'])
      await sql.rows(
        `ALTER TABLE ${table} ADD price numeric`,
        `UPDATE ${table} SET price = round(1.5, id), meta = jsonb_build_object('a', round(1.5, id)) WHERE id < 5`,
      );
    expect((await searchAgain(`SELECT id, price, meta ${from}`)).recordsFetched).toBe(0);
    await searchAgain(`SELECT id, meta->>'a' ${from} AND meta::text LIKE '%1.50}'`);
  }),
);

test('a vector search compares `_id` under the present name of its table', () =>
  withCountingSql(1, async ({ sql, env }) => {
    const nearestIn = (table: string): Promise<string[]> =>
      sql.rows(`SELECT id FROM ${table} WHERE _id > '${table}' ORDER BY e <-> '[0,0]' LIMIT 2`);
    await sql.rows(
      'CREATE TABLE drafts AS SELECT g AS id, ARRAY[g, 0]::vector(2) AS e FROM generate_series(1, 200) g',
      'CREATE INDEX ON drafts USING hnsw (e vector_l2_ops)',
    );
    expect(await nearestIn('drafts')).toEqual(['1', '2']);
    await env.timers.sleep(100);
    await sql.rows('ALTER TABLE drafts RENAME TO posts');
    expect(await nearestIn('posts')).toEqual(['1', '2']);
  }));

test("a filter on the columns of an index follows the session's settings", longTest, () =>
  withSearchedTable(1, async ({ sql, searchAgain }) => {
    for (const table of ['posts', 'plain'])
      await sql.rows(
        `ALTER TABLE ${table} ADD created timestamptz`,
        `UPDATE ${table} SET created = timestamptz '2026-03-01 00:00Z' + id * interval '1 hour' WHERE id < 100`,
      );
    await sql.rows("SET TIME ZONE 'Asia/Tokyo'", 'SET extra_float_digits = -12');
    for (const filter of [
      "created::date = «'2026-03-02'»",
      "date_trunc('day', created) = «'2026-03-02'»",
      'extract(hour FROM created) = «3»',
      "created::text LIKE «'2026-03-02%+09'»",
      "(id / 7::float8)::text = «'0.429'»",
      'created IS NOT NULL AND title COLLATE "en-x-icu" < «\'T3\'»',
    ]) {
      const { result } = await searchAgain(`SELECT id ${from} AND ${filter}`);
      expect.soft(result, filter).toMatch(/^SELECT [1-9]/);
    }
  }),
);

test('an index computes the same ranks as ts_rank and ts_rank_cd', longTest, () =>
  withSearchedTable(2, async ({ sql, search }) => {
    const prng = new Prng(1);
    const word = (): string => prng.pick(['cat', 'catfish', 'dog', 'fox', 'the']);
    const text = (): string => Array.from({ length: prng.between(1, 8) }, word).join(' ');
    const query = (depth: number): string =>
      depth === 0
        ? word() + prng.pick(['', '', '', ':A', ':*'])
        : `(${query(depth - 1)} ${prng.pick(['&', '|', '<->', '& !', '| !'])} ${query(prng.pick([0, depth - 1]))})`;
    const rows = Array.from({ length: 60 }, (_, i) => `(${i}, '${text()}', '${text()}')`);
    const vectors = ['words', "to_tsvector('english', body)"];
    for (const table of ['posts', 'plain'])
      await sql.rows(
        `INSERT INTO ${table} (id, title, body) SELECT -i, a, b
          FROM (VALUES ${rows.join()}, (61, '', ''), (60, '', repeat('cat ', 300) || 'dog')) r (i, a, b)`,
      );
    await sql.rows(`CREATE INDEX ON posts USING gin (${vectors[1]})`);
    const random = Array.from({ length: byEffort(3, 60, 600) }, () => query(prng.between(0, 2)));
    for (const given of ['cat | dog', 'cat & dog', 'cat:* & dog', ...random])
      for (const vector of vectors) {
        const weights = prng.pick(['', "'{0.5, 0.1, 0.1, 0.3}', ", "'{0, 0, 0, -1}', "]);
        const flags = prng.pick(random.includes(given) ? ['', ', 1', ', 2', ', 36'] : ['']);
        const rank = `${prng.pick(['ts_rank', 'ts_rank_cd'])}(${weights}${vector}, q${flags})`;
        const matches = `FROM posts, to_tsquery('english', «'${given}'») q WHERE ${vector} @@ q`;
        await search(`SELECT id, ${rank} ${matches} AND id < 9`);
        const { recordsFetched } = await search(
          `SELECT ${rank} ${matches} ORDER BY 1 DESC LIMIT 5`,
        );
        if (!random.includes(given)) expect.soft(recordsFetched, rank).toBeLessThanOrEqual(10);
      }
  }),
);
