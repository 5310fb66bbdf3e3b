import { loadTokenHash } from '@themisdb/sharding';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  startTestServer,
  type TestResponse,
  type TestServer,
} from '../../../testing/test-server.ts';

let server: TestServer;
beforeAll(async () => {
  server = await startTestServer();
  await server.send('POST', '/collections', { json: { name: 'users' } });
});
afterAll(() => server.stop());

const uuid = '550e8400-e29b-41d4-a716-446655440000';
const urn = `urn:themis:document:default:users:${uuid}`;
const where = (key: string): Promise<TestResponse> =>
  server.send('GET', `/v1/shard-for-key?key=${encodeURIComponent(key)}`);
const execute = (json: object, headers = {}): Promise<TestResponse> =>
  server.send('POST', '/v1/execute', { json, headers });

describe('the shard of a key', () => {
  test.each([uuid, uuid.toUpperCase(), urn, `users/${uuid}`, `users:${uuid}`])(
    '%s',
    async (key) => {
      expect((await where(key)).json).toEqual({
        shard_id: 'shard-001',
        token: '567c8cb3ce99ae3f',
        uuid,
      });
    },
  );

  test('of a plain key is that of the uuid its entity has', async () => {
    const { json: made } = await server.send('PUT', '/entity/users/ada', { json: {} });
    const own = (made._urn as string).split(':').at(-1)!;
    const hash = await loadTokenHash();
    expect((await where('users/ada')).json).toEqual({
      shard_id: 'shard-001',
      token: hash(own).toString(16).padStart(16, '0'),
      uuid: own,
    });
  });

  test.each(['acme', 'a:b', 'no/collection'])(
    'the shard key value %j has the entities with that value',
    async (tenant) => {
      await server.send('POST', '/collections?if_not_exists=true', {
        json: { name: 'orders', shardKey: 'tenant' },
      });
      const { json: made } = await server.send('POST', '/entity/orders', { json: { tenant } });
      const high = (made._urn as string).slice(-36, -28);
      expect((await where(tenant)).json).toEqual({
        shard_id: 'shard-001',
        token: `${high}00000000`,
      });
      for (const key of [made._urn, made._id])
        expect((await where(key)).json.token.slice(0, 8)).toBe(high);
      const put = (name: string) =>
        server.send('PUT', `/entity/${name}`, { json: { tenant, n: 1 } });
      expect((await put(made._urn)).json._key).toBe(made._key);
      expect((await put(made._urn.slice(0, -36) + uuid)).code).toBe('INVALID_SHARD_KEY');
    },
  );

  test.each([
    ['users/', 'INVALID_KEY'],

    ['urn:themis:document:default:users', 'INVALID_URN'],
    [urn.replace('default', 'other'), 'NAMESPACE_MISMATCH'],
    ['', 'INVALID_FIELD'],
  ])('%j is %s', async (key, code) => {
    expect((await where(key)).code).toBe(code);
    const response = await execute({ shard_key: key, query: 'RETURN 1' });
    expect(response.code).toBe(code);
  });
});

describe('a query by shard key', () => {
  test('returns all rows', async () => {
    const { status, json } = await execute({
      shard_key: urn,
      query: 'FOR i IN 1..@n RETURN i',
      params: { n: 2500 },
    });
    expect(status).toBe(200);
    expect(json).toEqual({
      shard_id: 'shard-001',
      rows: Array.from({ length: 2500 }, (_, i) => i + 1),
      row_count: 2500,
      latency_ms: expect.any(Number),
      warnings: [],
    });
    expect(json.latency_ms).toBeGreaterThan(0);
  });

  test('writes once per idempotency key, and returns the commit token', async () => {
    const body = { shard_key: urn, query: 'INSERT { n: 1 } INTO users RETURN NEW._rev' };
    const one = await execute(body, { 'idempotency-key': 'k1' });
    expect(one.json.rows).toEqual([String(one.headers['x-themis-commit-token']).split('-')[0]]);
    const two = await execute(body, { 'idempotency-key': 'k1' });
    expect(two.json).toEqual(one.json);
    const after = `at-least=${one.headers['x-themis-commit-token']}`;
    const count = { shard_key: urn, query: 'FOR u IN users FILTER u.n == 1 RETURN 1' };
    expect((await execute({ ...count, consistency: after })).json.row_count).toBe(1);
  });

  test('takes part in a transaction', async () => {
    const { id } = (await server.send('POST', '/transaction/begin')).json;
    const headers = { 'x-themis-transaction': id as string };
    const insert = 'INSERT { t: 1 } INTO users';
    expect((await execute({ shard_key: urn, query: insert }, headers)).json.row_count).toBe(0);
    const count = { shard_key: urn, query: 'FOR u IN users FILTER u.t == 1 RETURN 1' };
    expect((await execute(count, headers)).json.row_count).toBe(1);
    expect((await execute(count)).json.row_count).toBe(0);
    await server.send('POST', '/transaction/rollback', { headers });
  });

  test.each(['strong', 'bounded', 'eventual'])('consistency %s', async (consistency) => {
    expect((await execute({ shard_key: urn, query: 'RETURN 1', consistency })).status).toBe(200);
  });

  test.each([
    [{ query: 'RETURN 1' }, 'INVALID_FIELD', 'shard_key'],
    [{ shard_key: urn, query: 'RETURN 1', consistency: 'weak' }, 'INVALID_FIELD', 'strong'],
    [
      { shard_key: urn, query: 'RETURN 1', consistency: 'at-least=ffffffffffffffff' },
      'INVALID_FIELD',
      'ahead of this database',
    ],
    [
      { shard_key: urn, query: 'RETURN 1', options: { batchSize: 1 } },
      'UNKNOWN_FIELD',
      'batchSize',
    ],
    [{ shardkey: urn, query: 'RETURN 1' }, 'UNKNOWN_FIELD', 'did you mean shard_key?'],
    [{ shard_key: urn, query: 'RETRN 1' }, 'AQL_PARSE', 'RETURN'],
    [
      { shard_key: urn, query: 'FOR i IN 1..99 RETURN i', options: { maxRows: 9 } },
      'QUERY_ROWS',
      '',
    ],
  ])('%j is %s', async (body, code, text) => {
    const response = await execute(body);
    expect(response.code).toBe(code);
    expect(response.json.detail).toContain(text);
  });

  test('warnings are reported', async () => {
    const { json } = await execute({ shard_key: urn, query: 'RETURN 1 / 0' });
    expect(json.rows).toEqual([null]);
    expect(json.warnings[0].code).toBe('AQL_DIVISION_BY_ZERO');
  });
});
