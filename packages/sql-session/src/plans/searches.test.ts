import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { objectFrom, type Value } from '@themisdb/base';
import { queryParsers } from '@themisdb/sql';
import { isRecordKey, ProjectedRecord } from '@themisdb/storage';
import { withThresholds } from '@themisdb/testing';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { withCountingSql, withLiterals, withParameters } from '../testing/rows-read.ts';
import { withSearchedTable } from '../testing/searched-table.ts';
import { TestSql } from '../testing/sql.ts';

const shardCounts = byEffort([4], [1, 4], [1, 4]);
const words = (text: string): string => `websearch_to_tsquery('english', «'${text}'»)`;

const spellings = [
  `SELECT id FROM posts, ${words('w5')} q WHERE words @@ q`,
  `SELECT id FROM posts JOIN websearch_to_tsquery(«'w5'») q ON words @@ q`,
  `SELECT id FROM posts_view, ${words('w5')} q WHERE words @@ q`,
  `WITH s AS (SELECT ${words('w5')} q) SELECT id FROM posts, s WHERE words @@ q`,
  `SELECT id FROM posts WHERE EXISTS (SELECT 1 FROM ${words('w5')} q WHERE words @@ q)`,
  `SELECT id FROM posts, query_of(«'w5'») q WHERE words @@ q`,
  `SELECT id FROM posts, unnest(«'{w1,w2}'»::text[]) w WHERE words @@ to_tsquery('english', w)`,
  `SELECT id FROM posts, lower(«'C4C'») q WHERE title LIKE '%' || q || '%'`,
  `SELECT id FROM posts, ${words('the')} q WHERE words @@ q`,
];

const unions = [
  `SELECT id FROM posts WHERE words @@ ${words('w1')} OR title ILIKE «'%C4CA%'»`,
  `SELECT id FROM posts WHERE id IN («5», 6, 1000) OR (words @@ ${words('w5')} AND tag > 1)`,
  `SELECT id FROM posts WHERE meta @> «'{"a": 99}'» OR ST_DWithin(location, ST_MakePoint(«1», 0), 3000)`,
  `SELECT count(*) FROM posts WHERE words @@ ${words('w5')} OR words @@ NULL OR id = «7»`,
  `SELECT * FROM aql('FOR p IN posts FILTER p.id == 3 || GEO_DISTANCE(p.location, [3, 0]) < @m RETURN p.id', «'{"m": 3000}'»)`,
];

test.each(shardCounts)(
  'indexes serve a search however it is written, on %i shards',
  longTest,
  (shards) =>
    withSearchedTable(shards, async ({ sql, search, underPolicy }) => {
      await sql.rows(
        `CREATE FUNCTION query_of(t text) RETURNS tsquery LANGUAGE sql STABLE RETURN websearch_to_tsquery('english', t)`,
      );
      const check = async (queries: readonly string[]): Promise<void> => {
        for (const query of queries)
          expect.soft((await search(query)).rowsRead, query).toBeLessThan(50);
      };
      await check([...spellings, ...unions]);
      await sql.rows(
        'BEGIN',
        ...['posts', 'plain'].map(
          (table) => `UPDATE ${table} SET body = 'w1' WHERE words @@ 'w5' AND id < 100 OR id = 7`,
        ),
      );
      await check(unions);
      await sql.rows('COMMIT');
      await underPolicy();
      await check([spellings[0]!, ...unions]);
    }),
);

const matches = `FROM posts, ${words('w5 or w6')} q WHERE words @@ q`;
const nearest = "embedding <=> «'[90,200]'»";

const distance = withLiterals(nearest);
/** As in the documentation of pgvector. */
const hybrid = `WITH semantic AS (SELECT id, rank() OVER (ORDER BY ${distance}) FROM posts ORDER BY ${distance} LIMIT 10),
  keyword AS (SELECT id, rank() OVER (ORDER BY ts_rank_cd(words, q) DESC) ${matches} ORDER BY ts_rank_cd(words, q) DESC LIMIT 20)
  SELECT coalesce(semantic.id, keyword.id), coalesce(1.0 / (60 + semantic.rank), 0) + coalesce(1.0 / (60 + keyword.rank), 0)
  FROM semantic FULL JOIN keyword ON semantic.id = keyword.id ORDER BY 2 DESC, 1 LIMIT 5`;

