import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ThemisClient } from '@themisdb/client';
import pg from 'pg';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';
import { runBackupJob } from './backup.ts';
import { MixedData } from './mixed-data.ts';

/** The queries that one client repeats in turn. */
type Client = readonly (() => Promise<unknown>)[];

export const memory: Workload = {
  name: 'memory',
  title:
    'peak resident memory while everything that needs memory runs at once; fails above the budget',
  defaults: { rows: 400_000, megabytes: 640 },
  async *run(context) {
    const { rows, megabytes } = context;
    const { client, url, pid, stop } = await startThemis(context, {
      memoryBytes: `${megabytes}MiB`,
      'cluster.shards': 3,
      'query.runtimeMsMax': '1h',
      'limits.requestTimeoutMs': '1h',
      'backup.target': join(context.folder, 'backup'),
    });
    const sql = new pg.Pool({ connectionString: url.replace('http://', 'postgres://themis@') });
    const data = new MixedData(client);
    const peak = (what: string): Result => {
      const peakMiB =
        Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))![1]) / 1024;
      // This resets the peak.
      writeFileSync(`/proc/${pid}/clear_refs`, '5');
      if (peakMiB > megabytes) process.exitCode = 1;
      return ours(what, peakMiB, 'MiB', `budget ${megabytes} MiB`);
    };
    try {
      await data.createCollections();
      await client.createCollection({ name: 'imported' });
      await data.load('documents', rows);
      await data.load('texts', rows / 4);
      await data.load('vectors', rows / 20);
      yield peak('load');
      const clients = clientsOf(data, sql, rows);
      await beside(clients, [
        data.load('documents', rows / 2, 'imported'),
        data.buildIndex('documents'),
        data.buildIndex('texts'),
        data.buildIndex('vectors'),
        runBackupJob(client, '', { full: true }),
      ]);
      yield peak('import, three index builds, backup and queries');
      const searches = [
        () => data.searchTexts(data.text(1)),
        () => data.searchVectors(data.vector()),
        () => sleep(50),
      ];
      await beside([...clients, searches], [split(client)]);
      yield peak('split, queries and searches');
    } finally {
      await sql.end();
      await stop();
    }
  },
};

/** The first two clients spill to disk. */
function clientsOf(data: MixedData, sql: pg.Pool, rows: number): Client[] {
  return [
    [
      `FOR d IN documents SORT d.name, d._key LIMIT ${rows - 1}, 1 RETURN d`,
      'FOR d IN documents COLLECT e = d.email AGGREGATE a = SUM(d.amount) FILTER a < 1 RETURN e',
    ].map((text) => () => data.query(text)),
    [
      `SELECT count(*) FROM documents a JOIN documents b ON a.doc->>'email' = b.doc->>'email' WHERE a.doc->>'body' <> b.doc->>'note'`,
      `SELECT doc FROM documents ORDER BY doc->>'body', _key OFFSET ${rows - 1}`,
    ].map((text) => () => sql.query(text)),
    [
      () => sql.query(`SELECT * FROM documents WHERE _key = 'doc-${data.prng.below(rows)}'`),
      () => sleep(20),
    ],
  ];
}

/** Runs the clients until `work` has ended, and each of their queries at least once. */
async function beside(
  clients: readonly Client[],
  work: readonly Promise<unknown>[],
): Promise<void> {
  const state = { isOver: false };
  const repeat = async (queries: Client): Promise<void> => {
    do for (const query of queries) await query();
    while (!state.isOver);
  };
  await Promise.all([
    Promise.all(work).finally(() => (state.isOver = true)),
    ...clients.map(repeat),
  ]);
}

async function split(client: ThemisClient): Promise<void> {
  const path = '/api/admin/rebalance';
  await client.request('POST', '/api/admin/shards', { json: { empty: true } });
  await client.request('POST', path);
  while ((await client.request<{ state: string }>('GET', path)).state !== 'balanced')
    await sleep(500);
}
