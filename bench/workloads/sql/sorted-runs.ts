import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { bulkRows, bulkTables, makeDocument } from '@themisdb/testing/bulk-rows';
import { inTurn } from '../../harness/percentiles.ts';
import { pgbench, psql, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';

/** Each has a statement, and the number of its runs in a round. */
const cases = {
  get: ['SELECT * FROM t WHERE id = :k', 8000],
  'batched get': [
    `SELECT * FROM t WHERE id IN (${Array.from({ length: 20 }, (_, i) => `:k + ${97 * i}`).join()})`,
    4000,
  ],
  'short scan': ['SELECT * FROM t WHERE id >= :k ORDER BY id LIMIT 20', 4000],
  put: ['UPDATE t SET n = n + 1 WHERE id = :k', 3000],
  insert: ["INSERT INTO t VALUES (:fresh, 0, 'new') ON CONFLICT DO NOTHING", 3000],
  'head of a queue': ['DELETE FROM t WHERE id = (SELECT min(id) FROM t)', 300],
} as const;

export const sortedRuns: Workload = {
  name: 'sorted-runs',
  title:
    'small requests on a loaded table with many changed and deleted rows, in CPU time; use --against',
  defaults: { rows: 100_000 },
  async *run(context) {
    const themis = await startThemis(context);
    const { server, client } = themis;
    const [url, file] = [sqlUrlOf(themis), join(context.folder, 'input')];
    const measure = async (
      what: string,
      count: number,
      work: () => Promise<unknown>,
    ): Promise<Result> => {
      await work();
      const [seconds] = await inTurn([work], 3, async () => {
        const before = server.cpuSeconds();
        await work();
        return server.cpuSeconds() - before;
      });
      return ours(what, (1e6 * seconds!) / count, 'µs');
    };
    try {
      writeFileSync(file, bulkRows('narrow', context.rows).join(''));
      await psql(url, `CREATE TABLE t (${bulkTables.narrow.columns})`, `\\copy t FROM ${file}`);
      await psql(url, 'UPDATE t SET n = 0 WHERE id % 10 = 0', 'DELETE FROM t WHERE id < 5000');
      await sleep(2000);
      for (const [what, [text, count]] of Object.entries(cases)) {
        writeFileSync(
          file,
          `\\set k random(5000, ${context.rows})\n\\set fresh random(100000000, 2000000000)\n${text};\n`,
        );
        const clients = count < 1000 ? 1 : 4;
        yield await measure(what, count, () =>
          pgbench(url, '-Mprepared', `-c${clients}`, `-t${count / clients}`, '-f', file),
        );
      }
      const documents = await client.createCollection({ name: 'documents' });
      await documents.createIndex({ fields: ['amount'] });
      let n = 0;
      const line = (): string => `${JSON.stringify(makeDocument(n++))}\n`;
      yield await measure('imports of 1,000 rows', 30_000, async () => {
        for (let i = 0; i < 30; i++)
          await documents.import(Array.from({ length: 1000 }, line).join(''));
      });
    } finally {
      await themis.stop();
    }
  },
};
