import { Hash } from 'node:crypto';
import { MemoryBackups } from '@themisdb/backup/testing';
import type { BackupJob } from '@themisdb/protocol';
import { longTest } from '@themisdb/testing/effort';
import { afterEach, expect, test, vi } from 'vitest';
import { withSqlCluster, type SqlCluster } from './testing/sql-cluster.ts';
import type { SimServer } from './world/sim-server.ts';

const rows = 500;
const rowBytes = 2000;
const dataBytes = rows * rowBytes;
const path = '/api/admin/backups';

afterEach(() => void vi.restoreAllMocks());

interface Restore extends SqlCluster {
  readonly files: MemoryBackups['files'];
  /** Runs the job to its end. Meanwhile, the table must be absent or complete. */
  readonly restore: () => Promise<BackupJob>;
  /** Returns the size of the table's data, or the error of the query. */
  readonly sizeAt: (server: SimServer) => Promise<number | string>;
}

/** Backs up a table and drops it. */
function withBackup(nodes: number, body: (given: Restore) => Promise<void>): Promise<void> {
  const { files, repository } = new MemoryBackups();
  const replicaOptions = {
    limits: { bulkBytesMin: 16_384, sortBytes: 4 * dataBytes },
    checkpointMs: 20_000,
  };
  const machine = { openBackups: () => repository };
  return withSqlCluster({ nodes, replicaOptions, machine }, async (given) => {
    const { cluster, leader, connect } = given;
    const client = cluster.client();
    const sizeAt: Restore['sizeAt'] = (server) =>
      connect(server)
        .then((sql) => sql.query('SELECT sum(length(v)) FROM big').finally(() => sql.close()))
        .then((result) => Number(result.rows), String);
    const run = async (route: string, json: object): Promise<BackupJob> => {
      let job = await client.request<BackupJob>('POST', path + route, { json });
      for (; job.state === 'running'; await cluster.sleep(100)) {
        const size = await sizeAt(leader);
        expect(size === dataBytes || typeof size === 'string').toBe(true);
        job = await client.request<BackupJob>('GET', `${path}/jobs/${job.id}`).catch(() => job);
      }
      return job;
    };
    const sql = await connect(leader);
    await sql.query('CREATE TABLE big (id int PRIMARY KEY, v text)');
    const lines = Array.from({ length: rows }, (_, n) => `${n}\t${'x'.repeat(rowBytes)}\n`);
    await sql.query('COPY big FROM STDIN', lines.join(''));
    await run('', { full: true });
    await sql.query('DROP TABLE big');
    const restore = (): Promise<BackupJob> =>
      run('/restore', { namespace: 'default', collection: 'big' });
    await body({ ...given, files, restore, sizeAt });
  });
}

const filesOf = ({ env }: SimServer, ending: string): string[] =>
  env.disk
    .files()
    .map((file) => file.path)
    .filter((name) => name.endsWith(ending));

function restart(server: SimServer): void {
  server.stop('power failure');
  server.start();
}

test('a restored byte is hashed once, and written once on each replica', longTest, () =>
  withBackup(3, async ({ cluster, leader, restore, sizeAt }) => {
    const update = vi.spyOn(Hash.prototype, 'update');
    const before = cluster.servers.map(({ env }) => env.disk.bytesWritten);
    await restore();
    await cluster.sleep(5000);
    const hashed = update.mock.calls.reduce((sum, [data]) => sum + Buffer.byteLength(data), 0);
    const written = cluster.servers.map(({ env }, n) => env.disk.bytesWritten - before[n]!);
    for (const bytes of [hashed, ...written]) {
      expect(bytes).toBeGreaterThan(dataBytes);
      expect(bytes).toBeLessThan(1.2 * dataBytes);
    }
    cluster.servers.forEach(restart);
    await cluster.sleep(5000);
    expect(await sizeAt(leader)).toBe(dataBytes);
  }),
);

