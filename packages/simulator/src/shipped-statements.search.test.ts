import { expect, test } from 'vitest';
import type { SqlFailure } from './sql/connection.ts';
import { RegionCluster } from './testing/region-cluster.ts';

test('a statement that runs in another region behaves as on the node of its connection', () => {
  const cluster = new RegionCluster();
  return cluster.run(async () => {
    await cluster.start();
    await cluster.client({ namespace: 'acme' }).colocate();
    await cluster.place({ namespace: 'acme', home: 'eu' });
    const home = await cluster.sqlAt(cluster.in('eu')[0]!, 'acme');
    await home.query(`
      CREATE TABLE t (id serial PRIMARY KEY, parent int REFERENCES t, n int DEFAULT 0, owner text);
      INSERT INTO t (owner) VALUES ('a'), ('b');
      CREATE ROLE app LOGIN;
      GRANT SELECT, UPDATE ON t TO app;
      ALTER TABLE t ENABLE ROW LEVEL SECURITY;
      CREATE POLICY own ON t USING (owner = current_setting('app.owner'));
      CREATE FUNCTION pid(int) RETURNS int STABLE LANGUAGE plpgsql AS
        $$BEGIN RETURN pg_backend_pid(); EXCEPTION WHEN OTHERS THEN RETURN -1; END$$;
      CREATE FUNCTION total() RETURNS int STABLE LANGUAGE plpgsql AS
        $$BEGIN RETURN (SELECT count(*) FROM t); EXCEPTION WHEN OTHERS THEN RETURN -1; END$$`);
    const sql = await cluster.sqlAt(cluster.in('ap')[0]!, 'acme');
    const values = async (text: string): Promise<string[]> => (await sql.query(text)).rows.flat();

    await sql.query("SET timezone = 'Asia/Tokyo'");
    const varied = `SELECT t, 'NaN'::float8, '-0'::float8, 1.10, 9007199254740993, ARRAY[n, NULL], '{"a": 1.0}'::jsonb, to_timestamp(n)::text FROM t`;
    expect(await values(varied)).toEqual(await values(`BEGIN; ${varied}; COMMIT`));
    expect(await cluster.roundTrips(() => sql.query(varied))).toBe(1);
    expect(await values('SELECT total()')).toEqual(['2']);
    expect(await values('UPDATE t SET n = n + 1 WHERE id = 1 RETURNING n, pid(n)')).toEqual(
      await values('SELECT 1, pg_backend_pid()'),
    );
    const large = await sql.query(
      'WITH u AS (UPDATE t SET n = n + 1 WHERE id = 1 RETURNING n, owner) SELECT n, repeat(owner, 5000) FROM u, generate_series(1, 250)',
    );
    expect([large.rows[0]![0], large.tag]).toEqual(['2', 'SELECT 250']);
    const [first] = await values("SELECT nextval('t_id_seq') + 1");
    expect(await values('INSERT INTO t (parent) VALUES (1) RETURNING id')).toEqual([first]);
    expect(await values('SELECT lastval()')).toEqual([first]);
    expect(await values('INSERT INTO t (n) SELECT n FROM t WHERE id = 1 RETURNING id')).toEqual(
      await values('SELECT lastval()'),
    );
    await expect(sql.query('INSERT INTO t (parent) VALUES (-1)')).rejects.toThrow('23503');

    // The attempts on both nodes together have the side effects of one.
    await home.query(`
      CREATE TABLE u (id serial PRIMARY KEY, n int UNIQUE CHECK (n > 0));
      CREATE TABLE v (id int PRIMARY KEY);
      CREATE FUNCTION greet() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE NOTICE 'hello'; RETURN NEW; END$$;
      CREATE TRIGGER greet BEFORE INSERT ON v FOR EACH ROW EXECUTE FUNCTION greet();
      CREATE FUNCTION tally() RETURNS int STABLE LANGUAGE plpgsql AS
        $$BEGIN RETURN length(set_config('app.tally', concat(current_setting('app.tally', true), 'x'), false)); END$$`);
    await sql.query('INSERT INTO u (n) VALUES (1)');
    await expect(sql.query('INSERT INTO u (n) VALUES (0)')).rejects.toThrow('23514');
    expect(await values('SELECT lastval()')).toEqual(['2']);
    await expect(sql.query('INSERT INTO u (n) VALUES (1)')).rejects.toThrow('23505');
    expect(await values("SELECT currval('u_id_seq')")).toEqual(['3']);
    expect((await values('INSERT INTO u (n) VALUES (2) RETURNING id, pid(n)'))[0]).toBe('4');
    await sql.query('INSERT INTO v VALUES (1)');
    expect(sql.notices).toHaveLength(1);
    expect(await values('INSERT INTO u (id) VALUES (100 + tally()) RETURNING id')).toEqual(['101']);

    // Without authentication, a client has the privileges of the role that it names.
    const app = await cluster.sqlAt(cluster.in('ap')[0]!, 'acme', 'app');
    await app.query("SET app.owner = 'b'");
    expect((await app.query('SELECT id FROM t')).rows).toEqual([['2']]);
    expect((await app.query('UPDATE t SET n = n')).tag).toBe('UPDATE 1');
    expect(await cluster.roundTrips(() => app.query('UPDATE t SET n = n'))).toBe(1);

    // Whenever a write is cancelled, its client learns the outcome.
    const outcomes = [];
    for (let ms = 1; ms <= 90; ms += Math.ceil(ms / 4)) {
      await sql.query(`SET statement_timeout = ${ms}`);
      outcomes.push(
        await sql.query('UPDATE u SET n = n + 1 WHERE id > 1').then(
          () => 'done',
          (error: SqlFailure) => error.sqlstate,
        ),
      );
    }
    await sql.query('RESET statement_timeout');
    expect(['done', '57014']).toEqual(expect.arrayContaining(outcomes));
    expect(await values('SELECT max(n) - 2 FROM u')).toEqual([
      `${outcomes.filter((each) => each === 'done').length}`,
    ]);

    await home.query('ALTER TABLE t ADD extra int DEFAULT 5');
    expect(await values('SELECT * FROM t WHERE id = 2')).toEqual(['2', '', '0', 'b', '5']);
    await sql.query("SET ROLE app; SET app.owner = 'b'");
    expect(await values('UPDATE t SET n = 7 RETURNING id, current_user')).toEqual(['2', 'app']);
    await expect(sql.query('DELETE FROM t')).rejects.toThrow('42501');

    // The lock of one shard holds off a writer from anywhere, and a cancelled write does not linger.
    await home.query('BEGIN; LOCK TABLE t');
    const [pid] = await values('SELECT pg_backend_pid()');
    const cancelled = sql.query('UPDATE t SET n = 8').catch(String);
    await cluster.sleep(200);
    await home.query(`SELECT pg_cancel_backend(${pid})`);
    expect(await cancelled).toContain('57014 canceling statement due to user request');
    await sql.query('SET statement_timeout = 500');
    await expect(sql.query('UPDATE t SET n = 8')).rejects.toThrow(
      '57014 canceling statement due to statement timeout',
    );
    await home.query('COMMIT');
    await cluster.sleep(200);
    expect(await values('SELECT n FROM t')).toEqual(['7']);

    await home.query('BEGIN; LOCK TABLE t');
    await cluster.place({ namespace: 'acme', home: 'us' });
    await expect(home.query('COMMIT')).rejects.toThrow('lost its locks');

    // A write whose response is lost is not repeated.
    await sql.query('RESET statement_timeout');
    await cluster.sleep(1000);
    const lost = sql.query('UPDATE t SET n = n + 1').catch(String);
    await cluster.sleep(65);
    cluster.network.partition(...cluster.borderOf('ap'));
    expect(await lost).toContain('40003');
    expect((await home.query('SELECT n FROM t WHERE id = 2')).rows).toEqual([['8']]);
  });
});
