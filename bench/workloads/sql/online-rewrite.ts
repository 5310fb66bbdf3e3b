import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { psql, sqlUrlOf } from '../../harness/programs.ts';
import { startThemisCluster } from '../../harness/themis-cluster.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';

const retype = 'ALTER amount TYPE numeric';
const changes = {
  'a new type': retype,
  'a shard key': 'SET (shard_key = tenant)',
  encryption: `SET (encryption = '{"fields": {"note": []}}')`,
};

export const onlineRewrite: Workload = {
  name: 'online-rewrite',
  title: 'the longest wait of a writer while its table is rewritten',
  defaults: { rows: 1_000_000 },
  async *run(context) {
    const { rows } = context;
    const encryptionKeys = join(context.folder, 'field.keys');
    writeFileSync(encryptionKeys, Buffer.alloc(32, 1).toString('base64'), { mode: 0o600 });
    for (const nodes of [1, 3]) {
      const cluster = await startThemisCluster(context, nodes, { settings: { encryptionKeys } });
      try {
        const url = sqlUrlOf(cluster.nodes.at(-1)!);
        await load(url, rows);
        for (const [name, change] of Object.entries(changes).slice(0, nodes === 1 ? undefined : 1))
          yield* await measure(url, rows, `${name} on ${nodes}`, change);
      } finally {
        await cluster.stop();
      }
    }
    if (context.noPostgres) return;
    const postgres = await mustStartPostgres(context, []);
    try {
      await load(postgres.url, rows);
      for (const result of await measure(postgres.url, rows, 'a new type on 1', retype))
        yield { ...result, system: 'PostgreSQL' };
    } finally {
      await postgres.stop();
    }
  },
};

async function load(url: string, rows: number): Promise<void> {
  await psql(
    url,
    'CREATE TABLE t (tenant int, id int, amount int, note text, PRIMARY KEY (tenant, id))',
    `INSERT INTO t SELECT i % 100, i, 0, 'note ' || i FROM generate_series(1, ${rows}) i`,
  );
}

/** One client updates a row every few milliseconds. The run fails if the table has lost one of its writes. */
async function measure(url: string, rows: number, what: string, change: string): Promise<Result[]> {
  const writer = new pg.Client(url);
  await writer.connect();
  const total = async (): Promise<number> =>
    Number((await writer.query<{ sum: string }>('SELECT sum(amount) FROM t')).rows[0]!.sum);
  let [writes, longestMs] = [0, 0];
  const write = async (): Promise<void> => {
    const id = 1 + ((writes++ * 7919) % rows);
    const startMs = performance.now();
    await writer.query('UPDATE t SET amount = amount + 1 WHERE tenant = $1 AND id = $2', [
      id % 100,
      id,
    ]);
    longestMs = Math.max(longestMs, performance.now() - startMs);
  };
  try {
    const before = await total();
    await write();
    longestMs = 0;
    const startMs = performance.now();
    const state = { isRunning: true };
    const keepWriting = async (): Promise<void> => {
      while (state.isRunning) await write().then(() => sleep(5));
    };
    const altering = psql(url, `ALTER TABLE t ${change}`).finally(() => (state.isRunning = false));
    await Promise.all([altering, keepWriting()]);
    const seconds = (performance.now() - startMs) / 1000;
    if ((await total()) !== before + writes) throw new Error(`${what} has lost writes`);
    return [
      ours(`${what}: longest write`, longestMs, 'ms'),
      ours(`${what}: duration`, seconds, 's'),
    ];
  } finally {
    await writer.end();
  }
}
