import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { familyCpuSeconds } from '../../harness/cpu-time.ts';
import { startPostgres, type Postgres } from '../../peers/postgres.ts';
import { startThemis, type ThemisServer } from '../../harness/themis.ts';
import type { Workload, Result } from '../../harness/workload.ts';
import { jsonlFile, readFile } from '../../harness/prepare.ts';

const themisSettings = {
  memoryBytes: '768MiB',
  'query.memoryBytesMax': '32MiB',
  'query.runtimeMsMax': '10h',
};
const postgresSettings = [
  'shared_buffers=128MB',
  'work_mem=32MB',
  'maintenance_work_mem=64MB',
  'max_parallel_workers_per_gather=0',
  'max_parallel_maintenance_workers=0',
  'jit=off',
  'autovacuum=off',
];
const amount = `(doc->'amount')::float8`;

/** A statement in both languages. Each returns one number, and the two must agree. */
interface Statement {
  readonly what: string;
  readonly aql: string;
  readonly sql: string;
}

function statements(rows: number): readonly Statement[] {
  return [
    {
      what: 'cold scan',
      aql: 'FOR d IN big FILTER d.amount > 5000 COLLECT WITH COUNT INTO n RETURN n',
      sql: `SELECT count(*) FROM big WHERE ${amount} > 5000`,
    },
    {
      what: 'sort',
      aql: `FOR d IN big SORT d.name, d._key LIMIT ${rows - 1}, 1 RETURN d.amount`,
      sql: `SELECT ${amount} FROM (SELECT doc FROM big ORDER BY doc->>'name' COLLATE "C", doc->>'_key' COLLATE "C" OFFSET ${rows - 1}) last`,
    },
    {
      what: 'group',
      aql: 'FOR d IN big COLLECT e = d.email AGGREGATE a = SUM(d.amount) FILTER a > 5000 COLLECT WITH COUNT INTO n RETURN n',
      sql: `SELECT count(*) FROM (SELECT sum(${amount}) a FROM big GROUP BY doc->>'email') g WHERE a > 5000`,
    },
    {
      what: 'distinct values',
      aql: 'FOR d IN big COLLECT AGGREGATE n = COUNT_DISTINCT(d.note) RETURN n',
      sql: `SELECT count(DISTINCT doc->>'note' COLLATE "C") FROM big`,
    },
    {
      what: 'hash join',
      aql: 'FOR a IN big FOR b IN big FILTER a.email == b.email AND a.amount + b.amount > 9000 COLLECT WITH COUNT INTO n RETURN n',
      sql: `SELECT count(*) FROM big a JOIN big b ON a.doc->>'email' = b.doc->>'email' WHERE (a.doc->'amount')::float8 + (b.doc->'amount')::float8 > 9000`,
    },
  ];
}

export const spill: Workload = {
  name: 'spill',
  title: 'CPU time per document with little memory',
  defaults: { rows: 1_200_000 },
  async *run(context) {
    const postgres = await startPostgres(join(context.folder, 'postgres'), postgresSettings);
    const themis = await startThemis(context, themisSettings);
    try {
      yield* new Run(themis, postgres, context.rows).all(await jsonlFile(context, context.rows));
    } finally {
      await themis.stop();
      await postgres?.stop();
    }
  },
};

class Run {
  readonly #themis: ThemisServer;
  readonly #postgres: Postgres | undefined;
  readonly #rows: number;

  constructor(themis: ThemisServer, postgres: Postgres | undefined, rows: number) {
    this.#themis = themis;
    this.#postgres = postgres;
    this.#rows = rows;
  }

