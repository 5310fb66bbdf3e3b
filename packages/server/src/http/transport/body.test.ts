import { createServer, type IncomingMessage } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { bodyAwaits, readBody, streamBody } from './body.ts';

/** Returns a fully received request whose client disconnected before the body was read. */
async function leftRequest(): Promise<IncomingMessage> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const arrived = new Promise<IncomingMessage>((resolve) => server.once('request', resolve));
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.write('POST / HTTP/1.1\r\nhost: localhost\r\ncontent-length: 2\r\n\r\n{}');
  const request = await arrived;
  const closed = new Promise((resolve) => request.once('close', resolve));
  socket.destroy();
  await closed;
  server.close();
  return request;
}

const cutOff = {
  code: 'BAD_REQUEST',
  message: 'the connection was closed before the end of the body',
};

test('reading a body after the client disconnected fails immediately', async () => {
  const options = { bytesMax: 100, receiveMs: 1000, now: () => 0, begin: () => undefined };
  await expect(readBody(await leftRequest(), options)).rejects.toMatchObject(cutOff);
  await expect(streamBody(await leftRequest()).next()).rejects.toMatchObject(cutOff);
});

test('a body that arrives too slowly gets an error before its connection is closed', async () => {
  const socket = new PassThrough();
  const request = Object.assign(new PassThrough(), { socket, headers: {}, complete: false });
  let nowMs = 0;
  const options = { bytesMax: 100, receiveMs: 1000, now: () => nowMs, begin: () => undefined };
  const body = readBody(request as unknown as IncomingMessage, options);
  nowMs = 1001;
  request.emit('data', Buffer.from('a'));
  await expect(body).rejects.toMatchObject({ code: 'REQUEST_TIMEOUT' });
  request.emit('data', Buffer.from('b'));
  expect(socket.destroyed).toBe(false);
  nowMs = 2001;
  request.emit('data', Buffer.from('c'));
  expect(socket.destroyed).toBe(true);
});

test('a client that a slow import holds back does not count as stalled', async () => {
  const request = Object.assign(new PassThrough(), { socket: {}, complete: false });
  const chunks = streamBody(request as unknown as IncomingMessage);
  request.push('a');
  await chunks.next();
  request.push('b');
  expect(bodyAwaits(request.socket)).toBe('server');
  await chunks.next();
  expect(bodyAwaits(request.socket)).toBe('client');
});

test('a connection serves the next request after a stream that was read only in part', async () => {
  const server = createServer((request, response) => {
    const chunks = streamBody(request);
    void chunks
      .next()
      .then(() => chunks.return!())
      .then(() => response.end(request.url));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const body = 'x'.repeat(2 ** 20);
  for (const path of ['/first', '/second'])
    socket.write(
      `POST ${path} HTTP/1.1\r\nhost: a\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
    );
  let received = '';
  for await (const chunk of socket) if ((received += String(chunk)).includes('/second')) break;
  server.close();
  expect(received).toMatch(/\/first.*\/second$/s);
});
