import { createHmac, createPublicKey, verify } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openRocksDB } from '@themisdb/kv-rocksdb';
import type { ErasureStatus, SignedReceipt } from '@themisdb/protocol';
import { until } from '@themisdb/testing/until';
import { expect, onTestFinished, test } from 'vitest';
import { open } from '../embedded/open.ts';
import { filesWith } from '../testing/files-with.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import { startTestServer, type TestClient } from '../testing/test-server.ts';
import { openRepository } from './open-repository.ts';
import { restoreInto } from './storage/restore.ts';

const marker = 'q7zk2xw9lp4rv8tn';
const key = `ada-${marker}`;
const tables = ['patients', 'notes', 'knows', 'scans', 'pulse'];
const refersTo = "WITH (refers_to = 'patient -> patients')";

const rowsOf = (id: string, text: string): string => `
  INSERT INTO patients VALUES ('${id}', '${text}');
  INSERT INTO notes (patient, text) VALUES ('${id}', 'complains of ${text}');
  INSERT INTO knows (_from, _to, text) VALUES ('patients/${id}', 'patients/bob', '${text}');
  INSERT INTO scans (patient, text, embedding) VALUES ('${id}', '${text}', '[1,2,3]');
  INSERT INTO pulse (time, value, patient, device) VALUES (now(), 60, '${id}', '${text}')`;

async function send(
  node: Pick<TestClient, 'send'>,
  route: string,
  json?: object,
  namespace = 'default',
) {
  const [method, path] = route.split(' ') as [string, string];
  const response = await node.send(method, path, {
    json,
    headers: { 'x-themis-namespace': namespace },
  });
  expect(response.status, response.text).toBeLessThan(300);
  return response;
}

async function contentsOf(
  node: Pick<TestClient, 'send'>,
  namespace?: string,
  asOf?: number,
): Promise<string> {
  const lists = tables
    .slice(0, asOf === undefined ? 5 : 4)
    .map((name) => `(FOR row IN ${name} RETURN row)`);
  const query = `RETURN [${lists.join()}]`;
  return (await send(node, 'POST /query/aql', { query, options: { asOf } }, namespace)).text;
}

function expectOnlyBob(contents: string, models: number = tables.length): void {
  expect(contents).not.toContain(marker);
  expect(contents.match(/cough"/g)).toHaveLength(models);
}

/** Makes the marker the bound of a file of RocksDB, as an indexed value can be in a large database. The manifest then quotes it. */
async function boundFileByMarker(data: string): Promise<void> {
  const engine = await openRocksDB({ path: join(data, 'state') });
  const bound = Buffer.from(marker);
  await engine.write([{ type: 'put', key: bound, value: bound }]);
  await engine.flush();
  await engine.write([{ type: 'delete', key: bound }]);
  await engine.close();
}

test('an erased person is in no response, no file of a node, no standby and no restore', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-erasure-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [target, standbyData] = [join(folder, 'backups'), join(folder, 'standby')];
  const cluster = await TestCluster.start(3, {
    engine: 'rocksdb',
    'cluster-shards': 3,
    'backup-target': target,
  });
  onTestFinished(() => cluster.stop());
  await boundFileByMarker(standbyData);
  const standby = await startTestServer({ engine: 'rocksdb', data: standbyData });
  onTestFinished(() => standby.stop());
  const node = cluster.nodes[0]!;
  const folders = [...cluster.nodes.map((each) => cluster.folderOf(each)), standbyData];
  const runJob = async (path: string, json: object): Promise<void> => {
    const { id } = (await send(node, `POST /api/admin/backups${path}`, json)).json;
    const read = () => send(node, `GET /api/admin/backups/jobs/${id}`);
    expect((await until(read, (job) => job.json.state !== 'running')).json).toMatchObject({
      state: 'done',
    });
  };
  const untilDone = async (server: Pick<TestClient, 'send'>, id: string): Promise<SignedReceipt> =>
    (
      await until(
        () => server.send('GET', `/erasures/${id}`),
        ({ json }) => json.state === 'done',
        { pauseMs: 200 },
      )
    ).json;

  for (const query of [
    `CREATE TABLE patients (id text PRIMARY KEY, name text UNIQUE) WITH (placement = divided);
      CREATE TABLE notes () USING document ${refersTo};
      CREATE TABLE knows () USING edge;
      CREATE TABLE scans (embedding vector(3)) USING vector ${refersTo};
      CREATE TABLE pulse () USING timeseries ${refersTo}`,
    rowsOf('bob', 'cough'),
    rowsOf(key, marker),
  ])
    await send(node, 'POST /query/sql', { query });
  await send(node, 'POST /collections/notes/indexes', { type: 'text', fields: ['text'] });
  await send(standby, 'POST /api/admin/standby', { of: cluster.nodes.map(({ url }) => url) });
  await runJob('', {});
  for (const each of folders) await until(() => filesWith(each, key).length > 0);
  expect(filesWith(standbyData, marker).join()).toContain('MANIFEST');
  // The timestamps of a new leader can be seconds ahead of the clock.
  let asOf = 0;
  const past = await until(
    () => contentsOf(node, 'default', (asOf = Date.now())),
    (text) => (JSON.parse(text).results[0] as object[][]).every(({ length }) => length === 2),
    { pauseMs: 200 },
  );
  expect(past).toContain(marker);

  const { id } = (await send(node, 'POST /erasures', { collection: 'patients', key }))
    .json as ErasureStatus;
  const { receipt, signed, public_key } = await untilDone(node, id);
  await untilDone(standby, id);
  for (const each of [...cluster.nodes, standby]) {
    expectOnlyBob(await contentsOf(each));
    expect((await send(each, 'GET /changefeed?previous=true&limit=1000')).text).not.toContain(
      marker,
    );
  }
  expectOnlyBob(await contentsOf(node, 'default', asOf), 4);
  await runJob('/restore', { namespace: 'default', as: 'copy' });
  expectOnlyBob(await contentsOf(node, 'copy'));
  for (const each of folders) expect(filesWith(each, marker)).toEqual([]);

  const restored = join(folder, 'restored');
  const { parts, erasures } = await openRepository({ target }, { variables: {} }).plan();
  await restoreInto(restored, parts, { erasures });
  expect(filesWith(restored, marker)).toEqual([]);
  const db = await open(restored);
  expect((await db.sql('SELECT id FROM patients')).rows).toEqual([{ id: 'bob' }]);
  await expect(db.sql("SELECT themis_erase('patients', 'bob')")).rejects.toThrow('only a server');
  await db.close();

  expect(receipt).toMatchObject({
    key_hash: createHmac('sha256', id).update(key).digest('hex'),
    effects: tables.map(() => ({ removed: 1 })),
    nodes: [1, 2, 3],
    backups: [{ target, kept_until: null }],
    followers: [{ kind: 'standby' }],
  });
  const [header, payload, signature] = signed.split('.') as [string, string, string];
  const publicKey = createPublicKey({ key: public_key, format: 'jwk' });
  expect(
    verify(
      null,
      Buffer.from(`${header}.${payload}`),
      publicKey,
      Buffer.from(signature, 'base64url'),
    ),
  ).toBe(true);
  expect(JSON.parse(Buffer.from(payload, 'base64url').toString())).toEqual(receipt);
  expect(folders.flatMap((each) => filesWith(each, 'PERSON_ERASED'))).not.toEqual([]);
});
