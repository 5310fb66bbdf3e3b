// The statements that ORMs send for the pages of an application. Each test counts what they read or call.
import { longTest } from '@themisdb/testing/effort';
import { describe, expect, test, vi } from 'vitest';
import { CommittedRecord } from '@themisdb/storage/format';
import { StoredEntry } from '@themisdb/storage/indexes';
import { withThresholds } from '@themisdb/testing';
import { countRecordReads, withCountingSql, type CountingSql } from '../testing/rows-read.ts';
import { TestSql } from '../testing/sql.ts';

/** A call of `is_member` reads one row of `members`. Person 7 is in team 7, and has written 3 notes. */
const schema = [
  'CREATE TABLE teams (id int PRIMARY KEY, name text)',
  'CREATE TABLE members (person int PRIMARY KEY, team int)',
  'CREATE TABLE notes (id int PRIMARY KEY, team int, author int, created int, rank int)',
  'CREATE TABLE replies (id int PRIMARY KEY, note int, author int)',
  "INSERT INTO teams SELECT i, 't' || i FROM generate_series(0, 9) i",
  'INSERT INTO members VALUES (7, 7), (8, 8)',
  'INSERT INTO notes SELECT i, i % 10, i % 200, i, i FROM generate_series(1, 600) i',
  'INSERT INTO replies SELECT i, i, i % 100 FROM generate_series(1, 600) i',
  'CREATE INDEX ON notes (created)',
  'CREATE INDEX ON notes (author)',
  'CREATE INDEX ON replies (note)',
  'CREATE INDEX ON replies (author)',
  `CREATE FUNCTION is_member(t int) RETURNS bool STABLE SECURITY DEFINER LANGUAGE sql
   AS $$SELECT team = t FROM members WHERE person = current_setting('app.me')::int$$`,
  'CREATE ROLE app',
  'GRANT SELECT ON notes, replies, members TO app',
  'ALTER TABLE notes ENABLE ROW LEVEL SECURITY',
  "SET app.me = '7'",
];

function withNotes(body: (scene: CountingSql) => Promise<void>, shards = 1): Promise<void> {
  return withCountingSql(shards, async (scene) => {
    await scene.sql.rows(...schema);
    await body(scene);
  });
}

test('a lateral join that only adds columns runs for the rows that LIMIT keeps', () =>
  withNotes(async ({ measure, sql }) => {
    const page = (lateral: string): string =>
      `SELECT n.id, t.data FROM notes n LEFT JOIN LATERAL (${lateral}) t ON true ORDER BY n.rank DESC LIMIT $2`;
    for (const lateral of [
      'SELECT json_build_array(name) AS data FROM (SELECT * FROM teams WHERE id = n.team LIMIT $1) t',
      'SELECT json_agg(id) AS data FROM (SELECT * FROM replies WHERE note = n.id LIMIT $1) r',
      'SELECT id AS data FROM replies WHERE note = n.id ORDER BY author LIMIT $1',
    ])
      expect((await measure(page(lateral), ['1', '5'])).rowsRead, lateral).toBeLessThanOrEqual(610);

    // The plan for a limit of one must not serve others.
    const several = page('SELECT id AS data FROM teams WHERE id >= n.team ORDER BY id LIMIT $1');
    const lookup = page('SELECT name AS data FROM teams WHERE id = n.team LIMIT $1');
    const rows = async (text: string, limit: string): Promise<string> =>
      (await sql.outcome(text, [limit, '2'])).rows!.join(' ');
    expect(await rows(several, '1')).toBe('600,0 599,9');
    expect(await rows(several, '2')).toMatch(/^600,\d 600,\d$/);
    expect(await rows(lookup, '1')).toBe('600,t0 599,t9');
    expect(await rows(lookup, '0')).toBe('600, 599,');
  }));

test('a lateral lookup by key is an ordinary join', () =>
  withNotes(async ({ measure }) => {
    const { rowsRead } = await measure(
      'SELECT n.id, t.name FROM notes n LEFT JOIN LATERAL (SELECT * FROM teams WHERE id = n.team LIMIT 1) t ON true',
    );
    expect(rowsRead).toBeLessThanOrEqual(610);
  }));

test('EXISTS under OR is evaluated once', () =>
  withNotes(async ({ sql }) => {
    const text = `SELECT count(*) FROM notes n WHERE author = 8 OR EXISTS (SELECT FROM replies WHERE note = n.id AND author = 7)`;
    expect(await sql.rows(text)).toEqual(['9']);
    const plan = await sql.rows(`EXPLAIN ANALYZE ${text}`);
    expect(plan.find((line) => line.includes('on replies'))).toContain('rows=6 loops=1)');
  }));

