import { expect, test } from 'vitest';
import { decodeResponse, decodeRequest, encodeResponse, encodeRequest } from './request-frame.ts';

const body = new Uint8Array([1, 2, 3]);

test('requests and responses survive a round trip', () => {
  const request = {
    method: 'PUT',
    path: '/entity/things%2Fa?x=1',
    headers: { 'if-match': '"01"', 'x-own': 'caf\u00e9' },
    body,
  };
  expect(decodeRequest(encodeRequest(request)!)).toEqual(request);
  const response = encodeResponse(404, ['x-request-id', 'r-1', 'x-other', ''], body);
  expect(decodeResponse(response)).toEqual({
    status: 404,
    headers: { 'x-request-id': 'r-1', 'x-other': '' },
    body,
  });
});

test('the layout of the first bytes is fixed', () => {
  const headers = { 'x-themis-namespace': 'a' };
  const bytes = encodeRequest({ method: 'GET', path: '/x', headers, body })!;
  expect(Buffer.from(bytes).toString('hex')).toBe('0000022f78010b000161010203');
});

test.each([
  ['a method it does not know', { method: 'TRACE' }],
  ['a character beyond Latin-1 in a header', { headers: { 'x-own': '\u20ac' } }],
  ['a path of 70,000 characters', { path: `/${'x'.repeat(70_000)}` }],
])('%s has no form', (_, change) => {
  const request = { method: 'GET', path: '/', headers: {}, body, ...change };
  expect(encodeRequest(request)).toBeUndefined();
});

test('every cut and every changed byte gives a request or PROTOCOL_ERROR', () => {
  const headers = { 'x-own': 'b', 'if-match': '"1"' };
  const whole = encodeRequest({ method: 'GET', path: '/x', headers, body: new Uint8Array(0) })!;
  for (let end = 0; end < whole.length; end++) {
    expect(() => decodeRequest(whole.subarray(0, end))).toThrow(/malformed/);
  }
  for (let at = 0; at < whole.length; at++) {
    for (const value of [0, 10, 13, 0x7f, 0xff]) {
      const changed = whole.slice();
      changed[at] = value;
      try {
        const { path } = decodeRequest(changed);
        expect(path).toMatch(/^\/[\x21-\x7e]*$/);
      } catch (error) {
        expect(error).toMatchObject({ code: 'PROTOCOL_ERROR' });
      }
    }
  }
});
