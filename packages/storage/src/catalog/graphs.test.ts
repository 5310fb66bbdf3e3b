import type { MemoryEngine } from '@themisdb/kv';
import { makeSimEnv } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { openTestStore, withStore } from '../testing/test-store.ts';

const social = {
  name: 'social',
  edgeDefinitions: [{ collection: 'knows', from: ['people'], to: ['people'] }],
};

test('a named graph is made once, found, and dropped', async () => {
  await withStore(1, async ({ store }) => {
    await store.createCollection('default', { name: 'people' });
    await store.createCollection('default', { name: 'knows', type: 'edge' });
    const made = await store.createGraph('default', social);
    expect(made).toEqual({ ...social, namespace: 'default', orphanCollections: [] });
    expect(await store.createGraph('default', social)).toEqual(made);
    const other = { ...social, orphanCollections: ['people'] };
    await expect(store.createGraph('default', other)).rejects.toMatchObject({
      code: 'GRAPH_EXISTS',
    });
    expect(store.catalog().graphs('default')).toEqual([made]);
    expect(store.catalog().findGraph('elsewhere', 'social')).toBeUndefined();
    await store.dropGraph('default', 'social');
    expect(store.catalog().graphs('default')).toEqual([]);
    await expect(store.dropGraph('default', 'social')).rejects.toMatchObject({
      code: 'GRAPH_NOT_FOUND',
    });
  });
});

test.each([
  [{ edgeDefinitions: [] }, 'no edge definition'],
  [{ edgeDefinitions: [{ collection: 'knows', from: [], to: ['people'] }] }, 'at least one'],
  [
    { edgeDefinitions: [{ collection: 'people', from: ['people'], to: ['people'] }] },
    'not an edge',
  ],
  [{ edgeDefinitions: [{ collection: 'knows', from: ['poeple'], to: ['people'] }] }, 'poeple'],
  [{ orphanCollections: ['cats'] }, 'cats'],
  [{ edgeDefinitions: [...social.edgeDefinitions, ...social.edgeDefinitions] }, 'twice'],
])('a graph that cannot be is refused: %o', async (change, why) => {
  await withStore(1, async ({ store }) => {
    await store.createCollection('default', { name: 'people' });
    await store.createCollection('default', { name: 'knows', type: 'edge' });
    const error = await store.createGraph('default', { ...social, ...change }).catch((e) => e);
    expect(error).toMatchObject({ code: 'INVALID_GRAPH' });
    expect((error as Error).message).toContain(why);
  });
});

test('named graphs are there after a crash, from the log and from the engine', async () => {
  const env = makeSimEnv(3);
  let { engine } = await env.run(async () => {
    const opened = await openTestStore(env);
    await opened.store.createCollection('default', { name: 'people' });
    await opened.store.createCollection('default', { name: 'knows', type: 'edge' });
    await opened.store.createGraph('default', social);
    return opened;
  });
  for (const from of ['log', 'engine']) {
    env.crash();
    engine = (engine as MemoryEngine).crash(env.prng);
    await env.run(async () => {
      const { store } = await openTestStore(env, engine);
      expect(store.catalog().findGraph('default', 'social'), from).toMatchObject(social);
      await store.checkpoint();
    });
  }
});
