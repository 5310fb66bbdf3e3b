import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { toHex, tryFromHex } from '@themisdb/base';
import { makeMemoryEngine } from '@themisdb/kv';
import { makeSimEnv } from '@themisdb/testing';
import { logOf } from '../testing/fixed-log.ts';
import { allOf, doc, idOf, openTestStore, plain, write } from '../testing/test-store.ts';
import { verify } from '../verify.ts';
import { KeySpace, metaName } from './keys.ts';
import { sealValue } from './sealed-value.ts';
import { formatVersion, oldestFormatVersion, readFormat } from './versions.ts';
import { loggedChanges } from '../testing/logged-changes.ts';
import { openStore, type OneShard } from '../testing/one-shard.ts';

// A fixture holds a store in one on-disk format, with half of its data only in the log.
// `THEMIS_WRITE_FIXTURES=1` writes it when the format is introduced; it must never be regenerated.

interface Fixture {
  readonly engine: readonly (readonly [key: string, value: string])[];
  readonly log: readonly {
    readonly index: number;
    readonly kind: number;
    readonly payload: string;
  }[];
  readonly expected: Expected;
}

interface Expected {
  readonly collections: Record<string, unknown[]>;
  readonly past: unknown[];
  readonly pastMoment: string;
  readonly changes: number;
}

const folder = new URL('./testdata/', import.meta.url);

async function writeFixture(version: number): Promise<void> {
  const env = makeSimEnv(version);
  await env.run(async () => {
    const { store, engine, wal } = await openTestStore(env);
    const users = await store.createCollection('default', { name: 'users' });
    const edges = await store.createCollection('tenant', { name: 'knows', type: 'edge' });
    await store.createIndex(users, {
      type: 'persistent',
      fields: ['mail'],
      unique: true,
      sparse: true,
    });
    await store.createIndex(users, {
      type: 'persistent',
      fields: ['tags[*]', 'age'],
      storedValues: ['name'],
    });
    await write(store, (t) =>
      t.writer(users).insertMany([
        doc({ _key: 'a', name: 'Ada', mail: 'a@x', age: 36, tags: ['x', 'y', null], f: -0.5 }),
        doc({
          _key: 'ä/🙂',
          name: 'Änne',
          age: 2 ** 40,
          deep: { __x: [[], {}] },
          tags: [[1], { z: 1 }],
        }),
        doc({ _key: 'gone' }),
      ]),
    );
    const table = await store.createCollection('default', {
      name: 'table',
      model: 'relational',
      columns: [
        { name: 'id', type: 'int' },
        { name: 'day', type: 'date' },
        { name: 'at', type: 'timestamp' },
        { name: 'price', type: 'decimal', precision: 9, scale: 2 },
      ],
      sql: { primaryKey: { name: 'key', columns: ['id'] } },
    });
    await write(store, (t) =>
      t.writer(table).insert(
        doc({
          _key: '7',
          id: 7,
          day: '2024-02-29',
          at: '1999-12-31T23:59:58.000001Z',
          price: -19.9,
        }),
      ),
    );
    const pastMoment = store.lastCommit;
    const past = await contents(store, 'default', 'users');
    const inEngine = await allOf(engine.scan({}));
    await write(store, async (t) => {
      await t.writer(users).update(idOf(users, 'a'), doc({ age: 37, mail: 'b@x' }));
      await t.writer(users).remove(idOf(users, 'gone'));
      await t.writer(edges).insert(doc({ _key: 'e', _from: 'users/a', _to: 'users/b' }));
      t.putIdempotencyRecord('key', { fingerprint: 'f', body: doc({ ok: 1 }) });
    });
    const log = (await allOf(wal.replay(1))).map(({ index, kind, payload }) => ({
      index,
      kind,
      payload: toHex(payload),
    }));
    const fixture: Fixture = {
      engine: inEngine.map(({ key, value }) => [toHex(key), toHex(value)]),
      log,
      expected: {
        collections: {
          users: await contents(store, 'default', 'users'),
          table: await contents(store, 'default', 'table'),
          knows: await contents(store, 'tenant', 'knows'),
        },
        past,
        pastMoment: pastMoment.toString(),
        changes: (await loggedChanges(store)).length,
      },
    };
    mkdirSync(folder, { recursive: true });
    writeFileSync(fixtureFile(version), `${JSON.stringify(fixture, undefined, 1)}\n`);
  });
}

