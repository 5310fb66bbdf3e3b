import { withDatabase } from '@themisdb/database/testing';
import { sqlError } from '@themisdb/sql';
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';

test.each([
  'LOOP END LOOP;',
  'LOOP BEGIN LOOP PERFORM 1; END LOOP; EXCEPTION WHEN others OR query_canceled THEN NULL; END; END LOOP;',
])('an endless loop lets others run, and can be cancelled: %s', longTest, (body) =>
  withDatabase({ shards: 1 }, async ({ env, open }) => {
    const [looping, other] = [new TestConnection(open), new TestConnection(open)];
    const outcome = looping.query(`DO $$ BEGIN RAISE NOTICE 'started'; ${body} END $$`);
    while (looping.notices.length === 0) await env.timers.yield();
    expect(await other.must('SELECT 1')).toBe('1');
    looping.session.cancel(sqlError('57014', 'cancelled'));
    expect(await outcome).toBe('ERROR 57014');
    expect(await looping.must('SELECT 1')).toBe('1');
  }),
);

test('recursion and growth end with an error, and leave nothing behind', longTest, () =>
  withDatabase(
    { shards: 3, queryLimits: { memoryBytesTotalMax: 8 * 2 ** 20 } },
    async ({ open, database }) => {
      const sql = new TestConnection(open);
      await sql.must(`CREATE TABLE t (id int);
      CREATE FUNCTION again() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO t VALUES (1); RETURN NEW; END';
      CREATE TRIGGER again AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION again();
      CREATE FUNCTION deep(int) RETURNS int LANGUAGE sql AS 'SELECT deep($1) + 1';
      CREATE FUNCTION many() RETURNS SETOF text LANGUAGE plpgsql AS $$ BEGIN LOOP RETURN NEXT repeat('x', 9999); END LOOP; END $$`);
      const { used } = open.queries.memory;
      expect(await sql.query('INSERT INTO t VALUES (1)')).toBe('ERROR 54001');
      await expect(database.collection('t').insert({})).rejects.toThrow(
        'stack depth limit exceeded',
      );
      expect(await sql.query('SELECT deep(1)')).toBe('ERROR 54001');
      expect(await sql.query(`DO $$ ${'BEGIN '.repeat(9999)} $$`)).toBe('ERROR 54001');
      expect(await sql.query(`DO $$ BEGIN ${'NULL;'.repeat(15_000)} END $$`)).toBe('ERROR 54000');
      expect(
        await sql.query("DO $$ DECLARE s text := 'x'; BEGIN LOOP s := s || s; END LOOP; END $$"),
      ).toBe('ERROR 53200');
      expect(await sql.query('SELECT count(*) FROM many()')).toBe('ERROR 53200');
      expect(await sql.must('SELECT count(*) FROM t')).toBe('0');
      expect(open.queries.memory.used).toBe(used);
      expect(open.store.stats().transactionsOpen).toBe(0);
    },
  ),
);

test('a SECURITY DEFINER function lends its privileges only to its own code', () =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE ROLE eve; CREATE SCHEMA evil AUTHORIZATION eve; CREATE TABLE secret (word text); INSERT INTO secret VALUES ('hush');
      CREATE FUNCTION mask(text) RETURNS text RETURN left($1, 1);
      CREATE FUNCTION hint() RETURNS text SECURITY DEFINER SET search_path = public, pg_temp LANGUAGE plpgsql AS 'BEGIN RETURN upper(mask(word)) FROM secret; END';
      CREATE FUNCTION bound() RETURNS text SECURITY DEFINER RETURN (SELECT upper(mask(word)) FROM secret);
      CREATE FUNCTION peek() RETURNS text LANGUAGE sql AS 'SELECT word FROM public.secret';
      CREATE FUNCTION become() RETURNS void SECURITY DEFINER LANGUAGE sql AS 'RESET ROLE'`);
    await sql.must(`SET ROLE eve; SET search_path = evil, pg_catalog, public; CREATE TEMP TABLE secret (word text);
      CREATE FUNCTION mask(text) RETURNS text RETURN $1; CREATE FUNCTION upper(text) RETURNS text RETURN 'mine'`);
    expect(
      await sql.must("SELECT hint(), bound(), current_user, current_setting('search_path')"),
    ).toBe('H|H|eve|evil, pg_catalog, public');
    expect(await sql.query('SELECT peek()')).toBe('ERROR 42501');
    expect(await sql.query('SELECT become()')).toBe('ERROR 42501');
    await expect(sql.must('DROP FUNCTION peek')).rejects.toThrow('must be owner of function peek');
  }));

test("the BEFORE triggers of a cascade run as the table's owner", () =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE ROLE eve; CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE c (id int REFERENCES p ON DELETE CASCADE);
      CREATE FUNCTION who() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE '%', current_user; RETURN OLD; END $$;
      CREATE TRIGGER a BEFORE DELETE ON c EXECUTE FUNCTION who();
      CREATE TRIGGER b BEFORE DELETE ON c FOR EACH ROW EXECUTE FUNCTION who();
      CREATE TRIGGER c AFTER DELETE ON c FOR EACH ROW EXECUTE FUNCTION who();
      ALTER TABLE c OWNER TO eve; INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)`);
    await sql.must('DELETE FROM p');
    expect(sql.notices).toEqual(['eve', 'eve', 'postgres']);
  }));

test('a table may have as many partial indexes as a job queue needs', longTest, () =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    const index = (state: number): string =>
      `CREATE INDEX ON jobs (a, b, c, d) WHERE state = ${state};`;
    await sql.must(
      `CREATE TABLE jobs (state int, a int, b int, c int, d int); ${Array.from({ length: 16 }, (_, state) => index(state)).join('')}`,
    );
    expect(await sql.query(index(16))).toBe('CREATE INDEX');
  }),
);
