import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { MetadataStore } from '../contract.ts';

/**
 * Declares the contract tests of `MetadataStore`. `open` is called once, and its store, which need not
 * be empty, is closed at the end. The tests are skipped if `open` returns no store because its server is
 * not installed.
 */
export function runMetadataContract(
  name: string,
  open: () => MetadataStore | Promise<MetadataStore | undefined>,
): void {
  describe(`metadata contract: ${name}`, () => {
    let opened: MetadataStore | undefined;
    let store: MetadataStore;
    let key: string;
    beforeAll(async () => {
      opened = await open();
    });
    beforeEach(({ skip }) => {
      store = opened ?? skip('needs etcd or PostgreSQL');
      key = `/themis/${randomUUID()}/plan`;
    });
    afterAll(() => opened?.close());

    test('exactly one of several concurrent writers wins, at creation and later', async () => {
      let expected: string | undefined;
      for (let round = 0; round < 3; round++) {
        const values = ['a', 'b', 'c', 'd', 'e', 'f'];
        const revisions = await Promise.all(values.map((value) => store.put(key, value, expected)));
        const written = values.map((value, n) => ({ value, revision: revisions[n] }));
        const entry = await store.get(key);
        expect(written.filter(({ revision }) => revision !== undefined)).toEqual([entry]);
        expected = entry!.revision;
      }
    });

    test('a key is absent until it is created, which works once', async () => {
      expect(await store.get(key)).toBeUndefined();
      const revision = await store.put(key, 'first', undefined);
      expect(await store.put(key, 'second', undefined)).toBeUndefined();
      expect(await store.get(key)).toEqual({ value: 'first', revision });
    });

    test('writing the same value again makes the old revision stale', async () => {
      const old = await store.put(key, 'same', undefined);
      const revision = await store.put(key, 'same', old);
      expect(await store.put(key, 'late', old)).toBeUndefined();
      expect(await store.get(key)).toEqual({ value: 'same', revision });
    });

    test('a write that expects a revision does not create a key', async () => {
      const other = await store.put(`${key}/other`, 'other', undefined);
      expect(await store.put(key, 'value', other)).toBeUndefined();
      expect(await store.get(key)).toBeUndefined();
    });

    test('a write leaves the revisions of other keys valid', async () => {
      const revision = await store.put(key, 'mine', undefined);
      await store.put(`${key}s`, 'other', undefined);
      expect(await store.put(key, 'still mine', revision)).toBeDefined();
    });

    test.each([
      ['an empty text', ''],
      ['quotes and Unicode', `'"\\\n$1 größer 😀`],
      ['half a megabyte', 'x'.repeat(500_000)],
    ])('%s comes back unchanged', async (_, value) => {
      const revision = await store.put(key, value, undefined);
      expect(await store.get(key)).toEqual({ value, revision });
    });
  });
}
