// The rows that a browser writes, and those that any caller fetches, take a bounded amount of memory. See `ChargedReads`.
import { makeMemoryEngine, scanBatchBytes, type KvEngine } from '@themisdb/kv';
import { afterAll, afterEach, describe, expect, onTestFinished, test, vi, beforeAll } from 'vitest';
import { RequestContext } from '../http/routing/request-context.ts';
import { LargeRequests } from '../requests/large-requests.ts';
import { connectSql, copyIn, outcomeOf } from '../testing/postgres-client.ts';
import { startTestServer, type TestResponse } from '../testing/test-server.ts';

const server = await startTestServer({
  'limits.passwordCost': 10,
  'limits.tokenStatementMs': 120_000,
  'limits.tokenTransactionMs': 120_000,
  'limits.tokenIdleMs': 120_000,
});
const ending = vi.spyOn(RequestContext.prototype, 'end');
await server.send('POST', '/collections', { json: { name: 'c' } });
const { memory } = (ending.mock.contexts[0] as RequestContext).services.database.queries;
ending.mockRestore();

const ids = Array.from({ length: 1000 }, (_, id) => id);
const storedBytes = 10_000;
await server.aql(
  `FOR i IN 0..999 INSERT { _key: CONCAT("k", i), s: REPEAT("a", ${storedBytes}) } INTO c`,
);
const password = 'correct horse';
await server.send('POST', '/api/admin/users', {
  json: { name: 'root', password, grants: [{ role: 'admin', namespaces: ['*'] }] },
});
const admin = await connectSql(server.running.port, { user: 'root', password });
await admin.query(`CREATE USER web; CREATE TABLE t (id int PRIMARY KEY, s text);
  INSERT INTO t SELECT g, repeat('a', ${storedBytes}) FROM generate_series(0, 999) g;
  CREATE FUNCTION store() RETURNS void SECURITY DEFINER LANGUAGE plpgsql
    AS $$BEGIN INSERT INTO t VALUES (-1, repeat('a', 70000)); END$$;
  CREATE TABLE padded (s text);
  CREATE FUNCTION pad() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.s = repeat('a', 70000); RETURN NEW; END$$;
  CREATE TRIGGER pad BEFORE INSERT ON padded FOR EACH ROW EXECUTE FUNCTION pad();
  GRANT ALL ON t, c, padded TO web`);
const token: string = (await admin.query(`SELECT themis_token('web', '{"sub": "eve"}') AS t`))
  .rows[0].t;

afterEach(() => void vi.restoreAllMocks());
afterAll(async () => {
  await admin.end();
  await server.stop();
});

type Request = () => Promise<TestResponse>;
let headers = { authorization: `Bearer ${token}` };
const post = (path: string, json: object): Promise<TestResponse> =>
  server.send('POST', path, { json, headers });
const sql = (query: string): Promise<TestResponse> => post('/query/sql', { query });
const aql = (query: string): Promise<TestResponse> => post('/query/aql', { query });
const importing = (options: string, documents: readonly object[]): Promise<TestResponse> =>
  server.send('POST', `/collections/c/import${options}`, {
    headers: { ...headers, 'content-type': 'application/x-ndjson' },
    body: documents.map((document) => `${JSON.stringify(document)}\n`).join(''),
  });

describe('a browser cannot store a large row', () => {
  const s = 'a'.repeat(70_000);

  test.each<[string, Request]>([
    ['INSERT', () => sql(`INSERT INTO t VALUES (-1, '${s}')`)],
    ['many rows', () => sql(`INSERT INTO t SELECT -g, '${s}' FROM generate_series(1, 200) g`)],
    ['UPDATE', () => sql(`UPDATE t SET s = repeat(s, 7)`)],
    ['a function of another role', () => sql('SELECT store()')],
    ['a trigger', () => sql(`INSERT INTO padded VALUES ('')`)],
    ['AQL', () => aql(`INSERT { s: "${s}" } INTO c`)],
    ['an entity', () => post('/entity/c', { s })],
    [
      'a small patch',
      () => server.send('PATCH', '/entity/c/k0', { json: { more: s.slice(10_000) }, headers }),
    ],
    ['a batch', () => post('/batch/put', { items: [{ collection: 'c', entity: { s } }] })],
    ['an import', () => importing('', [{ s }])],
  ])('%s', async (_, request) => {
    expect(JSON.stringify((await request()).json)).toContain('limits.tokenRowBytesMax');
  });

  test('over the protocol of PostgreSQL, unlike a program', async () => {
    const browser = await connectSql(server.running.port, { user: 'token', password: token });
    onTestFinished(() => browser.end());
    expect(await outcomeOf(browser.query('SELECT store()'))).toBe('54000');
    await admin.query('SELECT store()');
    expect((await browser.query('DELETE FROM t WHERE id = -1')).rowCount).toBe(1);
  });
});

const program = `Basic ${btoa(`root:${password}`)}`;
await admin.query(`CREATE TABLE texts (words tsvector, s text); CREATE INDEX ON texts USING gin (words);
  INSERT INTO texts SELECT 'w', repeat('a', 300000) FROM generate_series(1, 80); GRANT SELECT ON texts TO web`);
const largeBytes = 2_000_000;
await admin.query(`INSERT INTO c (_key, doc) SELECT 'large' || g, jsonb_build_object('s', repeat('a', ${largeBytes}))
  FROM generate_series(1, 60) g`);

