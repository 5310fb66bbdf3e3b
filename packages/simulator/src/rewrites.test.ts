// Tables are rewritten beside their writers, through failovers.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { JobSummary } from '@themisdb/protocol';
import { longTest } from '@themisdb/testing/effort';
import { expect, onTestFinished, test } from 'vitest';
import type { ServerCluster } from './servers/server-cluster.ts';
import { countersIn, increment, withSqlCluster } from './testing/sql-cluster.ts';

async function jobOf(cluster: ServerCluster, type: string): Promise<JobSummary | undefined> {
  const { jobs } = await cluster.client().request<{ jobs: JobSummary[] }>('GET', '/api/admin/jobs');
  return jobs.find((job) => job.type === type);
}

test('a rewrite shows as a job, and survives the loss of the leader', longTest, () =>
  withSqlCluster({ shards: 3, hasWholeTables: true }, async (given) => {
    const { cluster, leader, followers, connect } = given;
    const [altering, open, writer] = await Promise.all(
      [0, 1, 1].map((n) => connect(followers[n]!)),
    );
    await open!.query(`BEGIN; ${increment(1)}`);
    const rewrite = altering!.query('ALTER TABLE t SET (shard_key = id)');
    await cluster.sleep(2000);
    await writer!.query(increment(2));
    expect(await jobOf(cluster, 'migration')).toMatchObject({ state: 'running' });

    leader.stop('power failure');
    await cluster.sleep(3000);
    leader.start();
    await open!.query('ROLLBACK');
    await writer!.query(increment(3));
    expect((await rewrite).tag).toBe('ALTER TABLE');
    expect(await countersIn(writer!)).toEqual([0, 1, 1]);
    expect(await cluster.client().request('GET', '/collections/t')).toMatchObject({
      shardKey: 'id',
    });
  }),
);

test('related tables get their shard keys together, through the loss of the leader', longTest, () =>
  withSqlCluster({ shards: 3, hasWholeTables: true }, async (given) => {
    const { cluster, leader, followers, connect } = given;
    const [altering, open, writer] = await Promise.all(
      [0, 1, 1].map((n) => connect(followers[n]!)),
    );
    const shardKeys = (): Promise<unknown[]> =>
      Promise.all(
        ['t', 'lines'].map(async (name) => {
          const path = `/collections/${name}`;
          return (await cluster.client().request<{ shardKey?: string }>('GET', path)).shardKey;
        }),
      );
    await writer!.query(`CREATE TABLE lines (id int REFERENCES t ON DELETE CASCADE);
      INSERT INTO lines VALUES (1), (2), (3)`);
    await open!.query('BEGIN; INSERT INTO lines VALUES (1)');
    const rewrite = altering!.query(
      'ALTER TABLE t SET (shard_key = id); ALTER TABLE lines SET (shard_key = id)',
    );
    await cluster.sleep(2000);
    await writer!.query('DELETE FROM t WHERE id = 2');
    expect(await shardKeys()).toEqual([undefined, undefined]);

    leader.stop('power failure');
    await cluster.sleep(3000);
    leader.start();
    await open!.query('ROLLBACK');
    await writer!.query(`${increment(3)}; INSERT INTO lines VALUES (3)`);
    await rewrite;
    expect(await shardKeys()).toEqual(['id', 'id']);
    expect(await countersIn(writer!)).toEqual([0, 1]);
    expect((await writer!.query('TABLE lines ORDER BY id')).rows.map(Number)).toEqual([1, 3, 3]);
  }),
);

test('the purge of plaintext waits for a node that is down', longTest, () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-keys-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const encryptionKeys = join(folder, 'keys');
  writeFileSync(encryptionKeys, Buffer.alloc(32, 1).toString('base64'), { mode: 0o600 });
  return withSqlCluster({ shards: 3, settings: { encryptionKeys } }, async (given) => {
    const { cluster, leader, followers, connect } = given;
    const sql = await connect(leader);
    followers[0]!.stop('power failure');
    await cluster.sleep(5000);
    await sql.query(`ALTER TABLE t SET (encryption = '{"fields": {"n": []}}')`);
    await cluster.sleep(20_000);
    expect(await jobOf(cluster, 'purge')).toMatchObject({
      state: 'running',
      problem: `waiting for node ${followers[0]!.id}`,
    });
    followers[0]!.start();
    await cluster.sleep(20_000);
    expect(await jobOf(cluster, 'purge')).toMatchObject({ state: 'done' });
    expect(await countersIn(sql)).toEqual([0, 0, 0]);
  });
});
