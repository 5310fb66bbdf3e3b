import { connect } from 'node:net';
import { describe, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { makeConfig } from './config/config.ts';
import { startServer } from './server.ts';
import { startTestServer, type TestServer } from './testing/test-server.ts';

describe('start', () => {
  test('refuses any host but loopback, however the configuration was made', async () => {
    const config = { ...makeConfig({ engine: 'memory', port: 0 }), host: '0.0.0.0' };
    await expect(startServer(config)).rejects.toMatchObject({ code: 'UNSAFE_BIND' });
  });

  test('reports a port that is in use, and closes the data again', async () => {
    const server = await startTestServer();
    const { port } = server.running;
    await expect(startServer(makeConfig({ engine: 'memory', port }))).rejects.toMatchObject({
      code: 'CONFIG_INVALID',
      message: expect.stringContaining('the port is in use'),
    });
    await server.stop();
  });
});

describe('stop', () => {
  test('ends long polls at once, and rolls open transactions back', async () => {
    const server = await startTestServer();
    const poll = server.send('GET', '/changefeed?after=now&wait_ms=60000');
    await untilBusy(server);
    await server.send('POST', '/transaction/begin');
    const stopped = server.running.stop();
    const { status, json } = await poll;
    expect([status, json.changes]).toEqual([200, []]);
    await stopped;
    await expect(server.send('GET', '/livez')).rejects.toThrow(/ECONNREFUSED/);
    expect(() => server.running.database.collections()).toThrow(/closed/);
  });

  test('lets in-flight requests finish, then closes their connections', async () => {
    const server = await startTestServer();
    const query = server.aql('RETURN LENGTH(FOR i IN 1..2000000 FILTER i % 2 == 0 RETURN i)');
    const socket = connect(server.running.port, '127.0.0.1');
    const chunks: string[] = [];
    socket.setEncoding('utf8').on('data', (text: string) => chunks.push(text));
    const closed = new Promise((resolve) => socket.on('close', resolve));
    // A request with an incomplete body keeps its connection busy.
    socket.write(
      'POST /query/aql HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: 20\r\n\r\n',
    );
    await untilQueryRuns(server);
    const stopped = server.running.stop();
    socket.write('{"query":"RETURN 1"}GET /readyz HTTP/1.1\r\nhost: localhost\r\n\r\n');
    expect((await query).json.results).toEqual([1_000_000]);
    await stopped;
    await closed;
    expect(chunks.join('')).toMatch(/"results":\[1\]/);
    expect(chunks.join('')).toMatch(/connection: close/i);
  });

  test('aborts requests that exceed the grace period', async () => {
    const server = await startTestServer();
    const endless = server
      .aql('FOR i IN 1..100000000 FILTER i < 0 RETURN i')
      .catch(() => 'cut off');
    await untilQueryRuns(server);
    await server.running.stop({ graceMs: 50 });
    expect(await endless).toBe('cut off');
  });

  test('is idempotent', async () => {
    const server = await startTestServer();
    await Promise.all([server.running.stop(), server.running.stop()]);
  });
});

/** Polls often, so that it does not miss a short query. */
async function untilQueryRuns(server: TestServer): Promise<void> {
  await until(
    () => server.send('GET', '/queries'),
    ({ json }) => json.queries.length > 0,
    { pauseMs: 0 },
  );
}

/** Waits until the server is handling a request other than the polling one. */
async function untilBusy(server: TestServer): Promise<void> {
  const pattern = /^themis_http_requests_in_flight 2$/m;
  await until(
    () => server.send('GET', '/metrics'),
    ({ text }) => pattern.test(text),
  );
}
