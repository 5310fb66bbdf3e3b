import { expect, test } from 'vitest';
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
      CREATE ROLE app;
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

    await home.query('ALTER TABLE t ADD extra int DEFAULT 5');
    expect(await values('SELECT * FROM t WHERE id = 2')).toEqual(['2', '', '0', 'b', '5']);
    await sql.query("SET ROLE app; SET app.owner = 'b'");
    expect(await values('UPDATE t SET n = 7 RETURNING id, current_user')).toEqual(['2', 'app']);
    await expect(sql.query('DELETE FROM t')).rejects.toThrow('42501');

    // The lock of one shard holds off a writer from anywhere, and a cancelled write does not linger.
    await home.query('BEGIN; LOCK TABLE t');
    await sql.query('SET statement_timeout = 500');
    await expect(sql.query('UPDATE t SET n = 8')).rejects.toThrow('40003');
    await cluster.sleep(200);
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