test(
  'the restore of a damaged or truncated file fails with its cause, and leaves no table',
  longTest,
  () =>
    withBackup(1, async ({ leader, files, restore, sizeAt }) => {
      const [name, bytes] = [...files].find(([each]) => each.endsWith('.runs'))!;
      for (const damaged of [
        bytes.with(dataBytes, bytes[dataBytes]! ^ 1),
        bytes.subarray(0, dataBytes),
      ]) {
        files.set(name, damaged);
        expect((await restore()).error).toMatchObject({
          code: 'BACKUP_CORRUPT',
          message: expect.stringContaining(name),
        });
        expect(await sizeAt(leader)).toContain('does not exist');
      }
    }),
);

async function fillDisk({ cluster }: Restore, { env }: SimServer): Promise<void> {
  env.disk.setCapacity(env.disk.usedBytes());
  await cluster.sleep(3000);
  env.disk.setCapacity(Infinity);
}

/** Each fault strikes when the leader has logged three files. */
const faults: Record<string, (given: Restore) => unknown> = {
  'the sender dies': ({ leader }) => restart(leader),
  'a receiver dies': ({ followers }) => restart(followers[0]!),
  "the sender's disk fills for a while": (given) => fillDisk(given, given.leader),
  "the receivers' disks fill for a while": (given) =>
    Promise.all(given.followers.map((each) => fillDisk(given, each))),
  'the file system refuses a link': ({ leader }) =>
    leader.env.disk.fail({ operation: 'link', code: 'DISK_IO' }),
};

for (const [name, strike] of Object.entries(faults))
  test(`a restore is completed although ${name}`, longTest, () =>
    withBackup(3, async (given) => {
      const { cluster, leader, restore, sizeAt } = given;
      const before = filesOf(leader, '.entry').length;
      const restoring = restore();
      while (filesOf(leader, '.entry').length < before + 3) await cluster.sleep(0.5);
      await strike(given);
      expect((await restoring).state).toBe('done');
      await cluster.sleep(5000);
      for (const server of cluster.servers) expect(await sizeAt(server)).toBe(dataBytes);
    }),
  );

test(
  'a server starts although a run is damaged whose entry it has to apply again, and later removes the files of its log',
  longTest,
  () =>
    withBackup(1, async ({ cluster, leader, connect, restore, sizeAt }) => {
      const { disk } = leader.env;
      await restore();
      leader.stop('power failure');
      for (const name of filesOf(leader, '.entry')) disk.flipBit(name, 10, 1);
      leader.start();
      await cluster.sleep(3000);
      expect(await sizeAt(leader)).toMatch(/XX001.*big/);
      await (await connect(leader)).query('DROP TABLE big');
      await restore();
      expect(await sizeAt(leader)).toBe(dataBytes);
      await cluster.sleep(30_000);
      expect(filesOf(leader, '.entry')).toEqual([]);
    }),
);

test(
  'a replica that gets a damaged entry from a restarted leader repairs its run without a read',
  longTest,
  () =>
    withBackup(3, async ({ cluster, leader, followers, restore, sizeAt }) => {
      const [intact, lagging] = followers as [SimServer, SimServer];
      // The files of the first load equal the restored ones, and would mend them.
      await cluster.sleep(1000);
      for (const server of cluster.servers) {
        await server.engine.flush();
        for (const each of filesOf(server, '.entry')) await server.env.disk.remove(each);
        await server.env.disk.syncDirectory('log');
      }
      lagging.stop('kill');
      await restore();
      leader.engine.losesUnflushed = true;
      for (const server of [leader, intact]) server.stop('power failure');
      leader.env.disk.flipBit(filesOf(leader, '.entry')[0]!, 10, 1);
      for (const server of [leader, lagging]) server.start();
      await cluster.sleep(10_000);
      for (const server of [leader, lagging]) expect(filesOf(server, '.damaged')).toHaveLength(1);
      intact.start();
      await cluster.sleep(30_000);
      intact.stop('kill');
      await cluster.sleep(5000);
      expect(await sizeAt(lagging)).toBe(dataBytes);
    }),
);
