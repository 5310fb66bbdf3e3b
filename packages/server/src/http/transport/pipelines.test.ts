import { connect } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { startTestServer, type TestServer } from '../../testing/test-server.ts';

let server: TestServer;
beforeAll(async () => {
  server = await startTestServer();
  await server.send('POST', '/collections', { json: { name: 'k' } });
});
afterAll(() => server.stop());

/** Sends all of `text` in one write. Resolves with the data received until the server closes the connection. */
function sendAtOnce(text: string): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(server.running.port, '127.0.0.1');
    let received = '';
    socket.on('data', (chunk) => (received += chunk.toString()));
    socket.on('close', () => resolve(received)).on('error', () => undefined);
    socket.write(text);
  });
}

const put = (n: number): string => {
  const body = JSON.stringify({ n });
  return `PUT /entity/k/p HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
};
const get = (more = ''): string => `GET /entity/k/p HTTP/1.1\r\nhost: localhost\r\n${more}\r\n`;

test('a read that is pipelined after a write sees the write', async () => {
  const received = await sendAtOnce(put(1) + get() + put(2) + get() + get('connection: close\r\n'));
  const read = [...received.matchAll(/"n":(\d)/g)].map(([, n]) => Number(n));
  expect(read).toEqual([1, 2, 2]);
});

test('headers after the 2,000th are not dropped', async () => {
  await server.send('PUT', '/entity/k/h', { json: { n: 1 } });
  const many = Array.from({ length: 2100 }, (_, i) => `x${i}:1\r\n`).join('');
  const tail =
    'if-match: "0000000000000000"\r\ncontent-type: application/json\r\ncontent-length: 2\r\n';
  const received = await sendAtOnce(
    `PUT /entity/k/h HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n${many}${tail}\r\n{}`,
  );
  expect(received).toMatch(/^HTTP\/1\.1 (412|431) /);
});

test('a body that breaks the rules of HTTP is refused, and the connection closed', async () => {
  const head = 'PUT /entity/k/p HTTP/1.1\r\nhost: localhost\r\ntransfer-encoding: chunked\r\n';
  const type = 'content-type: application/json\r\n\r\n';
  expect(await sendAtOnce(`${head}${type}not a length\r\n${'x'.repeat(100_000)}`)).toBe(
    'HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n',
  );
});

test('an invalid timeout header is rejected even by routes without a deadline', async () => {
  for (const text of ['abc', '-1', '1e99', '1.5', '0', '']) {
    const headers = { 'x-request-timeout': text };
    const response = await server.send('GET', '/collections', { headers });
    expect([response.status, response.json.error.details.header], text).toEqual([
      400,
      'X-Request-Timeout',
    ]);
  }
});

test(
  'a connection that pipelines without end is closed, and others can still pipeline',
  longTest,
  async () => {
    const waiting = 'GET /changefeed?after=now&wait_ms=60000 HTTP/1.1\r\nhost: localhost\r\n\r\n';
    expect(await sendAtOnce(waiting + put(1).repeat(6000))).toBe('');
    const received = await sendAtOnce(put(3) + get().repeat(100) + get('connection: close\r\n'));
    expect(received.match(/"n":3/g)).toHaveLength(101);
  },
);

test('many reads that wait for one write cause no warning about a leak', async (context) => {
  const warnings: string[] = [];
  const record = ({ name }: Error): void => void warnings.push(name);
  process.on('warning', record);
  context.onTestFinished(() => void process.off('warning', record));
  await sendAtOnce(put(4) + get().repeat(20) + get('connection: close\r\n'));
  expect(warnings).not.toContain('MaxListenersExceededWarning');
});