  async *all(path: string): AsyncIterable<Result> {
    const rows = this.#rows;
    const big = await this.#themis.client.createCollection({ name: 'big' });
    await big.createIndex({ fields: ['created'] });
    await this.#sql(`CREATE TABLE big (doc jsonb NOT NULL);
      CREATE UNIQUE INDEX ON big ((doc->>'_key')); CREATE INDEX ON big ((doc->>'created'))`);
    yield* this.#compare(
      'import',
      rows,
      async () => void (await big.import(readFile(path))),
      async () => this.#postgres?.copyFile('big', path),
    );
    await this.#sql('VACUUM ANALYZE big');
    for (const statement of statements(rows)) yield* this.#statement(statement, rows);
    yield* this.#compare(
      'index build',
      rows,
      () => this.#besideWriter(big.createIndex({ fields: ['amount'] })),
      async () => void (await this.#sql(`CREATE INDEX CONCURRENTLY ON big ((${amount}))`)),
    );
    await this.#sql('ANALYZE big');
    const scattered = Math.min(20_000, rows / 50);
    const below = (10_000 * scattered) / rows;
    yield* this.#statement(
      {
        what: 'scattered reads',
        aql: `FOR d IN big FILTER d.amount < ${below} COLLECT AGGREGATE s = SUM(d.age) RETURN s`,
        sql: `SELECT sum((doc->'age')::int) FROM big WHERE ${amount} < ${below}`,
      },
      scattered,
    );
    yield* this.#compare(
      'update in batches',
      rows / 8,
      async () =>
        void (await this.#aql(
          'FOR d IN big FILTER d.city == "Oslo" UPDATE d WITH { seen: true } IN big OPTIONS { commitEvery: 2000 }',
        )),
      async () =>
        void (await this.#sql(
          `UPDATE big SET doc = doc || '{"seen":true}' WHERE doc->>'city' = 'Oslo'`,
        )),
    );
  }

  #statement({ what, aql, sql }: Statement, count: number): AsyncIterable<Result> {
    return this.#compare(
      what,
      count,
      () => this.#aql(aql),
      () => this.#sql(sql),
    );
  }

  /** Updates an entity ten times a second until `work` ends. A failed write fails the benchmark. */
  async #besideWriter(work: Promise<unknown>): Promise<void> {
    const state = { isOver: false };
    const write = async (): Promise<void> => {
      for (let n = 0; !state.isOver; n++) {
        await this.#aql(`UPDATE "doc-${(n * 7919) % this.#rows}" WITH { touched: true } IN big`);
        await sleep(100);
      }
    };
    await Promise.all([work.finally(() => (state.isOver = true)), write()]);
  }

  async *#compare(
    name: string,
    count: number,
    ours: () => Promise<unknown>,
    theirs: () => Promise<unknown>,
  ): AsyncIterable<Result> {
    const { pid } = this.#themis;
    const line = { what: name, unit: 'µs' };
    // This resets the peak of the resident memory.
    writeFileSync(`/proc/${pid}/clear_refs`, '5');
    const own = await measure(pid, ours);
    const peakKiB = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))![1];
    const note = `peak ${Math.round(Number(peakKiB) / 1024)} MiB`;
    yield { ...line, system: 'ThemisDB', value: own.cpuUs / count, note };
    if (this.#postgres === undefined) return;
    const peer = await measure(this.#postgres.pid, theirs);
    if (peer.result !== own.result)
      throw new Error(`${name}: ${String(own.result)}, but PostgreSQL has ${String(peer.result)}`);
    yield { ...line, system: 'PostgreSQL', value: peer.cpuUs / count };
  }

  async #aql(text: string): Promise<unknown> {
    return (await this.#themis.client.query(text).all())[0];
  }

  async #sql(text: string): Promise<number | undefined> {
    const response = await this.#postgres?.pool.query<unknown[]>({ text, rowMode: 'array' });
    const first = response?.rows?.[0]?.[0];
    return first === undefined ? undefined : Number(first);
  }
}

/** Measures until the server is idle again, because flushes and compactions belong to the work that caused them. */
async function measure(
  pid: number,
  work: () => Promise<unknown>,
): Promise<{ readonly result: unknown; readonly cpuUs: number }> {
  const before = familyCpuSeconds(pid);
  const result = await work();
  for (let last = familyCpuSeconds(pid); ;) {
    await sleep(300);
    const now = familyCpuSeconds(pid);
    if (now - last < 0.025) return { result, cpuUs: (now - before) * 1e6 };
    last = now;
  }
}
