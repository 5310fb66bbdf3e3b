import { expect, test } from 'vitest';
import { makeMemoryEngine } from '@themisdb/kv';
import { makeSimEnv } from '@themisdb/testing';
import type { CollectionInfo } from '@themisdb/catalog';
import type { Timestamp } from '../contract/transaction.ts';
import { openHeld, type HeldStore } from '../testing/held-log.ts';
import { allOf, doc, idOf, write } from '../testing/test-store.ts';
import type { OneShard } from '../testing/one-shard.ts';

// A commit gets its timestamp when it enters the log, but is visible only once applied. A read at a
// later timestamp must wait for it, or the read would not be repeatable.

async function withPendingCommit(
  body: (
    held: HeldStore,
    at: {
      readonly c: CollectionInfo;
      readonly readTimestamp: Timestamp;
      readonly commit: Promise<unknown>;
    },
  ) => Promise<void>,
): Promise<void> {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const held = await openHeld({ env, engine: makeMemoryEngine() });
    const { store, log } = held;
    const c = await store.createCollection('default', { name: 'c' });
    await write(store, (t) => t.writer(c).insert(doc({ _key: 'a', n: 1 })));
    log.isHeld = true;
    const t = store.begin();
    await t.writer(c).update(idOf(c, 'a'), doc({ n: 2 }));
    await t.writer(c).insert(doc({ _key: 'b' }));
    const commit = t.commit();
    await env.timers.sleep(5);
    await body(held, { c, readTimestamp: store.context.clock.now(), commit });
  });
}

async function readAt(store: OneShard, c: CollectionInfo, asOf: Timestamp): Promise<unknown> {
  const t = store.begin({ asOf });
  try {
    const [a, count, rows] = await Promise.all([
      t.reader(c).get(idOf(c, 'a')),
      t.reader(c).count(),
      allOf(t.reader(c).scan()),
    ]);
    return [a?.read({ steps: ['n'] }), count, rows.length];
  } finally {
    t.rollback();
  }
}

test('a historical read gives the same result before and after an in-flight commit is applied', () =>
  withPendingCommit(async ({ store, log, machine }, { c, readTimestamp, commit }) => {
    const early = readAt(store, c, readTimestamp);
    const before = readAt(store, c, store.lastCommit);
    await store.context.env.timers.sleep(5);
    await machine.apply(log.held.splice(0));
    await commit;
    expect(await before).toEqual([1, 1, 1]);
    expect(await early).toEqual([2, 2, 2]);
    expect(await readAt(store, c, readTimestamp)).toEqual([2, 2, 2]);
  }));

test('a read that waits for a commit fails when the replica is deposed or stops', () =>
  withPendingCommit(async ({ store, log, machine }, { c, readTimestamp, commit }) => {
    const early = readAt(store, c, readTimestamp);
    const refused = Promise.all([
      expect(commit).rejects.toMatchObject({ code: 'UNKNOWN_OUTCOME' }),
      expect(early).rejects.toMatchObject({ code: 'NOT_LEADER' }),
    ]);
    machine.follow({ leader: 2, committedIndex: 0 });
    await refused;
    log.held = [];
    log.isHeld = false;
    log.nextIndex = machine.applied.index + 1;
    await machine.lead(2);
    expect(await readAt(store, c, readTimestamp)).toEqual([1, 1, 1]);
    log.isHeld = true;
    const t = store.begin();
    await t.writer(c).remove(idOf(c, 'a'));
    const last = t.commit();
    await store.context.env.timers.sleep(5);
    const late = readAt(store, c, store.context.clock.now());
    const stopped = Promise.all([
      expect(last).rejects.toMatchObject({ code: 'UNKNOWN_OUTCOME' }),
      expect(late).rejects.toMatchObject({ code: 'STORE_FAILED' }),
    ]);
    machine.fail(new Error('planted'));
    await stopped;
  }));
