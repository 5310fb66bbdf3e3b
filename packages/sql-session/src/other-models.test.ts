// The forms by which SQL reaches the other data models, and the indexes that serve them.

import { expect, test } from 'vitest';
import { withDatabase } from '@themisdb/database/testing';
import { TestSql } from './testing/sql.ts';

const posts = [
  'CREATE TABLE posts (id int PRIMARY KEY, title text, body text)',
  `INSERT INTO posts VALUES (1, 'Cats', 'A fat cat sat on the mat'), (2, NULL, 'Fat rats, fat rats and cats'),
    (3, 'Rats', 'The dogs were running'), (4, 'Empty', NULL)`,
  "INSERT INTO posts SELECT n, 'other', 'filler ' || n FROM generate_series(10, 60) n",
];
const body = "to_tsvector('english', body)";
const both = "to_tsvector('english', coalesce(title, '') || ' ' || coalesce(body, ''))";

test('text search gives the same rows with and without its index', () =>
  withDatabase({ shards: 3 }, async ({ open }) => {
    const sql = new TestSql(open);
    await sql.rows(...posts);
    for (const step of ['SELECT 1', `CREATE INDEX words ON posts USING gin (${both})`]) {
      await sql.rows(step);
      for (const [condition, ids] of [
        [`${body} @@ plainto_tsquery('english', 'the fat cats')`, '1,2'],
        [`${body} @@ phraseto_tsquery('fat cat')`, '1'],
        [`${body} @@ websearch_to_tsquery('english'::regconfig, '"fat rat" or dog')`, '2,3'],
        [`${body} @@ websearch_to_tsquery('cat -rat')`, '1'],
        [`${body} @@ to_tsquery('(mat | run) & !(dog | rat)')`, '1'],
        [`${body} @@ to_tsquery('ru:* | fat <-> rat')`, '2,3'],
        [`id < 10 AND NOT ${body} @@ 'cat'`, '3'],
        [`${both} @@ to_tsquery('rat & dog | empty')`, '3,4'],
        [`to_tsvector(title || ' ' || body) @@ to_tsquery('fat')`, '1'],
        [`to_tsvector('simple', body) @@ to_tsquery('simple', 'cats')`, '2'],
      ])
        expect(
          (await sql.rows(`SELECT id FROM posts WHERE ${condition} ORDER BY id`)).join(),
          condition,
        ).toBe(ids);
      const ranked = `SELECT id FROM posts, to_tsquery('fat') q WHERE ${body} @@ q ORDER BY bm25(${body}, q) DESC LIMIT 5`;
      expect(await sql.rows(ranked)).toEqual(['2', '1']);
    }
    const [definition] = await sql.rows("SELECT pg_get_indexdef('words'::regclass)");
    await sql.rows('DROP INDEX words', definition!);
    expect(await sql.rows(`SELECT id FROM posts WHERE id < 9 AND ${body} @@ 'dog | !cat'`)).toEqual(
      ['3'],
    );
    expect(
      (await sql.outcome(`SELECT id FROM posts WHERE ${body} @@ to_tsquery('cat rat')`)).sqlstate,
    ).toBe('42601');
  }));

test('each form uses its index', () =>
  withDatabase({}, async ({ open, database }) => {
    const sql = new TestSql(open);
    const people = await database.createCollection({ name: 'people' });
    const knows = await database.createCollection({ name: 'knows', type: 'edge' });
    await database.createCollection({ name: 'cpu', model: 'timeseries' });
    await people.insertMany(
      Array.from({ length: 40 }, (_, n) => ({
        _key: `p${n}`,
        city: `c${n}`,
        tags: [`t${n}`, 'all'],
        at: [7, n],
      })),
    );
    await knows.insertMany(
      [
        [0, 1, 1],
        [1, 2, 1],
        [0, 2, 5],
      ].map(([from, to, km]) => ({ _from: `people/p${from}`, _to: `people/p${to}`, km: km! })),
    );
    await people.createIndex({ type: 'geo', fields: ['at'], name: 'by_place' });
    await database.createGraph({
      name: 'social',
      edgeDefinitions: [{ collection: 'knows', from: ['people'], to: ['people'] }],
    });
    await sql.rows(
      ...posts,
      `CREATE INDEX words ON posts USING gin (${body})`,
      "CREATE INDEX by_city ON people ((doc->>'city'))",
      "CREATE INDEX by_tag ON people USING gin ((doc->'tags'))",
      'CREATE TABLE items (id int PRIMARY KEY, year int, embedding vector(2))',
      'INSERT INTO items SELECT n, 2000 + n, ARRAY[n, 1]::vector FROM generate_series(0, 39) n',
      'CREATE INDEX ON items USING hnsw (embedding vector_cosine_ops)',
      `INSERT INTO cpu VALUES ('2026-01-01 00:01Z', 1, '{"host": "a"}'), ('2026-01-01 00:02Z', 3, '{"host": "a"}'), ('2026-01-01 00:02Z', 9, '{"host": "b"}')`,
    );
    const search = "websearch_to_tsquery('english', $1)";
    for (const [text, params, access, rows] of [
      ["SELECT _key FROM people WHERE doc->>'city' = $1", ['c1'], 'using by_city', 'p1'],
      [
        `SELECT _key FROM people WHERE doc @> '{"city": "c2", "tags": ["all"]}'`,
        [],
        'using by_city',
        'p2',
      ],
      [`SELECT _key FROM people WHERE doc @> '{"tags": ["t3"]}'`, [], 'using by_tag', 'p3'],
      [
        'SELECT id FROM items WHERE year > 2020 ORDER BY embedding <=> $1 LIMIT 1',
        ['[0,1]'],
        'nearest to',
        '21',
      ],
      [`SELECT id FROM posts WHERE ${body} @@ ${search}`, ['dog'], 'using words', '3'],
      [
        `SELECT id FROM posts WHERE ${body} @@ ${search} ORDER BY bm25(${body}, ${search}) DESC LIMIT 1`,
        ['fat'],
        'best first',
        '2',
      ],
      [
        "SELECT time_bucket('5 min', time), avg(value) FROM cpu WHERE tags->>'host' = 'a' AND time > $1 GROUP BY 1",
        ['2025-01-01'],
        'Series Cond',
        '2026-01-01 00:00:00+00,2',
      ],
      [
        "SELECT depth, vertex->>'city' FROM traverse('social', $1, 2, 3, 'outbound')",
        ['people/p0'],
        'edge_from',
        '2,c2',
      ],
      [
        "SELECT depth, vertex->>'city' FROM shortest_path('knows', 'people/p0', $1, 'outbound', 'km')",
        ['people/p2'],
        'edge_from',
        '0,c0,1,c1,2,c2',
      ],
      [
        "SELECT vertex FROM pagerank('social') ORDER BY rank DESC LIMIT 1",
        [],
        'PAGERANK',
        'people/p2',
      ],
      [
        `SELECT * FROM aql('FOR p IN people FILTER GEO_DISTANCE(p.at, @x) < 500 RETURN p._key', '{"x": [7, 5]}')`,
        [],
        'by_place',
        '"p5"',
      ],
      [
        'SELECT * FROM (SELECT id FROM items UNION ALL SELECT id FROM posts GROUP BY id) s WHERE id = 5',
        [],
        /Key Lookup[^]*Key Lookup/,
        '5',
      ],
    ] as const) {
      const { rows: found, message } = await sql.outcome(text, params);
      expect.soft(message ?? found!.join(), text).toBe(rows);
      expect
        .soft((await sql.outcome(`EXPLAIN ${text}`, params)).rows?.join('\n'), text)
        .toMatch(access);
    }
  }));
