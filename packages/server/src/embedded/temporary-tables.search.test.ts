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
/** The first tables load and compile code, and fill the caches of statements. Both stay on the heap. */
const warmUpCount = byEffort(300, 300, 10_000);
/** The least that a node accepts. The cache of rows has a share of it, and would otherwise grow by more than the limit. */
const memoryBytes = 640 * 2 ** 20;

function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  collect();
  // V8 frees dead array buffers on another thread, for which only the next collection waits.
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

test(`${count} temporary tables leave less than 10 MiB behind`, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-temporary-'));
  const db = await open(folder, { memoryBytes });
  const client = new pg.Client(db.pgConfig());
  onTestFinished(async () => {
    await client.end();
    await db.close();
    rmSync(folder, { recursive: true, force: true });
  });
  await client.connect();
  // The log's index is on the heap until a checkpoint, which otherwise comes on a timer.
  const settledBytes = (): Promise<number> => db.checkpoint().then(heapBytes);
  let before = 0;
  for (let n = 0; n < warmUpCount + count; n++) {
    if (n === warmUpCount) before = await settledBytes();
    const [create, fill] = [`CREATE TEMP TABLE w${n} (a int)`, `INSERT INTO w${n} VALUES (1)`];
    if (n % 2 === 0) await client.query(`BEGIN; ${create} ON COMMIT DROP; ${fill}; COMMIT`);
    else for (const text of [create, fill, `DROP TABLE w${n}`]) await client.query(text);
  }
  expect((await settledBytes()) - before).toBeLessThan(10 * 2 ** 20);
});
