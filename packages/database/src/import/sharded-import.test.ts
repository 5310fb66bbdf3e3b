import { expect, test, vi } from 'vitest';
import { hasCode, utf8Encode, type ThemisError, type ValueObject } from '@themisdb/base';
import type { Coordinator } from '@themisdb/coordinator';
import { defaultNamespace, NdjsonReader, themisError } from '@themisdb/protocol';
import { runTransaction, type ShardWriteSet } from '@themisdb/storage';
import type { CollectionSpec } from '@themisdb/catalog';
import { Participant } from '@themisdb/storage/testing';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import { withDatabase, type TestDatabase } from '../testing/test-database.ts';
import { ImportLedger } from './import-ledger.ts';
import { Importer, type OnDuplicate } from './importer.ts';

const range = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

/** One collection for each way in which rows are encoded and placed. */
const kinds: readonly (readonly [string, Omit<CollectionSpec, 'name'>, (n: number) => object])[] = [
  ['encoded rows with keys', {}, (n) => ({ _key: `k${n}`, n })],
  ['encoded rows without keys', {}, (n) => ({ n })],
  ['edges', { type: 'edge' }, (n) => ({ _from: 'v/a', _to: `v/${n}`, n })],
  ['rows with a shard key', { shardKey: 't' }, (n) => ({ t: `t:${n % 17}`, n })],
];

async function setUp({ open, env }: TestDatabase, spec: Omit<CollectionSpec, 'name'>) {
  const store = open.store as Coordinator;
  const created = await store.createCollection(defaultNamespace, { name: 'c', ...spec });
  await store.createIndex(created, { type: 'persistent', fields: ['n'] });
  const collection = store.catalog().byId(created.id)!;

  async function load(lines: readonly string[], key?: string, onDuplicate: OnDuplicate = 'error') {
    const ledger = key === undefined ? undefined : new ImportLedger(store, key, '');
    const options = { store, env, collection, ledger, onDuplicate, errorsMax: 10 };
    const importer = new Importer({ ...options, authorize: (transaction) => transaction });
    try {
      await importer.skipCommitted();
      const reader = new NdjsonReader({ lineBytesMax: 1000 });
      reader.pushTo(importer, utf8Encode(lines.join('\n')));
      reader.finishTo(importer);
      return { ...(await importer.finish()), errors: importer.errors.map(({ line }) => line) };
    } catch (error) {
      throw importer.failure(error);
    }
  }

  /** Returns the attribute `n` of all entities, from the index, after comparing their number. */
  async function stored(): Promise<unknown[]> {
    const { result } = await runTransaction(store, { readOnly: true }, async (transaction) => {
      const index = collection.indexes.find(({ fields }) => fields[0] === 'n')!;
      const found: unknown[] = [];
      for await (const entries of transaction
        .reader(collection)
        .scanIndex(index, { equal: [] }, {}))
        for (const { values } of entries) found.push(values[0]);
      expect(await transaction.reader(collection).count()).toBe(found.length);
      return found;
    });
    return result;
  }
  return { store, collection, load, stored };
}

/** Lets `intercept` decide the fate of each one-phase commit. */
function onCommit(
  intercept: (commit: () => Promise<bigint>, writeSet: ShardWriteSet) => Promise<bigint>,
): () => void {
  const { commit } = Participant.prototype;
  const spy = vi.spyOn(Participant.prototype, 'commit');
  spy.mockImplementation(function (this: Participant, writeSet) {
    return intercept(() => commit.call(this, writeSet), writeSet);
  });
  return () => spy.mockRestore();
}

test.each(kinds)('an import of %s prepares nothing', (_, spec, rowOf) =>
  withDatabase({ shards: 4 }, async (database) => {
    const { load, stored } = await setUp(database, spec);
    const prepare = vi.spyOn(Participant.prototype, 'prepare');
    const lines = range(300).map((n) => JSON.stringify(rowOf(n)));
    const bad = ['[', '{"_key":""}', '{"_key":"\\ud800"}'];
    const expected = { created: 300, failed: 3, errors: [1, 2, 3] };
    expect(await load([...bad, ...lines], 'key')).toMatchObject(expected);
    expect(await load([...bad, ...lines], 'key')).toMatchObject(expected);
    expect(prepare).not.toHaveBeenCalled();
    prepare.mockRestore();
    expect(await stored()).toEqual(range(300));
  }),
);

