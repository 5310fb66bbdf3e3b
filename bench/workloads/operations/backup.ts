import { createHash } from 'node:crypto';
import { createReadStream, readdirSync, readFileSync, statSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ThemisClient } from '@themisdb/client';
import { sum } from '../../harness/percentiles.ts';
import { psql, run, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Context, type Result, type Workload } from '../../harness/workload.ts';
import { familyCpuSeconds, untilQuiet } from '../../harness/cpu-time.ts';
import { startPostgres } from '../../peers/postgres.ts';

export const backup: Workload = {
  name: 'backup',
  title: 'the CPU time of a full backup and its restore, against pg_basebackup and pg_restore',
  defaults: { rows: 400_000, shards: [1] },
  async *run(context) {
    const documents = join(context.folder, 'documents.jsonl');
    await writeFile(documents, chunksOf(context.rows));
    for (const kind of ['table', 'documents'] as const) {
      const own = { ...context, folder: join(context.folder, kind) };
      await mkdir(own.folder);
      const result =
        (system: string) =>
        (what: string, seconds: number): Result => ({
          system,
          what: `${what}, ${kind}`,
          value: (1e6 * seconds) / context.rows,
          unit: 'µs/row',
        });
      const input = kind === 'table' ? undefined : documents;
      yield* ofThemis(own, input, result('ThemisDB'));
      yield* ofPostgres(own, input, result('PostgreSQL'));
    }
  },
};

type ResultOf = (what: string, cpuSeconds: number) => Result;

async function* ofThemis(
  context: Context,
  documents: string | undefined,
  result: ResultOf,
): AsyncGenerator<Result> {
  const target = join(context.folder, 'backups');
  const { server, client, stop } = await startThemis(context, {
    'backup.target': target,
    'backup.bytesPerSecond': 2 ** 34,
    'cluster.shards': context.shards[0],
  });
  const job = async (what: string, path: string, json: object): Promise<Result> => {
    const before = server.cpuSeconds();
    await runBackupJob(client, path, json);
    return result(what, server.cpuSeconds() - before);
  };
  try {
    if (documents === undefined) await loadTable(sqlUrlOf(server), context.rows);
    else {
      const collection = await client.createCollection({ name: 't' });
      await collection.createIndex({ fields: ['amount'] });
      await collection.import(createReadStream(documents));
    }
    // A restart empties the caches. The background work that follows it is no part of the backup.
    await server.stop();
    server.start();
    await server.untilReady();
    await sleep(2000);
    await untilQuiet(server.pid!);
    yield await job('full backup', '', { full: true });
    if (documents !== undefined) {
      const before = familyCpuSeconds(process.pid);
      await run(
        process.execPath,
        context.command,
        'backup',
        join(context.folder, 'download'),
        '--url',
        server.url,
      );
      const value = statSync(documents).size / 1e6 / (familyCpuSeconds(process.pid) - before);
      yield ours(
        'downloaded backup, documents',
        value,
        'MB/s',
        'of JSON, in the CPU time of the server and the command',
      );
    }
    await client.collection('t').drop();
    const writtenBefore = bytesWrittenBy(server.pid!);
    yield await job('restore', '/restore', { namespace: 'default', collection: 't' });
    const written = bytesWrittenBy(server.pid!) - writtenBefore;
    yield {
      ...result('written by a restore', 0),
      value: (100 * written) / bytesIn(target),
      unit: '% of the backup',
    };
    yield await job('restore under another name', '/restore', { namespace: 'default', as: 'copy' });
    yield await job('incremental backup of both restores', '', {});
  } finally {
    await stop();
  }
}

function bytesWrittenBy(pid: number): number {
  return Number(/wchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]);
}

function bytesIn(folder: string): number {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return sum(names.map((name) => statSync(join(folder, name)).size));
}

async function* ofPostgres(
  { folder, rows }: Context,
  documents: string | undefined,
  result: ResultOf,
): AsyncGenerator<Result> {
  const postgres = await startPostgres(join(folder, 'postgres'), ['autovacuum=off']);
  if (postgres === undefined) return;
  const { url } = postgres;
  // The server and its client programs are all children of this process.
  const measured = async (what: string, program: string, ...args: string[]): Promise<Result> => {
    const before = familyCpuSeconds(process.pid);
    await run(program, '-d', url, ...args);
    return result(what, familyCpuSeconds(process.pid) - before);
  };
  try {
    if (documents === undefined) await loadTable(url, rows);
    else {
      await psql(url, 'CREATE TABLE t (doc jsonb)');
      postgres.copyFile('t', documents);
      await psql(
        url,
        "CREATE UNIQUE INDEX ON t ((doc->>'_key'))",
        "CREATE INDEX ON t (((doc->'amount')::int))",
      );
    }
    const dump = join(folder, 'dump');
    await run('pg_dump', '-Fc', '-Z0', '-f', dump, url);
    await psql(url, 'CHECKPOINT');
    yield await measured(
      'full backup',
      'pg_basebackup',
      '--checkpoint=fast',
      '-D',
      join(folder, 'base'),
    );
    await psql(url, 'DROP TABLE t');
    yield await measured('restore', 'pg_restore', dump);
  } finally {
    await postgres.stop();
  }
}

/** Loads a table like TPC-H's `lineitem`, with a primary key and one more index. */
function loadTable(url: string, rows: number): Promise<string> {
  return psql(
    url,
    `CREATE TABLE t AS SELECT i / 4 AS orderkey, i % 4 AS line, (i * 7919::bigint % 200000)::int AS part, i % 10000 AS supplier,
       (i % 50)::numeric(15, 2) AS quantity, (i % 99999 * 1.01)::numeric(15, 2) AS price, (i % 11 * 0.01)::numeric(15, 2) AS discount,
       (i % 9 * 0.01)::numeric(15, 2) AS tax, 'N'::text AS flag, 'O'::text AS status, date '1992-01-01' + i % 2500 AS shipped,
       date '1992-02-01' + i % 2500 AS committed, date '1992-03-01' + i % 2500 AS received, 'DELIVER IN PERSON'::text AS instructions,
       'TRUCK'::text AS mode, left(md5(i::text), 27) AS comment FROM generate_series(1, ${rows}) i`,
    'ALTER TABLE t ADD PRIMARY KEY (orderkey, line)',
    'CREATE INDEX ON t (part)',
  );
}

function* chunksOf(rows: number): Generator<string> {
  for (let first = 0; first < rows; first += 10_000)
    yield Array.from({ length: Math.min(10_000, rows - first) }, (_, n) => lineOf(first + n)).join(
      '',
    );
}

/** A document of about 250 bytes. */
function lineOf(n: number): string {
  const text = createHash('shake256', { outputLength: 80 }).update(String(n)).digest('hex');
  const document = { _key: `k${n}`, amount: (n * 7919) % 100_000, email: `u${n}@example.org` };
  return `${JSON.stringify({ ...document, tags: ['a', 'b'], text })}\n`;
}

export async function runBackupJob(
  client: ThemisClient,
  path: string,
  json: object,
): Promise<void> {
  let job = await client.request<{ id: string; state: string }>(
    'POST',
    `/api/admin/backups${path}`,
    { json },
  );
  for (; job.state === 'running'; await sleep(200))
    job = await client.request('GET', `/api/admin/backups/jobs/${job.id}`);
  if (job.state !== 'done') throw new Error(JSON.stringify(job));
}
