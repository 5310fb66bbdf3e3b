import { unrestricted } from '@themisdb/database';
import { expect, test } from 'vitest';
import type { CallContext } from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';
import { encodeHead, noBytes } from './forward-codec.ts';
import { ForwardedTransport } from './forwarded-transport.ts';

const head = encodeHead(
  { method: 'POST', url: '/x', headers: {}, principal: unrestricted, address: '' },
  noBytes,
);

/** A request body whose chunks never arrive. */
const silence: AsyncIterable<Uint8Array> = {
  [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => {}) }),
};

function transportOf(chunks: AsyncIterable<Uint8Array>): ForwardedTransport {
  const peer = { nodeId: 2, clusterId: 'c', role: 'node' };
  const context = { peer, signal: new AbortController().signal } as unknown as CallContext;
  const transport = new ForwardedTransport(head, chunks, context);
  transport.response.catch(() => undefined);
  return transport;
}

test('a receiver that does not read the response is disconnected after the timeout', async () => {
  const transport = transportOf(silence);
  let closed = 0;
  transport.onClose(() => closed++);
  transport.begin(200, []);
  let stall = (): void => undefined;
  const after = (_: number, run: () => void): { cancel(): void } => {
    stall = run;
    return { cancel: () => undefined };
  };
  const written = transport.write('a', { stallMs: 1, after });
  expect(transport.isDisconnected).toBe(false);
  stall();
  await written;
  expect([transport.isDisconnected, closed]).toEqual([true, 1]);
  const { chunks } = await transport.response;
  await expect(chunks[Symbol.asyncIterator]().next()).rejects.toMatchObject({
    code: 'CONNECTION_FAILED',
  });
});

test('a shutdown does not wait for a request body or a slow reader', async () => {
  const stopped = themisError('SHUTTING_DOWN', { message: 'm' });
  const reading = transportOf(silence);
  const body = reading.receive({ bytesMax: 10 });
  reading.interrupt(stopped);
  await expect(body).rejects.toBe(stopped);
  await expect(reading.stream().next()).rejects.toBe(stopped);
  // Pending reads and writes are notified.
  expect(reading.isDisconnected).toBe(false);

  const telling = transportOf(silence);
  telling.begin(200, []);
  const writeTimeout = { stallMs: 1, after: () => ({ cancel: () => undefined }) };
  const written = telling.write('a', writeTimeout);
  telling.interrupt(stopped);
  await written;
  expect(telling.isDisconnected).toBe(true);
});