const small = [
  `SELECT id ${matches} ORDER BY bm25(words, q) DESC, id LIMIT 10`,
  `SELECT id, ts_rank(words, q) ${matches} ORDER BY 2 DESC, id LIMIT 10`,
  `SELECT id, body ${matches} AND tag > 2 ORDER BY id % 11, id LIMIT 3`,
  `SELECT tag, count(*) ${matches} GROUP BY 1`,
  `SELECT count(*) ${matches}`,
  `SELECT id FROM posts ORDER BY ${nearest} LIMIT 10`,
  `SELECT id FROM posts WHERE tag = «4» ORDER BY ${nearest}, id LIMIT 5`,
  `SELECT id FROM posts WHERE ${nearest} < 0.0001 ORDER BY ${nearest} LIMIT 50`,
  "SELECT id FROM posts ORDER BY location <-> «'POINT(1 1)'», id LIMIT 10",
  "SELECT id FROM posts WHERE ST_DWithin(location, «'POINT(1 0)'», 20000) ORDER BY id",
  // Reciprocal rank fusion
  `SELECT id, sum(1.0 / (60 + rank)) FROM (
    SELECT id, row_number() OVER (ORDER BY d, id) AS rank FROM (SELECT id, ${nearest} AS d FROM posts ORDER BY 2 LIMIT 10) near UNION ALL
    (SELECT id, row_number() OVER (ORDER BY ts_rank(words, q) DESC, id) ${matches} ORDER BY ts_rank(words, q) DESC, id LIMIT 10)
  ) AS hits GROUP BY id ORDER BY 2 DESC, id LIMIT 5`,
  hybrid,
];

test.each(byEffort([1], [1, 4]))(
  'small searches run as programs, on %i shards',
  longTest,
  (shards) =>
    withSearchedTable(shards, async ({ sql, measure, open, underPolicy }) => {
      const { queries } = open;
      const check = async (): Promise<void> => {
        for (const query of small) {
          const [text, params] = withParameters(query);
          const expected = await withThresholds({ programRowsMax: 0 }, () => measure(text, params));
          expect.soft(expected.result, text).toMatch(/^SELECT [1-9]/);
          for (const readsPerForcedMiss of [Infinity, 1]) {
            const before = [...queries.operatorRuns];
            const { result } = await withThresholds({ readsPerForcedMiss }, () =>
              measure(text, params),
            );
            expect.soft(result, text).toBe(expected.result);
            expect.soft([...queries.operatorRuns], text).toEqual(before);
          }
        }
      };
      await check();
      await sql.rows(
        'BEGIN',
        "UPDATE posts SET body = 'w5 w5', embedding = '[90,200]' WHERE id = 18",
      );
      await check();
      await sql.rows('COMMIT');
      const writer = new TestSql(open);
      await writer.rows('BEGIN', "UPDATE posts SET body = 'w6', tag = 4 WHERE id IN (19, 20)");
      await check();
      await writer.rows('COMMIT');
      await underPolicy();
      await check();
      await sql.rows(
        'RESET ROLE',
        "ALTER POLICY some_tags ON posts USING (tag = (current_setting('request.jwt.claims')::jsonb ->> 'tag')::int)",
        `SET request.jwt.claims = '{"tag": 4}'`,
        'SET ROLE reader',
      );
      await check();
    }),
);

test('a full join runs each of its searches once', longTest, () =>
  withSearchedTable(1, async ({ search }) => {
    // The words have 16 matches.
    expect((await search(hybrid)).rowsRead).toBeLessThanOrEqual(16 + 12);
  }),
);

