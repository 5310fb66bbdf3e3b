import { createHook } from 'node:async_hooks';
import { expect, test, vi } from 'vitest';
import { Prng, type Thresholds } from '@themisdb/base';
import { FeedConsumer, withDatabase, type TestDatabase } from '@themisdb/database/testing';
import { sqlError } from '@themisdb/sql';
import { verify } from '@themisdb/storage';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { TestConnection } from '../testing/sql-connection.ts';

const rowByRow = { stagedRowsMin: Infinity, checkedTogetherMin: Infinity };
/** A program would write a few rows itself. */
const asSets = { programRowsMax: 0, stagedRowsMin: 1, checkedTogetherMin: 1 };

/** A removal from `p` cascades to `c`, and sets nulls in `g`, which needs whole rows. `r` restricts it. */
const schema = `CREATE TABLE p (id int PRIMARY KEY, u int UNIQUE, n int NOT NULL CHECK (n < 9), label text, boss int REFERENCES p ON DELETE SET NULL);
  CREATE INDEX ON p (n) INCLUDE (label);
  CREATE TABLE c (id int PRIMARY KEY, parent int NOT NULL REFERENCES p ON DELETE CASCADE, price numeric UNIQUE);
  CREATE INDEX ON c (parent);
  CREATE TABLE g (id int PRIMARY KEY, child int REFERENCES c ON DELETE SET NULL, tags text[], twice int GENERATED ALWAYS AS (2 * child) STORED UNIQUE);
  CREATE INDEX ON g USING gin (tags);
  CREATE TABLE r (id int PRIMARY KEY REFERENCES p DEFERRABLE)`;

const refill = `INSERT INTO p SELECT i, i, i % 7, 'x', nullif(i / 2, 0) FROM generate_series(1, 24) i ON CONFLICT DO NOTHING;
  INSERT INTO c SELECT 100 * k + id, id, id + k / 10.0 FROM p, generate_series(1, 2) k ON CONFLICT DO NOTHING;
  INSERT INTO g SELECT id, id, ARRAY['a', id::text] FROM c WHERE id % 2 = 0 ON CONFLICT DO NOTHING;
  INSERT INTO r SELECT id FROM p WHERE id IN (5, 17) ON CONFLICT DO NOTHING`;

const contents = ['p', 'c', 'g', 'r']
  .map((name) => `SELECT ${name}::text FROM ${name}`)
  .join(' UNION ALL ');

function randomStatement(prng: Prng): string {
  const [m, k] = [prng.between(1, 4), prng.between(1, 24)];
  const some = `id % ${m} = ${prng.below(m)}`;
  // The lines of this join are not in the order of storage, and some rows have two.
  const joined = `(SELECT i, (i * ${k}) % 25 AS target FROM generate_series(1, 30) i) j WHERE id = target`;
  const proposed = `FROM (SELECT id, row_number() OVER (ORDER BY id) AS i FROM p ORDER BY id) s`;
  return prng.pick([
    refill,
    `UPDATE p SET n = n + ${m}, label = label || '${m}' WHERE ${some} RETURNING id, n, label`,
    `UPDATE p SET n = nullif(n, ${m}) WHERE ${some}`,
    `UPDATE p SET u = u + ${prng.pick([-1, 1, 100])} WHERE ${some}`,
    `UPDATE p SET u = nullif(i + ${prng.pick([0, 200])}, ${k}), n = i % ${prng.pick([9, 11])} FROM ${joined} RETURNING id, i, u`,
    `UPDATE p SET u = ${k} + 300 * (i % ${prng.pick([20, 40])}) FROM ${joined}`,
    `UPDATE p SET boss = ${prng.pick(['id', 'id + 1', 'NULL'])} WHERE ${some}`,
    `UPDATE p SET label = 'one' WHERE id = ${k}`,
    `UPDATE c SET price = round(price + ${m}, ${m - 1}), parent = ${prng.pick(['parent', String(k)])} WHERE ${some}`,
    `UPDATE g SET child = child + ${prng.pick([1, 2])}, tags = tags || '{b}' WHERE ${some} RETURNING *`,
    `UPDATE g SET tags = '{c}' WHERE tags @> '{a}' AND ${some}`,
    `DELETE FROM p WHERE ${some} RETURNING id`,
    `DELETE FROM p USING ${joined} AND id NOT IN (5, 17) AND i > ${k} RETURNING id, i`,
    `DELETE FROM p WHERE id = ${k}`,
    `DELETE FROM c WHERE ${some}`,
    `DELETE FROM r WHERE id = ${prng.pick([5, 17])}`,
    `WITH gone AS (DELETE FROM c WHERE ${some} RETURNING parent) INSERT INTO r SELECT min(parent) FROM gone`,
    `INSERT INTO c SELECT 1000 * ${k} + i, i FROM generate_series(1, ${k}) i`,
    `INSERT INTO c SELECT 100 + (i * ${k}) % ${prng.pick([7, 29])}, id, ${prng.pick(['i + 0.10', 'NULL', '500 + i'])} ${proposed} ON CONFLICT ${prng.pick(['', '(id)', '(price)'])} DO NOTHING`,
    `INSERT INTO c SELECT ${prng.pick(['100 + id', '90 + i % 20'])}, id, NULL ${proposed} ON CONFLICT (id) DO UPDATE SET parent = ${prng.pick(['excluded.parent', 'c.parent + 1'])} WHERE c.${some}`,
    `INSERT INTO c SELECT 900 + id, id, 2 * id + 0.100 ${proposed} ON CONFLICT (price) DO UPDATE SET parent = excluded.parent`,
    `SELECT id FROM p WHERE u = ${k} OR n = ${m}`,
    'SET CONSTRAINTS ALL DEFERRED',
  ]);
}

