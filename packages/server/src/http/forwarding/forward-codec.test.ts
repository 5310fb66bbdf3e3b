import { describe, expect, test } from 'vitest';
import { unrestricted } from '@themisdb/database';
import { utf8Decode, utf8Encode } from '@themisdb/base';
import { decodeHead, encodeHead, splitBody, type RequestHead } from './forward-codec.ts';
import { Handover } from './handover.ts';

const piece = (text: string): Uint8Array => utf8Encode(text);

describe('a handover', () => {
  test('makes the writer wait for the reader, and ends', async () => {
    const handover = new Handover(() => {});
    const events: string[] = [];
    const giving = (async () => {
      for (const text of ['a', 'b']) {
        await handover.give(piece(text));
        events.push(`${text} taken`);
      }
      handover.end();
    })();
    await Promise.resolve();
    expect(events).toEqual([]);
    for await (const bytes of handover) events.push(`read ${utf8Decode(bytes)}`);
    await giving;
    expect(events.filter((event) => event.startsWith('read'))).toEqual(['read a', 'read b']);
    expect(events.indexOf('b taken')).toBeGreaterThan(events.indexOf('read a'));
  });

  test('notifies the writer when the reader leaves, and the reader of an error', async () => {
    let left = 0;
    const handover = new Handover(() => left++);
    const given = handover.give(piece('a'));
    for await (const _ of handover) break;
    await given;
    await handover.give(piece('b'));
    expect([left, handover.isReaderClosed]).toEqual([1, true]);

    const broken = new Handover(() => {});
    const reading = broken.next();
    broken.end(new Error('broken off'));
    await expect(reading).rejects.toThrow('broken off');
  });
});

describe('forwarded messages', () => {
  test('a head with its body, small or large', async () => {
    const head: RequestHead = {
      method: 'PUT',
      url: '/ü?a=b',
      headers: { accept: 'x' },
      principal: unrestricted,
      address: '127.0.0.1',
    };
    for (const length of [0, 10, 64 * 1024, 64 * 1024 + 1, 1_000_000]) {
      const body = new Uint8Array(length).fill(7);
      const { inline, chunks } = splitBody(body);
      const decoded = decodeHead<RequestHead>(encodeHead(head, inline));
      expect(decoded.head).toEqual(head);
      const parts = [decoded.body];
      for await (const chunk of chunks) parts.push(chunk);
      expect(Buffer.concat(parts).equals(body)).toBe(true);
    }
    expect(() => decodeHead(new Uint8Array([9, 0, 0, 0, 1]))).toThrow(/truncated/);
    expect(() => decodeHead(new Uint8Array(2))).toThrow(/truncated/);
  });
});