const notes = [
  'CREATE TABLE notes (id int PRIMARY KEY, tenant int, title text, words tsvector)',
  `INSERT INTO notes SELECT g, g % 4, 't' || g, to_tsvector('simple', 'all ' || repeat('w' || g % 5 || ' ', 1 + g % 3) || 'x' || g % 7)
    FROM generate_series(1, 3000) g`,
  'CREATE INDEX ON notes USING gin (words)',
];
const inNotes = "FROM notes, websearch_to_tsquery('simple', $1) q WHERE words @@ q";
const newest = `SELECT * ${inNotes} ORDER BY title DESC LIMIT 10`;
const onDisk = { segmentLimits: { memoryEntities: 512 } };

test('a warm search parses once, reads no index block, and makes few uuids', longTest, () =>
  withCountingSql(
    1,
    async ({ sql, env, open: { queries }, files: { engine } }) => {
      onTestFinished(() => void vi.restoreAllMocks());
      await sql.rows(...notes);
      const searches = Object.entries({
        [`SELECT id ${inNotes} ORDER BY bm25(words, q) DESC LIMIT 10`]: ['w1 x1', 'w1 or x1'],
        [`SELECT ts_rank(words, q) ${inNotes} ORDER BY 1 DESC LIMIT 10`]: [
          'w1 x1',
          'w1 or x1',
          'w1',
        ],
        [newest]: ['w1'],
      }).flatMap(([text, all]) => all.map((words) => [text, words] as const));
      for (let round = 0; round < 3; round++) {
        for (const [text, words] of searches) await sql.outcome(text, [words]);
        await env.timers.sleep(1000);
      }
      const parse = vi.spyOn(
        queryParsers as Record<string, () => undefined>,
        'websearch_to_tsquery',
      );
      const uuids = vi.spyOn(ProjectedRecord.prototype, 'uuid', 'get');
      const reads = vi.spyOn(engine, 'multiGet');
      const scans = vi.spyOn(engine, 'scan');
      for (const [text, words] of searches) {
        vi.clearAllMocks();
        const before = queries.programRuns;
        // The space makes it another text than the last.
        const { tag } = await sql.outcome(text, [text === newest ? `${words} ` : words]);
        const keys = reads.mock.calls.flatMap(([some]) => some);
        expect.soft(tag, text).toBe('SELECT 10');
        expect.soft(queries.programRuns - before, text).toBe(1);
        expect.soft(parse, text).toHaveBeenCalledTimes(1);
        expect.soft(scans, text).not.toHaveBeenCalled();
        expect
          .soft(
            keys.filter((key) => !isRecordKey(key)),
            text,
          )
          .toEqual([]);
        // The 600 matches of a word take more if each gets one.
        expect.soft(uuids.mock.calls.length, text).toBeLessThanOrEqual(100);
      }
    },
    { ...onDisk, hasRowSlots: true },
  ),
);

test.each(byEffort([1], [1, 4]))(
  'under a policy, the index sums the statistics of the visible rows, on %i shards',
  longTest,
  (shards) =>
    withCountingSql(
      shards,
      async ({ sql, env, open }) => {
        await sql.rows(
          ...notes,
          'CREATE ROLE reader',
          'GRANT SELECT ON notes TO reader',
          'ALTER TABLE notes ENABLE ROW LEVEL SECURITY',
          'CREATE POLICY own ON notes USING (true)',
        );
        const owner = new TestSql(open);
        const transaction = open.store.begin({ readOnly: true });
        const reader = transaction.reader(open.store.catalog().find('default', 'notes')!);
        const measures = vi.spyOn(Object.getPrototypeOf(reader) as typeof reader, 'measure');
        onTestFinished(() => measures.mockRestore());
        transaction.rollback();
        const best = `SELECT id, bm25(words, q) ${inNotes} ORDER BY 2 DESC, id LIMIT 5`;
        const check = async (condition: string, isByIndex: boolean): Promise<void> => {
          await owner.rows(
            'DROP TABLE IF EXISTS copy',
            `CREATE TABLE copy AS SELECT * FROM notes WHERE ${condition}`,
          );
          const expected = await owner.outcome(best.replace('notes', 'copy'), ['w1 x1']);
          expect(expected.tag).toBe('SELECT 5');
          for (let round = 0; round < 2; round++) {
            expect((await sql.outcome(best, ['w1 x1'])).rows, condition).toEqual(expected.rows);
            await env.timers.sleep(1000);
          }
          // Otherwise, the index is told the uuid of each visible row.
          measures.mockClear();
          await sql.outcome(best, ['w1 x1']);
          const listsRows = measures.mock.calls.some(([, , scope]) => scope?.among !== undefined);
          expect(listsRows, condition).toBe(!isByIndex);
        };
        const allow = (condition: string): Promise<unknown> =>
          owner.rows(`ALTER POLICY own ON notes USING (${condition})`);
        await allow("tenant = (current_setting('request.jwt.claims')::jsonb ->> 'tenant')::int");
        await sql.rows('SET ROLE reader');
        for (const tenant of [1, 2]) {
          await sql.rows(`SET request.jwt.claims = '{"tenant": ${tenant}}'`);
          await check(`tenant = ${tenant}`, true);
        }
        await owner.rows(
          'UPDATE notes SET tenant = 3 - tenant WHERE id < 100',
          'DELETE FROM notes WHERE id > 2900',
        );
        await check('tenant = 2', true);
        await allow("current_user = 'reader'");
        await check('true', true);
        // The index does not keep a long value.
        await owner.rows("UPDATE notes SET title = repeat('u', 600) WHERE id % 100 = 1");
        await allow("title < 'u'");
        await check("title < 'u'", false);
      },
      onDisk,
    ),
);

