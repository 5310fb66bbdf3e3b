import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { silentLog } from '@themisdb/base';
import { ThemisClient } from '@themisdb/client';
import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { main } from '../bin/main.ts';

// Restores a backup that an earlier build wrote. If this fails, fix the restore: the fixture must not change.

const fixture = fileURLToPath(new URL('../../testdata/backup-format-1', import.meta.url));
const rootKey = Buffer.alloc(32, 7).toString('base64');
const admin = { user: 'root', password: 'correct horse battery' };
/**
 * A user with the custom role `support` in the namespace `crm`. That role does not include
 * `encrypted:read`.
 */
const supporter = { user: 'sam', password: 'staple paper clip' };
/** An API key with the role `viewer` in the namespace `default`. */
const apiKey = 'thk_c6d1fbb7048b6a090f_k7jB_agakLi7wcMHFvSW7D2EiaCH_0_lpcrgBrpLVhU';

describe.each([1, 2])('a backup of format 1, restored with %i shard(s)', (shards) => {
  const clients: ThemisClient[] = [];
  let folder: string;
  let server: RunningServer;
  let root: ThemisClient;

  function connect(auth: typeof admin | { token: string }, namespace = 'default'): ThemisClient {
    const client = new ThemisClient({ url: server.url, auth, namespace });
    clients.push(client);
    return client;
  }
  const rows = (query: string, client = root): Promise<unknown> => client.query(query).all();
  const expectError = (query: string, code: string, client = root): Promise<void> =>
    expect(rows(query, client)).rejects.toMatchObject({ code });

  /**
   * Checks that a query returns these rows, and that it uses an index instead of scanning the
   * collection.
   */
  async function expectIndexed(query: string, results: unknown[], client = root): Promise<void> {
    const response = await client.request('POST', '/query/aql', { json: { query } });
    expect(response).toMatchObject({ results, stats: { scannedFull: 0 } });
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'themis-fixture-'));
    const [data, keys] = [join(folder, 'data'), join(folder, 'keys')];
    const stderr = new PassThrough();
    const code = await main(['restore', fixture, '--data', data, '--shards', String(shards)], {
      stdin: Readable.from([]),
      stdout: new PassThrough(),
      stderr,
      isInTerminal: false,
      isOutTerminal: false,
      isErrTerminal: false,
      width: 100,
      hasColor: false,
      variables: {},
    });
    expect(code, String(stderr.read())).toBe(0);
    writeFileSync(keys, `${rootKey}\n`, { mode: 0o600 });
    const config = makeConfig({ port: 0, data, 'encryption-keys': keys, 'cluster.shards': shards });
    server = await startServer(config, { log: silentLog });
    root = connect(admin);
  });

  afterAll(async () => {
    for (const client of clients) await client.close();
    await server.stop();
    rmSync(folder, { recursive: true });
  });

  test('keeps passwords, roles and API keys', async () => {
    const wrong = connect({ ...admin, password: 'not the password' });
    await expect(rows('RETURN 1', wrong)).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
    const sam = connect(supporter, 'crm');
    expect(await rows('FOR p IN patients SORT p._key RETURN p._key', sam)).toEqual(['p1', 'p2']);
    await expectError('REMOVE "p1" IN patients', 'PERMISSION_DENIED', sam);
    await expectError('RETURN 1', 'PERMISSION_DENIED', connect(supporter));
    const reports = connect({ token: apiKey });
    expect(await rows('RETURN LENGTH(people)', reports)).toEqual([3]);
    await expectError('INSERT {} INTO people', 'PERMISSION_DENIED', reports);
  });

  test('keeps rows, unique columns and foreign keys', async () => {
    const totals = 'FOR o IN orders SORT o._key RETURN o.total';
    expect(await rows(totals)).toEqual([31, 12]);
    await expectError('INSERT { email: "ada@example.org" } INTO customers', 'UNIQUE_VIOLATION');
    await expectError('INSERT { customer: "eve" } INTO orders', 'FOREIGN_KEY_VIOLATION');
    await rows('REMOVE "bob" IN customers');
    expect(await rows(totals)).toEqual([31]);
  });

  test('keeps documents, their schema and their persistent index', async () => {
    expect(await rows('FOR a IN articles SORT a._key RETURN a._key')).toEqual(['a1', 'a2']);
    expect(await rows('RETURN DOCUMENT("articles/a1").id == 1234567890123456789')).toEqual([true]);
    await expectError('INSERT { year: 2000 } INTO articles', 'SCHEMA_VIOLATION');
    await expectIndexed('FOR a IN articles FILTER a.year == 1996 RETURN a.title', ['compaction']);
  });

  test('keeps the named graph', async () => {
    const query = 'FOR v IN 1..2 OUTBOUND "people/ada" GRAPH "social" RETURN v._key';
    expect(await rows(query)).toEqual(['bob', 'cy']);
  });

  test('keeps the text index and its custom analyzer', async () => {
    expect(await rows('RETURN TOKENS("abcd", "trigram")')).toEqual([['abc', 'bcd']]);
    await expectIndexed('FOR a IN articles SEARCH FULLTEXT(a.title, "sen") RETURN a._key', ['a1']);
  });

  test('keeps the vector index', async () => {
    const order = 'APPROX_NEAR_COSINE(e.embedding, [0.1, 1, 0]) DESC';
    await expectIndexed(`FOR e IN embeddings SORT ${order} LIMIT 2 RETURN e._key`, ['y', 'x']);
  });

  test('keeps the geo index', async () => {
    const filter = 'GEO_DISTANCE([2.3, 48.8], p.location) < 50000';
    await expectIndexed(`FOR p IN places FILTER ${filter} RETURN p._key`, ['paris']);
  });

  test('keeps time series', async () => {
    const json = { collection: 'cpu' };
    expect(await root.request('POST', '/ts/query', { json })).toMatchObject({
      series: [{ tags: { host: 'a1' }, times: [1000, 2000, 3000], values: [1, 2.5, 3] }],
    });
  });

  test('keeps encrypted attributes and their unique index', async () => {
    const crm = connect(admin, 'crm');
    const query = 'FOR p IN patients FILTER p.email == "eve@example.org" RETURN p.note';
    await expectIndexed(query, ['allergic to nuts'], crm);
    await expectError('INSERT { email: "max@example.org" } INTO patients', 'UNIQUE_VIOLATION', crm);
  });
});
