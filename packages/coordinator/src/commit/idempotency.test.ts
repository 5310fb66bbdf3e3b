import { makeMemoryEngine } from '@themisdb/kv';
import { equalArcs, tokensEnd } from '@themisdb/sharding';
import { formatTimestamp, runTransaction, timestampOfMs, type Store } from '@themisdb/storage';
import { KeySpace, rangeOf, space } from '@themisdb/storage/format';
import { expect, test } from 'vitest';
import { withShards } from '../testing/with-shards.ts';

const minuteMs = 60_000;
const timed = (ms: number, name: string | number): string =>
  `default/timed-${formatTimestamp(timestampOfMs(ms))}-${name}`;

/** Runs a request under a key, and returns whether it was executed or replayed. */
async function request(store: Store, key: string): Promise<string> {
  const { result } = await runTransaction(store, {}, async (t) => {
    if ((await t.findIdempotencyRecord(key)) !== undefined) return 'replayed';
    t.putIdempotencyRecord(key, { fingerprint: 'f', body: 1 });
    return 'executed';
  });
  return result;
}

const outcomeOf = (store: Store, key: string): Promise<string> =>
  request(store, key).catch((error: { code: string }) => error.code);

test('a new timed key costs one stored key and no read', () => {
  const engine = makeMemoryEngine();
  return withShards(
    1,
    1,
    async ({ env, store }) => {
      const before = engine.stats();
      for (let n = 0; n < 20; n++) await request(store, timed(env.clock.nowMs(), n));
      expect(engine.stats().gets).toBe(before.gets);
      // The other key is the applied index.
      expect(engine.stats().operations - before.operations).toBe(40);
    },
    { engine },
  );
});

test('a timed key is replayed for an hour, and is never executed twice', () => {
  const engine = makeMemoryEngine();
  return withShards(
    2,
    1,
    async ({ env, store }) => {
      const sent: number[] = [];
      for (let step = 0; step < 26; step++) {
        const nowMs = env.clock.nowMs();
        for (const ms of sent)
          expect(
            nowMs - ms <= 60 * minuteMs ? ['replayed'] : ['replayed', 'UNKNOWN_OUTCOME'],
          ).toContain(await outcomeOf(store, timed(ms, 'a')));
        if (step < 16) {
          expect(await request(store, timed(nowMs, 'a'))).toBe('executed');
          sent.push(nowMs);
        }
        env.clock.jump(13 * minuteMs);
        await store.checkpoint();
      }
      expect(await engine.approximateSize(rangeOf(new KeySpace(1).whole(space.dedup)))).toBe(0);
      // A clock that falls back does not revive the keys.
      env.clock.jump(sent[0]! - env.clock.nowMs());
      for (const ms of sent) expect(await outcomeOf(store, timed(ms, 'a'))).toBe('UNKNOWN_OUTCOME');
    },
    { engine },
  );
});

test('a timed key that expires between its lookup and its commit is refused, and so is one from the future', () =>
  withShards(3, 2, async ({ env, store }) => {
    const key = timed(env.clock.nowMs(), 'a');
    const t = store.begin();
    await t.findIdempotencyRecord(key);
    t.putIdempotencyRecord(key, { fingerprint: 'f', body: 1 });
    env.clock.jump(90 * minuteMs);
    await expect(t.commit()).rejects.toMatchObject({ code: 'UNKNOWN_OUTCOME' });
    expect(await outcomeOf(store, timed(env.clock.nowMs() + 60 * minuteMs, 'b'))).toBe(
      'INVALID_FIELD',
    );
  }));

test.each(['move', 'split'])('the records of timed keys follow a %s', (kind) =>
  withShards(
    4,
    2,
    async ({ env, store }) => {
      const keys = Array.from({ length: 30 }, (_, n) =>
        timed(env.clock.nowMs() - 2 * n * minuteMs, n),
      );
      for (const key of keys) await request(store, key);
      const move = { from: 1, to: 2, range: { start: tokensEnd / 2n, end: tokensEnd } };
      const steps =
        kind === 'move'
          ? store.moves.moveRange(move)
          : store.moves.splitRange(move, {
              nodes: {
                members: () => Promise.resolve([1]),
                copy: (_, copy) => store.moves.copyForSplit(1, 2, copy),
              },
              stepBytes: () => 2000,
            });
      for await (const _ of steps);
      expect(store.shardMap.shards).toEqual([1, 2]);
      for (const key of keys) expect(await request(store, key)).toBe('replayed');
    },
    { map: equalArcs(1) },
  ),
);