const engines = Object.getPrototypeOf(makeMemoryEngine()) as KvEngine;

/** Returns the response, and the number of rows that each read of the engine has returned. */
async function readsOf(request: Request): Promise<[TestResponse, number[]]> {
  const multiGet = vi.spyOn(engines, 'multiGet');
  const response = await request();
  const counts = multiGet.mock.results.map(
    ({ value }) =>
      (value as (Uint8Array | undefined)[]).filter((row) => row && row.length > storedBytes).length,
  );
  return [response, counts];
}

test('a read of the hits of a search begins small, and then follows the size of their rows', async () => {
  const [response, counts] = await readsOf(() =>
    sql(`SELECT sum(length(texts::text)) FROM texts WHERE words @@ 'w'`),
  );
  expect(response.status).toBe(200);
  const [first, ...later] = counts.filter((count) => count > 0);
  expect([first, Math.max(...later)]).toEqual([32, Math.ceil(scanBatchBytes / 300_000)]);
});

describe.each([
  ['a browser', headers.authorization],
  ['a program', program],
])('a read of many keys by %s', (_, authorization) => {
  beforeAll(() => void (headers = { authorization }));
  const documents = ids.map((id) => ({ _key: `k${id}` }));
  const requests: [string, Request][] = [
    ['an import', () => importing('?on_duplicate=ignore', documents)],
    ['DOCUMENT()', () => aql('FOR i IN 0..999 RETURN DOCUMENT(c, CONCAT("k", i)).n')],
  ];

  test.each(requests)('is made in parts, whose charge ends with %s', async (_, request) => {
    const before = memory.used;
    const [response, counts] = await readsOf(request);
    expect(response.status).toBe(200);
    expect(Math.max(...counts)).toBeGreaterThan(0);
    expect(Math.max(...counts)).toBeLessThanOrEqual(256);
    await vi.waitFor(() => expect(memory.used).toBeLessThanOrEqual(before));
  });

  test('stops at the first part that exceeds the share of the person', async () => {
    const others = memory.lease();
    onTestFinished(() => others.close());
    others.add(memory.max - memory.used - 5_000_000);
    const [response, counts] = await readsOf(requests[1]![1]);
    expect(response.code).toBe('TOO_MANY_REQUESTS');
    expect(counts.reduce((sum, count) => sum + count)).toBeLessThanOrEqual(
      5_000_000 / storedBytes + 256,
    );
  });

  test('has only a few of the large rows of others in a part, even if it names them last', async () => {
    const others = memory.lease();
    onTestFinished(() => others.close());
    others.add(memory.max - memory.used - 5_000_000);
    const multiGet = vi.spyOn(engines, 'multiGet');
    const keys = `APPEND((FOR i IN 1..100 RETURN CONCAT("absent", i)), (FOR i IN 1..60 RETURN CONCAT("large", i)))`;
    const response = await aql(`FOR d IN DOCUMENT(c, ${keys}) RETURN d.n`);
    expect(response.code).toBe('TOO_MANY_REQUESTS');
    const rows = multiGet.mock.results.flatMap(({ value }) => value as (Uint8Array | undefined)[]);
    const large = rows.filter((row) => row !== undefined && row.length > largeBytes);
    // About five are read. More than 40 are less likely than one in a billion.
    expect(large.length).toBeGreaterThan(0);
    expect(large.length).toBeLessThanOrEqual(40);
  });

  test.each<[string, Request, unknown]>([
    [
      'a join',
      () =>
        sql(
          `SELECT count(*)::int FROM generate_series(1, 60) g JOIN c ON _key = 'large' || g WHERE doc ? 's'`,
        ),
      [[60]],
    ],
    [
      'a list of keys',
      () =>
        sql(
          `SELECT count(*)::int FROM c WHERE _key = ANY (ARRAY(SELECT 'large' || generate_series(1, 60))) AND doc ? 's'`,
        ),
      [[60]],
    ],
  ])('of large rows needs less memory than they take, in %s', async (_, request, rows) => {
    const others = memory.lease();
    onTestFinished(() => others.close());
    others.add(memory.max - memory.used - 50 * largeBytes);
    expect((await request()).json).toMatchObject({ rows });
  });
});

describe('the long rows of a stream', () => {
  const s = 'a'.repeat(largeBytes);

  function leaveFree(bytes: number): void {
    const others = memory.lease();
    onTestFinished(() => others.close());
    others.add(memory.max - memory.used - bytes);
  }

  test('are charged with their copies in a COPY', async () => {
    const copy = (): Promise<string> => copyIn(admin, 'COPY padded FROM STDIN', `${s}\n`);
    const before = memory.used;
    expect(await copy()).toBe('ok');
    await vi.waitFor(() => expect(memory.used).toBeLessThanOrEqual(before));
    leaveFree(4.5 * largeBytes);
    expect(await copy()).toBe('53200');
  });

  test('each take a turn in an import', async () => {
    headers = { authorization: program };
    const entering = vi.spyOn(LargeRequests.prototype, 'enter');
    const response = await importing('', [{ s }, { n: 1 }, { s }]);
    expect(response.json).toMatchObject({ created: 3 });
    expect(entering).toHaveBeenCalledTimes(2);
  });
});
