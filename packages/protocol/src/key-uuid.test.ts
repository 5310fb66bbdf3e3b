import { expect, test } from 'vitest';
import { utf8Decode, utf8Encode } from '@themisdb/base';
import { uuidOfPlainKey, writeUuidOfKey } from './key-uuid.ts';
import { uuidFromBytes, writeUuidText } from './uuid.ts';

test('a key that is a UUID is its own uuid; any other is computed', () => {
  const namespace = new Uint8Array(16);
  expect(uuidOfPlainKey(namespace, '550E8400-e29b-41d4-a716-446655440000')).toBe(
    '550e8400-e29b-41d4-a716-446655440000',
  );
  expect(uuidOfPlainKey(namespace, 'users:123')[14]).toBe('5');
});

test('from bytes a key has the same uuid', () => {
  const namespace = Uint8Array.from({ length: 16 }, (_, i) => i * 7);
  const target = new Uint8Array(20);
  const text = new Uint8Array(40);
  const uuid = '550e8400-e29b-41d4-a716-446655440000';
  const keys = [uuid, uuid.toUpperCase(), uuid.replace('-', '_'), uuid.replace('5', 'g'), 'ü/ß'];
  for (let length = 1; length <= 254; length++) keys.push('k'.repeat(length));
  for (const key of keys) {
    const source = utf8Encode(`<${key}>`);
    writeUuidOfKey(namespace, source, 1, source.length - 1, target, 3);
    const expected = uuidOfPlainKey(namespace, key);
    expect(uuidFromBytes(target, 3), key).toBe(expected);
    writeUuidText(target, 3, text, 2);
    expect(utf8Decode(text.subarray(2, 38))).toBe(expected);
  }
});
