import { MemoryBudget } from '@themisdb/base';
import { FieldCipher } from '@themisdb/pki';
import type { Uuid } from '@themisdb/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import { testRootKeys, withDatabase } from '../testing/test-database.ts';
import { KeyManager } from './key-rotation.ts';
import { PlaintextCache } from './plaintext-cache.ts';

test('a repeated search decrypts nothing, sees changes, and is forgotten with the key', () =>
  withDatabase({ rootKeys: () => testRootKeys(1) }, async ({ open, database }) => {
    const decrypt = vi.spyOn(FieldCipher.prototype, 'decrypt');
    const clear = vi.spyOn(PlaintextCache.prototype, 'clear');
    onTestFinished(() => void vi.restoreAllMocks());
    const notes = await database.createCollection({
      name: 'notes',
      encryption: { fields: { words: [] } },
    });
    await notes.createIndex({ type: 'text', fields: ['words'] });
    const search = (): Promise<unknown[]> =>
      database.query('FOR n IN notes FILTER FULLTEXT(n.words, "fever") RETURN n.words').all();
    for (const other of ['cough', 'rash']) {
      await notes.put('a', { words: ['fever', other] });
      expect(await search()).toEqual([['fever', other]]);
      decrypt.mockClear();
      expect(await search()).toEqual([['fever', other]]);
      expect(decrypt).not.toHaveBeenCalled();
    }
    expect(clear).not.toHaveBeenCalled();
    await new KeyManager(open).destroy('default');
    expect(clear).toHaveBeenCalled();
  }));

test('the cache takes at most an eighth of its budget, and returns it', () =>
  withDatabase({ rootKeys: () => testRootKeys(1) }, async ({ open, database }) => {
    const notes = await database.createCollection({
      name: 'notes',
      encryption: { fields: { words: [] } },
    });
    await notes.createIndex({ type: 'text', fields: ['words'] });
    const collection = open.store.catalog().find('default', 'notes')!;
    const memory = new MemoryBudget(2 ** 20);
    const cache = new PlaintextCache(memory);
    for (let n = 0; n < 1000; n++) {
      cache.get(
        { collection, uuid: String(n) as Uuid, name: 'words' },
        'x',
        () => new Uint8Array(100),
      );
      expect(memory.freeBytes).toBeGreaterThanOrEqual((7 / 8) * memory.bytesMax);
    }
    expect(memory.freeBytes).toBeLessThan((15 / 16) * memory.bytesMax);
    cache.clear();
    expect(memory.freeBytes).toBe(memory.bytesMax);
  }));
