import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inTurn } from '../../harness/percentiles.ts';
import { pgbench, psql, run, sqlUrlOf } from '../../harness/programs.ts';
import type { Result, SharedContext, SharedWorkload } from '../../harness/workload.ts';

const cases = {
  'lookup, simple protocol': ['-S'],
  'lookup, prepared': ['-S', '-Mprepared'],
  'TPC-B, simple protocol': [],
  'TPC-B, prepared': ['-Mprepared'],
  'TPC-B without contended rows': ['-N', '-Mprepared'],
};

export const pgbenchRates: SharedWorkload = {
  name: 'pgbench',
  title: 'pgbench at scale 1 with 16 clients',
  async *runShared(context) {
    for (const url of urlsOf(context)) await run('pgbench', '-i', url);
    const seconds = Math.ceil(context.seconds);
    for (const [what, flags] of Object.entries(cases))
      yield* await compare(context, { what, unit: 'commits/s' }, (url) =>
        pgbench(url, '-c16', `-T${seconds}`, ...flags),
      );
  },
};

export const copy: SharedWorkload = {
  name: 'copy',
  title: 'COPY of a fifth of --rows into a table with a primary key',
  async *runShared(context) {
    const [file, length] = [join(context.folder, 'rows.tsv'), Math.ceil(context.rows / 5)];
    writeFileSync(file, Array.from({ length }, (_, n) => `${n}\t${n % 97}\tlabel ${n}\n`).join(''));
    yield* await compare(
      context,
      { what: 'rows of three columns', unit: 'rows/s' },
      async (url) => {
        await psql(
          url,
          'DROP TABLE IF EXISTS copied',
          'CREATE TABLE copied (id int PRIMARY KEY, n int, label text)',
        );
        const startMs = performance.now();
        await psql(url, `\\copy copied FROM ${file}`);
        return (1000 * length) / (performance.now() - startMs);
      },
    );
  },
};

function urlsOf({ themis, postgres }: SharedContext): string[] {
  return [sqlUrlOf(themis), ...(postgres === undefined ? [] : [postgres.url])];
}

async function compare(
  context: SharedContext,
  about: Pick<Result, 'what' | 'unit'>,
  measure: (url: string) => Promise<number>,
): Promise<Result[]> {
  const values = await inTurn(urlsOf(context), 3, measure);
  return values.map((value, n) => ({
    system: n === 0 ? 'ThemisDB' : 'PostgreSQL',
    ...about,
    value,
  }));
}
