import { once } from 'node:events';
import { connect } from 'node:net';
import type { CallContext } from '@themisdb/channel';
import { encodeRequest } from '@themisdb/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { sleep } from '../../testing/test-cluster.ts';
import { startTestServer } from '../../testing/test-server.ts';
import { FrameCarrier, type Gathered } from './frame-carrier.ts';

test('a refused opening does not keep its connection, whatever the client does', async () => {
  const server = await startTestServer();
  onTestFinished(() => server.stop());
  const socket = connect({ host: '127.0.0.1', port: server.running.port, allowHalfOpen: true });
  socket.write(
    'GET /frames HTTP/1.1\r\nhost: evil.example\r\nconnection: upgrade\r\nupgrade: themis-frames\r\n\r\n',
  );
  expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 4\d\d Refused/);
  socket.on('error', () => undefined);
  // Writing fails only when the server has let go of its end.
  for (; !socket.destroyed; await sleep(50)) socket.write('x');
});

const mebibyte = new Uint8Array(1 << 20);

function streamed(mebibytes: number, gathered: Gathered): FrameCarrier {
  const frame = encodeRequest({ method: 'GET', path: '/', headers: {}, body: new Uint8Array(0) })!;
  const context = { remainingMs: () => undefined } as CallContext;
  const carrier = new FrameCarrier(
    frame,
    context,
    { principal: undefined, address: '', headers: {} },
    gathered,
  );
  carrier.answer.catch(() => undefined);
  for (let n = 0; n < mebibytes && !carrier.isGone; n++) carrier.write(mebibyte);
  return carrier;
}

test('a streamed answer is given up as soon as it cannot fit into a message', async () => {
  const gathered = { bytes: 0 };
  const { answer } = streamed(1000, gathered);
  expect(gathered.bytes).toBe(65 << 20);
  await expect(answer).rejects.toThrow(/ask over HTTP/);
});

test('streamed answers share their room, and give it back', () => {
  const gathered = { bytes: 0 };
  const carriers = Array.from({ length: 5 }, () => streamed(60, gathered));
  expect(carriers.map(({ isGone }) => isGone)).toEqual([false, false, false, false, true]);
  for (const carrier of carriers) carrier.release();
  expect(streamed(60, gathered).isGone).toBe(false);
});