test.each([1, 3])('EXISTS under OR can use a union of indexes, on %i shards', (shards) =>
  withNotes(async ({ measure, sql }) => {
    await sql.rows('INSERT INTO replies VALUES (601, NULL, 7), (602, 7, 7), (603, 9999, 7)');
    const involving = (test: string): string =>
      `SELECT id FROM notes n WHERE author = 8 OR ${test} ORDER BY rank DESC LIMIT 20`;
    const exists = 'EXISTS (SELECT FROM replies WHERE note = n.id AND author = 7';
    expect((await sql.rows(involving(`${exists})`))).join()).toBe(
      '507,408,407,307,208,207,107,8,7',
    );
    expect((await measure(involving(`${exists})`))).rowsRead).toBeLessThan(30);
    expect((await sql.rows(involving(`${exists} AND n.rank > 300)`))).join()).toBe(
      '507,408,407,307,208,8',
    );
    expect(await sql.rows(involving(`NOT ${exists})`))).toHaveLength(20);
  }, shards),
);

test('an equality with both tables on one side is no key of EXISTS', () =>
  withNotes(async ({ sql }) => {
    const exists = 'EXISTS (SELECT FROM replies r WHERE r.id + n.id = 5)';
    for (const condition of [exists, `author = -1 OR ${exists}`])
      expect(await sql.rows(`SELECT count(*) FROM notes n WHERE ${condition}`)).toEqual(['4']);
  }));

test('a LIMIT does not hide that few rows pass an EXISTS under OR', () =>
  withNotes(async ({ measure }) => {
    const { rowsRead } = await measure(`SELECT id FROM notes n
      WHERE author = 8 OR EXISTS (SELECT FROM replies WHERE note = n.id AND author = 7)
      ORDER BY created DESC LIMIT 5`);
    expect(rowsRead).toBeLessThan(30);
  }));

test('a subquery for each row changes to a set, whatever a LIMIT has promised', longTest, () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(
      'CREATE TABLE notes (id int PRIMARY KEY, author int)',
      'CREATE TABLE replies (id int PRIMARY KEY, note int, author int)',
      'INSERT INTO notes SELECT i, i % 1000 FROM generate_series(1, 3000) i',
      'INSERT INTO replies SELECT i, (i + 1) / 2, i % 1000 FROM generate_series(1, 6000) i',
      'CREATE INDEX ON replies (note)',
    );
    const replies = 'SELECT FROM replies WHERE note = n.id AND author';
    // If the statistics show that few rows pass, the plan does not count on an early end.
    const rare = `SELECT id FROM notes n WHERE author = 7 OR EXISTS (${replies} = 7) ORDER BY id LIMIT 20`;
    expect((await measure(rare)).recordsFetched).toBeLessThan(100);
    for (const [condition, ids] of [
      [
        `EXISTS (${replies} BETWEEN 7 AND 7 + 0 * n.id)`,
        [4, 7, 504, 1004, 1007, 1504, 2004, 2007, 2504],
      ],
      [`NOT EXISTS (${replies} NOT IN (1, 2))`, [1, 7, 501, 1001, 1007, 1501, 2001, 2007, 2501]],
      [
        `EXISTS (${replies} > n.author + 498)`,
        [7, 499, 500, 1000, 1007, 1499, 1500, 2000, 2007, 2499, 2500, 3000],
      ],
      [
        '(SELECT author FROM replies WHERE id = 2 * n.id) = n.author',
        [7, 1000, 1007, 2000, 2007, 3000],
      ],
    ] as const) {
      const page = (rows: number): string =>
        `SELECT id FROM notes n WHERE author = 7 OR ${condition} ORDER BY id LIMIT ${rows}`;
      await withThresholds({ programRowsMax: 0, lookedUpRowsMin: 100 }, async () => {
        expect.soft(await sql.rows(page(20)), condition).toEqual(ids.map(String));
        // The notes take 3,000.
        expect.soft((await measure(page(20))).recordsFetched, condition).toBeLessThan(3300);
        if (condition.includes('EXISTS'))
          expect.soft((await measure(page(1))).rowsScanned, condition).toBe(0);
      });
    }
  }),
);

test.each([1, 3])(
  'a correlated subquery does not fail for rows that it would never read, on %i shards',
  (shards) =>
    withCountingSql(shards, async ({ sql }) => {
      await sql.rows(
        'CREATE TABLE notes (id int PRIMARY KEY)',
        'CREATE TABLE facts (id int PRIMARY KEY, note int, value text)',
        'INSERT INTO notes SELECT generate_series(1, 300)',
        "INSERT INTO facts SELECT i, i, CASE WHEN i <= 300 THEN i::text ELSE 'x' END FROM generate_series(1, 310) i",
        'CREATE INDEX ON facts (note)',
      );
      const matches = (column: string): string =>
        `FROM facts WHERE ${column} = n.id AND value::int > 297`;
      for (const text of [
        `SELECT sum((SELECT note ${matches('id')})) FROM notes n`,
        `SELECT sum((SELECT id ${matches('note')})) FROM notes n`,
        `SELECT sum((SELECT max(id) ${matches('note')} AND id > 3)) FROM notes n`,
        `SELECT sum(f.id) FROM notes n, LATERAL (SELECT id ${matches('note')} ORDER BY value LIMIT 1) f`,
      ]) {
        await withThresholds({ programRowsMax: 0, lookedUpRowsMin: 10 }, async () => {
          expect.soft((await sql.rows(`EXPLAIN ${text}`)).join(), text).toContain('Hash Cond');
          expect.soft(await sql.rows(text), text).toEqual(['897']);
        });
      }
    }),
);

