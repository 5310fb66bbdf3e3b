// One process of the workload test-suite. With 0 tests it saves an image, and otherwise it opens a copy for each test.
import { readFileSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import type { openInMemory } from '@themisdb/server/embedded';
import type { Result } from '../../harness/workload.ts';

interface Copy {
  query(text: string, params?: unknown[]): Promise<{ rows: unknown[] }>;
  dumpDataDir(compression: 'none'): Promise<Blob>;
  close(): Promise<void>;
}

type Library =
  | { openInMemory: typeof openInMemory }
  | { PGlite: { create(options: { loadDataDir: Blob | undefined }): Promise<Copy> } };

const [path, imagePath, tests] = process.argv.slice(2) as [string, string, string];
const library = (await import(pathToFileURL(path).href)) as Library;
const tables = 30;
const results: Omit<Result, 'system'>[] = [];
const report = (what: string, value: number): void =>
  void results.push({ what, value, unit: 'ms', note: 'CPU time' });
const cpuMs = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1000;

/** ThemisDB is used through the pg driver, as an ORM uses it. */
async function open(image?: Uint8Array<ArrayBuffer>): Promise<Copy> {
  if ('PGlite' in library)
    return await library.PGlite.create({ loadDataDir: image && new Blob([image]) });
  const { Pool } = await import('pg');
  const db = await library.openInMemory({ image });
  const pool = new Pool(db.pgConfig());
  return {
    query: (text, params) => pool.query(text, params),
    dumpDataDir: async () => new Blob([new Uint8Array(await db.saveImage())]),
    close: () => pool.end().then(() => db.close()),
  };
}

async function saveImage(): Promise<void> {
  const db = await open();
  await db.query('SELECT 1');
  report('first query, empty', cpuMs());
  for (let n = 0; n < tables; n++) {
    await db.query(
      `CREATE TABLE t${n} (id serial PRIMARY KEY, parent int REFERENCES t0, name text NOT NULL UNIQUE, price numeric(8,2), tags jsonb, created timestamptz DEFAULT now())`,
    );
    await db.query(`CREATE INDEX ON t${n} (parent)`);
  }
  await db.query(`INSERT INTO t0 (name) VALUES ('seed')`);
  writeFileSync(imagePath, new Uint8Array(await (await db.dumpDataDir('none')).arrayBuffer()));
  await db.close();
}

async function runTests(): Promise<void> {
  const image = readFileSync(imagePath);
  const copiesMs = [];
  for (let n = 0; n < Number(tests); n++) {
    const startMs = cpuMs();
    const db = await open(image);
    await db.query('SELECT count(*) FROM t0');
    copiesMs.push(cpuMs() - startMs);
    if (n === 0) report('first query, from an image', cpuMs());
    const table = `t${1 + (n % (tables - 1))}`;
    for (const name of ['a', 'b', 'c'])
      await db.query(`INSERT INTO ${table} (parent, name, price) VALUES (1, $1, 1.5)`, [name]);
    await db.query(`UPDATE ${table} SET price = price * 2 WHERE name = $1`, ['a']);
    const { rows } = await db.query(
      `SELECT p.name FROM ${table} c JOIN t0 p ON p.id = c.parent WHERE c.price < 2`,
    );
    if (rows.length !== 2) throw new Error(`test ${n} has found ${rows.length} rows`);
    await db.close();
  }
  report(`a fresh copy of ${tables} tables`, copiesMs.sort((a, b) => a - b)[copiesMs.length >> 1]!);
  report(`${tests} tests, each on a copy`, cpuMs());
  results.push({ what: 'peak memory', value: process.resourceUsage().maxRSS / 1024, unit: 'MiB' });
}

await (tests === '0' ? saveImage() : runTests());
console.log(JSON.stringify(results));
