import { syncBuiltinESMExports } from 'node:module';
import zlib from 'node:zlib';
import { afterEach, expect, test, vi } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { withSqlCluster, type SqlCluster } from './testing/sql-cluster.ts';
import { addressOf, urlOf, type SimServer } from './world/sim-server.ts';

const rows = 500;
const rowBytes = 2000;
const dataBytes = rows * rowBytes;

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

interface Move extends SqlCluster {
  readonly receiver: SimServer;
  /** Resolves when the receiver has installed the shard. */
  readonly start: () => Promise<void>;
}

/** Replaces the only node by a new one, and checks that this ends with all rows. */
function withMove(body: (move: Move) => Promise<void>): Promise<void> {
  const replicaOptions = { limits: { bulkBytesMin: 16_384, sortBytes: 4 * dataBytes } };
  return withSqlCluster({ nodes: 1, replicaOptions }, async (given) => {
    const { cluster, leader, connect } = given;
    const sql = await connect(leader);
    await sql.query('CREATE TABLE big (id int PRIMARY KEY, v text)');
    const lines = Array.from({ length: rows }, (_, n) => `${n}\t${'x'.repeat(rowBytes)}\n`);
    await sql.query('COPY big FROM STDIN', lines.join(''));
    await cluster.sleep(5000);
    const receiver = cluster.startJoining();
    await cluster.sleep(1000);
    const { id } = receiver;
    const client = cluster.client({ urls: [urlOf(1)] });
    await client.request('POST', '/api/admin/nodes', {
      json: { id, address: addressOf(id), url: urlOf(id) },
    });
    const start = (): Promise<void> =>
      new Promise((resolve) => {
        cluster.onLog = (_server, _level, message, fields) => {
          if (message === 'a snapshot was installed' && fields?.['index'] !== 0) resolve();
        };
        const json = { type: 'replace', id: 1, by: id };
        // The job outlives its request.
        client.request('POST', '/api/admin/members', { json }).catch(() => undefined);
      });
    await body({ ...given, receiver, start });
    await cluster.sleep(10_000);
    leader.stop('kill');
    receiver.stop('power failure');
    receiver.start();
    while (!(await cluster.isReady(receiver))) await cluster.sleep(100);
    const total = await (await connect(receiver)).query('SELECT sum(length(v)) FROM big');
    expect(Number(total.rows)).toBe(dataBytes);
    expect(await receiver.env.disk.list('snapshots')).toEqual([]);
  });
}

test('a moved byte is written once, and hashed once on each side', longTest, () =>
  withMove(
    async ({
      receiver: {
        env: { disk },
      },
      start,
    }) => {
      const crc32 = vi.spyOn(zlib, 'crc32');
      syncBuiltinESMExports();
      const before = disk.bytesWritten;
      await start();
      const hashed = crc32.mock.calls.reduce((sum, [data]) => sum + Buffer.byteLength(data), 0);
      for (const bytes of [disk.bytesWritten - before, hashed / 2]) {
        expect(bytes).toBeGreaterThan(dataBytes);
        expect(bytes).toBeLessThan(1.2 * dataBytes);
      }
    },
  ),
);

const restart = (server: SimServer): void => {
  server.stop('power failure');
  server.start();
};

/** Each fault strikes when the receiver has three files in a folder. */
const faults: Record<string, [folder: string, strike: (move: Move) => unknown]> = {
  'the sender dies': ['snapshots/', ({ leader }) => restart(leader)],
  'the receiver dies during the download': ['snapshots/', ({ receiver }) => restart(receiver)],
  'the receiver dies during the installation': ['state/runs/', ({ receiver }) => restart(receiver)],
  'a file is cut short before a repeated installation': [
    'state/runs/',
    ({ receiver }) => {
      const { disk } = receiver.env;
      receiver.stop('kill');
      const { path } = disk.files().findLast((each) => each.path.startsWith('snapshots/'))!;
      disk.plant(path, disk.peek(path).subarray(0, 100));
      receiver.start();
    },
  ],
  'the disk fills for a while': [
    'snapshots/',
    async ({ cluster, receiver: { env } }) => {
      env.disk.setCapacity(env.disk.usedBytes());
      await cluster.sleep(3000);
      env.disk.setCapacity(Infinity);
    },
  ],
  'the file system refuses a link': [
    'snapshots/',
    ({ receiver }) => receiver.env.disk.fail({ operation: 'link', code: 'DISK_IO' }),
  ],
};

for (const [name, [folder, strike]] of Object.entries(faults))
  test(`a move is completed although ${name}`, longTest, () =>
    withMove(async (move) => {
      const { cluster, receiver, start } = move;
      const moving = start();
      while (receiver.env.disk.files().filter(({ path }) => path.startsWith(folder)).length < 3)
        await cluster.sleep(0.5);
      await strike(move);
      await moving;
    }),
  );