/** Statements alone, and in blocks with savepoints. */
function randomScript(prng: Prng): string[] {
  const script = [refill];
  for (let round = 0; round < byEffort(4, 10, 20); round++) {
    script.push(randomStatement(prng), randomStatement(prng), 'BEGIN');
    for (let n = prng.between(1, 5); n > 0; n--)
      script.push(
        'SAVEPOINT s',
        randomStatement(prng),
        ...(prng.chance(0.1) ? ['ROLLBACK TO s'] : []),
      );
    script.push(prng.chance(0.85) ? 'COMMIT' : 'ROLLBACK');
    if (prng.chance(0.5)) script.push(refill);
    if (round === 2) script.push(`ALTER TABLE c ADD added int DEFAULT 7`);
  }
  return script;
}

async function outcomesOf(
  script: readonly string[],
  options: { readonly shards: number; readonly thresholds: Partial<Thresholds> },
): Promise<string[]> {
  const outcomes: string[] = [];
  await withDatabase(options, async (opened) => {
    const sql = new TestConnection(opened.open);
    const feed = new FeedConsumer();
    let isInBlock = false;
    await sql.must(schema);
    for (const text of script) {
      const outcome = await sql.query(text);
      const hasFailed = outcome.startsWith('ERROR');
      outcomes.push(`${text} --> ${outcome} ${hasFailed ? sql.lastDetail : ''}`);
      isInBlock = text === 'BEGIN' || (isInBlock && text !== 'COMMIT' && text !== 'ROLLBACK');
      if (hasFailed && isInBlock) await sql.must('ROLLBACK TO s');
      if (isInBlock) continue;
      outcomes.push(await sql.must(contents));
      await feed.catchUp(opened);
    }
    expect((await verify(...opened.stores.values())).faults).toEqual([]);
  });
  return outcomes;
}

test.each(Array.from({ length: byEffort(1, 3, 40) }, (_, i) => i + 1))(
  'the set writer has the rows, the errors and the changes of the row writer, with seed %i',
  longTest,
  async (seed) => {
    const prng = new Prng(seed);
    const script = randomScript(prng);
    const shards = seed % 2 === 0 ? 4 : 1;
    const thresholds = {
      ...asSets,
      stagedRowsMin: seed % 3 === 0 ? 7 : 1,
      checkedTogetherMin: prng.pick([1, 3]),
      scannedShareMin: prng.pick([0, 0.5, 2]),
      ...(seed % 3 === 2 && { sortBytes: 256, bulkBytesMin: 1, checkedValuesMax: 3, batchRows: 4 }),
    };
    expect(await outcomesOf(script, { shards, thresholds })).toEqual(
      await outcomesOf(script, { shards, thresholds: rowByRow }),
    );
  },
);

/** Whether a statement writes runs. */
async function isSet(
  { stores }: TestDatabase,
  sql: TestConnection,
  text: string,
): Promise<boolean> {
  const staging = vi.spyOn(stores.get(1)!.participant, 'stage');
  await sql.must(text);
  const hasRun = staging.mock.calls.some(([name]) => name === 'addRun');
  staging.mockRestore();
  return hasRun;
}

