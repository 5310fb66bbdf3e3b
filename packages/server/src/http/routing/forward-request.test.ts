import { expect, test, vi } from 'vitest';
import { noBytes } from '../forwarding/forward-codec.ts';
import { forwardRequest } from './forward-request.ts';

test('a forwarded request carries the principal but not the credentials', async () => {
  const headers = {
    authorization: 'Bearer secret',
    cookie: '__Host-themis=secret',
    'if-match': 'kept',
  };
  const ctx = {
    principal: { type: 'user', name: 'anna' },
    transport: { method: 'GET', url: '/', address: '', headers },
    services: { stopNow: new AbortController().signal },
    requestId: '1',
    wholeBody: async () => noBytes,
    deadline: { remainingMs: () => Infinity },
  };
  const duplex = vi.fn((_: string, _head: Uint8Array) => Promise.reject(new Error('sent')));
  await expect(forwardRequest({ duplex } as never, ctx as never)).rejects.toThrow('sent');
  const sent = Buffer.from(duplex.mock.calls[0]![1]).toString();
  expect(['anna', 'kept', 'secret'].filter((word) => sent.includes(word))).toEqual([
    'anna',
    'kept',
  ]);
});