test('EXISTS under OR has the same result if its keys do not fit into memory', async () => {
  const text = `SELECT count(*), sum(id) FROM notes n
    WHERE author = 8 OR EXISTS (SELECT FROM replies WHERE author < 50 AND id = n.rank)`;
  await withCountingSql(
    1,
    async ({ sql }) => {
      await sql.rows(...schema);
      expect(await sql.rows(text)).toEqual(['300|82950']);
      expect((await sql.rows(`EXPLAIN ANALYZE ${text}`)).join('\n')).toMatch(/Hash Left Join/);
    },
    { thresholds: { spillThresholdBytes: 1000 } },
  );
});

test('a page of a join decodes the other columns only for the rows that it keeps', () =>
  withNotes(async ({ sql }) => {
    await sql.rows('ALTER TABLE notes ADD a int, ADD b int', 'CREATE INDEX ON notes (team)');
    const text = `SELECT n.* FROM members m JOIN notes n ON n.team = m.team
      WHERE m.person = 7 ORDER BY n.rank DESC LIMIT 2`;
    await sql.rows(text);
    const decoded = vi.spyOn(CommittedRecord.prototype, 'document');
    expect(await sql.rows(text)).toEqual(['597|7|197|597|597||', '587|7|187|587|587||']);
    expect(decoded).toHaveBeenCalledTimes(2);
    decoded.mockRestore();
  }));

test.each([1, 3])('the rows before an OFFSET are not fetched, on %i shards', (shards) =>
  withNotes(async ({ measure, sql }) => {
    const text = 'SELECT * FROM notes WHERE created % 2 = 0 ORDER BY created LIMIT 2 OFFSET 30';
    expect(await sql.rows(text)).toEqual(['62|2|62|62|62', '64|4|64|64|64']);
    expect((await measure(text)).recordsFetched).toBe(2);
    expect(await sql.rows('SELECT * FROM notes ORDER BY created LIMIT 2 OFFSET 1e12')).toEqual([]);
  }, shards),
);

test.each([0, 4096])(
  'skipped entries keep their uuids encoded, with programs of %i rows',
  (programRowsMax) =>
    withNotes(async ({ sql }) => {
      const decoded = vi.spyOn(StoredEntry.prototype, 'uuid', 'get');
      const page = await withThresholds({ programRowsMax }, () =>
        sql.rows('SELECT * FROM notes ORDER BY created LIMIT 2 OFFSET 500'),
      );
      const { length } = decoded.mock.calls;
      decoded.mockRestore();
      expect(page).toEqual(['501|1|101|501|501', '502|2|102|502|502']);
      expect(length).toBeLessThan(10);
    }),
);

test('a wide scan whose filter keeps many rows learns not to fetch them', () =>
  withNotes(async (scene) => {
    const { sql } = scene;
    const added = Array.from({ length: 12 }, (_, i) => `ADD c${i} int DEFAULT ${i}`);
    await sql.rows(`ALTER TABLE notes ${added.join()}`);
    const text = 'SELECT * FROM notes WHERE team > 0 ORDER BY rank DESC LIMIT 2';
    const first = await sql.rows(text);
    await sql.rows(text);
    const decoded = vi.spyOn(CommittedRecord.prototype, 'readPaths');
    expect(await sql.rows(text)).toEqual(first);
    expect(decoded).not.toHaveBeenCalled();
    decoded.mockRestore();
  }));

test('a stable function is called once for identical arguments', () =>
  withNotes(async ({ measure, sql }) => {
    const text = 'SELECT count(*) FROM notes WHERE is_member(team)';
    expect(await sql.rows(text)).toEqual(['60']);
    expect((await measure(text)).rowsRead).toBe(600 + 10);
    await withThresholds({ rememberedResultsMax: 3 }, async () =>
      expect(await sql.rows(text)).toEqual(['60']),
    );
    await sql.rows('ALTER FUNCTION is_member VOLATILE');
    expect((await measure(text)).rowsRead).toBe(600 + 600);
  }));

test('the calls of a stable function share their results, also in a select list', () =>
  withNotes(async ({ measure }) => {
    const twice = 'SELECT is_member(team), is_member(id % 10) FROM notes';
    expect((await measure(twice)).rowsRead).toBe(600 + 10);
    expect((await measure(`${twice} WHERE author = 7`)).rowsRead).toBe(3 + 1);
  }));