test.each([
  'UPDATE c SET parent = 2',
  'DELETE FROM p',
  'INSERT INTO c SELECT id + 1, 2 FROM c ON CONFLICT (id) DO UPDATE SET parent = excluded.parent',
])('%s writes runs, and needs less than a promise for each row', longTest, (text) =>
  withDatabase({ thresholds: { ...asSets, stagedRowsMin: 100 } }, async (opened) => {
    const sql = new TestConnection(opened.open);
    const promisesFor = async (rows: number): Promise<number> => {
      await sql.must(`DROP TABLE IF EXISTS p, c; CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1), (2);
        CREATE TABLE c (id int PRIMARY KEY, parent int REFERENCES p ON DELETE CASCADE CHECK (parent > 0));
        CREATE INDEX ON c (parent); INSERT INTO c SELECT generate_series(1, ${rows}), 1`);
      let promises = 0;
      const hook = createHook({ init: (_, type) => void (promises += Number(type === 'PROMISE')) });
      hook.enable();
      expect(await isSet(opened, sql, text)).toBe(true);
      hook.disable();
      return promises;
    };
    expect((await promisesFor(8000)) - (await promisesFor(2000))).toBeLessThan(6000);
  }),
);

test('the set writer takes no table lock that LOCK TABLE would refuse, and leaves policies to the row writer', () =>
  withDatabase({ thresholds: asSets }, async (opened) => {
    const sql = new TestConnection(opened.open);
    await sql.must(`CREATE ROLE app; CREATE TABLE p (id int PRIMARY KEY, n int); INSERT INTO p SELECT generate_series(1, 9), 0;
      CREATE TABLE c (parent int REFERENCES p ON DELETE CASCADE); INSERT INTO c SELECT id FROM p`);
    const isSetAfter = async (grant: string, text: string): Promise<boolean> => {
      await sql.must(`RESET ROLE; ${grant}; SET ROLE app`);
      return await isSet(opened, sql, text);
    };
    const update = 'UPDATE p SET n = n + 1';
    expect(await isSetAfter('GRANT SELECT, UPDATE (n) ON p TO app', update)).toBe(false);
    expect(await isSetAfter('GRANT DELETE ON p TO app', update)).toBe(true);
    expect(await isSet(opened, sql, 'DELETE FROM p WHERE id > 7')).toBe(false);
    expect(await isSetAfter('GRANT DELETE ON c TO app', 'DELETE FROM p WHERE id > 5')).toBe(true);
    const policy =
      'ALTER TABLE p ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON p USING (id < 3) WITH CHECK (n < 4)';
    expect(await isSetAfter(policy, update)).toBe(false);
    expect(await sql.query(update)).toBe('ERROR 42501');
    expect(await sql.must('RESET ROLE; SELECT sum(n), (SELECT count(*) FROM c) FROM p')).toBe(
      '12|5',
    );
  }));

test.each(byEffort([3], [1, 3]))(
  'a set loses no concurrent write, and keeps new references to its rows away, on %i shards',
  longTest,
  (shards) =>
    withDatabase({ shards, thresholds: { ...asSets, stagedRowsMin: 5 } }, async (opened) => {
      const [sql, other] = [new TestConnection(opened.open), new TestConnection(opened.open)];
      await sql.must(`CREATE TABLE p (id int PRIMARY KEY, n int); INSERT INTO p SELECT generate_series(1, 9), 0;
        CREATE TABLE c (parent int REFERENCES p ON DELETE CASCADE)`);
      const update = 'UPDATE p SET n = n + 1';
      // The other writer ends while the statement waits for the table, or after it has stopped waiting.
      for (const seconds of [0.05, 1])
        for (const text of [update, `BEGIN; ${update}; COMMIT`]) {
          await other.must(`BEGIN; ${update} WHERE id = 1`);
          await Promise.all([sql.must(text), other.must(`SELECT pg_sleep(${seconds}); COMMIT`)]);
        }
      expect(await other.must('SELECT n FROM p WHERE id = 1')).toBe('8');
      expect(await isSet(opened, sql, update)).toBe(true);
      expect(await other.must('SELECT n FROM p WHERE id = 1')).toBe('9');

      // A change to another row must not fail a statement that cannot be repeated.
      await sql.must('BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE p');
      await other.must(`${update} WHERE id = 1`);
      await sql.must(`${update} WHERE id > 1; COMMIT`);

      expect(await isSet(opened, sql, 'BEGIN; DELETE FROM p')).toBe(true);
      const inserting = other.query('INSERT INTO c VALUES (1)');
      await sql.must('SELECT pg_sleep(1); COMMIT');
      expect(await inserting).toBe('ERROR 23503');
    }),
);