function fixtureFile(version: number): URL {
  return new URL(`format-${version}.json`, folder);
}

async function contents(
  store: OneShard,
  namespace: string,
  name: string,
  asOf?: bigint,
): Promise<unknown[]> {
  const t = store.begin({ asOf });
  const rows = await allOf(t.reader(store.catalog().find(namespace, name)!).scan());
  t.rollback();
  const keyOf = (row: unknown): string => (row as { _key: string })._key;
  return rows.map(plain).sort((x, y) => (keyOf(x) < keyOf(y) ? -1 : 1));
}

const fromHex = (text: string): Uint8Array => tryFromHex(text)!;

const formats = Array.from(
  { length: formatVersion - oldestFormatVersion + 1 },
  (_, n) => oldestFormatVersion + n,
);

test.each(formats)('a store of format %i opens, has its data, and is migrated', async (version) => {
  if (process.env['THEMIS_WRITE_FIXTURES'] !== undefined && !existsSync(fixtureFile(version)))
    await writeFixture(version);
  const fixture = JSON.parse(readFileSync(fixtureFile(version), 'utf8')) as Fixture;
  const env = makeSimEnv(99);
  await env.run(async () => {
    const engine = makeMemoryEngine();
    await engine.write(
      fixture.engine.map(([key, value]) => ({
        type: 'put',
        key: fromHex(key),
        value: fromHex(value),
      })),
    );
    const records = fixture.log.map(({ index, kind, payload }) => ({
      group: 1,
      term: 1,
      index,
      kind,
      payload: fromHex(payload),
    }));
    const store = await openStore({ env, engine, wal: logOf(records) });
    const { expected } = fixture;
    expect(await contents(store, 'default', 'users')).toEqual(expected.collections['users']);
    expect(await contents(store, 'default', 'table')).toEqual(expected.collections['table']);
    expect(await contents(store, 'tenant', 'knows')).toEqual(expected.collections['knows']);
    expect(await contents(store, 'default', 'users', BigInt(expected.pastMoment))).toEqual(
      expected.past,
    );
    const changes = await loggedChanges(store);
    expect(changes.length).toBe(expected.changes);
    expect((await verify(store)).faults).toEqual([]);
    await env.timers.sleep(1);
    expect(await readFormat(engine, store.context.keys)).toBe(formatVersion);
  });
});

test.each([oldestFormatVersion - 1, formatVersion + 1])('format %i is refused', async (version) => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const engine = makeMemoryEngine();
    const key = new KeySpace(1).meta(metaName.format);
    await engine.write([{ type: 'put', key, value: sealValue(version) }]);
    await expect(openTestStore(env, engine)).rejects.toMatchObject({ code: 'FORMAT_UNKNOWN' });
  });
});

test('an engine and a log that do not belong together are refused', async () => {
  const env = makeSimEnv(2);
  await env.run(async () => {
    const { store, wal } = await openTestStore(env, makeMemoryEngine());
    for (let n = 0; n < 5; n++) await store.createCollection('default', { name: `c${n}` });
    const records = (await allOf(wal.replay(1))).slice(2);
    const open = openStore({ env, engine: makeMemoryEngine(), wal: logOf(records) });
    await expect(open).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
    const behind = openStore({
      env,
      engine: store.context.engine,
      wal: logOf((await allOf(wal.replay(1))).slice(0, 2)),
    });
    await expect(behind).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
  });
});
