import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { pgbench, psql, run, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Workload } from '../../harness/workload.ts';

/** Each runs until it is cancelled. */
export const longWork: Readonly<Record<'query' | 'function' | 'load' | 'write', string>> = {
  query:
    'SELECT count(*) FROM pgbench_accounts a, pgbench_accounts b WHERE (a.aid + b.aid) % 7 = 3',
  function: 'DO $$ DECLARE n bigint := 0; BEGIN LOOP n := n + 1; END LOOP; END $$',
  load: String.raw`\copy loaded FROM PROGRAM 'seq 2000000000'`,
  write: 'INSERT INTO written SELECT a.aid, b.aid FROM pgbench_accounts a, pgbench_accounts b',
};

export const givingWay: Workload = {
  name: 'giving-way',
  title: 'the share of its rate of lookups that one client keeps beside long work',
  defaults: { seconds: 4 },
  async *run(context) {
    const themis = await startThemis(context);
    const url = sqlUrlOf(themis);
    const rate = (): Promise<number> => pgbench(url, '-S', '-Mprepared', `-T${context.seconds}`);
    try {
      await run('pgbench', '-i', url);
      await psql(
        url,
        'CREATE TABLE loaded (a int PRIMARY KEY)',
        'CREATE TABLE written (a int, b int)',
      );
      await rate();
      const alone = await rate();
      yield ours('alone', alone, 'commits/s');
      for (const [name, statement] of Object.entries(longWork))
        yield ours(`beside a ${name}`, (await beside(url, statement, rate)) / alone, 'score');
    } finally {
      await themis.stop();
    }
  },
};

export async function beside(
  url: string,
  statement: string,
  measure: () => Promise<number>,
): Promise<number> {
  const client = spawn('psql', ['-Xc', statement, url], { stdio: 'ignore' });
  const exited = once(client, 'exit');
  try {
    await sleep(500);
    const result = await measure();
    if (client.exitCode !== null) throw new Error(`this has ended too early: ${statement}`);
    return result;
  } finally {
    await psql(
      url,
      'SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE pid <> pg_backend_pid()',
    );
    // psql would send the rest of its input.
    client.kill();
    await exited;
  }
}
