import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createClient, type RedisClientType } from '@redis/client';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { ThemisClient } from '@themisdb/client';
import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { freePorts } from '@themisdb/testing/server-process';
import { needs } from '@themisdb/testing/needs';
import { RedisCache } from './redis-cache.ts';

const hasRedis = spawnSync('redis-server', ['--version']).status === 0;

describe('a read-through cache in Redis', needs('Redis', hasRedis), () => {
  const tokenKey = 'themis:resume-token:shop';
  const patience = { timeout: 120_000 };
  let redisServer: ChildProcess;
  let redis: RedisClientType;
  let server: RunningServer;
  let themis: ThemisClient;
  let cache: RedisCache;
  let stopFollowing: (() => Promise<void>) | undefined;

  beforeAll(async () => {
    const [port] = await freePorts(1);
    const args = ['--port', String(port), '--bind', '127.0.0.1', '--save', ''];
    redisServer = spawn('redis-server', args, { stdio: 'ignore' });
    redis = createClient({ url: `redis://127.0.0.1:${port}` });
    // The client retries until Redis listens.
    await redis.on('error', () => undefined).connect();
    const flags = { port: 0, engine: 'memory', 'log-level': 'error', 'cluster-shards': 2 };
    server = await startServer(makeConfig(flags));
    themis = new ThemisClient({ url: server.url, namespace: 'shop' });
    await themis.createCollection({ name: 'items' });
    cache = new RedisCache(themis, redis, 'shop');
  });
  afterEach(async () => {
    vi.restoreAllMocks();
    await stopFollowing?.();
  });
  afterAll(async () => {
    redis.destroy();
    if (redisServer.kill()) await once(redisServer, 'exit');
    await themis.close();
    await server.stop();
  });

  async function follow(): Promise<void> {
    const stop = new AbortController();
    const following = cache.follow(stop.signal);
    stopFollowing = () => (stop.abort(), following);
    await expect.poll(() => redis.exists(tokenKey), patience).toBe(1);
  }

  const newUrn = (): string => `urn:themis:document:shop:items:${randomUUID()}`;

  async function cachedItem(): Promise<string> {
    const urn = newUrn();
    await themis.put(urn, { price: 1, big: 2n ** 60n });
    await expect.poll(() => cache.get(urn).then(() => redis.exists(urn)), patience).toBe(1);
    return urn;
  }

  test('a second read does not reach the database', async () => {
    const urn = await cachedItem();
    const get = vi.spyOn(ThemisClient.prototype, 'get');
    expect(await cache.get(urn)).toMatchObject({ price: 1, big: 2n ** 60n });
    expect(get).not.toHaveBeenCalled();
    await expect(cache.get(urn.replace('shop', 'bank'))).rejects.toThrow('not in the namespace');
  });

  test('inserts, queries that write, deletes and truncations invalidate', async () => {
    await follow();
    const urn = newUrn();
    const read = (): Promise<unknown> => cache.get(urn);
    expect(await cache.get(urn)).toBeNull();
    await themis.put(urn, { price: 1 });
    await expect.poll(read, patience).toMatchObject({ price: 1 });
    await themis.query('FOR i IN items UPDATE i WITH { price: 2 } IN items');
    await expect.poll(read, patience).toMatchObject({ price: 2 });
    await themis.delete(urn);
    await expect.poll(read, patience).toBeNull();
    const other = await cachedItem();
    await themis.collection('items').truncate();
    await expect.poll(() => cache.get(other), patience).toBeNull();
  });

  test('a reader that a write overtakes does not cache the old version', async () => {
    await follow();
    const urn = newUrn();
    await themis.put(urn, { price: 1 });
    const old = await themis.get(urn);
    vi.spyOn(ThemisClient.prototype, 'get').mockImplementationOnce(async () => {
      await themis.put(urn, { price: 2 });
      await expect.poll(() => redis.exists(urn), patience).toBe(0);
      return old as never;
    });
    expect(await cache.get(urn)).toMatchObject({ price: 1 });
    expect(await cache.get(urn)).toMatchObject({ price: 2 });
  });

  test.each(['kept', 'lost', 'invalid'])(
    'a follower catches up if its token is %s',
    async (token) => {
      await follow();
      await stopFollowing!();
      const urn = await cachedItem();
      await themis.put(urn, { price: 2 });
      expect(await cache.get(urn)).toMatchObject({ price: 1 });
      if (token === 'lost') await redis.del(tokenKey);
      if (token === 'invalid') await redis.set(tokenKey, 'of another database');
      await follow();
      await expect.poll(() => cache.get(urn), patience).toMatchObject({ price: 2 });
    },
  );
});
