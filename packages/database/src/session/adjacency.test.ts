import { expect, test } from 'vitest';
import { hasCode, objectFrom } from '@themisdb/base';
import type { Transaction } from '@themisdb/storage';
import { withDatabase } from '../testing/test-database.ts';

test.each([1, 4])('a transaction that writes uses adjacency lists, on %i shards', (shards) =>
  withDatabase({ shards }, async ({ env, open: { store } }) => {
    const links = await store.createCollection('default', { name: 'links', type: 'edge' });
    const link = (t: Transaction, from: string, to: string): unknown =>
      t.insert(links, objectFrom({ _from: `v/${from}`, _to: `v/${to}` }));
    const commitLink = async (from: string, to: string): Promise<void> => {
      const t = store.begin();
      await link(t, from, to);
      await t.commit();
    };
    const degreesIn = async (t: Transaction, ...keys: string[]): Promise<unknown[]> => {
      const lists = await t.edges(links, { end: '_from', vertices: keys.map((key) => `v/${key}`) });
      return keys.map((_, i) => lists[i]?.targets.length);
    };
    await commitLink('a', 'b');
    await commitLink('b', 'c');

    /** Reads the edges of `b`, while another transaction adds one to some vertex. */
    const conflictsWith = async (vertex: string): Promise<boolean> => {
      // The first request loads the lists.
      const loader = store.begin();
      await degreesIn(loader, 'a');
      loader.rollback();
      await env.timers.sleep(100);
      const t = store.begin();
      await link(t, 'a', 'x');
      expect(await degreesIn(t, 'a', 'b')).toEqual([undefined, 1]);
      await commitLink(vertex, 'y');
      expect(await degreesIn(t, 'b')).toEqual([1]);
      try {
        await t.commit();
        return false;
      } catch (error) {
        if (hasCode(error, 'WRITE_CONFLICT')) return true;
        throw error;
      }
    };
    expect(await conflictsWith('c')).toBe(false);
    expect(await conflictsWith('b')).toBe(true);
  }),
);
