import { createServer } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { HttpTransport } from './request-transport.ts';

// Two requests on one connection: the second response is queued behind the first, which is never sent.
let client: Socket;
let second: HttpTransport;
let stop: () => void;

beforeEach(async () => {
  const server = createServer();
  const transports: HttpTransport[] = [];
  const bothCame = new Promise<void>((resolve) => {
    server.on('request', (request, response) => {
      if (transports.push(new HttpTransport(request, response)) === 2) resolve();
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  client.on('error', () => undefined);
  const request = 'GET / HTTP/1.1\r\nhost: localhost\r\n\r\n';
  client.write(request + request);
  await bothCame;
  second = transports[1]!;
  stop = () => {
    client.destroy();
    server.close();
  };
});
afterEach(() => stop());

const piece = 'x'.repeat(1024 * 1024);

test('a pipelined response is notified when its connection closes', async () => {
  const closed = new Promise<void>((resolve) => second.onClose(resolve));
  let taken = 0;
  second.onClose(() => taken++);
  const unwanted = (): void => void (taken += 100);
  second.onClose(unwanted);
  second.offClose(unwanted);
  second.begin(200, []);
  const written = second.write(piece, { stallMs: 1, after: () => ({ cancel: () => undefined }) });
  expect(written).toBeDefined();
  client.destroy();
  await Promise.all([closed, written]);
  expect([second.isDisconnected, taken]).toEqual([true, 1]);
});

test('a pending write resolves when its response is dropped', async () => {
  second.begin(200, []);
  let stall = (): void => undefined;
  const after = (_: number, run: () => void): { cancel(): void } => {
    stall = run;
    return { cancel: () => undefined };
  };
  const written = second.write(piece, { stallMs: 1, after });
  stall();
  await written;
  expect(second.isDisconnected).toBe(true);
});
