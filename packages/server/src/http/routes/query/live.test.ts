import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { addHiddenCollection, carla, root } from '../../../testing/hidden-collection.ts';
import { startTestServer, type TestServer } from '../../../testing/test-server.ts';

async function start(flags: Record<string, number> = {}): Promise<TestServer> {
  const server = await startTestServer({ 'limits-password-cost': 10, ...flags });
  onTestFinished(() => server.stop());
  await addHiddenCollection(server);
  return server;
}

async function subscribe(server: TestServer, query: string) {
  const response = await server.open('POST', '/live', {
    json: { subscribe: [{ id: 'a', query }] },
    // As `curl --json` does.
    headers: { ...carla, accept: 'application/json' },
  });
  const lines = createInterface(response)
    .on('error', () => undefined)
    [Symbol.asyncIterator]();
  const next = async (): Promise<Record<string, unknown>> => {
    const line = (await lines.next()).value as string;
    return line.startsWith('data: ')
      ? (JSON.parse(line.slice(6)) as Record<string, unknown>)
      : next();
  };
  const path = `/live/${(await next())['stream'] as string}`;
  return {
    next,
    change: (json: object, headers = carla) => server.send('POST', path, { json, headers }),
  };
}

test('a stream sends only the changed rows, and only its owner can change it', async () => {
  const server = await start();
  const { next, change } = await subscribe(server, 'LIVE FOR d IN open SORT d._key RETURN d._key');
  expect(await next()).toMatchObject({ id: 'a', parts: [{ rows: ['k'] }] });
  await server.send('PUT', '/entity/open/z', { json: {}, headers: root });
  expect(await next()).toMatchObject({ parts: [{ from: 0, count: 1 }, { rows: ['z'] }] });
  expect((await change({ unsubscribe: ['a'] }, root)).code).toBe('CURSOR_NOT_FOUND');
  for (const [code, request] of Object.entries({
    COLLECTION_NOT_FOUND: { query: 'FOR d IN hidden RETURN d' },
    INVALID_FIELD: { query: '/* SQL */ SELECT 1', params: {} },
    SNAPSHOT_IN_FUTURE: { query: 'RETURN 1', after: '7fffffffffffffff' },
  })) {
    await change({ subscribe: [{ id: 'b', ...request }] });
    expect(await next()).toMatchObject({ id: 'b', problem: { error: { code } } });
  }
});

test('the number of subscriptions is limited', async () => {
  const { next, change } = await subscribe(
    await start({ 'limits-live-queries-max': 1 }),
    'RETURN 1',
  );
  await next();
  await change({ subscribe: [{ id: 'b', query: 'RETURN 2' }] });
  expect(await next()).toMatchObject({
    id: 'b',
    problem: { error: { code: 'TOO_MANY_REQUESTS' } },
  });
});

test('a subscriber that never reads is disconnected, while writes continue', longTest, async () => {
  const server = await start({ 'limits-receive-timeout-ms': 1000 });
  const query = 'FOR d IN open FOR i IN 1..100 RETURN REPEAT(d._rev, 2000)';
  const response = await server.open('POST', '/live', {
    json: { subscribe: [{ id: 'a', query }] },
    headers: root,
  });
  response.on('error', () => undefined);
  const write = async (): Promise<string> => {
    await server.running.database.collection('open').put('k', {});
    return (await server.send('GET', '/metrics', { headers: root })).text;
  };
  await expect
    .poll(write, { timeout: 300_000, interval: 150 })
    .toContain('themis_live_subscriptions 0');
  response.destroy();
});
