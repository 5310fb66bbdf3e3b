import { expect, onTestFinished, test } from 'vitest';
import { makeConfig } from '../config/config.ts';
import { startServer } from '../server.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import { startCollector, valueOf } from '../testing/trace-collector.ts';

const patiently = { timeout: 120_000, interval: 50 };
const callerSpan = 'b'.repeat(16);
const traceparent = (digit: string, flags = '01'): string =>
  `00-${digit.repeat(32)}-${callerSpan}-${flags}`;

function post(url: string, body: object, header?: string, method?: 'PUT'): Promise<Response> {
  const headers = { 'content-type': 'application/json', ...(header && { traceparent: header }) };
  return fetch(url, { method: method ?? 'POST', headers, body: JSON.stringify(body) });
}

async function startLogged(flags: Readonly<Record<string, string | number>>) {
  const lines: Record<string, unknown>[] = [];
  const server = await startServer(makeConfig({ port: 0, engine: 'memory', ...flags }), {
    log: { write: (_, message, fields) => void lines.push({ message, ...fields }) },
  });
  onTestFinished(() => server.stop());
  const query = async (header?: string): Promise<Response> => {
    const response = await post(`${server.url}/query/aql`, { query: 'RETURN 1' }, header);
    expect([response.status, await response.text()]).toEqual([200, expect.any(String)]);
    return response;
  };
  return { server, lines, query };
}

test('a trace leads from the caller through the receiving node to the leaders of the shards', async () => {
  const collector = await startCollector();
  // With one replica per shard, the leaders are certain to be on different nodes.
  const flags = { 'cluster-shards': 3, 'cluster-replicas': 1, 'tracing-sample-one-in': 0 };
  const cluster = await TestCluster.start(3, { ...flags, 'tracing-url': collector.url });
  try {
    const { url } = cluster.nodes[1]!.running!;
    expect((await post(`${url}/collections`, { name: 'c' })).status).toBe(201);
    const query = 'FOR n IN 1..60 INSERT { _key: CONCAT("SECRET", n) } INTO c';
    expect((await post(`${url}/query/aql`, { query }, traceparent('1'))).status).toBe(200);
    for (let n = 0; n < 20; n++)
      await post(`${url}/entity/c/SECRET${n}`, {}, traceparent('2'), 'PUT');
    await post(`${url}/entity/c/unsampled`, {}, traceparent('3', '00'), 'PUT');
  } finally {
    await cluster.stop();
  }

  const { spans } = collector;
  expect(new Set(spans.map(({ traceId }) => traceId[0]))).toEqual(new Set(['1', '2']));
  const roots = spans.filter(({ parentSpanId }) =>
    spans.every(({ spanId }) => spanId !== parentSpanId),
  );
  expect(roots).toHaveLength(21);
  for (const root of roots) expect(root).toMatchObject({ node: '2', parentSpanId: callerSpan });
  const writes = spans.filter(
    ({ traceId, name }) => traceId[0] === '1' && /prepare$|decide$/.test(name),
  );
  expect(new Set(writes.map(({ attributes }) => valueOf(attributes, 'themisdb.shard'))).size).toBe(
    3,
  );
  expect(new Set(writes.map(({ node }) => node)).size).toBeGreaterThan(1);
  expect(spans.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['PUT /entity/{urn}', 'shard.commit']),
  );
  expect(JSON.stringify(spans)).not.toContain('SECRET');
});

test('a collector that hangs fails no request, and receives spans again when it recovers', async () => {
  const collector = await startCollector();
  collector.isHanging = true;
  const { lines, query } = await startLogged({
    'tracing-url': collector.url,
    'tracing-sample-one-in': 1,
    'query-slow-ms': 0,
  });
  // Only the first slow queries of each second are logged, so this check comes first.
  await query(traceparent('4'));
  expect(lines).toContainEqual(
    expect.objectContaining({ message: 'slow query', traceId: '4'.repeat(32) }),
  );
  const hasLogged = async (text: string): Promise<boolean> => {
    await query('not a traceparent');
    return lines.some(({ message }) => String(message).includes(text));
  };
  await expect.poll(() => hasLogged('does not accept spans'), patiently).toBe(true);
  collector.isHanging = false;
  await expect.poll(() => hasLogged('accepts spans again'), patiently).toBe(true);
});

test('the log level changes at run time, and request lines have both IDs without tracing', async () => {
  const { server, lines, query } = await startLogged({});
  const queryLines = (): unknown[] => lines.filter(({ route }) => route === 'POST /query/aql');
  const setLevel = (level: string): Promise<Response> =>
    post(`${server.url}/api/admin/log-level`, { level }, undefined, 'PUT');
  await query();
  expect((await setLevel('verbose')).status).toBe(400);
  expect(await (await setLevel('debug')).json()).toEqual({ nodes: [1], unreachable: [] });
  const requestId = (await query(traceparent('5'))).headers.get('x-request-id');
  server.reload(makeConfig());
  await query();
  expect(queryLines()).toMatchObject([{ requestId, traceId: '5'.repeat(32), status: 200 }]);
});
