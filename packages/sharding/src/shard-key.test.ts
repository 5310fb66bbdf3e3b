import { expect, test } from 'vitest';
import { uuidNamespaceOf } from '@themisdb/protocol';
import {
  prefixOfValue,
  ringRangeOfPrefix,
  ringRangesOfPrefixes,
  tokenOf,
  tokenOfShardKey,
  uuidOfKey,
} from './shard-key.ts';
import { equalArcs, tokensPerBlock } from './shard-map.ts';
import { loadTokenHash } from './token.ts';

const hash = await loadTokenHash();
const placed = (namespace: string) => ({
  uuidNamespace: uuidNamespaceOf(namespace),
  shardKey: 'tenant',
});

test('values that are equal in a query have the same prefix', () => {
  expect([7, 7n, -0, 1e18, 10n ** 18n].map(prefixOfValue)).toEqual([
    '7',
    '7',
    '0',
    '1000000000000000000',
    '1000000000000000000',
  ]);
  expect(['a:b', 'a%3Ab', 'ü'.repeat(64)].map(prefixOfValue)).toEqual([
    'a%3Ab',
    'a%253Ab',
    'ü'.repeat(64),
  ]);
});

test('other values have no prefix', () => {
  for (const value of [undefined, null, true, 1.5, 1e300, '', [], ':'.repeat(43), 'ü'.repeat(65)])
    expect(prefixOfValue(value)).toBeUndefined();
});

test('all keys with one prefix lie in its ring range, in every collection', () => {
  const looksLikeUuid = '550e8400-e29b-41d4-a716-446655440000';
  for (const prefix of ['abc', looksLikeUuid])
    for (const collection of [placed('shop'), placed('default')])
      for (const key of [prefix, `${prefix}:`, `${prefix}:1`, `${prefix}:a:b`]) {
        const uuid = uuidOfKey(collection, key);
        expect(uuid[14]).toBe('8');
        expect(tokenOf(collection, uuid) >> 32n).toBe(hash(prefix) >> 32n);
      }
  expect(ringRangeOfPrefix('abc')).toEqual({
    start: 0x44bc2cf5_00000000n,
    end: 0x44bc2cf5_80000000n,
  });
  expect(tokenOfShardKey('a:b')).toBe(ringRangeOfPrefix('a%3Ab').start);
  expect(ringRangesOfPrefixes(['a', 'abc', 'a'])).toEqual(['abc', 'a'].map(ringRangeOfPrefix));
});

test('a version 8 uuid in a collection without a shard key is hashed like any other', () => {
  const uuid = uuidOfKey(placed('shop'), 'abc:1');
  expect(tokenOf({}, uuid)).toBe(hash(uuid));
});

test('the range of a tenant has all of its entities, and no entity of a collection without a shard key', () => {
  const { start, end } = ringRangeOfPrefix('acme');
  for (let n = 0; n < 100; n++) {
    const uuid = uuidOfKey(placed('shop'), `acme:${n}`);
    for (const placement of [placed('shop'), { colocatedIn: 'acme' }])
      expect(tokenOf(placement, uuid)).toSatisfy((token: bigint) => token >= start && token < end);
    expect(tokenOf({}, uuid) % tokensPerBlock).toBeGreaterThanOrEqual(end - start);
  }
});

test('consecutive keys fill twelve shards with a standard deviation under 5 %', () => {
  const collection = { ...placed('default'), shardKey: undefined };
  const map = equalArcs(12);
  const counts = map.shards.map(() => 0);
  for (let n = 0; n < 24_000; n++)
    counts[map.shardOf(tokenOf(collection, uuidOfKey(collection, String(n)))) - 1]!++;
  expect(Math.hypot(...counts.map((count) => count / 2000 - 1)) / Math.sqrt(12)).toBeLessThan(0.05);
});
