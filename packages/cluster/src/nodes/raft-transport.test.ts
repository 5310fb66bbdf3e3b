import { expect, test } from 'vitest';
import { utf8Encode } from '@themisdb/base';
import { decodeRequest, encodeRequest } from './raft-transport.ts';

test('a request for a snapshot travels whole, or is refused', () => {
  const key = utf8Encode('k');
  for (const part of [{ id: '1-2-3' }, { id: 's', after: key }, { after: new Uint8Array(0) }]) {
    const request = { shard: 2 ** 31 - 1, ...part };
    expect(decodeRequest(encodeRequest(request))).toEqual(request);
  }
  expect(() => decodeRequest(new Uint8Array([0, 0, 0, 1, 5, 1]))).toThrow(/truncated/);
});
