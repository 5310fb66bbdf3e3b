import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { startTestServer } from '../../testing/test-server.ts';

test('a request that crosses the close of an idle connection is refused as not started', async () => {
  const server = await startTestServer();
  const socket = connect({ host: '127.0.0.1', port: server.running.port, allowHalfOpen: true });
  socket.write('GET /livez HTTP/1.1\r\nhost: localhost\r\n\r\n');
  await once(socket, 'readable');
  expect(String(socket.read())).toMatch(/^HTTP\/1.1 200 [^]*}\n$/);
  const stopped = server.stop();
  await once(socket, 'readable');
  socket.end('DELETE /collections/a HTTP/1.1\r\nhost: localhost\r\n\r\n');
  const [head, body] = (await text(socket)).split('\r\n\r\n');
  expect(head).toMatch(/^HTTP\/1.1 503 /);
  expect(JSON.parse(body!)).toMatchObject({
    retryable: true,
    error: { code: 'SHUTTING_DOWN', details: { started: false } },
  });
  await stopped;
});
