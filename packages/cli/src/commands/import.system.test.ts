import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { until } from '@themisdb/testing/until';
import type { ImportState } from '../input/import-state.ts';
import { commandPath } from '../testing/processes.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-import-'));
const rowCount = 20_000;
let server: RunningServer;

beforeAll(async () => {
  server = await startServer(makeConfig({ port: 0, engine: 'memory', 'log-level': 'error' }));
});
afterAll(async () => {
  await server.stop({ graceMs: 1_000 });
  rmSync(folder, { recursive: true });
});

function startImport(file: string, ...flags: readonly string[]): ChildProcess {
  return spawn(process.execPath, [commandPath, 'import', file, '--url', server.url, ...flags], {
    stdio: 'ignore',
  });
}

/** Returns the number of records that are known to be committed. */
function doneRecords(file: string): number {
  try {
    const text = readFileSync(`${file}.themis-import`, 'utf8');
    return (JSON.parse(text) as ImportState<unknown>).done;
  } catch {
    return 0;
  }
}

async function interrupt(child: ChildProcess, file: string, signal: NodeJS.Signals): Promise<void> {
  const ended = once(child, 'exit');
  const before = doneRecords(file);
  await until(
    () => doneRecords(file),
    (records) => records > before,
    { pauseMs: 2 },
  );
  child.kill(signal);
  await ended;
}

describe('an import of rows without keys', () => {
  test('stores each row once, however often it is interrupted', async () => {
    const file = join(folder, 'rows.csv');
    const rows = Array.from({ length: rowCount }, (_, i) => `${i},row ${i}`);
    writeFileSync(file, `n,text\n${rows.join('\n')}\n`);
    await interrupt(startImport(file, '--create', '--chunk', '20000'), file, 'SIGKILL');
    for (const signal of ['SIGINT', 'SIGKILL'] as const)
      await interrupt(startImport(file, '--resume'), file, signal);
    const [refused] = (await once(startImport(file), 'exit')) as [number];
    expect(refused).toBe(1);
    const [code] = (await once(startImport(file, '--resume'), 'exit')) as [number];
    expect(code).toBe(0);
    const response = await fetch(`${server.url}/query/aql`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({
        query: 'FOR r IN rows COLLECT AGGREGATE c = COUNT(1), s = SUM(r.n) RETURN [c, s]',
      }),
    });
    expect(((await response.json()) as { results: unknown }).results).toEqual([
      [rowCount, (rowCount * (rowCount - 1)) / 2],
    ]);
  });

  test('gives columns the types that flags name', async () => {
    const file = join(folder, 'prices.csv');
    writeFileSync(file, '_key,price,zip\na,3.10,10001\n');
    expect(await once(startImport(file, '--create', '--number', 'prize'), 'exit')).toContain(1);
    await once(
      startImport(file, '--create', '--documents', '--number', 'price', '--text', 'zip'),
      'exit',
    );
    const response = await fetch(`${server.url}/entity/prices/a`);
    expect(await response.json()).toMatchObject({ price: 3.1, zip: '10001' });
  });

  test('creates a collection with a shard key, and refuses one that has another', async () => {
    const file = join(folder, 'tenants.csv');
    writeFileSync(file, 'tenant,n\nacme,1\n');
    expect(await once(startImport(file, '--create', '--shard-key', 'tenant'), 'exit')).toContain(0);
    expect(await once(startImport(file, '--create', '--shard-key', 'n'), 'exit')).toContain(1);
    const response = await fetch(`${server.url}/collections/tenants`);
    expect(await response.json()).toMatchObject({ shardKey: 'tenant', count: 1 });
  });

  test('does not resume into a recreated collection', async () => {
    const file = join(folder, 'again.csv');
    writeFileSync(file, `n\n${Array.from({ length: rowCount }, (_, i) => i).join('\n')}\n`);
    await interrupt(startImport(file, '--create', '--chunk', '5000'), file, 'SIGINT');
    await fetch(`${server.url}/collections/again`, { method: 'DELETE' });
    const codeOf = async (...flags: readonly string[]): Promise<unknown> =>
      (await once(startImport(file, ...flags), 'exit'))[0];
    expect(await codeOf('--resume', '--create')).toBe(1);
    expect(await codeOf('--restart')).toBe(0);
    const response = await fetch(`${server.url}/collections/again`);
    expect(await response.json()).toMatchObject({ count: rowCount });
  });
});
