import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { byEffort } from '@themisdb/testing/effort';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { open } from './open.ts';

const count = byEffort(1_500, 1_500, 100_000);
/** The first tables load and compile code, which also stays on the heap. */
const warmUpCount = 300;

function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

test(`${count} temporary tables leave less than 10 MiB behind`, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-temporary-'));
  const db = await open(folder);
  const client = new pg.Client(db.pgConfig());
  onTestFinished(async () => {
    await client.end();
    await db.close();
    rmSync(folder, { recursive: true, force: true });
  });
  await client.connect();
  // The texts repeat, because new ones would fill the cache of statements.
  const texts = [
    'CREATE TEMP TABLE w (a int); INSERT INTO w VALUES (1); DROP TABLE w',
    'BEGIN; CREATE TEMP TABLE w (a int) ON COMMIT DROP; INSERT INTO w VALUES (1); COMMIT',
  ];
  const createTables = async (tables: number): Promise<void> => {
    for (let n = 0; n < tables; n++) await client.query(texts[n % texts.length]!);
  };
  await createTables(warmUpCount);
  const before = heapBytes();
  await createTables(count);
  expect(heapBytes() - before).toBeLessThan(10 * 2 ** 20);
});