test.each(['STABLE', 'IMMUTABLE'])(
  'a function that is wrongly declared %s gives no caller the rows of another',
  (volatility) =>
    withNotes(async ({ sql, open }) => {
      await sql.rows(
        'CREATE ROLE other',
        'GRANT app TO other',
        `CREATE FUNCTION team_of(int) RETURNS int ${volatility} LANGUAGE plpgsql AS $$BEGIN
           RETURN (SELECT team FROM members WHERE person = CASE current_user WHEN 'app' THEN 7 ELSE 8 END);
         END$$`,
        'CREATE POLICY own ON notes USING (team = team_of(0))',
        `CREATE FUNCTION teams_of_other() RETURNS text ${volatility} SECURITY DEFINER LANGUAGE sql
         AS $$SELECT string_agg(DISTINCT team || '/' || team_of(0), ',') FROM notes$$`,
        'ALTER FUNCTION teams_of_other OWNER TO other',
      );
      const second = new TestSql(open);
      const text = 'SELECT DISTINCT team, team_of(0), teams_of_other(), team_of(0) FROM notes';
      expect(await sql.rows('BEGIN READ ONLY', 'SET ROLE app', text)).toEqual(['7|7|8/8|7']);
      expect(await second.rows('SET ROLE other', text)).toEqual(['8|8|8/8|8']);
      expect(await sql.rows('SET ROLE other', text)).toEqual(['8|8|8/8|8']);
    }),
);

test('the estimated cost of a scan grows with the work of its policy', () =>
  withNotes(async ({ sql }) => {
    const costs: number[][] = [];
    await sql.rows('CREATE POLICY own ON notes USING (true)');
    for (const policy of ['author = 7', 'team IN (SELECT team FROM members)', 'is_member(team)']) {
      await sql.rows('RESET ROLE', `ALTER POLICY own ON notes USING (${policy})`, 'SET ROLE app');
      const row: number[] = [];
      for (const text of ['count(*) FROM notes', '* FROM notes WHERE author = 7'])
        row.push(Number(/cost=([\d.]+)/.exec((await sql.rows(`EXPLAIN SELECT ${text}`))[0]!)![1]));
      costs.push(row);
    }
    for (const at of [0, 1]) {
      expect(costs[1]![at]).toBeGreaterThan(costs[0]![at]!);
      expect(costs[2]![at]).toBeGreaterThan(costs[1]![at]!);
    }
  }));

test('a table with a policy is scanned once rather than for each row of another', () =>
  withNotes(async ({ sql }) => {
    await sql.rows(
      'INSERT INTO members SELECT i, 0 FROM generate_series(100, 197) i',
      'CREATE INDEX ON notes (author, created)',
      'CREATE POLICY own ON notes USING (team = 7)',
      'SET ROLE app',
    );
    const plan = await sql.rows(`EXPLAIN ANALYZE SELECT person, n FROM members
      LEFT JOIN (SELECT author, count(*) n FROM notes GROUP BY author) counts ON author = person`);
    expect(plan.find((line) => line.includes('on notes'))).toContain('loops=1)');
  }));

