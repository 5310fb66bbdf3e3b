import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { bulkRows, bulkTables } from '@themisdb/testing/bulk-rows';
import pg from 'pg';
import { Latencies } from '../../harness/percentiles.ts';
import { startPostgres } from '../../peers/postgres.ts';
import { pgbench, psql, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';

const schema = `CREATE TABLE t (${bulkTables.narrow.columns}); CREATE TABLE beat (id int PRIMARY KEY, n int)`;

export const followers: Workload = {
  name: 'followers',
  title:
    'the first copy and the lag of a subscription, a subscriber and a standby, at half of the peak write rate',
  defaults: { rows: 300_000, seconds: 8 },
  async *run(context) {
    const postgres = await startPostgres(join(context.folder, 'postgres'), [
      'wal_level=logical',
      'wal_retrieve_retry_interval=50',
    ]);
    if (postgres === undefined) return;
    const [primary, standby] = [await startThemis(context), await startThemis(context)];
    const [own, other] = [sqlUrlOf(primary), postgres.url];
    const [input, script] = [join(context.folder, 'input'), join(context.folder, 'script')];
    writeFileSync(input, bulkRows('narrow', context.rows).join(''));
    writeFileSync(
      script,
      `\\set k random(1, ${context.rows})\nUPDATE t SET n = n + 1 WHERE id = :k;\n`,
    );
    const load = (url: string, ...flags: string[]): Promise<number> =>
      pgbench(url, '-Mprepared', '-c16', `-T${context.seconds}`, '-f', script, ...flags);
    const subscribe = (to: string, from: string) => (): Promise<unknown> =>
      psql(to, 'TRUNCATE t, beat', `CREATE SUBSCRIPTION s CONNECTION '${from}' PUBLICATION p`);
    try {
      for (const url of [own, other])
        await psql(url, schema, 'CREATE PUBLICATION p FOR ALL TABLES');
      const copyMs = await timed(() =>
        psql(own, `\\copy t FROM ${input}`, 'INSERT INTO beat VALUES (1, 0)'),
      );
      const rate = Math.round((await load(own)) / 2);
      yield ours('half of the peak', rate, 'writes/s');
      const measure = async function* (
        what: string,
        from: string,
        to: string,
        start: () => Promise<unknown>,
      ): AsyncIterable<Result> {
        const [source, copy] = [
          new pg.Pool({ connectionString: from }),
          new pg.Pool({ connectionString: to }),
        ];
        const ms = await timed(() => start().then(() => until(copy, 'FROM t LIMIT 1')));
        const first = ours(`first copy by ${what}`, ms, 'ms');
        yield* [first, { ...first, system: 'COPY', value: copyMs }];
        const beat = async (): Promise<number> => {
          const { rows } = await source.query<{ n: number }>(
            'UPDATE beat SET n = n + 1 RETURNING n',
          );
          return await timed(() => until(copy, `FROM beat WHERE n >= ${rows[0]!.n}`));
        };
        await beat();
        const [lags, endMs, loading] = [
          new Latencies(),
          performance.now() + 1000 * context.seconds,
          load(from, `-R${rate}`),
        ];
        for (; performance.now() < endMs; await sleep(100)) lags.add(await beat());
        const reached = await loading;
        lags.add(await beat());
        await Promise.all([source.end(), copy.end()]);
        yield {
          ...ours(`largest lag of ${what}`, lags.percentile(100), 'ms'),
          note: `median ${Math.round(lags.percentile(50))} ms, at ${Math.round(reached)} writes/s`,
        };
      };
      yield* measure('PostgreSQL', own, other, subscribe(other, own));
      await psql(other, 'DROP SUBSCRIPTION s');
      yield* measure('a subscription', other, own, subscribe(own, other));
      await psql(own, 'DROP SUBSCRIPTION s');
      yield* measure('a standby', own, sqlUrlOf(standby), () =>
        standby.client.request('POST', '/api/admin/standby', { json: { of: [primary.url] } }),
      );
    } finally {
      await Promise.all([standby.stop(), primary.stop(), postgres.stop()]);
    }
  },
};

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

/** Waits until a query has a row. Its table may not exist yet. */
export async function until(pool: pg.Pool, from: string): Promise<void> {
  for (const endMs = performance.now() + 120_000; performance.now() < endMs; await sleep(25))
    if ((await pool.query(`SELECT 1 ${from}`).catch(() => undefined))?.rowCount === 1) return;
  throw new Error(`the follower has no row ${from} after two minutes`);
}
