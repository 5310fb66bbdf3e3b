// Logical replication between a real PostgreSQL and three server processes, in both directions.
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { byEffort, effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { PostgresProcess } from '@themisdb/testing/postgres-process';
import { findShardLeader, makeServerCluster } from '@themisdb/testing/server-cluster';
import { commandPath, type ServerProcess } from '@themisdb/testing/server-process';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';

const folder = mkdtempSync(join(tmpdir(), 'themis-replication-'));
const postgres = await PostgresProcess.create(join(folder, 'postgres'), [
  'wal_level=logical',
  'fsync=off',
  'wal_retrieve_retry_interval=200',
  'timezone=UTC',
]);
let nodes: ServerProcess[] = [];

const run = async (program: string, ...args: string[]): Promise<string> =>
  (await promisify(execFile)(program, args, { maxBuffer: 2 ** 28 })).stdout.trim();
const sql = (url: string, ...texts: string[]): Promise<string> =>
  run('psql', '-XqAt', '-vON_ERROR_STOP=1', url, ...texts.flatMap((text) => ['-c', text]));
const eventually = <T>(work: () => T | Promise<T>): Promise<T> =>
  vi.waitFor(work, { timeout: 240_000, interval: 300 });

async function databases(name: string): Promise<{ theirs: string; ours: string }> {
  const base = `postgres://postgres@${new URL(nodes[0]!.url).host}`;
  await sql(postgres!.url, `CREATE DATABASE ${name}`);
  await eventually(() => sql(base, `DROP DATABASE IF EXISTS ${name}`, `CREATE DATABASE ${name}`));
  return { theirs: postgres!.url.replace(/postgres$/, name), ours: `${base}/${name}` };
}

async function startSingle(): Promise<ServerProcess> {
  const server = (
    await makeServerCluster({ folder: mkdtempSync(join(folder, 'server-')), nodes: 1 })
  )[0]!;
  onTestFinished(() => server.kill());
  server.start();
  await server.untilReady();
  return server;
}

async function untilEqual(a: string, b: string, ...tables: string[]): Promise<void> {
  const rowsOf = async (url: string, table: string): Promise<string[]> =>
    (await sql(url, `COPY ${table} TO STDOUT`)).split('\n').sort();
  for (const table of tables)
    await eventually(async () => {
      const [left, right] = await Promise.all([rowsOf(a, table), rowsOf(b, table)]);
      const at = left.findIndex((row, i) => row !== right[i]);
      expect([right.length, right[at]], table).toEqual([left.length, left[at]]);
    });
}

/** Kills a node, by default the one that runs the jobs, and starts it again. */
async function crash(number?: number): Promise<void> {
  const node = nodes[number ?? (await findShardLeader(nodes, 1)) ?? 0]!;
  await node.kill();
  node.start();
  await Promise.all(nodes.map((each) => each.untilReady()));
}

const schema = `CREATE TYPE mood AS ENUM ('sad', 'ok');
  CREATE TABLE items (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, code text UNIQUE DEFERRABLE, n int, body text, doc jsonb, at timestamptz, tags text[], mood mood, price numeric, raw bytea);
  CREATE TABLE parts (id int PRIMARY KEY, item int REFERENCES items ON DELETE CASCADE, u int UNIQUE);
  CREATE TABLE log (line text, j json); ALTER TABLE log REPLICA IDENTITY FULL`;
const insertItems = (
  count: number,
): string => `INSERT INTO items (code, n, doc, at, tags, mood, price, raw)
  SELECT md5(random()::text), i, '{"a": 1234567890123456789, "c": 0.10, "b": null}', '2024-02-03 04:05:06.123456+01', '{é,NULL,"a b"}', 'ok', i / 7.0, '\\x00ff' FROM generate_series(1, ${count}) i`;
const changes = [
  insertItems(5),
  "UPDATE items SET body = (SELECT string_agg(md5(i::text), E'\\n') FROM generate_series(1, 500) i) WHERE id = 1",
  "UPDATE items SET n = -1, doc = 'null', at = '-infinity' WHERE id < 3",
  'INSERT INTO parts VALUES (1, 1, 1), (2, 2, 2), (3, 3, 3)',
  'UPDATE parts SET u = 0 WHERE id = 1; UPDATE parts SET u = 1 WHERE id = 2; UPDATE parts SET u = 2 WHERE id = 1',
  'UPDATE parts SET id = 9 WHERE id = 1',
  'DELETE FROM items WHERE id = 3',
  "INSERT INTO log VALUES ('old')",
  "TRUNCATE log; INSERT INTO log VALUES ('a'), ('a'), ('b'), (NULL), ('j')",
  "UPDATE log SET line = 'c' WHERE line IS NULL; DELETE FROM log WHERE ctid = (SELECT ctid FROM log WHERE line = 'a' LIMIT 1)",
];

afterAll(async () => {
  await Promise.all([...nodes.map((node) => node.kill()), postgres?.end('SIGQUIT')]);
  rmSync(folder, { recursive: true, force: true });
});

describe('with PostgreSQL', needs('PostgreSQL', postgres !== undefined), () => {
  beforeAll(async () => {
    nodes = await makeServerCluster({
      folder,
      nodes: 3,
      config: { 'cluster.shards': 3, 'cluster.electionMs': 4000, 'cluster.autoReshard': 'off' },
    });
    for (const node of nodes) node.start();
    await Promise.all(nodes.map((node) => node.untilReady()));
  });

  test('a subscription copies and follows on a server with users, says why it waits, and leaves no slot behind', async () => {
    const { theirs } = await databases('incoming');
    const server = await startSingle();
    const added = await run(
      process.execPath,
      commandPath,
      'user',
      'add',
      'root',
      '--role',
      'admin',
      '--url',
      server.url,
    );
    const ours = `postgres://root:${/shown once: +(\S+)/.exec(added)![1]}@${new URL(server.url).host}/default`;
    await sql(theirs, schema, insertItems(50), 'CREATE PUBLICATION p FOR ALL TABLES');
    const create = `CREATE SUBSCRIPTION s CONNECTION '${theirs}?password=hush' PUBLICATION p`;
    await expect(sql(ours, create)).rejects.toThrow('"public.items" does not exist');
    await sql(ours, schema, create);
    await untilEqual(theirs, ours, 'items');
    await sql(
      theirs,
      ...changes,
      `UPDATE log SET j = '{ }' WHERE line = 'j'`,
      "UPDATE log SET line = 'k' WHERE line = 'j'",
    );
    await untilEqual(theirs, ours, 'log', 'items', 'parts');
    expect(await run('pg_dump', '--schema-only', ours)).not.toContain('hush');

    const problem = (pattern: RegExp): Promise<string> =>
      eventually(async () => {
        const text = await sql(ours, "SELECT subscription_status('s')->>'problem'");
        expect(text).toMatch(pattern);
        return pattern.exec(text)![1]!;
      });
    await sql(theirs, 'ALTER TABLE parts ADD extra int', 'INSERT INTO parts VALUES (20, 1, 20, 5)');
    await problem(/missing replicated column "extra"/);
    await sql(ours, 'ALTER TABLE parts ADD extra int', 'INSERT INTO parts VALUES (21)');
    await sql(theirs, 'INSERT INTO parts VALUES (21)', 'INSERT INTO parts VALUES (22)');
    await sql(
      ours,
      `ALTER SUBSCRIPTION s SKIP (lsn = '${await problem(/duplicate key.*finished at (\w+\/\w+)/)}')`,
    );
    await untilEqual(theirs, ours, 'parts');
    await problem(/^$/);
    await sql(ours, 'DROP SUBSCRIPTION s');
    await eventually(async () => expect(await sql(theirs, 'TABLE pg_replication_slots')).toBe(''));
  });

  test('PostgreSQL follows a publication through a large load, a rewrite, a split and a crash', async () => {
    const { theirs, ours } = await databases('outgoing');
    await sql(ours, schema, insertItems(50), 'CREATE PUBLICATION p FOR TABLE items, parts, log');
    expect(await run('pg_dump', '--schema-only', ours)).toContain(
      'ALTER PUBLICATION p ADD TABLE ONLY public.parts',
    );
    await sql(theirs, schema, `CREATE SUBSCRIPTION s CONNECTION '${ours}' PUBLICATION p`);
    await untilEqual(ours, theirs, 'items');
    await sql(ours, ...changes);
    await untilEqual(ours, theirs, 'log', 'items', 'parts');
    // As between two PostgreSQL servers, a schema change is made on both sides.
    await sql(theirs, 'ALTER TABLE items ALTER n TYPE int USING n + 1');
    await sql(
      ours,
      'BEGIN; DELETE FROM items WHERE id = 7; ALTER TABLE items ALTER n TYPE int USING n + 1; UPDATE items SET n = 0 WHERE id = 8; COMMIT',
    );
    await sql(ours, `\\copy log (line) FROM PROGRAM 'seq -f %0400g 4000'`);
    await run(
      process.execPath,
      commandPath,
      'rebalance',
      'split',
      '--from',
      'shard-2',
      '--url',
      nodes[0]!.url,
    );
    await sql(ours, insertItems(1500));
    await crash(0);
    await eventually(() => sql(ours, 'UPDATE items SET n = 5 WHERE id % 3 = 0'));
    await untilEqual(ours, theirs, 'items', 'log', 'parts');
    await sql(theirs, 'DROP SUBSCRIPTION s');

    const receive = (...args: string[]): Promise<string> =>
      run('pg_recvlogical', '-d', ours, '--slot=tool', '--no-loop', ...args);
    await receive('--create-slot', '--plugin=pgoutput');
    for (const [word, earlier] of [
      ['first', 'none'],
      ['second', 'first'],
    ] as const) {
      const end = await sql(
        ours,
        `INSERT INTO log VALUES ('${word}')`,
        'SELECT pg_current_wal_lsn()',
      );
      const output = await receive(
        '--start',
        '-f-',
        '-oproto_version=1',
        '-opublication_names=p',
        `--endpos=${end}`,
      );
      expect([output.includes(word), output.includes(earlier)]).toEqual([true, false]);
    }
    await receive('--drop-slot');
    expect(await sql(ours, 'TABLE pg_replication_slots')).toBe('');
  });

  test('a standby follows all this through a crash of each side, and takes over from busy writers', async () => {
    const { ours } = await databases('followed');
    const standby = await startSingle();
    const command = (at: ServerProcess, ...args: string[]): Promise<string> =>
      run(process.execPath, commandPath, ...args, '--url', at.url);
    const urlOf = ({ url }: ServerProcess): string =>
      `postgres://postgres@${new URL(url).host}/followed`;
    await sql(ours, schema, insertItems(500));
    await command(standby, 'standby', '--of', nodes.map(({ url }) => url).join());
    await sql(ours, ...changes);
    await standby.kill();
    standby.start();
    await crash();
    await untilEqual(ours, urlOf(standby), 'items', 'parts', 'log');
    for (const text of ['DELETE FROM log', 'CREATE USER other'])
      await expect(sql(urlOf(standby), text)).rejects.toThrow('is a standby');
    const either = `${ours.replace('@', `@${new URL(standby.url).host},`)}?target_session_attrs=read-write`;
    expect(await sql(either, 'SELECT pg_is_in_recovery()')).toBe('f');

    const writers = nodes.map(async (node) => {
      for (let outcome = ''; !outcome.includes('handed over') && standby.isRunning;)
        outcome = await sql(urlOf(node), "INSERT INTO log VALUES ('late')").catch(String);
    });
    await eventually(() => command(standby, 'promote'));
    await Promise.all(writers);
    await untilEqual(ours, urlOf(standby), 'log');
    await sql(urlOf(standby), insertItems(1));
    await command(nodes[0]!, 'promote', '--force');
  });

  test('themisdb migrate warns of another collation', async () => {
    const { theirs, ours } = await databases('collated');
    await sql(
      postgres!.url,
      'DROP DATABASE collated',
      "CREATE DATABASE collated TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de'",
    );
    const flags = ['--from', theirs, '--to', ours, '--check'];
    expect(await run(process.execPath, commandPath, 'migrate', ...flags)).toContain(
      'the collation "C" instead of "de"',
    );
  });

  test('themisdb migrate keeps each restriction, or stops', async () => {
    const { theirs, ours } = await databases('guarded');
    const migrate = (...flags: string[]): Promise<string> =>
      run(process.execPath, commandPath, 'migrate', '--from', theirs, '--to', ours, ...flags);
    await sql(
      theirs,
      `CREATE ROLE author; CREATE ROLE guest; CREATE ROLE absent; REVOKE TEMP ON DATABASE guarded FROM PUBLIC;
      CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1), (2); GRANT SELECT ON notes TO author, absent;
      ALTER TABLE notes ENABLE ROW LEVEL SECURITY; CREATE POLICY one ON notes USING (id = 1);
      CREATE POLICY nothing ON notes AS RESTRICTIVE TO guest USING (false);
      CREATE FUNCTION total() RETURNS int8 SECURITY DEFINER LANGUAGE sql AS 'SELECT sum(id) FROM notes';
      ALTER FUNCTION total OWNER TO author; REVOKE ALL ON FUNCTION total FROM PUBLIC;
      CREATE VIEW lent AS TABLE notes; ALTER VIEW lent OWNER TO author; GRANT SELECT ON lent TO guest`,
    );
    await expect(migrate('--skip-unsupported')).rejects.toThrow(
      'POLICY notes nothing restricts access',
    );
    await sql(ours, 'CREATE ROLE guest');
    await expect(migrate('--check')).rejects.toThrow(
      /FUNCTION total.*"author".*VIEW lent.*"author"/s,
    );
    await sql(ours, 'CREATE ROLE author');
    await sql(theirs, 'CREATE SCHEMA AUTHORIZATION absent');
    expect(await migrate('--finish')).toContain('you will own their objects:\n  absent\n');
    expect(await sql(ours, 'SELECT total()')).toBe('1');
    expect(await sql(ours, 'SET ROLE guest', 'TABLE lent')).toBe('1');
    for (const text of ['SELECT total()', 'CREATE TEMP TABLE t (n int)'])
      await expect(sql(ours, 'SET ROLE guest', text)).rejects.toThrow(/permission/);
  });

  test('themisdb migrate moves pgbench under load, while each side crashes', async () => {
    const { theirs, ours } = await databases('moved');
    const migrate = (...flags: string[]): Promise<string> =>
      run(process.execPath, commandPath, 'migrate', '--from', theirs, '--to', ours, ...flags);
    await run('pgbench', '-iq', theirs);
    await sql(
      theirs,
      `DELETE FROM pgbench_accounts WHERE aid > ${byEffort(20_000, 20_000, 100_000)}`,
    );
    await sql(theirs, schema, insertItems(9), 'CREATE TABLE odd (m money)');
    await expect(migrate()).rejects.toThrow(/pgbench_history.*TABLE odd: .*money/s);
    expect(await sql(theirs, 'TABLE pg_publication', 'DROP TABLE odd')).toBe('');

    const load = (): Promise<string> => run('pgbench', '-n', '-c2', '-R100', '-t200', theirs);
    const first = Promise.allSettled([migrate('--full-identity'), load()]);
    await eventually(async () =>
      expect(await sql(ours, 'SELECT count(*) FROM pg_subscription')).toBe('1'),
    );
    await crash();
    await first;
    await eventually(migrate);
    await load();
    await postgres!.end('SIGQUIT');
    await postgres!.start();
    await Promise.all([load(), crash()]);
    await eventually(() => sql(ours, "INSERT INTO log VALUES ('only here')"));
    await sql(theirs, 'CREATE INDEX late ON items (n)');
    await expect(migrate('--finish')).rejects.toThrow(/changes:\s+INDEX late\s*$/);
    await sql(theirs, 'DROP INDEX late');
    await expect(migrate('--finish')).rejects.toThrow(/public.log: 0 rows/);
    await sql(ours, 'DELETE FROM log');
    expect(await migrate('--finish')).toContain('pgbench_history: 1,200 rows');
    const next = 'INSERT INTO items DEFAULT VALUES RETURNING id';
    expect(await sql(ours, next)).toBe(await sql(theirs, next));
    expect(await sql(theirs, 'TABLE pg_publication', 'TABLE pg_replication_slots')).toBe('');
  });

  test(
    'Debezium takes a snapshot, and misses nothing when it or the server is killed',
    needs('full effort', effort === 'full'),
    async () => {
      const { ours } = await databases('captured');
      await run(
        'mvn',
        '-q',
        '-f',
        join(import.meta.dirname, 'pom.xml'),
        'dependency:copy-dependencies',
        `-DoutputDirectory=${folder}/jars`,
      );
      await sql(ours, schema, insertItems(50));
      const copy = new Map<number, number>();
      const properties =
        `name=t topic.prefix=t connector.class=io.debezium.connector.postgresql.PostgresConnector plugin.name=pgoutput
      database.hostname=127.0.0.1 database.port=${new URL(ours).port} database.user=postgres database.dbname=captured converter.schemas.enable=false
      tombstones.on.delete=false offset.storage.file.filename=${folder}/offsets offset.flush.interval.ms=0 max.batch.size=200`.split(
          /\s+/,
        );
      const start = (killedAt: number): ChildProcess => {
        const child = spawn(
          'java',
          [
            '-XX:TieredStopAtLevel=1',
            '-cp',
            `${folder}/jars/*`,
            join(import.meta.dirname, 'Follower.java'),
            ...properties,
          ],
          { stdio: ['ignore', 'pipe', 'inherit'] },
        );
        onTestFinished(() => void child.kill('SIGKILL'));
        createInterface(child.stdout).on('line', (line) => {
          if (!line.endsWith('}') || !line.includes('"table":"items"')) return;
          const { before, after } = JSON.parse(line) as Record<
            string,
            { id: number; n: number } | null
          >;
          if (after) copy.set(after.id, after.n);
          else copy.delete(before!.id);
          if (copy.size === killedAt) child.kill('SIGKILL');
        });
        return child;
      };
      const untilCopied = (): Promise<void> =>
        eventually(async () => {
          const rows = (await sql(ours, 'SELECT id, n FROM items')).split('\n');
          expect([
            copy.size,
            rows.filter((row) => row !== `${parseInt(row)}|${copy.get(parseInt(row))}`).length,
          ]).toEqual([rows.length, 0]);
        });
      const first = start(2000);
      await untilCopied();
      await sql(ours, ...changes);
      await untilCopied();
      await sql(ours, `\\copy items (n) FROM PROGRAM 'seq 20000'`);
      await eventually(() => expect(first.signalCode).toBe('SIGKILL'));
      start(Infinity);
      await untilCopied();
      await run(
        process.execPath,
        commandPath,
        'rebalance',
        'split',
        '--from',
        'shard-3',
        '--url',
        nodes[0]!.url,
      );
      await crash(0);
      await eventually(() => sql(ours, 'UPDATE items SET n = 0 WHERE id < 100'));
      await untilCopied();
    },
  );
});