test('a word in every text is searched in steps', longTest, () =>
  withCountingSql(1, async ({ sql, open: { store } }) => {
    const rows = 3000;
    await sql.rows(...notes);
    for (const [query, expected] of Object.entries({
      [`SELECT count(*), sum(id) ${inNotes}`]: [String(rows), String((rows * (rows + 1)) / 2)],
      [`SELECT id ${inNotes} ORDER BY ts_rank(words, q) DESC, id LIMIT 1`]: ['1'],
      [`SELECT id ${inNotes} ORDER BY bm25(words, q) DESC, id DESC LIMIT 1`]: [String(rows)],
    }))
      expect((await sql.outcome(query, ['all'])).rows, query).toEqual([expected]);

    const table = store.catalog().find('default', 'notes')!;
    const index = table.indexes.find(({ type }) => type === 'text')!;
    const condition = objectFrom({ path: ['words'], pattern: objectFrom({ TSQUERY: "'all'" }) });
    const rank = objectFrom({ path: ['words'], call: [true, null, "'all'", 0] });
    const transaction = store.begin({ readOnly: true });
    const search = (query: Value, wanted?: number): AsyncIterable<readonly unknown[]> =>
      transaction.reader(table).search(index, { query, wanted });
    for await (const hits of search(objectFrom({ condition })))
      expect(hits.length).toBeLessThanOrEqual(1000);
    // A rank by covers visits every match before it has its first hit.
    let pauses = 0;
    for await (const hits of search(objectFrom({ condition, rank }), 1)) {
      if (hits.length > 0) break;
      pauses++;
    }
    expect(pauses).toBeGreaterThanOrEqual(rows / 1000);
    transaction.rollback();
  }),
);

function codeBlocksIn(page: string, language: string): string[] {
  const text = readFileSync(join(import.meta.dirname, '../../../../docs', page), 'utf8');
  return [...text.matchAll(/```(\w+)\n(.*?)```/gs)]
    .filter((block) => block[1] === language)
    .map((block) => block[2]!);
}

/** The SELECT statements in the code blocks of a page that search. */
function searchesIn(page: string): string[] {
  return codeBlocksIn(page, 'sql')
    .flatMap((block) => block.split(';'))
    .filter((each) => /^\s*(SELECT|WITH)/.test(each) && /@@|<=>|<->|ST_DWithin/.test(each));
}

