import { uuidNamespaceOf, uuidOfPlainKey, type WriteResponse } from '@themisdb/protocol';
import { expect, test } from 'vitest';
import { responseCodec } from './response-codec.ts';

const codec = responseCodec(undefined)!;
const otherUuid = '6ba7b810-9dad-11d1-80b4-00c04fd430c8';

function responseOf(
  _key: string,
  uuid: string = uuidOfPlainKey(uuidNamespaceOf('shop'), _key),
): WriteResponse {
  return {
    _key,
    _id: `orders/${_key}`,
    _rev: '00000000000000ff',
    _urn: `urn:themis:document:shop:orders:${uuid}`,
  };
}

test.each([
  responseOf('k1'),
  responseOf('a:b/c::ü'),
  responseOf('tenant:7', otherUuid),
  { ...responseOf(otherUuid), _old_rev: '000000000000000a' },
])('the response for $_key is rebuilt exactly', (response) => {
  const text = codec.encode({ ...response, _rev: 'provisional' }, 'shop');
  expect(JSON.stringify(codec.decode(text, 'shop', 255n))).toBe(JSON.stringify(response));
});

test('a uuid that follows from the key is not stored', () => {
  expect(codec.encode(responseOf('k1'), 'shop')).toBe('document:::orders/k1');
});
