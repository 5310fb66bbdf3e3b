import { makeDocument } from '@themisdb/testing/bulk-rows';
import { createReadStream, existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ThemisClient } from '@themisdb/client';
import { writeJsonl } from './documents.ts';
import type { SharedContext } from './workload.ts';

export const smallRows = 100_000;

const prepared = new WeakMap<object, Set<string>>();

/** Runs `make` once per server. */
export async function once(
  context: SharedContext,
  name: string,
  make: () => Promise<void>,
): Promise<void> {
  const done = prepared.get(context.themis) ?? new Set();
  prepared.set(context.themis, done);
  if (done.has(name)) return;
  await make();
  done.add(name);
}

/** Creates the collection and table `small`, which have only a primary key. */
export function prepareSmall(context: SharedContext): Promise<void> {
  return once(context, 'small', async () => {
    const collection = await context.themis.client.createCollection({ name: 'small' });
    const lines = Array.from({ length: smallRows }, (_, i) => JSON.stringify(makeDocument(i)));
    const response = await collection.import(lines.join('\n'));
    if (response.created !== smallRows)
      throw new Error(`loaded only ${response.created} documents`);
    if (context.postgres === undefined) return;
    const { pool } = context.postgres;
    await pool.query('CREATE TABLE small (id text PRIMARY KEY, doc jsonb NOT NULL)');
    await pool.query('CREATE TABLE load (doc jsonb)');
    context.postgres.copyFile('load', await jsonlFile(context, smallRows));
    await pool.query(`INSERT INTO small SELECT doc->>'_key', doc FROM load`);
    await pool.query('DROP TABLE load');
    await pool.query('ANALYZE small');
  });
}

/** Creates a collection with `rows` documents and no further indexes. */
export async function importDocuments(
  client: ThemisClient,
  name: string,
  context: Pick<SharedContext, 'folder' | 'rows'>,
): Promise<void> {
  const collection = await client.createCollection({ name });
  const { created } = await collection.import(readFile(await jsonlFile(context, context.rows)));
  if (created !== context.rows) throw new Error(`loaded only ${created} documents`);
}

export async function jsonlFile(
  context: Pick<SharedContext, 'folder'>,
  rows: number,
): Promise<string> {
  const path = join(context.folder, `documents-${rows}.jsonl`);
  if (!existsSync(path)) await writeJsonl(path, rows);
  return path;
}

export function readFile(path: string): AsyncIterable<Uint8Array> {
  return createReadStream(path, { highWaterMark: 1 << 20 }) as AsyncIterable<Uint8Array>;
}

/** Waits until a collection's search index has no background work left, and returns its memory in bytes. */
export async function untilIndexLoaded(
  { themis }: Pick<SharedContext, 'themis'>,
  name: string,
): Promise<number> {
  for (;;) {
    const { indexes } = await themis.client.collection(name).info();
    const inMemory = indexes.find((index) => index.inMemory !== undefined)?.inMemory;
    if (inMemory === undefined) throw new Error(`${name} has no text or vector index`);
    if (inMemory.state === 'ready' && inMemory.waiting === 0) return inMemory.bytes;
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}