test.each(sampleByEffort(kinds, 1))(
  '%s are stored once despite lost commits, races and range moves',
  longTest,
  (_, spec, rowOf) =>
    withDatabase({ shards: 4 }, async (database) => {
      const { prng } = database.env;
      const { store, load, stored } = await setUp(database, spec);
      for (let round = 0; round < 6; round++) {
        const count = round === 0 && spec.type === 'edge' ? 2100 : 60;
        const before = (await stored()).length;
        const lines = range(count).map((n) => JSON.stringify(rowOf(before + n)));
        lines.splice(7, 0, 'not JSON', '');
        const attempt = (): Promise<unknown> =>
          load(lines, `key${round}`).catch((error: unknown) => {
            if (!hasCode(error, 'UNKNOWN_OUTCOME', 'WRITE_CONFLICT')) throw error;
          });
        const restore = onCommit(async (commit) => {
          const fate = prng.between(0, 5);
          if (fate > 1) return commit();
          if (fate === 1) await commit();
          throw themisError('UNKNOWN_OUTCOME', { message: 'the leader changed' });
        });
        await attempt();
        await attempt();
        restore();
        const { start, end, shard } = store.shardMap.ranges[round % 4]!;
        const move = {
          range: { start, end: start + (end - start) / 2n },
          from: shard,
          to: (shard % 4) + 1,
        };
        const moving = async (): Promise<void> => {
          for await (const _step of store.moves.moveRange(move));
        };
        await Promise.all([attempt(), moving(), attempt()]);
        const expected = { lines: count + 1, created: count, failed: 1, errors: [8] };
        expect(await load(lines, `key${round}`)).toMatchObject(expected);
        expect(await stored()).toEqual(range(before + count));
      }
    }),
);

test('the last of several lines with the same key wins', () =>
  withDatabase({ shards: 4 }, async (database) => {
    const { load, stored } = await setUp(database, {});
    const lines = range(90).map((n) => JSON.stringify({ _key: `k${n % 30}`, n }));
    expect(await load(lines, 'key', 'replace')).toMatchObject({ created: 30, updated: 60 });
    expect(await stored()).toEqual(range(90).slice(60));
  }));

test('a unique index makes the first of two lines with the same value win', () =>
  withDatabase({ shards: 4 }, async (database) => {
    const { store, collection, load, stored } = await setUp(database, {});
    await store.createIndex(collection, { type: 'persistent', fields: ['u'], unique: true });
    const lines = range(40).map((n) => JSON.stringify({ n, u: n % 20 } satisfies ValueObject));
    expect(await load(lines)).toMatchObject({ created: 20, failed: 20 });
    expect(await stored()).toEqual(range(20));
  }));

test('a batch that commits on some shards only is reported, and needs all its lines again', () =>
  withDatabase({ shards: 4 }, async (database) => {
    const { load, stored } = await setUp(database, {});
    const lines = range(100).map((n) => JSON.stringify({ n }));
    let commits = 0;
    const restore = onCommit((commit, { records }) =>
      records.length > 0 && commits++ % 4 === 0
        ? Promise.reject(themisError('NO_LEADER', { message: 'm' }))
        : commit(),
    );
    const error = (await load(lines).catch((thrown: unknown) => thrown)) as ThemisError;
    expect(error).toMatchObject({
      retryable: false,
      message: 'm; some lines from 1 on were committed before',
      details: { committed: { line: 0, created: (await stored()).length } },
    });
    await expect(load(lines, 'key')).rejects.toMatchObject({ retryable: true });
    restore();
    await expect(load(lines.slice(0, 50), 'key')).rejects.toMatchObject({
      code: 'IDEMPOTENCY_MISMATCH',
    });
    expect(await load(lines, 'key')).toMatchObject({ created: 100 });
  }));
