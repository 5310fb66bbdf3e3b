import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { silentLog, type Env } from '@themisdb/base';
import { makeNodeEnv } from '../../env/index.ts';
import { markDamaged, openOrFailIfCorrupt } from './damaged-state.ts';

let folder: string;
let env: Env;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'themis-damaged-'));
  env = makeNodeEnv({ dataRoot: folder, log: silentLog });
});
afterEach(() => rmSync(folder, { recursive: true }));

test('data marked as damaged is not opened if there is no peer to fetch it from', async () => {
  let opened = 0;
  const openEngine = (): Promise<{ close(): Promise<void> }> => {
    opened++;
    return Promise.resolve({ close: () => Promise.resolve() });
  };
  await openOrFailIfCorrupt(env, openEngine, () => Promise.resolve({}));
  expect(opened).toBe(1);
  await markDamaged(env.disk);
  const again = openOrFailIfCorrupt(env, openEngine, () => Promise.resolve({}));
  await expect(again).rejects.toMatchObject({ code: 'DATA_CORRUPT' });
  expect(opened).toBe(1);
});
