import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { startTestServer } from '../../testing/test-server.ts';

/** Sends a request when the server has begun to close the connection. */
async function expectRefusal(socket: Socket): Promise<void> {
  await once(socket, 'readable');
  socket.end('DELETE /collections/a HTTP/1.1\r\nhost: localhost\r\n\r\n');
  const [head, body] = (await text(socket)).split('\r\n\r\n');
  expect(head).toMatch(/^HTTP\/1.1 503 /);
  expect(JSON.parse(body!)).toMatchObject({
    retryable: true,
    error: { code: 'SHUTTING_DOWN', details: { started: false } },
  });
}

test('a request that crosses the close of an idle connection is refused as not started', async () => {
  const server = await startTestServer();
  const socket = connect({ host: '127.0.0.1', port: server.running.port, allowHalfOpen: true });
  socket.write('GET /livez HTTP/1.1\r\nhost: localhost\r\n\r\n');
  await once(socket, 'readable');
  expect(String(socket.read())).toMatch(/^HTTP\/1.1 200 [^]*}\n$/);
  const stopped = server.stop();
  await expectRefusal(socket);
  await stopped;
});

test('so is the first request of a connection that was silent, or had not been accepted yet', async () => {
  const server = await startTestServer();
  const address = { host: '127.0.0.1', port: server.running.port, allowHalfOpen: true };
  const sockets = Array.from({ length: 20 }, () => connect(address));
  await once(sockets[0]!, 'connect');
  const stopped = server.stop();
  await Promise.all(sockets.map(expectRefusal));
  await stopped;
});
