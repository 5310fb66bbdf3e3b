import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Prng } from '@themisdb/base';
import { familyCpuSeconds, untilQuiet } from '../../harness/cpu-time.ts';
import { psql, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import type { Result, Workload } from '../../harness/workload.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';

const rowsPerCustomer = 10;

const table = (name: string, reference = ''): string => `CREATE TABLE ${name} (id uuid PRIMARY KEY,
  customer int NOT NULL ${reference}, quantity int CHECK (quantity > 0), placed timestamptz, price numeric(10,2), note text)`;

function orderLines(rows: number): string {
  const prng = new Prng(1);
  return Array.from({ length: rows }, (_, n) =>
    [
      randomUUID(),
      prng.below(Math.ceil(rows / rowsPerCustomer)),
      prng.between(1, 9),
      new Date(1.7e12 + 31 * prng.below(1e9)).toISOString().replace('T', ' ').replace('Z', '+00'),
      (prng.below(100_000) / 100).toFixed(2),
      `a few words about order ${n}\n`,
    ].join('\t'),
  ).join('');
}

/** Each step runs once on a fresh server, so it includes the compilation of its code. */
export const wholeTable: Workload = {
  name: 'whole-table',
  title:
    'loads and statements on all rows of an ordinary table, in CPU time and elapsed time for a row',
  defaults: { rows: 500_000 },
  async *run(context) {
    const { rows, folder } = context;
    const postgres = await mustStartPostgres(context);
    const themis = await startThemis(context);
    const file = join(folder, 'orders.txt');
    writeFileSync(file, orderLines(rows));
    const sides = [
      { system: 'ThemisDB', url: sqlUrlOf(themis), pid: themis.pid },
      { system: 'PostgreSQL', url: postgres.url, pid: postgres.pid },
    ];
    async function* measure(
      what: string,
      { system, pid }: (typeof sides)[number],
      work: () => Promise<unknown>,
    ): AsyncIterable<Result> {
      const before = familyCpuSeconds(pid);
      const startMs = performance.now();
      await work();
      const elapsedMs = performance.now() - startMs;
      await untilQuiet(pid);
      yield { system, what, value: (1e6 * (familyCpuSeconds(pid) - before)) / rows, unit: 'µs' };
      yield { system, what: `${what}, elapsed`, value: (1000 * elapsedMs) / rows, unit: 'µs' };
    }
    async function* step(what: string, ...statements: string[]): AsyncIterable<Result> {
      for (const side of sides) yield* measure(what, side, () => psql(side.url, ...statements));
    }
    try {
      for (const { url } of sides)
        await psql(
          url,
          'CREATE TABLE customers (id int PRIMARY KEY)',
          table('orders'),
          table('copies'),
          table('referring', 'REFERENCES customers'),
        );
      yield* step('load', `\\copy orders FROM ${file}`);
      yield* step('first scan', 'SELECT sum(quantity * price), max(placed) FROM orders');
      yield* step('index build', 'CREATE INDEX ON orders (placed)');
      for (const { url, pid } of sides) {
        await psql(
          url,
          `INSERT INTO customers SELECT generate_series(0, ${rows} / ${rowsPerCustomer})`,
        );
        await untilQuiet(pid);
      }
      yield* step('load with a foreign key', `\\copy referring FROM ${file}`);
      yield* step('INSERT … SELECT', 'INSERT INTO copies TABLE orders');
      yield* step(
        'UPDATE and VACUUM',
        'UPDATE orders SET quantity = quantity + 1',
        'VACUUM orders',
      );
      yield* step('DELETE and VACUUM', 'DELETE FROM orders', 'VACUUM orders');
      yield* measure('REMOVE with ignoreErrors', sides[0]!, async () => {
        const text = 'FOR row IN copies REMOVE row IN copies OPTIONS { ignoreErrors: true }';
        await themis.client.query(text).all();
      });
    } finally {
      await themis.stop();
      await postgres.stop();
    }
  },
};
