import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clusterVersions, silentLog } from '@themisdb/base';
import { longTest } from '@themisdb/testing/effort';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { makeConfig } from '../../config/config.ts';
import { startServer } from '../../server.ts';
import { open } from '../../embedded/open.ts';

const { oldest, newest } = clusterVersions;
const data = mkdtempSync(join(tmpdir(), 'themis-version-'));
const file = join(data, 'format-version');
const start = () => startServer(makeConfig({ port: 0, data }), { log: silentLog });
const stamps = (): unknown[] =>
  readdirSync(data, { recursive: true }).map((name) => [
    name,
    statSync(join(data, String(name))).mtimeMs,
  ]);

beforeAll(async () => {
  await (await open(data, { log: silentLog })).close();
  expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual({ active: newest, required: newest });
});
afterAll(() => rmSync(data, { recursive: true }));

test.each([
  [
    { active: newest + 2, required: newest + 2 },
    `cluster version ${newest + 2}, but .* ${oldest} to ${newest}`,
  ],
  [{ active: newest, required: newest + 1 }, 'start the build that wrote it.*export and import'],
  [{}, 'format-version in the data folder is damaged'],
])('a folder at %j is refused and left unchanged', async (version, message) => {
  writeFileSync(file, JSON.stringify(version));
  const before = stamps();
  await expect(start()).rejects.toThrow(new RegExp(message));
  await expect(open(data)).rejects.toMatchObject({ code: 'FORMAT_UNKNOWN' });
  expect(stamps()).toEqual(before);
});

test.each([
  [['log', 'state'], 'log/ is missing'],
  [['shards'], 'the file shards is missing'],
])('a folder that has lost %j is not taken for a new one', longTest, async (names, message) => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-version-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const config = makeConfig({ port: 0, data: folder, 'cluster-shards': 2 });
  await (await startServer(config, { log: silentLog })).stop();
  for (const name of names) rmSync(join(folder, name), { recursive: true });
  const before = readdirSync(folder);
  await expect(startServer(config, { log: silentLog })).rejects.toThrow(message);
  await expect(open(folder, { log: silentLog })).rejects.toThrow(message);
  expect(readdirSync(folder)).toEqual(before);
});

test('a single server keeps its old version until the upgrade is finalized', longTest, async () => {
  const next = newest + 1;
  Object.assign(clusterVersions, { newest: next });
  onTestFinished(() => void Object.assign(clusterVersions, { newest }));
  writeFileSync(file, JSON.stringify({ active: oldest, required: oldest }));
  const server = await start();
  try {
    const url = `${server.url}/api/admin/upgrade`;
    expect(await (await fetch(url)).json()).toMatchObject({ cluster_version: oldest });
    const finalized = await fetch(`${url}/finalize`, { method: 'POST' });
    expect(await finalized.json()).toMatchObject({ cluster_version: next });
    expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual({ active: next, required: next });
  } finally {
    await server.stop();
  }
});
