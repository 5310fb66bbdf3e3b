import { expect, test } from 'vitest';
import { makeSimEnv } from '@themisdb/testing';
import { rangeOf, space } from '../../format/keys.ts';
import { allOf, doc, openTestStore, write } from '../../testing/test-store.ts';
import { Adjacency } from './adjacency.ts';

/** Passes a function that loads the lists of one vertex with ten edges. */
function withHub(body: (lists: (idBytesMax: number) => Adjacency) => void): Promise<void> {
  const env = makeSimEnv(1);
  return env.run(async () => {
    const { store, wal, engine } = await openTestStore(env);
    const collection = await store.createCollection('default', { name: 'links', type: 'edge' });
    await write(store, async (t) => {
      for (let i = 0; i < 10; i++)
        await t.writer(collection).insert(doc({ _from: 'v/a', _to: `v/${i}` }));
    });
    const range = rangeOf(store.context.keys.owned(space.record, collection.id));
    const records = await allOf(engine.scan(range));
    body((idBytesMax) => {
      const lists = new Adjacency(
        { collection, link: undefined, weights: [], labelled: [] },
        1,
        idBytesMax,
      );
      for (const { key, value } of records) lists.load(key, value, Infinity);
      for (const _ of lists.finishLoad());
      return lists;
    });
    await store.close();
    await wal.close();
  });
}

test('lists that have no room for all vertex ids serve no vertex', () =>
  withHub((lists) => {
    const degreeWithin = (idBytesMax: number): number | undefined =>
      lists(idBytesMax).read({ end: '_from', vertices: ['v/a'] }, 0, [])[0]?.targets.length;
    expect(degreeWithin(1000)).toBe(10);
    expect(degreeWithin(300)).toBeUndefined();
  }));

test('a response leaves out the further lists once it has many edges', () =>
  withHub((lists) => {
    const vertices = Array.from({ length: 6000 }, () => 'v/a');
    const response = lists(1000).read({ end: '_from', vertices }, 0, []);
    expect(response.indexOf(undefined)).toBe(5000);
  }));
