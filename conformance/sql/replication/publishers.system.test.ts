// What depends on the version and the TLS settings of a real publisher.
import { execFile } from 'node:child_process';
import { chownSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { connectToPostgres } from '@themisdb/server';
import { needs } from '@themisdb/testing/needs';
import { PostgresProcess } from '@themisdb/testing/postgres-process';
import { makeServerCluster } from '@themisdb/testing/server-cluster';
import { freePorts } from '@themisdb/testing/server-process';
import { until } from '@themisdb/testing/until';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';

const folder = mkdtempSync(join(tmpdir(), 'themis-publishers-'));
const data = join(folder, 'postgres', 'data');
// This installation has the newest version.
const postgres = await PostgresProcess.withPostgis(join(folder, 'postgres'), ['wal_level=logical']);

const run = async (program: string, ...args: string[]): Promise<string> =>
  (await promisify(execFile)(program, args)).stdout.trim();
const sql = (url: string, ...texts: string[]): Promise<string> =>
  run(
    join(postgres!.bin, 'psql'),
    '-XqAt',
    '-vON_ERROR_STOP=1',
    url,
    ...texts.flatMap((text) => ['-c', text]),
  );

/** Both connect, with or without TLS, or both are refused. */
async function expectAsInPsql(url: string): Promise<string> {
  const query = 'SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()';
  const ours = async (): Promise<unknown> => {
    const connection = await connectToPostgres(url, new AbortController().signal, false);
    return (await connection.query(query).finally(() => connection.close()))[0]![0];
  };
  const expected = await sql(url, query).catch(() => 'refused');
  expect(await ours().catch(() => 'refused'), url).toBe(expected);
  return expected;
}

afterAll(async () => {
  await postgres?.end('SIGQUIT');
  rmSync(folder, { recursive: true, force: true });
});

describe('with PostgreSQL 18', needs('PostGIS', postgres !== undefined), () => {
  test('a subscription copies the generated columns that are published, and no others', async () => {
    const [server] = await makeServerCluster({ folder, nodes: 1 });
    onTestFinished(() => server!.kill());
    server!.start();
    await sql(
      postgres!.url,
      `CREATE TABLE a (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (id * 2) STORED);
       CREATE TABLE b (LIKE a INCLUDING ALL);
       INSERT INTO a VALUES (1); INSERT INTO b VALUES (1);
       CREATE PUBLICATION a FOR TABLE a WITH (publish_generated_columns = stored);
       CREATE PUBLICATION b FOR TABLE b`,
    );
    await server!.untilReady();
    const ours = `postgres://postgres@${new URL(server!.url).host}`;
    await sql(
      ours,
      `CREATE TABLE a (id int PRIMARY KEY, twice int);
       CREATE TABLE b (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (id * 2) STORED)`,
      `CREATE SUBSCRIPTION s CONNECTION '${postgres!.url}' PUBLICATION a, b`,
    );
    const rows = await until(
      () => sql(ours, 'SELECT * FROM a, b'),
      (text) => text !== '',
    );
    expect(rows).toBe('1|2|1|2');
    await sql(ours, 'DROP SUBSCRIPTION s');
  });

  test('changes flow in both directions, and the slot is marked for failover', async () => {
    const [server] = await makeServerCluster({ folder: join(folder, 'both'), nodes: 1 });
    onTestFinished(() => server!.kill());
    server!.start();
    await server!.untilReady();
    const [ours, theirs] = [`postgres://postgres@${new URL(server!.url).host}`, postgres!.url];
    const eventually = (url: string, query: string, wanted: string): Promise<string> =>
      until(
        () => sql(url, query),
        (text) => text === wanted,
      );
    for (const url of [ours, theirs])
      await sql(
        url,
        'CREATE TABLE inward (id serial PRIMARY KEY); CREATE TABLE outward (id int PRIMARY KEY)',
      );
    await sql(
      theirs,
      'CREATE PUBLICATION inward FOR TABLE inward',
      'INSERT INTO inward VALUES (7)',
    );
    await sql(
      ours,
      "SELECT setval('inward_id_seq', 50)",
      `CREATE SUBSCRIPTION inward CONNECTION '${theirs}' PUBLICATION inward WITH (origin = any)`,
    );
    const failover = "SELECT failover FROM pg_replication_slots WHERE slot_name = 'inward'";
    expect(await sql(theirs, failover)).toBe('t');
    await eventually(ours, 'TABLE inward', '7');
    await sql(theirs, 'TRUNCATE inward RESTART IDENTITY');
    await eventually(ours, 'TABLE inward', '');
    expect(await sql(ours, "SELECT nextval('inward_id_seq')")).toBe('1');
    await sql(ours, 'ALTER SUBSCRIPTION inward DISABLE');
    await eventually(theirs, 'SELECT count(*) FROM pg_replication_slots WHERE active', '0');
    await sql(ours, 'ALTER SUBSCRIPTION inward SET (failover = false)');
    expect(await sql(theirs, failover)).toBe('f');
    await sql(ours, 'DROP SUBSCRIPTION inward', 'CREATE PUBLICATION outward FOR TABLE outward');

    for (const version of [15, 17]) {
      await sql(ours, 'TRUNCATE outward', 'INSERT INTO outward VALUES (1)');
      const connection = `${ours}?options=-cthemis.server_version%3D${version}`;
      await sql(
        theirs,
        `CREATE SUBSCRIPTION outward CONNECTION '${connection}' PUBLICATION outward`,
      );
      await eventually(theirs, 'TABLE outward', '1');
      await sql(ours, 'UPDATE outward SET id = 2');
      await eventually(theirs, 'TABLE outward', '2');
      await sql(theirs, 'DROP SUBSCRIPTION outward', 'TRUNCATE outward');
    }
  });

  test.each([
    ['off', 'host'],
    ['on', 'host'],
    ['on', 'hostssl'],
    ['on', 'hostnossl'],
  ])('with ssl = %s and the rule %s, each sslmode does what it does in psql', async (ssl, rule) => {
    const [key, certificate] = [join(data, 'server.key'), join(data, 'server.crt')];
    const request = 'req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=other';
    await run('openssl', ...request.split(' '), '-keyout', key, '-out', certificate);
    chownSync(key, statSync(data).uid, statSync(data).gid);
    writeFileSync(join(data, 'postgresql.auto.conf'), `ssl = ${ssl}\n`);
    writeFileSync(join(data, 'pg_hba.conf'), `${rule} all all 127.0.0.1/32 trust\n`);
    await postgres!.end('SIGINT');
    await postgres!.start();
    const modes = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full', 'requier'];
    const verified = modes.slice(3, 6).map((mode) => `${mode}&sslrootcert=${certificate}`);
    for (const parameters of ['', ...[...modes, ...verified].map((mode) => `?sslmode=${mode}`)]) {
      await expectAsInPsql(postgres!.url + parameters);
    }
  });

  test('several hosts, kinds of sessions and channel binding work as in psql', async () => {
    await sql(postgres!.url, "CREATE ROLE ann LOGIN PASSWORD 'secret'");
    writeFileSync(
      join(data, 'pg_hba.conf'),
      'host all ann 127.0.0.1/32 scram-sha-256\nhost all all 127.0.0.1/32 trust\n',
    );
    await postgres!.end('SIGINT');
    await postgres!.start();
    const { host } = new URL(postgres!.url);
    const [closed] = await freePorts(1);
    const hosts = `postgres://themis@127.0.0.1:${closed},${host}/postgres`;
    const ann = `postgres://ann:secret@${host}/postgres`;
    for (const [url, expected] of [
      [`${hosts}?target_session_attrs=read-write`, 't'],
      [`${hosts}?target_session_attrs=prefer-standby&load_balance_hosts=disable`, 't'],
      [`${hosts}?target_session_attrs=standby`, 'refused'],
      [`${hosts}?channel_binding=require`, 'refused'],
      [`${ann}?channel_binding=require`, 't'],
      [`${ann}?channel_binding=require&sslmode=disable`, 'refused'],
      [`${ann}?sslrootcert=system&sslmode=require`, 'refused'],
      [`${ann}?sslrootcert=system`, 'refused'],
      [`${ann}?sslmod=require`, 'refused'],
    ] as const)
      expect(await expectAsInPsql(url), url).toBe(expected);
  });
});
