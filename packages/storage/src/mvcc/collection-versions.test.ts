import { expect, test } from 'vitest';
import { makeSimEnv } from '@themisdb/testing';
import { OneShard } from '../testing/one-shard.ts';
import { ShardGroup } from '../testing/shard-group.ts';
import { doc, withStore, write } from '../testing/test-store.ts';

test('read-write and historical transactions get no collection version', () =>
  withStore(1, async ({ store }) => {
    const books = await store.createCollection('default', { name: 'books' });
    for (const options of [{}, { asOf: store.lastCommit }]) {
      const t = store.begin(options);
      expect(await t.reader(books).collectionVersion()).toBeUndefined();
      t.rollback();
    }
  }));

test('a replica that installs a snapshot reuses no collection version or catalog version', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const [ahead, behind] = [await ShardGroup.open(env, 1, 1), await ShardGroup.open(env, 1, 2)];
    const [source, follower] = [ahead.replicas[0]!, behind.replicas[1]!];
    const [writer, reader] = [new OneShard(source.store), new OneShard(follower.store)];
    const books = await writer.createCollection('default', { name: 'books' });
    const [collectionVersions, versions] = [new Set<unknown>(), new Set<unknown>()];
    for (let n = 0; n < 2; n++) {
      await write(writer, (t) => t.writer(books).insert(doc({ n })));
      await follower.machine.install(source.machine.hold().runs());
      collectionVersions.add(
        await reader.begin({ readOnly: true }).reader(books).collectionVersion(),
      );
      versions.add(follower.store.context.catalogs.at(Infinity)!.version);
    }
    expect([collectionVersions.size, versions.size]).toEqual([2, 2]);
  });
});