test(
  'a long write shows its progress, and leaves nothing behind if it is cancelled or its last row is refused',
  longTest,
  () =>
    withDatabase({ thresholds: { ...asSets, sortBytes: 4096, batchRows: 50 } }, async (opened) => {
      const [sql, other] = [new TestConnection(opened.open), new TestConnection(opened.open)];
      await sql.must(
        `CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE); INSERT INTO t SELECT i, i FROM generate_series(1, 900) i`,
      );
      expect(
        await sql.query(
          'UPDATE t SET u = -least(i, 899) FROM generate_series(1, 900) i WHERE id = i',
        ),
      ).toBe('ERROR 23505');
      expect(sql.lastDetail).toBe('Key (u)=(-899) already exists.');

      const { participant } = opened.stores.get(1)!;
      const stage = participant.stage.bind(participant);
      let progress: string | undefined;
      let activity: string | undefined;
      vi.spyOn(participant, 'stage').mockImplementation((name, argument) => {
        if (name === 'addRun' && progress === undefined) {
          progress = opened.open.queries.running()[0]!.progress;
          activity = sql.session.describe().progress;
          sql.session.cancel(sqlError('57014', 'cancelled'));
        }
        return stage(name, argument);
      });
      expect(await sql.query('UPDATE t SET u = -u')).toBe('ERROR 57014');
      expect(progress).toMatch(/^\d+ rows written$/);
      expect([activity, sql.session.describe().progress]).toEqual([progress, undefined]);
      expect(await other.must('UPDATE t SET u = 0 WHERE id = 1; SELECT min(u) FROM t')).toBe('0');
      expect(await opened.env.disk.list('sort')).toEqual([]);
    }),
);

function withSets(
  body: (sql: TestConnection, other: TestConnection, opened: TestDatabase) => Promise<void>,
): Promise<void> {
  return withDatabase({ thresholds: asSets }, (opened) =>
    body(new TestConnection(opened.open), new TestConnection(opened.open), opened),
  );
}

test('CREATE INDEX CONCURRENTLY lets the transaction of a set commit', () =>
  withSets(async (sql, other, opened) => {
    await sql.must(`CREATE TABLE p (id int PRIMARY KEY, n int); INSERT INTO p VALUES (1, 0), (2, 1);
      CREATE TABLE c (parent int REFERENCES p, n int)`);
    for (const [n, table] of ['p', 'c'].entries()) {
      expect(await isSet(opened, sql, `BEGIN; DELETE FROM p WHERE n = ${n}`)).toBe(true);
      await Promise.all([
        other.must(`CREATE INDEX CONCURRENTLY ON ${table} (n)`),
        sql.must('SELECT pg_sleep(0.5); COMMIT'),
      ]);
    }
  }));

test('an upsert tells apart two indexes that differ in whether nulls conflict', () =>
  withSets(async (sql, _, opened) => {
    await sql.must(`CREATE TABLE t (a int CONSTRAINT lax UNIQUE, n int);
      ALTER TABLE t ADD CONSTRAINT strict UNIQUE NULLS NOT DISTINCT (a); INSERT INTO t VALUES (NULL, 0), (1, 0)`);
    const upsert = (value: string, name: string): string =>
      `INSERT INTO t VALUES (${value}, 0) ON CONFLICT ON CONSTRAINT ${name} DO UPDATE SET n = 1`;
    expect(await isSet(opened, sql, upsert('NULL', 'strict'))).toBe(true);
    expect(await isSet(opened, sql, upsert('1', 'lax'))).toBe(true);
    expect(await sql.must('TABLE t')).toBe('1|1, |1');
  }));

test('an upsert computes all generated columns again, and an update does not', () =>
  withSets(async (sql) => {
    const define = (n: number): string =>
      `CREATE OR REPLACE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 + ${n}'`;
    await sql.must(`${define(10)}; CREATE TABLE t (id int PRIMARY KEY, a int, n int, g int GENERATED ALWAYS AS (f(a)) STORED);
      INSERT INTO t VALUES (1, 1), (2, 2); ${define(20)}`);
    await sql.must('UPDATE t SET n = 1');
    await sql.must('INSERT INTO t VALUES (2) ON CONFLICT (id) DO UPDATE SET n = 2');
    expect(await sql.must('SELECT g FROM t')).toBe('11, 22');
  }));

