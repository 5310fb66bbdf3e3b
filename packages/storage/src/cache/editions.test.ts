import { expect, test } from 'vitest';
import { hasCode } from '@themisdb/base';
import { tokensEnd } from '@themisdb/sharding';
import { makeSimEnv } from '@themisdb/testing';
import type { CollectionInfo } from '../contract/catalog.ts';
import type { Transaction } from '../contract/transaction.ts';
import { openOverGroups } from '../testing/coordinators.ts';
import { attempt, makeWorkplace } from '../testing/serial-history.ts';
import { ShardGroup } from '../testing/shard-group.ts';
import { allOf, doc, withStore, write } from '../testing/test-store.ts';

async function contentOf(t: Transaction, collection: CollectionInfo): Promise<string> {
  return (await allOf(t.scan(collection))).map(({ uuid, version }) => `${uuid}@${version}`).join();
}

test('equal editions mean equal content, while leaders change and ranges move', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const { prng, timers, clock } = env;
    const groups = await Promise.all([1, 2].map((id) => ShardGroup.open(env, id, 2)));
    const slowly = (_: unknown, run: () => Promise<unknown>): Promise<unknown> =>
      timers.sleep(prng.float() * 8).then(run);
    const stores = [
      await openOverGroups(groups, 1, slowly),
      await openOverGroups(groups, 0, slowly),
    ];
    const workplace = await makeWorkplace(stores[1]!);
    const endMs = clock.monotonicMs() + 10_000;
    const every = async (pauseMs: number, work: (n: number) => Promise<void>): Promise<void> => {
      for (let n = 0; clock.monotonicMs() < endMs; n++) {
        await timers.sleep(prng.float() * pauseMs);
        await work(n).catch((error: unknown) => {
          if (!hasCode(error, 'UNKNOWN_OUTCOME')) throw error;
        });
      }
    };
    const contents = new Map<string, string>();
    let repeats = 0;
    const readers = stores.map((store) =>
      every(10, async () => {
        await store.refresh();
        const t = store.begin({ readOnly: true });
        await timers.sleep(prng.float() * 20);
        const edition = await t.edition(workplace.collection);
        const content = await contentOf(t, workplace.collection);
        t.rollback();
        if (edition === undefined) return;
        if (contents.has(edition)) repeats++;
        else contents.set(edition, content);
        expect(content).toBe(contents.get(edition));
      }),
    );
    await Promise.all([
      ...readers,
      every(100, (n) =>
        attempt(prng.pick(stores), workplace, { name: `t${n}`, prng, timers, attempts: [] }),
      ),
      every(1500, () => prng.pick(groups).elect(prng.below(2))),
      every(3000, async (n) => {
        const move = {
          from: 1 + (n % 2),
          to: 2 - (n % 2),
          range: { start: 0n, end: tokensEnd / 2n },
        };
        for await (const _ of stores[0]!.moveRange(move));
      }),
    ]);
    expect(Math.min(contents.size, repeats)).toBeGreaterThan(20);
  });
});

test('a transaction that may write, or reads an earlier moment, has no edition', () =>
  withStore(1, async ({ store }) => {
    const books = await store.createCollection('default', { name: 'books' });
    for (const options of [{}, { asOf: store.lastCommit }]) {
      const t = store.begin(options);
      expect(await t.edition(books)).toBeUndefined();
      t.rollback();
    }
  }));

test('a replica that takes a snapshot repeats neither an edition nor the version of a catalog', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const [ahead, behind] = [await ShardGroup.open(env, 1, 1), await ShardGroup.open(env, 1, 2)];
    const [source, follower] = [ahead.replicas[0]!, behind.replicas[1]!];
    const books = await source.store.createCollection('default', { name: 'books' });
    const [editions, versions] = [new Set<unknown>(), new Set<unknown>()];
    for (let n = 0; n < 2; n++) {
      await write(source.store, (t) => t.insert(books, doc({ n })));
      await follower.machine.install(source.machine.hold().entries());
      editions.add(await follower.store.begin({ readOnly: true }).edition(books));
      versions.add(follower.store.context.catalogs.at(Infinity)!.version);
    }
    expect([editions.size, versions.size]).toEqual([2, 2]);
  });
});
