import { jsonlFile, once, readFile } from '../../harness/prepare.ts';
import type { SharedContext, Result, SharedWorkload } from '../../harness/workload.ts';

/** Caches the import's results, because other workloads also trigger the import. */
const measured = new WeakMap<object, Result[]>();

export const bulkImport: SharedWorkload = {
  name: 'import',
  title: 'bulk import of JSONL into a collection with two indexes',
  async *runShared(context) {
    await prepareLarge(context);
    yield* measured.get(context.themis)!;
  },
};

export function prepareLarge(context: SharedContext): Promise<void> {
  return once(context, 'large', async () => {
    const path = await jsonlFile(context, context.rows);
    const results = [await importThemis(context, path)];
    if (context.postgres !== undefined) results.push(await importPostgres(context, path));
    measured.set(context.themis, results);
  });
}

async function importThemis({ themis, rows }: SharedContext, path: string): Promise<Result> {
  const collection = await themis.client.createCollection({ name: 'large' });
  await collection.createIndex({ name: 'by_city', fields: ['city', 'age'] });
  await collection.createIndex({ name: 'by_amount', fields: ['amount'] });
  const started = performance.now();
  const response = await collection.import(readFile(path));
  const seconds = (performance.now() - started) / 1000;
  if (response.created !== rows) throw new Error(`imported only ${response.created} of ${rows}`);
  return {
    system: 'ThemisDB',
    what: 'two indexes',
    value: rows / seconds,
    unit: 'rows/s',
  };
}

async function importPostgres({ postgres, rows }: SharedContext, path: string): Promise<Result> {
  const { pool } = postgres!;
  await pool.query(`CREATE TABLE large (doc jsonb NOT NULL)`);
  await pool.query(`CREATE UNIQUE INDEX ON large ((doc->>'_key'))`);
  await pool.query(`CREATE INDEX ON large ((doc->>'city'), ((doc->>'age')::int))`);
  await pool.query(`CREATE INDEX ON large (((doc->>'amount')::float8))`);
  const started = performance.now();
  postgres!.copyFile('large', path);
  const seconds = (performance.now() - started) / 1000;
  await pool.query('VACUUM ANALYZE large');
  return {
    system: 'PostgreSQL',
    what: 'two indexes',
    value: rows / seconds,
    unit: 'rows/s',
  };
}
