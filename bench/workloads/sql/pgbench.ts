import { inTurn } from '../../harness/percentiles.ts';
import { pgbench, run, sqlUrlOf } from '../../harness/programs.ts';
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
