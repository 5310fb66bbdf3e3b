import { on, once } from 'node:events';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { decodeResponse, encodeRequest, socketPath } from '@themisdb/protocol';
import { startTestServer, type TestServer } from '../../testing/test-server.ts';

let server: TestServer;
beforeAll(async () => void (server = await startTestServer()));
afterAll(() => server.stop());

async function exchange(
  message: Uint8Array,
  origin: string,
): Promise<[code: number, status?: number, body?: string]> {
  const socket = new WebSocket(server.url + socketPath, { origin });
  const received: Buffer[] = [];
  socket
    .on('open', () => socket.send(message))
    .on('message', (data: Buffer) => received.push(data));
  const [code] = (await once(socket, 'close')) as [number];
  const [head, ...body] = received;
  return head === undefined ? [code] : [code, decodeResponse(head).status, body.join('')];
}

test('a request has the origin of its handshake, whatever it claims', async () => {
  const request = encodeRequest({
    method: 'POST',
    path: '/query/aql',
    headers: { 'content-type': 'application/json', origin: server.url },
    body: Buffer.from('{"query": "RETURN 6 * 7"}'),
  })!;
  expect(await exchange(request, server.url)).toEqual([1000, 200, expect.stringContaining('[42]')]);
  expect(await exchange(request, 'https://evil.example')).toEqual([
    1000,
    403,
    expect.stringContaining('HOST_NOT_ALLOWED'),
  ]);
});

test.each([0, 3, 100_000])('%i bytes of nonsense only end the connection', async (length) => {
  expect(await exchange(Buffer.alloc(length, 0xff), server.url)).toHaveLength(1);
});

test('the latest of many pings gets its pong', async () => {
  const socket = new WebSocket(server.url + socketPath);
  await once(socket, 'open');
  for (let n = 1; n <= 100; n++) socket.ping(String(n));
  for await (const [data] of on(socket, 'pong')) if (String(data) === '100') break;
  expect(socket.readyState).toBe(socket.OPEN);
  socket.close();
});