test('the searches in the documentation use their indexes with parameters', longTest, () =>
  withSearchedTable(1, async ({ sql }) => {
    await sql.rows(
      'CREATE VIEW shops AS SELECT title AS name, location FROM posts',
      'CREATE TABLE pages (title text) USING document',
      'CREATE TABLE links () USING edge',
      "CREATE VIEW passages AS SELECT id, 'a' AS page, title AS heading, body, embedding FROM posts",
    );
    const pages: Record<string, string[]> = {
      'reference/sql-types.md': ['w5'],
      'reference/sql-models.md': ['1', '0'],
      'tutorial/answers.md': ['[1,1]', 'w5'],
    };
    for (const [page, params] of Object.entries(pages)) {
      const searches = searchesIn(page);
      expect(searches, page).not.toEqual([]);
      for (const query of searches) {
        const text = `EXPLAIN ${query.replace('7.1, 50.7', '$1, $2')}`;
        const { rows, message } = await sql.outcome(text, params);
        expect.soft(message ?? rows!.join('\n'), text).toMatch(/Search: /);
        expect.soft(rows?.join('\n'), text).not.toMatch(/Seq Scan on posts/);
      }
    }
  }),
);

test.each(shardCounts)(
  'searches in AQL use their indexes with parameters, on %i shards',
  longTest,
  (shards) =>
    withCountingSql(shards, async ({ sql, measure, open: { store } }) => {
      const papers = await store.createCollection('default', {
        name: 'papers',
        model: 'vector',
        vector: { field: 'embedding', dimension: 2 },
      });
      await store.createIndex(papers, { type: 'text', fields: ['text', 'title'] });
      await store.createIndex(papers, {
        type: 'geo',
        fields: ['location'],
        params: { geoJson: true },
      });
      await sql.rows(
        'CREATE TABLE people () USING document',
        'CREATE TABLE knows () USING edge',
        'CREATE TABLE downloads () USING timeseries',
        `INSERT INTO papers (_key, text, year, embedding, location)
        SELECT coalesce(('{coffee,rain,king,man,woman,winter,football}'::text[])[g], 'k' || g), 'solar w' || g % 9, 1700 + g,
          ARRAY[g, 200], ARRAY[g % 90, 50] FROM generate_series(1, 400) g`,
      );
      const run = async (query: string): ReturnType<typeof measure> => {
        const params = { words: 'solar', q: [1, 200], here: [8, 50], since: 0 };
        const text = `SELECT * FROM aql($$${query}$$, $1)`;
        const measured = await measure(text, [JSON.stringify(params)]);
        expect.soft(measured.result, query).toMatch(/^SELECT/);
        expect.soft(measured.rowsScanned, query).toBe(0);
        return measured;
      };
      for (const page of [
        'reference/aql.md',
        'tutorial/searching-texts.md',
        'tutorial/nearest-vectors.md',
        'tutorial/graphs-and-places.md',
      ]) {
        const searches = codeBlocksIn(page, 'aql').filter((block) =>
          /FULLTEXT\(|SEARCH |APPROX_NEAR|GEO_DISTANCE/.test(block),
        );
        expect(searches, page).not.toEqual([]);
        for (const query of searches)
          await run(
            query
              .replace('.explain', '')
              .replace(/(?<!@)\b(articles|novels|words|towns)\b/g, 'papers')
              .replace(/(FULLTEXT\(n\.text, )[^)]+/g, '$1@words')
              .replaceAll('[8.8, 53.08]', '@here')
              .replace('0..49', '0..1'),
          );
      }
      const matches = 'FOR d IN papers FILTER FULLTEXT(d.text, @words)';
      for (const [query, recordsMax] of Object.entries({
        [`${matches} COLLECT c = d.year % 3 AGGREGATE s = SUM(d.year) RETURN [c, s]`]: 0,
        'FOR d IN papers LET s = FULLTEXT(d.text, "w1") FILTER s > @since SORT s DESC LIMIT 99 RETURN s': 45,
        [`${matches} SORT d.year DESC LIMIT 10 RETURN d`]: 10,
        [`${matches} FILTER d.year % 20 == 0 SORT FULLTEXT(d.text, @words) DESC LIMIT 10 RETURN d`]: 20,
      })) {
        await run(query);
        expect.soft((await run(query)).recordsFetched, query).toBeLessThanOrEqual(recordsMax);
      }
    }),
);
