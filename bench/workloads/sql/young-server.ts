// What V8's compilers cost: the first thousand transactions of a new server, beside the fourth thousand.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { pgbench, run, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import type { Result, Workload } from '../../harness/workload.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';
import { pathOf, settledCpuSeconds } from './transactions.ts';

export const youngServer: Workload = {
  name: 'young-server',
  title: 'CPU time of a purchase of five statements, and of a loop of 20 updates in PL/pgSQL',
  async *run(context) {
    for (const script of ['purchase', 'loop']) {
      const themis = await startThemis(context);
      try {
        yield* measure('ThemisDB', script, { url: sqlUrlOf(themis), pid: themis.pid });
      } finally {
        await themis.stop();
      }
      if (context.noPostgres) continue;
      const postgres = await mustStartPostgres(context);
      try {
        yield* measure('PostgreSQL', script, postgres);
      } finally {
        await postgres.stop();
        rmSync(join(context.folder, 'postgres'), { recursive: true });
      }
    }
  },
};

async function* measure(
  system: string,
  script: string,
  { url, pid }: { readonly url: string; readonly pid: number },
): AsyncGenerator<Result> {
  async function microsOfEach(count: number): Promise<number> {
    const before = await settledCpuSeconds(pid);
    await pgbench(url, '-f', pathOf(`shop-${script}.sql`), '-Mprepared', `-t${count}`);
    return (1e6 * ((await settledCpuSeconds(pid)) - before)) / count;
  }
  await run('psql', '-Xv', 'ON_ERROR_STOP=1', '-f', pathOf('shop-schema.sql'), url);
  yield { system, what: `${script}, first thousand`, value: await microsOfEach(1000), unit: 'µs' };
  await microsOfEach(2000);
  yield { system, what: `${script}, fourth thousand`, value: await microsOfEach(1000), unit: 'µs' };
}
