import { randomUUID } from 'node:crypto';
import { parseJson } from '@themisdb/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startEmptyServer, type EmptyServer } from './empty-server.ts';

// Sends the requests exactly as the founding documents show them, with no header except the content type.

const user = 'urn:themis:relational:customers:users:550e8400-e29b-41d4-a716-446655440000';
const node = 'urn:themis:graph:social:nodes:7c9e6679-7425-40de-944b-e07fc1f90ae7';
const vector = 'urn:themis:vector:default:documents:f47ac10b-58cc-4372-a567-0e02b2c3d479';

describe.each([1, 4])('with %i shards', (shards) => {
  let server: EmptyServer;
  beforeAll(async () => void (server = await startEmptyServer(shards)));
  afterAll(() => server.stop());

  function send(method: string, path: string, body?: object, more = {}): Promise<Response> {
    const headers = { 'Content-Type': 'application/json', ...more };
    const sent = body === undefined ? {} : { body: JSON.stringify(body) };
    return fetch(server.url + path, { method, headers, ...sent });
  }

  async function json<T = unknown>(method: string, path: string, body?: object): Promise<T> {
    const response = await send(method, path, body);
    const text = await response.text();
    expect(response.ok, text).toBe(true);
    return parseJson(text) as T;
  }

  test('roadmap 3.1 and 2.5.9: an entity by URN', async () => {
    const path = `/entity/${user}`;
    expect((await send('GET', path)).status).toBe(404);
    await json('PUT', path, { name: 'Alice', age: 30 });
    expect((await send('PUT', path, { name: 'Alice', age: 31, city: 'Ulm' })).status).toBe(200);
    const found = await send('GET', `/entity/${encodeURIComponent(user)}`);
    expect(await found.json()).toMatchObject({ name: 'Alice', age: 31 });
    const conditional = { 'If-None-Match': found.headers.get('etag')! };
    expect((await send('GET', path, undefined, conditional)).status).toBe(304);
    const otherTenant = { 'X-Themis-Namespace': 'default' };
    expect((await send('GET', path, undefined, otherTenant)).status).toBe(403);
    expect((await send('DELETE', path)).status).toBe(200);
    expect((await send('GET', path)).status).toBe(404);
  });

  test('only an unconditional put by URN creates a collection', async () => {
    const path = `/entity/urn:themis:document:default:typo:${randomUUID()}`;
    expect((await send('PATCH', path, {})).status).toBe(404);
    expect((await send('PUT', path, {}, { 'If-Match': '*' })).status).toBe(404);
    expect((await send('PUT', '/entity/typo/a', {})).status).toBe(404);
    expect((await send('GET', '/collections/typo')).status).toBe(404);
    const noVector = { embedding: ['a'] };
    expect((await send('PUT', path.replace('document', 'vector'), noVector)).status).toBe(404);
    const explicit = { name: 'typo', model: 'relational' };
    expect((await send('POST', '/collections', explicit)).status).toBe(400);
  });

  test('columns can be declared later, if all rows fit them', async () => {
    const path = `/entity/urn:themis:relational:default:staff:${randomUUID()}`;
    await json('PUT', path, { name: 'Alice', age: 30 });
    const name = { name: 'name', type: 'string' };
    const declare = async (...columns: object[]): Promise<number> =>
      (await send('PATCH', '/collections/staff', { columns })).status;
    expect(await declare(name)).toBeGreaterThanOrEqual(400);
    expect(await declare(name, { name: 'age', type: 'uuid' })).toBeGreaterThanOrEqual(400);
    expect(await declare(name, { name: 'age', type: 'int' })).toBe(200);
    expect(await json('GET', path)).toMatchObject({ name: 'Alice', age: 30 });
    expect((await send('PUT', path, { age: 'old' })).ok).toBe(false);
  });

  test('roadmap 3.1 and 4.2.1: queries', async () => {
    await json('PUT', `/entity/${user.replace('customers', 'default')}`, { name: 'Alice' });
    const query = 'FOR u IN users RETURN u';
    const wanted = { results: [{ _key: user.slice(-36), name: 'Alice' }] };
    expect(await json('POST', '/query/aql', { query, params: {} })).toMatchObject(wanted);
    expect(await json('POST', '/api/query/aql', { query })).toMatchObject(wanted);
  });

  test('roadmap 3.1: a traversal, with null for no edge type', async () => {
    const friend = `urn:themis:graph:social:nodes:${randomUUID()}`;
    for (const urn of [node, friend]) await json('PUT', `/entity/${urn}`, {});
    const edge = { _from: `nodes/${node.slice(-36)}`, _to: `nodes/${friend.slice(-36)}` };
    await json('PUT', `/entity/urn:themis:graph:social:edges:${randomUUID()}`, edge);
    const request = { start: node, max_depth: 2, edge_type: null };
    expect(await json('POST', '/graph/traverse', request)).toMatchObject({ nodes: [friend] });
  });

  test('roadmap 3.1: a vector search, with null for no filter', async () => {
    await json('PUT', `/entity/${vector}`, { embedding: [0.1, 0.2] });
    const request = { embedding: [0.1, 0.2], k: 5, filter: null };
    expect(await json('POST', '/vector/search', request)).toMatchObject({
      results: [{ uuid: vector.slice(-36), score: expect.closeTo(1) }],
    });
  });

  test('roadmap 4.2.2 and 4.3: the topology is a list of shards', async () => {
    const list = await json<{ token_range: bigint[] }[]>('GET', '/api/admin/topology');
    expect(list).toHaveLength(shards);
    expect(list[0]).toMatchObject({
      shard_id: 'shard-001',
      primary_endpoint: server.url,
      replicas: [],
      health: 'healthy',
      token_range: [0, 2n ** 64n / BigInt(shards) - 1n],
    });
    expect(list[0]).toHaveProperty('datacenter');
    expect(list.at(-1)!.token_range[1]).toBe(2n ** 64n - 1n);
  });

  test('roadmap 2.5.10 and 4.3: metric names', async () => {
    await json('POST', '/query/aql', { query: 'RETURN 1' });
    const text = await (await send('GET', '/metrics')).text();
    expect(text).toMatch(/^themis_query_duration_seconds_bucket\{le="\+Inf"\} [1-9]/m);
    expect(text).toMatch(/^themis_http_requests_total\{.*\} [1-9]/m);
    expect(text).toMatch(/^themis_rocksdb_compaction_pending 0$/m);
    for (const name of [
      'hits_total',
      'misses_total',
      'hit_ratio',
      'evictions_total',
      'bytes',
      'coalesce_wait_seconds_total',
    ])
      expect(text).toMatch(new RegExp(`^themis_cache_${name}\\b`, 'm'));
  });

  test('scaling strategy 9.1: every PKI event has a series', async () => {
    const text = await (await send('GET', '/metrics')).text();
    for (const event of [
      'CERTIFICATE_ISSUED',
      'CERTIFICATE_REVOKED',
      'MTLS_CONNECTION_SUCCESS',
      'MTLS_CONNECTION_FAILED',
      'SIGNATURE_VERIFIED',
      'SIGNATURE_FAILED',
      'CAPABILITY_DENIED',
      'REBALANCE_INITIATED',
    ])
      expect(text).toContain(`themis_pki_events_total{event="${event}"} `);
  });

  test('system design: health', async () => {
    expect(await json('GET', '/health')).toEqual({ status: 'ok' });
  });

  test.each(['strong', 'eventual'])('system design: a %s QueryRequest', async (consistency) => {
    const request = { shard_key: 'user-123', query: 'RETURN [@1, @2]', params: ['user-123', 7] };
    expect(
      await json('POST', '/v1/execute', { ...request, consistency, options: null }),
    ).toMatchObject({ rows: [['user-123', 7]] });
  });

  test('system design: a QueryRequest in SQL', async () => {
    await json('POST', '/query/sql', {
      query: 'CREATE TABLE members (id text PRIMARY KEY, age int)',
    });
    const execute = (query: string): Promise<unknown> =>
      json('POST', '/v1/execute', { shard_key: 'user-123', query, params: ['user-123'] });
    expect(await execute('INSERT INTO members VALUES ($1, 36)')).toMatchObject({ row_count: 1 });
    expect(await execute('SELECT * FROM members WHERE id = $1')).toMatchObject({
      rows: [{ id: 'user-123', age: 36 }],
    });
  });

  test('system design: the Shard model', async () => {
    const [first] = await json<unknown[]>('GET', '/api/v1/shards');
    expect(first).toMatchObject({
      id: 'shard-001',
      name: 'shard-001',
      hash_range_start: 0,
      hash_range_end: 2n ** 64n / BigInt(shards) - 1n,
      primary_endpoint: server.url,
      replicas: [],
      status: 'active',
      version: expect.any(Number),
    });
  });

  if (shards > 1)
    test('system design and roadmap 4.3: a ReshardJob, and rebalancing', async () => {
      await json('POST', '/collections', { name: 'moved' });
      await json('POST', '/query/aql', { query: 'FOR i IN 1..100 INSERT {} INTO moved' });
      await json('POST', '/api/v1/reshard/merge', { from: 'shard-002', to: 'shard-001' });
      const job = () => json<Record<string, unknown>>('GET', '/api/v1/reshard/jobs/1');
      await expect.poll(job, { timeout: 120_000 }).toMatchObject({ status: 'completed' });
      const { keys_migrated: keys, ...rest } = await job();
      expect(keys).toBeGreaterThan(0);
      expect(rest).toEqual({
        id: '1',
        type: 'merge',
        source_shards: ['shard-002'],
        target_shards: ['shard-001'],
        status: 'completed',
        progress: 1,
        total_keys: keys,
      });
      expect((await json<unknown[]>('GET', '/api/v1/shards'))[1]).toMatchObject({
        status: 'inactive',
      });
      expect(await json('POST', '/api/admin/rebalance')).toMatchObject({
        status: 'rebalancing started',
      });
    });
});
