import { withDatabase, type TestDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { objectFrom, type Value } from '@themisdb/base';
import { longTest } from '@themisdb/testing/effort';
import { restoreBackup, restoreIntoRunning, takeBackup, type Part } from '../testing/backups.ts';
import type { BackupHead } from '../format/format.ts';
import { BackupSnapshot } from '../snapshot/backup.ts';

const dayMs = 86_400_000;

/** Restores the parts, and returns what `read` finds in the restored database. */
async function restored<Result>(
  { env }: TestDatabase,
  parts: readonly Part[],
  read: (copy: TestDatabase) => Result | Promise<Result>,
): Promise<Result> {
  const copy = await restoreBackup(env, parts);
  try {
    return await read(copy);
  } finally {
    await copy.open.close();
  }
}

const rowsOf = (query: string) => (copy: TestDatabase) => copy.database.query(query).all();

test(
  'a unique index that is still being built, and will fail, is not part of a backup',
  longTest,
  () =>
    withDatabase({}, async (source) => {
      const big = await source.database.createCollection({ name: 'big' });
      await source.database.query('FOR i IN 0..3000 INSERT { m: i % 3000 } INTO big').all();
      const building = big
        .createIndex({ type: 'persistent', fields: ['m'], unique: true })
        .catch(() => 'refused');
      while (big.info().indexes.length === 0) await source.env.timers.yield();
      const parts = await takeBackup(source);
      expect(await building).toBe('refused');
      expect(
        await restored(source, parts, ({ database }) => database.collections()[0]!.indexes),
      ).toEqual([]);
    }),
);

test('points come back whatever their time, under the retention of the last part', () =>
  withDatabase({}, async (source) => {
    const { database, open, env } = source;
    const meter = await database.createCollection({
      name: 'meter',
      model: 'timeseries',
      retention: 'P1D',
    });
    const full = await takeBackup(source);
    await open.store.alterCollection(meter.info(), { retention: undefined });
    const times = [19 * dayMs, env.clock.nowMs() - 5 * dayMs];
    await database
      .query('FOR t IN @times INSERT { time: DATE_ISO8601(t), value: 1 } INTO meter', { times })
      .all();
    expect(
      await restored(
        source,
        await takeBackup(source, full),
        rowsOf('FOR p IN meter RETURN p.time'),
      ),
    ).toEqual(times);
  }));

test('a unique value that was held twice in the order of the changes does not stop a restore', () =>
  withDatabase({}, async (source) => {
    const columns = [{ name: 'n', type: 'int', unique: true }] as const;
    const seats = await source.database.createCollection({
      name: 'seats',
      model: 'relational',
      columns,
    });
    await seats.insertMany([
      { _key: 'a', n: 1 },
      { _key: 'b', n: 2 },
    ]);
    const full = await takeBackup(source);
    await source.database.transaction(async (transaction) => {
      for (const [key, n] of [
        ['a', 0],
        ['b', 1],
        ['a', 2],
      ] as const)
        await transaction.collection('seats').put(key, { n });
    });
    const parts = await takeBackup(source, full);
    expect(await restored(source, parts, rowsOf('FOR s IN seats SORT s.n RETURN s._key'))).toEqual([
      'b',
      'a',
    ]);
  }));

test('a document at the limit of nesting is restored from an incremental part', () =>
  withDatabase({}, async (source) => {
    const deep = await source.database.createCollection({ name: 'deep' });
    const full = await takeBackup(source);
    await deep.put('a', { v: Array.from({ length: 127 }).reduce<Value>((inner) => [inner], 1) });
    expect(
      await restored(source, await takeBackup(source, full), rowsOf('RETURN LENGTH(deep)')),
    ).toEqual([1]);
  }));

test('a graph whose collection was dropped, and an analyzer in an empty namespace, come back', () =>
  withDatabase({}, async (source) => {
    const { database, open } = source;
    await database.createGraph({
      name: 'g',
      edgeDefinitions: [{ collection: 'e', from: ['v'], to: ['v'] }],
    });
    await database.collection('v').drop();
    await open.store.createAnalyzer('empty', 'same', objectFrom({ type: 'identity' }));
    const catalog = await restored(source, await takeBackup(source), (copy) =>
      copy.open.store.catalog(),
    );
    expect([catalog.graphs('default').length, catalog.analyzers('empty').length]).toEqual([1, 1]);
  }));

test('an incremental backup that lacks documents is refused before its first line', () =>
  withDatabase({ retention: { historyMs: 0 } }, async (source) => {
    const notes = await source.database.createCollection({ name: 'notes' });
    const after = await source.open.store.changesEnd();
    await notes.put('a', {});
    await notes.truncate();
    await expect(BackupSnapshot.open(source.open, { after })).rejects.toMatchObject({
      code: 'CHANGES_TRIMMED',
    });
  }));

test('a recovery leaves out a later index that is too expensive for the documents of its time', () =>
  withDatabase({}, async (source) => {
    const texts = await source.database.createCollection({ name: 'texts' });
    await texts.put('a', { n: 9_000_000 });
    const full = await takeBackup(source);
    await source.database.query('REMOVE "a" IN texts').all();
    await texts.createIndex({ type: 'persistent', fields: ['MD5(REPEAT("x", n))'] });
    const upTo = (JSON.parse(full[0]![0] as string) as { $backup: BackupHead }).$backup.version;
    const copy = await restoreBackup(source.env, await takeBackup(source, full), { upTo });
    expect(copy.database.collections()[0]!.indexes).toEqual([]);
    expect(await rowsOf('RETURN LENGTH(texts)')(copy)).toEqual([1]);
    await copy.open.close();
  }));

test.each([10, 100_000])(
  'an index that was dropped after the full backup is not restored, with a later value of %i characters',
  (length) =>
    withDatabase({}, async (source) => {
      const texts = await source.database.createCollection({ name: 'texts' });
      for (const name of ['text', 'n'])
        await texts.createIndex({ type: 'persistent', name, fields: [name] });
      await texts.put('a', { text: 'short', n: 1 });
      const full = await takeBackup(source);
      await texts.dropIndex('text');
      await texts.put('b', { text: 'x'.repeat(length), n: 2 });
      const found = await restored(source, await takeBackup(source, full), async (copy) => [
        copy.database.collections()[0]!.indexes.map(({ name }) => name),
        await rowsOf('FOR t IN texts FILTER t.n > 0 SORT t.n RETURN t._key')(copy),
      ]);
      expect(found).toEqual([['n'], ['a', 'b']]);
    }),
);

test('a recovery leaves out a later TTL index, which would remove the recovered entities', () =>
  withDatabase({}, async (source) => {
    const orders = await source.database.createCollection({ name: 'orders' });
    const ttl = { type: 'ttl', params: { expireAfter: 0 } };
    await orders.createIndex({ ...ttl, name: 'intended', fields: ['expires'] });
    const full = await takeBackup(source);
    await orders.put('a', { placed: '2000-01-01' });
    await orders.createIndex({ ...ttl, name: 'mistake', fields: ['placed'] });
    const parts = await takeBackup(source, full);
    const names = ({ database }: TestDatabase): unknown[] =>
      database.collections()[0]!.indexes.map(({ name }) => name);
    const upTo = (JSON.parse(full[0]![0] as string) as { $backup: BackupHead }).$backup.version;
    const copy = await restoreBackup(source.env, parts, { upTo });
    expect(names(copy)).toEqual(['intended']);
    await copy.open.close();
    expect(await restored(source, parts, names)).toEqual(['intended', 'mistake']);
  }));

test('a recovery keeps the points that a later, shorter retention would remove', () =>
  withDatabase({}, async (source) => {
    const { database, open, env } = source;
    const meter = await database.createCollection({ name: 'meter', model: 'timeseries' });
    const time = env.clock.nowMs() - 5 * dayMs;
    await database
      .query('INSERT { time: DATE_ISO8601(@time), value: 1 } INTO meter', { time })
      .all();
    const full = await takeBackup(source);
    await open.store.alterCollection(meter.info(), { retention: 'P1D' });
    const upTo = (JSON.parse(full[0]![0] as string) as { $backup: BackupHead }).$backup.version;
    const copy = await restoreBackup(env, await takeBackup(source, full), { upTo });
    expect(await rowsOf('FOR p IN meter RETURN p.time')(copy)).toEqual([time]);
    await copy.open.close();
  }));

test('a time series is recovered to every time between two backups', () =>
  withDatabase({ shards: 2 }, async (source) => {
    const { database, open, env } = source;
    const meter = await database.createCollection({
      name: 'meter',
      model: 'timeseries',
      retention: 'PT1M',
    });
    const time = Math.floor(env.clock.nowMs());
    const put = (host: string, value: number) =>
      rowsOf(`INSERT { time: ${time}, value: ${value}, host: "${host}" } INTO meter`)(source);
    const pointsOf = (name: string) => rowsOf(`FOR p IN ${name} SORT p.host RETURN p`)(source);
    await put('expired', 1);
    const full = await takeBackup(source);
    await env.timers.sleep(61_000);
    const states: [string, unknown][] = [];
    for (const step of [
      () => meter.alter({ retention: null }),
      () => put('a', 2),
      () => put('a', 3),
      () => put('b', 4),
      () => rowsOf('FOR p IN meter FILTER p.host == "a" REMOVE p IN meter')(source),
      () => meter.truncate(),
      () => put('c', 5),
    ]) {
      await step();
      states.push([await open.store.changesEnd(), await pointsOf('meter')]);
    }
    await meter.drop();
    const parts = await takeBackup(source, full);
    for (const [n, [upTo, points]] of states.entries()) {
      await restoreIntoRunning(source, parts, {
        namespace: 'default',
        collection: 'meter',
        as: `m${n}`,
        upTo,
      });
      expect(await pointsOf(`m${n}`)).toEqual(points);
    }
  }));