test.each([
  ['ON DELETE SET NULL', 'DELETE FROM t WHERE id = 1'],
  ['ON UPDATE CASCADE', 'UPDATE t SET u = 100 WHERE id = 1'],
])('a row whose %s is a set admits no new reference', (action, text) =>
  withDatabase({ thresholds: { ...asSets, stagedRowsMin: 5 } }, async (opened) => {
    const [sql, other] = [new TestConnection(opened.open), new TestConnection(opened.open)];
    await sql.must(`CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, boss int REFERENCES t (u) ${action});
      INSERT INTO t SELECT i, i, nullif(1, i) FROM generate_series(1, 9) i; CREATE TABLE c (parent int REFERENCES t (u))`);

    await other.must('BEGIN; INSERT INTO c VALUES (1)');
    const writing = sql.query(text);
    await other.must('SELECT pg_sleep(1); COMMIT');
    expect(await writing).toBe('ERROR 23503');

    await other.must('DELETE FROM c');
    expect(await isSet(opened, sql, `BEGIN; ${text}`)).toBe(true);
    const inserting = other.query('INSERT INTO c VALUES (1)');
    await sql.must('SELECT pg_sleep(1); COMMIT');
    expect(await inserting).toBe('ERROR 23503');
  }),
);

test('a load takes no table lock that LOCK TABLE would refuse', () =>
  withDatabase({ thresholds: { bulkBytesMin: 1 } }, async ({ open }) => {
    const [sql, other] = [new TestConnection(open), new TestConnection(open)];
    await sql.must('CREATE ROLE app; CREATE TABLE t (n int)');
    await other.must('SET lock_timeout = 100');
    const insertBesideCopy = async (privilege: string): Promise<string> => {
      await sql.must(`GRANT ${privilege} ON t TO app`);
      await sql.must('BEGIN; SET LOCAL ROLE app; COPY t FROM STDIN', ['1\n2\n']);
      const outcome = await other.query('INSERT INTO t VALUES (3)');
      await sql.must('COMMIT');
      return outcome;
    };
    expect(await insertBesideCopy('INSERT')).toBe('INSERT 0 1');
    expect(await insertBesideCopy('DELETE')).toBe('ERROR 55P03');
    expect(await sql.must('SELECT count(*) FROM t')).toBe('5');
  }));

test.each([
  ['as a set', asSets],
  ['row by row', rowByRow],
])('a cascade %s words a duplicate as SQL does, and shows it only to readers', (_, thresholds) =>
  withDatabase({ thresholds }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1), (2);
      CREATE TABLE c (parent int REFERENCES p ON DELETE SET NULL, secret text, CONSTRAINT once UNIQUE NULLS NOT DISTINCT (parent, secret));
      INSERT INTO c SELECT id, 'hush' FROM p; CREATE ROLE app; GRANT ALL ON p TO app; GRANT DELETE ON c TO app`);
    expect(await sql.query('DELETE FROM p')).toBe('ERROR 23505');
    expect(sql.lastMessage).toBe('duplicate key value violates unique constraint "once"');
    expect(sql.lastDetail).toBe('Key (parent, secret)=(null, hush) already exists.');
    expect(await sql.query('SET ROLE app; DELETE FROM p')).toBe('ERROR 23505');
    expect(`${sql.lastMessage} ${sql.lastDetail}`).not.toContain('hush');
  }),
);

test('the slot of a row does not outlive a set that changes it', () =>
  withDatabase({ thresholds: asSets, hasRowSlots: true }, async (opened) => {
    const sql = new TestConnection(opened.open);
    await sql.must(
      'CREATE TABLE p (id int PRIMARY KEY, n int); INSERT INTO p VALUES (1, 0), (2, 0)',
    );
    const lookup = 'SELECT n FROM p WHERE id = 1';
    for (const n of ['0', '1', '2']) {
      // The first reads give the row its slot.
      await opened.database.checkpoint();
      for (let i = 0; i < 3; i++) expect(await sql.must(lookup)).toBe(n);
      expect(await isSet(opened, sql, 'UPDATE p SET n = n + 1')).toBe(true);
    }
    expect(await isSet(opened, sql, 'DELETE FROM p')).toBe(true);
    expect(await sql.must(lookup)).toBe('');
  }));
