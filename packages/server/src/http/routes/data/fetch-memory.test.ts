import { makeMemoryEngine, type KvEngine } from '@themisdb/kv';
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest';
import { startTestServer } from '../../../testing/test-server.ts';
import { RequestContext } from '../../routing/request-context.ts';

const server = await startTestServer();
afterAll(() => server.stop());
afterEach(() => void vi.restoreAllMocks());
const ending = vi.spyOn(RequestContext.prototype, 'end');
await server.send('POST', '/collections', { json: { name: 'c' } });
const { queries } = (ending.mock.contexts[0] as RequestContext).services.database;
ending.mockRestore();

const engines = Object.getPrototypeOf(makeMemoryEngine()) as KvEngine;

type Response = ReturnType<typeof server.send>;
const sql = (query: string): Response => server.send('POST', '/query/sql', { json: { query } });
const importInto = (path: string, documents: readonly object[]): Response =>
  server.send('POST', `/collections/${path}`, {
    headers: { 'content-type': 'application/x-ndjson' },
    body: documents.map((document) => `${JSON.stringify(document)}\n`).join(''),
  });

const rowBytes = 1_100_000;
const ids = [0, 1, 2, 3, 4, 5, 6, 7];
const keys = ids.map((id) => ({ _key: `k${id}` }));
await server.aql(
  `FOR i IN 0..7 INSERT { _key: CONCAT("k", i), x: REPEAT("a", ${rowBytes}) } INTO c`,
);
await sql(`CREATE TABLE t (id int PRIMARY KEY, s text);
  INSERT INTO t SELECT g, repeat('a', ${rowBytes}) FROM generate_series(0, 7) g`);

/** Returns the largest number of large rows that one read of the engine has returned for a request. */
async function rowsAtOnce(request: () => Promise<{ status: number }>): Promise<number> {
  const multiGet = vi.spyOn(engines, 'multiGet');
  expect((await request()).status).toBe(200);
  const counts = multiGet.mock.results.map(
    ({ value }) =>
      (value as (Uint8Array | undefined)[]).filter((row) => (row?.length ?? 0) > rowBytes).length,
  );
  return Math.max(0, ...counts);
}

const batchGet = (): Response =>
  server.send('POST', '/batch/get', { json: { items: keys.map(({ _key }) => `c/${_key}`) } });

describe('large rows are fetched a few at a time', () => {
  test.each<[string, () => Promise<{ status: number }>]>([
    ['an import of existing keys', () => importInto('c/import?on_duplicate=ignore', keys)],
    ['a batch', batchGet],
    ['SQL by keys', () => sql(`SELECT length(s) FROM t WHERE id = ANY('{${ids.join()}}')`)],
    ['DOCUMENT()', () => server.aql('FOR i IN 0..7 RETURN DOCUMENT(c, CONCAT("k", i)).n')],
  ])('%s', async (_, request) => {
    expect(await rowsAtOnce(request)).toBe(2);
  });

  test('rows that an import has written', async () => {
    await server.send('POST', '/collections', { json: { name: 'imported' } });
    const x = 'a'.repeat(rowBytes);
    await importInto(
      'imported/import',
      keys.map((key) => ({ ...key, x })),
    );
    expect(await rowsAtOnce(() => importInto('imported/import?on_duplicate=ignore', keys))).toBe(2);
  });
});

test('a read that finds no memory for its rows is refused before it has fetched them all', async () => {
  const others = queries.memory.lease();
  others.add(queries.memory.max - 4_000_000);
  const multiGet = vi.spyOn(engines, 'multiGet');
  const refused = await batchGet();
  others.close();
  expect(refused.code).toBe('TOO_MANY_REQUESTS');
  expect(multiGet.mock.calls.flatMap(([read]) => read).length).toBeLessThan(ids.length);
});
