import { createReadStream, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { bulkRows, bulkTables } from '@themisdb/testing/bulk-rows';
import { familyCpuSeconds } from '../../harness/cpu-time.ts';
import { writeJsonl } from '../../harness/documents.ts';
import { median } from '../../harness/percentiles.ts';
import { psql, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis, type ThemisServer } from '../../harness/themis.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';
import { mustStartPostgres, type Postgres } from '../../peers/postgres.ts';

/** The steps of one system for one data set. */
interface Side extends Record<'create' | 'load' | 'index build', () => unknown> {
  readonly pid: number;
}

export const bulk: Workload = {
  name: 'bulk',
  title: 'loads and index builds, in CPU time for a row',
  defaults: { rows: 400_000 },
  async *run(context) {
    const { rows, folder } = context;
    const postgres = await mustStartPostgres(context);
    const themis = await startThemis(context);
    const file = join(folder, 'rows.txt');
    try {
      for (const name of ['narrow', 'wide'] as const) {
        const { columns, indexed } = bulkTables[name];
        writeFileSync(file, bulkRows(name, rows).join(''));
        const side = (url: string, pid: number): Side => ({
          pid,
          create: () => psql(url, 'DROP TABLE IF EXISTS t', `CREATE TABLE t (${columns})`),
          load: () => psql(url, `\\copy t FROM ${file}`),
          'index build': () => psql(url, `CREATE INDEX ON t (${indexed})`),
        });
        yield* compare(`${name} rows`, rows, [
          side(sqlUrlOf(themis), themis.pid),
          side(postgres.url, postgres.pid),
        ]);
      }
      await writeJsonl(file, rows);
      yield* compare('documents', rows, documentSides(themis, postgres, file));
    } finally {
      await themis.stop();
      await postgres.stop();
    }
  },
};

function documentSides(themis: ThemisServer, postgres: Postgres, file: string): Side[] {
  const { client } = themis;
  return [
    {
      pid: themis.pid,
      create: () =>
        psql(sqlUrlOf(themis), 'DROP TABLE t').then(() => client.createCollection({ name: 't' })),
      load: () => client.collection('t').import(createReadStream(file)),
      'index build': () => client.collection('t').createIndex({ fields: ['amount'] }),
    },
    {
      pid: postgres.pid,
      create: () =>
        psql(
          postgres.url,
          'DROP TABLE t',
          'CREATE TABLE t (doc jsonb)',
          "CREATE UNIQUE INDEX ON t ((doc->>'_key'))",
        ),
      load: () => postgres.copyFile('t', file),
      'index build': () => psql(postgres.url, "CREATE INDEX ON t (((doc->>'amount')::float8))"),
    },
  ];
}

/** Takes the median of three rounds, after one that warms up. */
async function* compare(data: string, rows: number, sides: readonly Side[]): AsyncIterable<Result> {
  const steps = ['load', 'index build'] as const;
  const seconds = sides.map(() => steps.map((): number[] => []));
  let written = 0;
  for (let round = 0; round < 4; round++)
    for (const [n, side] of sides.entries()) {
      await side.create();
      for (const [i, step] of steps.entries()) {
        const [cpu, bytes] = [familyCpuSeconds(side.pid), bytesWritten(sides[0]!.pid)];
        await side[step]();
        await sleep(500);
        if (round === 0) continue;
        seconds[n]![i]!.push(familyCpuSeconds(side.pid) - cpu);
        if (n === 0 && step === 'load') written += (bytesWritten(side.pid) - bytes) / 3;
      }
    }
  for (const [i, step] of steps.entries())
    for (const [n, system] of ['ThemisDB', 'PostgreSQL'].entries())
      yield {
        system,
        what: `${step}, ${data}`,
        value: (1e6 * median(seconds[n]![i]!)) / rows,
        unit: 'µs',
      };
  yield ours(
    `written by a load, ${data}`,
    written / rows,
    'bytes',
    'with the zeros that preallocate the log',
  );
}

function bytesWritten(pid: number): number {
  return Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'latin1'))![1]);
}