test('a policy calls its function once for identical arguments, in each statement', () =>
  withNotes(async ({ measure, sql }) => {
    await sql.rows('CREATE POLICY own ON notes USING (is_member(team))', 'SET ROLE app');
    const newest = 'SELECT id FROM notes ORDER BY created DESC LIMIT 30';
    expect((await measure('SELECT count(*) FROM notes')).rowsRead).toBe(10);
    expect((await measure(newest)).rowsRead).toBe(30 + 10);
    await sql.rows('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
    expect((await sql.rows(newest))[0]).toBe('597');
    expect((await sql.rows("SET app.me = '8'", newest))[0]).toBe('598');
  }));

test('an index scan that meets mostly hidden rows asks the policy for the visible ones', () =>
  withNotes(async (scene) => {
    const { sql } = scene;
    await sql.rows(
      "CREATE POLICY own ON notes USING (author = current_setting('app.me')::int)",
      'SET ROLE app',
    );
    const text = 'SELECT id FROM notes ORDER BY created DESC LIMIT 10';
    await sql.rows(text);
    const reads = countRecordReads(scene);
    expect(await sql.rows(text)).toEqual(['407', '207', '7']);
    expect(reads.count).toBeLessThan(100);
  }));

test('a reader who sees many rows gets a page without a list of them all', () =>
  withNotes(async (scene) => {
    const { sql } = scene;
    await sql.rows(
      "CREATE POLICY own ON notes USING (author = current_setting('app.me')::int)",
      'UPDATE notes SET author = 7 WHERE id % 4 = 0',
      'SET ROLE app',
    );
    const text = 'SELECT id FROM notes ORDER BY created DESC LIMIT 30';
    await sql.rows(text);
    const reads = countRecordReads(scene);
    expect(await sql.rows(text)).toHaveLength(30);
    expect(reads.count).toBeLessThan(150);
  }));

test.each([
  "author = current_setting('app.me')::int",
  "team IN (SELECT team FROM members WHERE person = current_setting('app.me')::int)",
  "EXISTS (SELECT FROM members m WHERE m.team = notes.team AND person = current_setting('app.me')::int)",
])('the policy %s takes one query for a whole statement', (policy) =>
  withNotes(async ({ sql, open }) => {
    await sql.rows(`CREATE POLICY own ON notes USING (${policy})`, 'SET ROLE app');
    const start = vi.spyOn(open.queries, 'start');
    const text = `SELECT n.id, (SELECT count(*) FROM notes WHERE created BETWEEN n.id - 2 AND n.id + 2)
      FROM replies r JOIN notes n ON n.id = r.note WHERE r.author = 7 ORDER BY 1 LIMIT 2`;
    expect((await sql.rows(text))[0]).toBe('7|1');
    expect(start.mock.calls.filter(([{ sql }]) => sql?.isPolicy)).toHaveLength(1);
  }),
);

test('a policy takes one query also for a reader with many memberships', () =>
  withNotes(async ({ sql, open }) => {
    await sql.rows(
      'INSERT INTO members SELECT i, i FROM generate_series(100, 140) i',
      'CREATE POLICY own ON notes USING (team IN (SELECT team FROM members))',
      'SET ROLE app',
    );
    const start = vi.spyOn(open.queries, 'start');
    expect(await sql.rows('SELECT id FROM notes ORDER BY created LIMIT 3')).toEqual([
      '7',
      '8',
      '17',
    ]);
    expect(start.mock.calls.filter(([{ sql }]) => sql?.isPolicy)).toHaveLength(1);
  }));

test('a policy that fails for a row reports that only if the row is read', () =>
  withNotes(async ({ sql }) => {
    await sql.rows('CREATE POLICY own ON notes USING (10 / team > 1)', 'SET ROLE app');
    expect(await sql.rows('SELECT id FROM notes WHERE created IN (1, 9)')).toEqual(['1']);
    const { message } = await sql.outcome('SELECT id FROM notes WHERE created IN (1, 10)');
    expect(message).toBe('division by zero');
  }));

test('the error of a policy does not reveal whether a range has hidden rows', () =>
  withNotes(async ({ sql }) => {
    await sql.rows(
      'CREATE POLICY own ON notes USING (false)',
      'SET ROLE app',
      'SET row_security = off',
    );
    for (const condition of ['created = 1', 'created = -1', 'created < -1']) {
      const { message } = await sql.outcome(`SELECT id FROM notes WHERE ${condition}`);
      expect(message).toMatch(/row-level security/);
    }
  }));

test.each(['random() < 0.8', 'coin()'])('a page under the volatile policy %s is full', (policy) =>
  withNotes(async ({ sql }) => {
    await sql.rows(
      `CREATE FUNCTION coin() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN random() < 0.8; END'`,
      `CREATE POLICY own ON notes USING (${policy})`,
      'SET ROLE app',
    );
    const text = 'SELECT * FROM notes ORDER BY created LIMIT 40 OFFSET 20';
    await sql.rows('BEGIN', `DECLARE page CURSOR FOR ${text}`);
    expect(await sql.rows('FETCH ALL page')).toHaveLength(40);
    expect(await sql.rows(text)).toHaveLength(40);
  }),
);

test.each([1, 3])('an index that decides the policy spares the rows, on %i shards', (shards) =>
  withNotes(async (scene) => {
    const { sql } = scene;
    await sql.rows(
      'CREATE INDEX ON notes (rank, team)',
      'CREATE POLICY own ON notes USING (NOT is_member(team))',
      'SET ROLE app',
    );
    const text = 'SELECT * FROM notes ORDER BY rank LIMIT 2 OFFSET 90';
    await sql.rows(text);
    const decoded = vi.spyOn(CommittedRecord.prototype, 'read');
    expect(await sql.rows(text)).toEqual(['101|1|101|101|101', '102|2|102|102|102']);
    expect(decoded.mock.calls.length).toBeLessThan(20);
    decoded.mockRestore();
  }, shards),
);

test('the rows of a hidden team are counted in the index, without a list of the visible ones', () =>
  withNotes(async ({ sql, open }) => {
    await sql.rows(
      'CREATE INDEX ON notes (team)',
      "CREATE POLICY own ON notes USING (team = current_setting('app.me')::int)",
      'SET ROLE app',
    );
    const start = vi.spyOn(open.queries, 'start');
    expect(await sql.rows('SELECT count(*) FROM notes WHERE team IN (1, 2, 3)')).toEqual(['0']);
    expect(start.mock.calls.filter(([{ sql }]) => sql?.isPolicy)).toHaveLength(1);
  }));

test('EXPLAIN shows the policy of each scan', () =>
  withNotes(async ({ sql }) => {
    await sql.rows('CREATE POLICY own ON notes USING (is_member(team))');
    const policiesIn = async (text: string): Promise<string[]> =>
      (await sql.rows(text)).map((line) => line.trim()).filter((line) => line.startsWith('Policy'));
    expect(await policiesIn('EXPLAIN SELECT * FROM notes')).toEqual([]);
    await sql.rows('SET ROLE app');
    for (const text of [
      'EXPLAIN SELECT count(*) FROM notes',
      'EXPLAIN ANALYZE SELECT * FROM notes JOIN replies ON note = notes.id WHERE created = 7',
    ])
      expect(await policiesIn(text)).toEqual([expect.stringContaining('is_member(team)')]);
  }));

/** Applies the advice of EXPLAIN for a query, after which there must be no more. */
async function followAdvice(sql: TestSql, text: string, role = 'NONE'): Promise<string[]> {
  const advise = async (): Promise<string[]> =>
    (await sql.rows(`SET ROLE ${role}`, `EXPLAIN ANALYZE ${text}`)).flatMap(
      (line) => /^Advice: (.*);/.exec(line)?.[1] ?? [],
    );
  const advice = await advise();
  const rows = await sql.rows(text);
  await sql.rows('RESET ROLE', ...advice);
  expect(await advise()).toEqual([]);
  expect(await sql.rows(text)).toEqual(rows);
  return advice;
}

test.each([1, 3])(
  'EXPLAIN gives the index that spares a fetch of many rows, on %i shards',
  (shards) =>
    withNotes(async ({ measure, sql }) => {
      const page = (rows: number): string =>
        `SELECT rank, id FROM notes ORDER BY created LIMIT ${rows}`;
      expect(await followAdvice(sql, page(10))).toEqual([]);
      expect(await followAdvice(sql, page(120))).toEqual([
        'CREATE INDEX ON notes (created) INCLUDE (id, rank)',
      ]);
      expect((await measure(page(120))).recordsFetched).toBe(0);
    }, shards),
);

test('EXPLAIN gives the index that spares a fetch of hidden rows', () =>
  withNotes(async (scene) => {
    const { sql } = scene;
    await sql.rows(
      'CREATE POLICY own ON notes USING (team = 7)',
      'ALTER TABLE notes RENAME team TO "Team"',
    );
    const text = 'SELECT * FROM notes ORDER BY created DESC LIMIT 10';
    expect(await followAdvice(sql, text, 'app')).toEqual([
      'CREATE INDEX ON notes (created) INCLUDE ("Team")',
    ]);
    const reads = countRecordReads(scene);
    await sql.rows(text);
    expect(reads.count).toBeLessThan(20);
  }));

/** Returns the rows of a query, which must be the same without the rules that move nodes. */
async function rowsEitherWay(sql: TestSql, text: string): Promise<string> {
  const rows = await sql.rows(text);
  // ANALYZE discards the plans.
  await sql.rows('ANALYZE');
  expect(await withThresholds({ movedNodesMax: 0 }, () => sql.rows(text)), text).toEqual(rows);
  await sql.rows('ANALYZE');
  return rows.join(' ');
}

test('related rows are counted only for the rows that LIMIT keeps', () =>
  withNotes(async ({ measure, sql }) => {
    await sql.rows(
      'UPDATE replies SET note = 599 WHERE id > 597',
      'UPDATE notes SET rank = NULL WHERE id = 5',
    );
    const counts = (rest: string): string =>
      `SELECT n.id, count(r.id) FROM notes n LEFT JOIN replies r ON r.note = n.id ${rest}`;
    const page = counts('GROUP BY n.id ORDER BY n.created DESC LIMIT 2 OFFSET 1');
    expect(await rowsEitherWay(sql, page)).toBe('599|3 598|0');
    expect((await measure(page)).rowsRead).toBeLessThan(30);
    for (const rest of [
      'WHERE team = 9 OR n.id = 5 GROUP BY n.id ORDER BY n.rank DESC LIMIT 3',
      'GROUP BY n.id ORDER BY count(r.id) DESC, n.id LIMIT 3',
      'GROUP BY n.id HAVING count(r.id) = 1 ORDER BY n.id DESC LIMIT 3',
      'GROUP BY n.id, r.author ORDER BY n.id DESC LIMIT 3',
      'WHERE r.author IS DISTINCT FROM 97 AND n.id < 598 GROUP BY n.id ORDER BY n.id DESC LIMIT 3',
    ])
      await rowsEitherWay(sql, counts(rest));
    const byTeam = counts('GROUP BY team ORDER BY team LIMIT 1').replace('n.id,', 'team,');
    expect(await rowsEitherWay(sql, byTeam)).toBe('0|59');
  }));

test('DISTINCT with the keys of its tables does not compute the columns of all rows', () =>
  withNotes(async ({ measure, sql }) => {
    const distinct = `SELECT DISTINCT n.*, t.name, (SELECT max(author) FROM replies WHERE note = n.id)
      FROM notes n JOIN teams t ON t.id = n.team`;
    const page = `${distinct} ORDER BY n.created DESC LIMIT 2`;
    expect(await rowsEitherWay(sql, page)).toBe('600|0|0|600|600|t0|0 599|9|199|599|599|t9|99');
    expect((await measure(page)).rowsRead).toBeLessThan(30);
    const count = `SELECT count(*) FROM (${distinct}) s`;
    expect(await rowsEitherWay(sql, count)).toBe('600');
    expect((await measure(count)).rowsRead).toBeLessThanOrEqual(610);
  }));

test('DISTINCT stays unless its columns are unique in all rows', () =>
  withNotes(async ({ sql }) => {
    await sql.rows(
      'CREATE TABLE codes (nullable int UNIQUE, partial int NOT NULL, late int NOT NULL UNIQUE INITIALLY DEFERRED)',
      'CREATE UNIQUE INDEX ON codes (partial) WHERE partial > 1',
      'BEGIN',
      'INSERT INTO codes VALUES (NULL, 1, 1), (NULL, 1, 1)',
    );
    for (const [rest, count] of [
      ['nullable FROM codes', '1'],
      ['partial FROM codes', '1'],
      ['late FROM codes', '1'],
      ['t.id FROM teams t JOIN notes n ON n.team = t.id', '10'],
      ['t.id FROM notes n JOIN teams t ON n.team = t.id', '10'],
      ['t.id FROM teams t LEFT JOIN notes n ON n.team = t.id', '10'],
      ['t.id FROM teams t, generate_series(1, 2)', '10'],
      ['id, generate_series(1, 4) / 3 FROM teams', '20'],
    ])
      expect(await sql.rows(`SELECT count(*) FROM (SELECT DISTINCT ${rest}) s`), rest).toEqual([
        count,
      ]);
  }));

/** Person 7 is in a team that is much larger than the planner expects. Each value of `created` occurs three times. */
const largeTeam = [
  'UPDATE notes SET team = CASE WHEN id % 2 = 0 THEN 7 ELSE id + 10 END, created = nullif(id / 3, 4)',
  'CREATE INDEX ON notes (team)',
  'ANALYZE',
];
const feed = 'SELECT id FROM notes WHERE team IN (SELECT team FROM members WHERE person = 7)';

describe.each([
  ['a program', {}],
  ['a program that has to wait', { readsPerForcedMiss: 3 }],
  ['the operators', { programRowsMax: 0 }],
])('the first rows of a large team, in %s', (_, executor) => {
  const withLargeTeam = (body: (scene: CountingSql) => Promise<void>): Promise<void> =>
    withNotes(async (scene) => {
      await scene.sql.rows(...largeTeam);
      await withThresholds(executor, () => body(scene));
    });

  test('are found in the index of their order', () =>
    withLargeTeam(async ({ measure, sql }) => {
      const text = `${feed} ORDER BY created DESC, id LIMIT 3`;
      expect((await sql.rows(`EXPLAIN ${text}`)).join()).toContain(
        'Top Rows by: notes_created_idx',
      );
      expect(await sql.rows(text)).toEqual(['12', '14', '600']);
      expect((await measure(text)).recordsFetched).toBeLessThan(10);
    }));

  test('are found without a test of the other rows by the policy', () =>
    withLargeTeam(async (scene) => {
      const { sql } = scene;
      await sql.rows('CREATE POLICY own ON notes USING (team = 7)', 'SET ROLE app');
      const text = `${feed} ORDER BY created, id LIMIT 2`;
      await sql.rows(text);
      const reads = countRecordReads(scene);
      expect(await sql.rows(text)).toEqual(['2', '4']);
      expect(reads.count).toBeLessThan(50);
    }));

  test('are those of a sort of all rows', () =>
    withLargeTeam(async ({ sql }) => {
      await sql.rows('CREATE POLICY own ON notes USING (team = 7 OR team > 590)');
      for (const role of ['NONE', 'app'])
        for (const rest of [
          'ORDER BY created, id DESC LIMIT 2',
          'ORDER BY created DESC, id DESC LIMIT 1',
          'ORDER BY created DESC NULLS LAST, id LIMIT 2 OFFSET 4',
          'AND rank % 7 = 0 ORDER BY created DESC, id LIMIT 4',
          'AND rank < 11 ORDER BY created DESC, id LIMIT 7',
          'OR author = 199 ORDER BY created DESC, id LIMIT 5',
          'ORDER BY created LIMIT 0',
        ]) {
          const rowsWith = (entriesPerSavedFetch: number): Promise<string[]> =>
            withThresholds({ entriesPerSavedFetch }, () =>
              sql.rows(`SET ROLE ${role}`, `${feed} ${rest}`),
            );
          const all = await rowsWith(0);
          // With the first value, a walk under a selective filter is given up.
          for (const entries of [0.25, 1e9]) expect(await rowsWith(entries), rest).toEqual(all);
        }
    }));
});

test('a left join that keeps the rows without a match is an anti-join', () =>
  withNotes(async ({ measure, sql }) => {
    await sql.rows('UPDATE replies SET note = 7, author = NULL WHERE id > 400');
    const lacking = (column: string): string => `SELECT n.id, r.author, r FROM notes n
      LEFT JOIN replies r ON r.note = n.id WHERE n.author = 7 AND r.${column} IS NULL ORDER BY 1, r.id LIMIT 2`;
    expect(await rowsEitherWay(sql, lacking('id'))).toBe('407||');
    expect((await measure(lacking('id'))).rowsRead).toBeLessThan(10);
    expect(await rowsEitherWay(sql, lacking('author'))).toBe('7||(401,7,) 7||(402,7,)');
  }));

test('the rows of a join before an OFFSET are not decoded', () =>
  withNotes(async ({ sql }) => {
    await sql.rows('ALTER TABLE notes ADD a int, ADD b int');
    const text =
      'SELECT * FROM notes n JOIN teams t ON t.id = team ORDER BY created LIMIT 2 OFFSET 30';
    await sql.rows(text);
    const decoded = vi.spyOn(CommittedRecord.prototype, 'document');
    expect(await sql.rows(text)).toEqual(['31|1|31|31|31|||1|t1', '32|2|32|32|32|||2|t2']);
    expect(decoded).toHaveBeenCalledTimes(2);
    decoded.mockRestore();
  }));

test('a policy on an indexed column finds the few visible rows without a further query', () =>
  withNotes(async (scene) => {
    const { sql, open } = scene;
    await sql.rows(
      "CREATE POLICY own ON notes USING (author = current_setting('app.me')::int AND rank > 7)",
      'CREATE INDEX ON notes (team)',
      'SET ROLE app',
    );
    for (const rest of [
      'ORDER BY created DESC LIMIT 10',
      'WHERE team IN (6, 7) ORDER BY rank DESC',
      'ORDER BY rank DESC',
    ]) {
      const text = `SELECT id FROM notes ${rest}`;
      await sql.rows(text);
      const operatorRuns = new Map(open.queries.operatorRuns);
      const start = vi.spyOn(open.queries, 'start');
      const reads = countRecordReads(scene);
      expect(await sql.rows(text)).toEqual(['407', '207']);
      expect(start.mock.calls.filter(([{ sql }]) => sql?.isPolicy)).toHaveLength(1);
      expect(open.queries.operatorRuns).toEqual(operatorRuns);
      expect(reads.count).toBeLessThan(20);
      start.mockRestore();
    }
  }));

test('on several shards, the subqueries of a page run as a program', () =>
  withNotes(async ({ sql, open }) => {
    const text = `SELECT id, (SELECT max(author) FROM replies WHERE note = n.id) FROM notes n
      WHERE author = 7 ORDER BY rank DESC LIMIT 2`;
    const operatorRuns = new Map(open.queries.operatorRuns);
    expect(await sql.rows(text)).toEqual(['407|7', '207|7']);
    expect(open.queries.operatorRuns).toEqual(operatorRuns);
  }, 3));

test.each([1, 3])('a policy lists the few visible parent rows once, on %i shards', (shards) =>
  withNotes(async (scene) => {
    const { sql } = scene;
    await sql.rows(
      'INSERT INTO replies SELECT i, 1 + i % 5, 0 FROM generate_series(601, 3000) i',
      'UPDATE replies SET note = id WHERE id > 1000',
      "CREATE POLICY own ON notes USING (author = current_setting('app.me')::int)",
      'ALTER TABLE replies ENABLE ROW LEVEL SECURITY',
      'CREATE POLICY of_note ON replies USING (EXISTS (SELECT FROM notes WHERE id = note))',
      'SET ROLE app',
    );
    const text = 'SELECT id FROM replies ORDER BY id DESC LIMIT 10';
    await sql.rows(text);
    const reads = countRecordReads(scene);
    expect(await sql.rows(text)).toEqual(['407', '207', '7']);
    expect(reads.count).toBeLessThan(300);
    expect(await sql.rows("SET app.me = '8'", text)).toEqual(['408', '208', '8']);
  }, shards),
);

test('a list of visible parents reports no error of a parent that the page does not need', () =>
  withNotes(async ({ sql }) => {
    await sql.rows(
      'CREATE POLICY own ON notes USING (author + 0 / (rank - 1) = 7)',
      'ALTER TABLE replies ENABLE ROW LEVEL SECURITY',
      'CREATE POLICY of_note ON replies USING (EXISTS (SELECT FROM notes WHERE id = note))',
      'SET ROLE app',
    );
    const text = 'SELECT id FROM replies WHERE note > 1 ORDER BY note DESC LIMIT 3';
    expect(await sql.rows(text)).toEqual(['407', '207', '7']);
    const { message } = await sql.outcome('SELECT id FROM replies WHERE note = 1');
    expect(message).toBe('division by zero');
  }));

test('a list of visible parents has the snapshot of its cursor', () =>
  withNotes(async ({ sql, open }) => {
    await sql.rows(
      "CREATE POLICY own ON notes USING (author = current_setting('app.me')::int)",
      'ALTER TABLE replies ENABLE ROW LEVEL SECURITY',
      'CREATE POLICY of_note ON replies USING (EXISTS (SELECT FROM notes WHERE id = note))',
      'SET ROLE app',
    );
    const text = 'SELECT id FROM replies ORDER BY id DESC LIMIT 10';
    await sql.rows('BEGIN', `DECLARE page CURSOR FOR ${text}`);
    await new TestSql(open).rows('UPDATE notes SET author = 7 WHERE id = 8');
    await sql.rows('RESET ROLE', 'UPDATE notes SET author = 0 WHERE id = 7', 'SET ROLE app');
    expect(await sql.rows('FETCH ALL page')).toEqual(['407', '207', '7']);
    expect(await sql.rows(text)).toEqual(['407', '207', '8']);
  }));

test('IN under OR keeps its rules for nulls if its values do not fit into memory', () =>
  withCountingSql(
    1,
    async ({ sql }) => {
      await sql.rows(...schema);
      const count = (values: string): Promise<unknown> =>
        sql.rows(`SELECT count(*) FROM notes
          WHERE author = 7 OR rank NOT IN (SELECT ${values} FROM replies WHERE author < 50)`);
      expect(await count('note')).toEqual(['303']);
      expect(await count('nullif(note, 1)')).toEqual(['3']);
    },
    { thresholds: { spillThresholdBytes: 1000 } },
  ));
