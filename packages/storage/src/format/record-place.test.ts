import { Prng } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { uuidNamespaceOf } from '@themisdb/protocol';
import { loadTokenHash, tokenOf, uuidOfKey } from '@themisdb/sharding';
import { expect, test } from 'vitest';
import { KeySpace, keyText } from './keys.ts';
import { RecordPlaces } from './record-place.ts';

await loadTokenHash();
const keys = new KeySpace(1);
const plain = { id: 7, uuidNamespace: uuidNamespaceOf('a') } as CollectionInfo;

test.each([0, 2048, 2 ** 20])(
  'a cache of %i bytes gives the places that the hashes give',
  (bytes) => {
    const tables = [
      plain,
      { ...plain, id: 7 + 256 },
      { ...plain, shardKey: 'tenant' },
      { ...plain, colocatedIn: 'a' },
      { ...plain, uuidNamespace: uuidNamespaceOf('b') },
    ];
    const uuid = uuidOfKey(plain, '1');
    const names = [
      '1',
      '10',
      '1\0',
      'ı',
      'é',
      't:1',
      uuid,
      uuid.toUpperCase(),
      uuid.slice(0, -1),
      `${uuid}0`,
    ];
    const places = new RecordPlaces(keys, bytes);
    const prng = new Prng(bytes);
    for (let i = 0; i < 500; i++) {
      const table = prng.pick(tables);
      const name = prng.pick(names);
      const expected = uuidOfKey(table, name);
      const text = keyText(keys.record(table.id, tokenOf(table, expected), expected));
      const place = prng.chance(0.7) ? places.ofKey(table, name) : places.ofUuid(table, expected);
      expect([place.uuid, place.text]).toEqual([expected, text]);
    }
  },
);

test('a key is hashed only once while the cache has room', () => {
  const places = new RecordPlaces(keys, 16 * 2 ** 20);
  const names = Array.from({ length: 5000 }, (_, i) => String(i));
  for (const name of names) places.ofKey(plain, name);
  const { hashes } = places;
  for (const name of names) places.ofUuid(plain, places.ofKey(plain, name).uuid);
  expect(places.hashes).toBe(hashes);
});
