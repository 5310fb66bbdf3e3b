import { expect, test, vi } from 'vitest';
import { noBytes } from './forward-codec.ts';
import { forward } from './forward.ts';

test('another node learns who is asking, but not their credentials', async () => {
  const headers = {
    authorization: 'Bearer secret',
    cookie: '__Host-themis=secret',
    'if-match': 'kept',
  };
  const exchange = {
    principal: { type: 'user', name: 'anna' },
    carrier: { method: 'GET', url: '/', address: '', headers },
    services: { stopNow: new AbortController().signal },
    requestId: '1',
    wholeBody: async () => noBytes,
    remainingMs: () => Infinity,
  };
  const duplex = vi.fn((_: string, _head: Uint8Array) => Promise.reject(new Error('sent')));
  await expect(forward({ duplex } as never, exchange as never)).rejects.toThrow('sent');
  const sent = Buffer.from(duplex.mock.calls[0]![1]).toString();
  expect(['anna', 'kept', 'secret'].filter((word) => sent.includes(word))).toEqual([
    'anna',
    'kept',
  ]);
});
