import { randomUUID as uuidv4 } from 'node:crypto';
import { ThemisClient, type QueryResult, type ThemisConfig } from '@themisdb/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startEmptyServer, type EmptyServer } from './empty-server.ts';

describe.each([1, 4])('with %i shards', (shards) => {
  let server: EmptyServer;
  let client: ThemisClient;
  beforeAll(async () => {
    server = await startEmptyServer(shards);
    client = new ThemisClient({ endpoints: [server.url, server.url], namespace: 'customer_a' });
  });
  afterAll(async () => {
    await client.close();
    await server.stop();
  });

  test('roadmap 3.2: the example', async () => {
    const userUuid = '550e8400-e29b-41d4-a716-446655440000';
    expect(await client.get('relational', 'users', userUuid)).toBeNull();

    const newUuid = uuidv4();
    expect(await client.put('relational', 'users', newUuid, { name: 'Bob', age: 25 })).toBe(true);
    await client.put('relational', 'users', userUuid, { name: 'Alice', age: 30 });

    const results: QueryResult = await client.query('FOR u IN users FILTER u.age > 25 RETURN u');
    expect(results.results).toMatchObject([{ _key: userUuid, name: 'Alice', age: 30 }]);
    expect(results.cursor).toBeUndefined();

    expect(await client.delete('relational', 'users', newUuid)).toBe(true);
    expect(await client.delete('relational', 'users', newUuid)).toBe(false);
  });

  test('roadmap 3.2: a result with more rows has a cursor', async () => {
    const first = await client.query('FOR i IN 1..1500 RETURN i');
    expect(first.cursor).toBeTypeOf('string');
    expect(await first.all()).toHaveLength(1500);
  });

  test('roadmap 2.5.5: batchGet', async () => {
    const [u1, u2, u3] = [uuidv4(), uuidv4(), uuidv4()];
    expect(await client.batchGet('document', 'posts', [u1])).toEqual([null]);
    // These concurrent puts race to create the collection.
    await Promise.all([u1, u3].map((uuid) => client.put('document', 'posts', uuid, {})));
    const docs = await client.batchGet('document', 'posts', [u1, u2, u3]);
    expect(docs).toMatchObject([{ _key: u1 }, null, { _key: u3 }]);
  });

  test('roadmap 3.2: graphTraverse, from a URN of another namespace', async () => {
    const config: ThemisConfig = { endpoints: [server.url], timeout: 30_000, maxRetries: 3 };
    const social = new ThemisClient({ ...config, namespace: 'social' });
    const [a, b] = [uuidv4(), uuidv4()];
    for (const uuid of [a, b]) await social.put('graph', 'nodes', uuid, {});
    const edge = { _from: `nodes/${a}`, _to: `nodes/${b}`, type: 'knows' };
    await social.put('graph', 'edges', uuidv4(), edge);
    await social.close();
    const [start, friend] = [a, b].map((uuid) => `urn:themis:graph:social:nodes:${uuid}`);
    expect(await client.graphTraverse(start!)).toEqual([friend]);
    expect(await client.graphTraverse(start!, 2, 'likes')).toEqual([]);
  });

  test('roadmap 3.2: vectorSearch', async () => {
    const [near, far] = [uuidv4(), uuidv4()];
    await client.put('vector', 'documents', near, { embedding: [0.1, 0.2], lang: 'de' });
    await client.put('vector', 'documents', far, { embedding: [0.2, 0.1], lang: 'en' });
    expect(await client.vectorSearch([0.1, 0.2])).toMatchObject([{ uuid: near }, { uuid: far }]);
    expect(await client.vectorSearch([0.1, 0.2], 5, { lang: 'en' })).toMatchObject([{ uuid: far }]);
  });

  test('strategic direction, phase 3: get by model and collection:key', async () => {
    await client.put('relational', 'users', uuidv4(), {});
    expect(await client.get('relational', 'users:123')).toBeNull();
    await client.put('users:123', { name: 'Alice' });
    expect(await client.get('relational', 'users:123')).toMatchObject({ name: 'Alice' });
    await expect(client.get('graph', 'users:123')).rejects.toMatchObject({
      code: 'MODEL_MISMATCH',
    });
  });
});
