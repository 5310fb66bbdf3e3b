import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { makeServerCluster } from '@themisdb/testing/server-cluster';
import { expect, onTestFinished, test } from 'vitest';

const rowCount = 8000;

// The servers have no certificates, which play no part in a handover.
test('a rolling restart fails neither pgbench, pg_dump nor a migration on another node', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-rolling-'));
  const nodes = await makeServerCluster({
    folder,
    // Each of the first three nodes lacks a replica of one shard.
    nodes: 4,
    config: {
      'cluster.shards': 4,
      'cluster.electionMs': 3000,
      'cluster.leaderWaitMs': 20_000,
      // The migration is idle in its transaction throughout, and the dump is not read.
      'limits.receiveTimeoutMs': 600_000,
      'limits.transactionIdleMs': 600_000,
      'limits.transactionLifeMs': 600_000,
    },
  });
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    rmSync(folder, { recursive: true });
  });
  for (const node of nodes) node.start();
  for (const node of nodes) await node.untilReady();
  const { leader } = (await (await fetch(`${nodes[0]!.url}/api/admin/cluster`)).json()) as {
    leader: number;
  };
  const own = nodes[leader % 3]!;
  const url = `${own.url.replace('http://', 'postgres://postgres@')}/postgres`;
  const sql = (statements: string): string =>
    execFileSync('psql', [url, '-XqAtc', statements], { encoding: 'utf8' }).trim();
  const start = (program: string, ...args: string[]) => {
    const child = spawn(program, [...args, url]);
    onTestFinished(() => void child.kill());
    const errors = text(child.stderr);
    const ended = once(child, 'exit').then(async ([code]) => [code, await errors]);
    return { child, ended };
  };
  sql(`CREATE TABLE a AS SELECT i, repeat(md5(i::text), 30) FROM generate_series(1, ${rowCount}) i;
    CREATE TABLE b AS TABLE a; CREATE TABLE versions (id int PRIMARY KEY, n int);
    INSERT INTO versions VALUES (1, 0);
    CREATE TABLE accounts (id int PRIMARY KEY, balance int);
    INSERT INTO accounts SELECT i, 0 FROM generate_series(1, 20) i`);

  const migration = start('psql', '-Xq', '-v', 'ON_ERROR_STOP=1');
  migration.child.stdin.write(
    'SELECT pg_advisory_lock(1); BEGIN; UPDATE versions SET n = 1; CREATE TABLE c (id int); \\echo held\n',
  );
  for (let out = ''; !out.includes('held');) out += await once(migration.child.stdout, 'data');
  // Nobody reads the dump for now, so it stops in the middle of its first large table.
  const dump = start('pg_dump');
  await once(dump.child.stdout, 'readable');
  const bench = start('pgbench', '-n', '-c4', '-R10', '-T600', '-f-');
  bench.child.stdin.end(`\\set id random(1, 10)
    BEGIN;
    UPDATE accounts SET balance = balance - 1 WHERE id = :id;
    UPDATE accounts SET balance = balance + 1 WHERE id = :id + 10;
    COMMIT;`);
  const report = text(bench.child.stdout);

  for (const node of nodes.filter((each) => each !== own)) {
    await node.stop();
    node.start();
    await node.untilReady();
  }

  // This is the signal with which pgbench ends its own run.
  bench.child.kill('SIGALRM');
  expect(await bench.ended).toEqual([0, '']);
  expect(await report).toMatch(/number of failed transactions: 0 /);
  expect(sql('SELECT sum(balance), max(balance) > 0 FROM accounts')).toBe('0|t');
  expect(sql('SELECT pg_try_advisory_lock(1)')).toBe('f');
  migration.child.stdin.end('COMMIT;');
  expect(await migration.ended).toEqual([0, '']);
  expect(sql('SELECT n FROM versions; TABLE c')).toBe('1');
  const dumped = await text(dump.child.stdout);
  expect(await dump.ended).toEqual([0, '']);
  expect(dumped.match(/^\d+\t\w{960}$/gm)).toHaveLength(2 * rowCount);
}, 600_000);
