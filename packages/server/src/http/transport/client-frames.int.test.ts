import { once } from 'node:events';
import { get } from 'node:http';
import { connect, type Socket } from 'node:net';
import { silentLog } from '@themisdb/base';
import { openChannel, SocketConnection, type CallContext } from '@themisdb/channel';
import { encodeRequest } from '@themisdb/protocol';
import { until } from '@themisdb/testing/until';
import { expect, onTestFinished, test } from 'vitest';
import { nodeClock } from '../../env/node-clock.ts';
import { nodeTimers } from '../../env/node-timers.ts';
import { startTestServer } from '../../testing/test-server.ts';
import { FrameTransport, type BufferedBytes } from './frame-transport.ts';

test('a rejected upgrade closes the connection, whatever the client does', async () => {
  const server = await startTestServer();
  onTestFinished(() => server.stop());
  const socket = connect({ host: '127.0.0.1', port: server.running.port, allowHalfOpen: true });
  socket.write(
    'GET /frames HTTP/1.1\r\nhost: evil.example\r\nconnection: upgrade\r\nupgrade: themis-frames\r\n\r\n',
  );
  expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 4\d\d Refused/);
  socket.on('error', () => undefined);
  // Writes fail only after the server has closed its end of the socket.
  await until(() => {
    socket.write('x');
    return socket.destroyed;
  });
});

test('accepts the hello of the released clients, which has version 1', async () => {
  const server = await startTestServer();
  onTestFinished(() => server.stop());
  const headers = { connection: 'Upgrade', upgrade: 'themis-frames' };
  const upgrade = get({ host: '127.0.0.1', port: server.running.port, path: '/frames', headers });
  const [, socket, head] = (await once(upgrade, 'upgrade')) as [unknown, Socket, Buffer];
  socket.unshift(head);
  const channel = await openChannel(new SocketConnection(socket), {
    env: { clock: nodeClock, timers: nodeTimers, log: silentLog },
    version: 1,
    identity: { nodeId: 0, clusterId: 'themis-frames', role: 'client' },
  });
  expect(channel.isOpen).toBe(true);
  await channel.close();
});

const mebibyte = new Uint8Array(1 << 20);

function streamed(mebibytes: number, gathered: BufferedBytes): FrameTransport {
  const frame = encodeRequest({ method: 'GET', path: '/', headers: {}, body: new Uint8Array(0) })!;
  const context = { remainingMs: () => undefined } as CallContext;
  const transport = new FrameTransport(
    frame,
    context,
    { principal: undefined, address: '', headers: {} },
    gathered,
  );
  transport.response.catch(() => undefined);
  for (let n = 0; n < mebibytes && !transport.isDisconnected; n++) transport.write(mebibyte);
  return transport;
}

test('a streamed response fails as soon as it exceeds the message size', async () => {
  const gathered = { bytes: 0 };
  const { response } = streamed(1000, gathered);
  expect(gathered.bytes).toBe(65 << 20);
  await expect(response).rejects.toThrow(/use HTTP/);
});

test('streamed responses share one buffer budget and release it', () => {
  const gathered = { bytes: 0 };
  const transports = Array.from({ length: 5 }, () => streamed(60, gathered));
  expect(transports.map(({ isDisconnected: isGone }) => isGone)).toEqual([
    false,
    false,
    false,
    false,
    true,
  ]);
  for (const transport of transports) transport.release();
  expect(streamed(60, gathered).isDisconnected).toBe(false);
});
