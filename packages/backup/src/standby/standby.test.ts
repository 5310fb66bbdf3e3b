import { utf8Encode } from '@themisdb/base';
import { JobRegistry, KeyManager } from '@themisdb/database';
import {
  memoryStateStore,
  openTestDatabase,
  testRootKeys,
  withDatabase,
  type TestDatabase,
} from '@themisdb/database/testing';
import { themisError } from '@themisdb/protocol';
import { TestConnection } from '@themisdb/sql-session/testing';
import { verify } from '@themisdb/storage';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { StandbyService } from './standby.ts';
import { BackupSnapshot } from '../snapshot/backup.ts';

const never = new AbortController().signal;
const address = { urls: ['other'] };

/** One of two clusters. `fault` is asked before each chunk that it receives. */
class Side {
  other!: Side;
  isDown = false;
  fault: () => Error | undefined = () => undefined;
  readonly db: TestDatabase;
  readonly service: StandbyService;
  readonly jobs: JobRegistry;
  readonly connection: TestConnection;

  constructor(db: TestDatabase) {
    const stateStore = memoryStateStore();
    this.db = db;
    this.connection = new TestConnection(db.open);
    this.service = new StandbyService({
      database: db.open,
      stateStore,
      connect: () => ({
        identify: async () => ({ id: await this.other.service.id() }),
        poll: (id, after) => this.other.service.poll(id, after),
        demote: (id, successor) =>
          this.other.isDown
            ? Promise.reject(themisError('BAD_REQUEST', { message: 'it is down' }))
            : this.other.service.demote(id, successor),
        part: (request) => this.#receive(this.other.service.part(request)),
      }),
    });
    this.jobs = new JobRegistry({
      env: db.env,
      store: stateStore,
      isLeading: () => true,
      onBug: (error) => expect.soft(error).toBeUndefined(),
    });
    this.jobs.register(this.service, this.service.fencing);
  }

  async *#receive(chunks: AsyncIterable<string | Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const chunk of chunks) {
      const error = this.fault();
      if (error !== undefined) throw error;
      yield typeof chunk === 'string' ? utf8Encode(chunk) : chunk;
    }
  }

  async run(...texts: string[]): Promise<void> {
    for (const text of texts) expect(await this.connection.query(text), text).not.toMatch(/^ERROR/);
  }

  /** The definitions and all rows. */
  async contents(): Promise<unknown> {
    const catalog = this.db.open.store.catalog();
    const found: unknown[] = [catalog.graphs('default')];
    for (const { name, columns, sql, indexes, foreignKeys, access } of catalog.collections(
      'default',
    )) {
      found.push(
        name,
        columns,
        sql,
        foreignKeys,
        access,
        indexes.map((index) => `${index.name} ${index.state} ${index.fields.join()}`).sort(),
      );
      if (/^[a-z]+$/.test(name)) found.push(await this.connection.query(`TABLE ${name}`));
    }
    return JSON.parse(JSON.stringify(found));
  }

  async caughtUp(): Promise<void> {
    const { clock, timers } = this.db.env;
    for (
      const startMs = clock.nowMs();
      ((await this.service.state()).position?.timeMs ?? 0) <= startMs + 700;
      await timers.sleep(300)
    )
      expect(clock.nowMs() - startMs, (await this.jobs.list())[0]?.error?.message).toBeLessThan(
        30_000,
      );
    expect(await this.contents()).toEqual(await this.other.contents());
  }
}

function withPair(
  body: (primary: Side, standby: Side) => Promise<void>,
  limits = {},
): Promise<void> {
  const rootKeys = (): ReturnType<typeof testRootKeys> => testRootKeys(1);
  return withDatabase({ shards: 2, rootKeys, limits }, async (first) => {
    const [primary, standby] = [
      new Side(first),
      new Side(await openTestDatabase(first.env, { shards: 3, rootKeys, limits })),
    ];
    [primary.other, standby.other] = [standby, primary];
    try {
      await body(primary, standby);
      expect((await verify(...standby.db.stores.values())).faults).toEqual([]);
    } finally {
      for (const { jobs } of [primary, standby]) await jobs.close();
      await standby.db.open.close();
    }
  });
}

const steps = [
  `CREATE TABLE t (id serial PRIMARY KEY, u int UNIQUE, j jsonb DEFAULT '{"a": 1.50}', v text); INSERT INTO t (u) SELECT generate_series(1, 30)`,
  'CREATE TABLE c (t int REFERENCES t ON DELETE CASCADE, at timestamptz DEFAULT clock_timestamp())',
  `CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO c VALUES (NEW.id); RETURN NEW; END';
   CREATE TRIGGER note AFTER INSERT OR UPDATE ON t FOR EACH ROW EXECUTE FUNCTION note()`,
  'UPDATE t SET u = -u; UPDATE t SET u = 31 + u',
  "ALTER TABLE t ADD w int DEFAULT 7; UPDATE t SET v = 'v' || id WHERE id < 9",
  'ALTER TABLE t RENAME v TO x',
  'CREATE UNIQUE INDEX by_x ON t (x)',
  'DELETE FROM t WHERE id = 3; INSERT INTO t (u) VALUES (99)',
  'ALTER TABLE t RENAME x TO y; ALTER TABLE t DROP w',
  'ALTER TABLE t ALTER u TYPE text',
  'DROP INDEX by_x; CREATE VIEW few AS SELECT id FROM t WHERE id < 5; CREATE MATERIALIZED VIEW kept AS SELECT count(*) FROM t',
  'TRUNCATE c; INSERT INTO c VALUES (1); ALTER TABLE t ENABLE ROW LEVEL SECURITY',
  'ALTER TABLE c RENAME TO d',
  'ALTER TABLE d RENAME TO e; CREATE TABLE d (n int); INSERT INTO d VALUES (5)',
  'ALTER TABLE d RENAME TO f; ALTER TABLE e RENAME TO d; ALTER TABLE f RENAME TO e; INSERT INTO e VALUES (6)',
  'DROP FUNCTION note CASCADE; DROP TABLE d',
];

test.each([1, 4, 2, 3, 7].slice(0, byEffort(2, 5, 5)))(
  'a standby follows schema changes, %i in each round',
  longTest,
  (count) =>
    withPair(async (primary, standby) => {
      await standby.service.follow(address, false, never);
      for (let at = 0; at < steps.length; at += count) {
        standby.fault = () => themisError('BAD_REQUEST', { message: 'cut off' });
        await primary.run(...steps.slice(at, at + count));
        standby.fault = () => undefined;
        await standby.caughtUp();
      }
      await standby.service.promote('switchover', never);
      await standby.run("INSERT INTO t (u) VALUES ('new')");
      // This also waits until the commit has reached all its shards, which are verified next.
      expect(await standby.connection.query('SELECT count(*) FROM t')).toBe('31');
    }),
);

test(
  'a standby follows a large reload in which the rows exchange their unique values',
  longTest,
  () =>
    withPair(
      async (primary, standby) => {
        const load = (u: string): string =>
          `INSERT INTO t SELECT g, ${u} FROM generate_series(1, 6000) g`;
        await primary.run('CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE)', load('g'));
        await standby.service.follow(address, false, never);
        await standby.caughtUp();
        await primary.run(`DELETE FROM t; ${load('6001 - g')}`);
        await standby.caughtUp();
      },
      { transactionWritesMax: 2500 },
    ),
);

test('a standby purges the plaintext of a column, although the primary has finished before it hears of that', () =>
  withPair(async (primary, standby) => {
    const [ofPrimary, ofStandby] = [
      new KeyManager(primary.db.open),
      new KeyManager(standby.db.open),
    ];
    const encrypted = `(encryption = '{"fields": {"secret": []}}')`;
    await primary.run(
      'CREATE TABLE late (id int PRIMARY KEY, secret text)',
      "INSERT INTO late VALUES (1, 'a')",
    );
    await standby.service.follow(address, false, never);
    await primary.run(`CREATE TABLE early (secret text) WITH ${encrypted}`);
    await standby.caughtUp();
    expect(ofStandby.pendingPurges()).toEqual([]);

    standby.fault = () => themisError('CONNECTION_FAILED', { message: 'cut' });
    await primary.run(`ALTER TABLE late SET ${encrypted}`);
    const purges = ofPrimary.pendingPurges();
    await ofPrimary.endPurge(purges[0]!);
    expect(ofPrimary.pendingPurges()).toEqual([]);
    standby.fault = () => undefined;
    await standby.caughtUp();
    await primary.run("COMMENT ON TABLE late IS 'changed'");
    await standby.caughtUp();
    expect(ofStandby.pendingPurges()).toMatchObject([{ namespace: 'default' }]);

    await ofStandby.endPurge(ofStandby.pendingPurges()[0]!);
    await primary.run("COMMENT ON TABLE late IS 'again'");
    await standby.caughtUp();
    expect(ofStandby.pendingPurges()).toEqual([]);
    expect(await standby.contents()).toEqual(await primary.contents());
  }));

const encryptLate = `ALTER TABLE late SET (encryption = '{"fields": {"secret": []}}')`;

test.for([
  [1, 'lags', [encryptLate, 'DROP TABLE late']],
  [1, 'lags', [encryptLate, 'ALTER TABLE late DROP secret']],
  [0, 'lags', ['DROP TABLE late']],
  [1, 'starts over', [encryptLate]],
  [1, 'starts over', [encryptLate, 'DROP TABLE late']],
  [1, 'starts over', [encryptLate, 'ALTER TABLE late DROP secret, ADD secret text']],
  [0, 'starts over', ['ALTER TABLE late RENAME secret TO known', 'ALTER TABLE late ADD more int']],
] as const)('a standby runs %i purges if it %s after %j', ([count, kind, statements]) =>
  withPair(async (primary, standby) => {
    const keys = new KeyManager(standby.db.open);
    await primary.run(
      'CREATE TABLE late (id int PRIMARY KEY, secret text)',
      "INSERT INTO late VALUES (1, 'a')",
    );
    await standby.service.follow(address, false, never);
    await standby.caughtUp();

    standby.fault = () => themisError('CONNECTION_FAILED', { message: 'cut' });
    await primary.run(...statements);
    const errors = kind === 'lags' ? [] : [themisError('CHANGES_TRIMMED', { message: 'gone' })];
    standby.fault = () => errors.pop();
    await standby.caughtUp();
    expect(keys.pendingPurges()).toHaveLength(count);
    for (const purge of keys.pendingPurges()) await keys.endPurge(purge);
    expect(keys.pendingPurges()).toEqual([]);
    expect(await standby.contents()).toEqual(await primary.contents());
  }),
);

test('a standby has every model, refuses writes, and starts over if the changes are gone', () =>
  withPair(async (primary, standby) => {
    const { database } = primary.db;
    await database.createCollection({
      name: 'docs',
      encryption: { fields: { secret: ['equality'] } },
    });
    await database.createCollection({ name: 'links', type: 'edge' });
    await database.createCollection({ name: 'points', model: 'timeseries' });
    await database.createCollection({
      name: 'vitals',
      model: 'timeseries',
      encryption: { fields: { value: [] } },
    });
    await database.createCollection({
      name: 'faces',
      model: 'vector',
      vector: { field: 'v', dimension: 2 },
      encryption: { fields: { v: [] } },
    });
    await database.createCollection({
      name: 'vectors',
      model: 'vector',
      vector: { field: 'v', dimension: 2 },
    });
    const writes = (n: number): string[] => [
      `INSERT { _key: "k${n}", text: "quick fox", secret: ${n} } INTO docs`,
      `INSERT { _from: "docs/k1", _to: "docs/k${n}" } INTO links`,
      `INSERT { time: DATE_NOW(), value: ${n}, host: "a" } INTO points`,
      `INSERT { v: [1, ${n}] } INTO vectors`,
      `INSERT { time: ${n}, value: ${n} } INTO vitals`,
      `INSERT { v: [1, ${n}] } INTO faces`,
    ];
    for (const n of [1, 2, 3]) {
      for (const text of writes(n)) await database.query(text).all();
      if (n === 1) await standby.service.follow(address, false, never);
      if (n === 2) {
        await database.collection('docs').createIndex({ type: 'text', fields: ['text'] });
        await primary.db.open.store.createGraph('default', {
          name: 'g',
          edgeDefinitions: [{ collection: 'links', from: ['docs'], to: ['docs'] }],
        });
      }
      const errors = n === 3 ? [themisError('CHANGES_TRIMMED', { message: 'gone' })] : [];
      standby.fault = () => errors.pop();
      await standby.caughtUp();
    }
    const copy = standby.db.database;
    expect(
      await copy.query('FOR v IN OUTBOUND "docs/k1" GRAPH "g" SORT v._key RETURN v.secret').all(),
    ).toEqual([1, 2, 3]);
    expect(await copy.query('FOR p IN vitals RETURN p.value').all()).toEqual([1, 2, 3]);
    expect(standby.db.open.store.catalog().find('default', 'faces')!.indexes).toMatchObject([
      { type: 'vector', state: 'ready' },
    ]);
    expect(
      await copy
        .query('FOR f IN faces SORT APPROX_NEAR_COSINE(f.v, [1, 2]) DESC LIMIT 1 RETURN f.v')
        .all(),
    ).toEqual([[1, 2]]);
    for (const write of [
      ...[...writes(4), 'REMOVE "k1" IN docs'].map((text) => () => copy.query(text).all()),
      () => copy.createCollection({ name: 'more' }),
      () => copy.collection('docs').createIndex({ type: 'persistent', fields: ['a'] }),
      () => copy.collection('docs').truncate(),
      () => standby.db.open.store.dropNamespace('default'),
    ])
      await expect(write()).rejects.toMatchObject({ code: 'READ_ONLY' });
  }));

test(
  'readers see whole transactions on a failing link, and a switchover loses nothing',
  longTest,
  () =>
    withPair(async (primary, standby) => {
      const { prng, timers } = primary.db.env;
      await primary.run(
        'CREATE TABLE a (id int PRIMARY KEY, n int, moves int); INSERT INTO a SELECT generate_series(1, 20), 0, 0',
      );
      await standby.service.follow(address, false, never);
      await standby.caughtUp();
      standby.fault = () =>
        prng.chance(0.03) ? themisError('BAD_REQUEST', { message: 'cut off' }) : undefined;
      const move = (): string =>
        `UPDATE a SET n = n + 1, moves = moves + 1 WHERE id = ${prng.between(1, 20)}; UPDATE a SET n = n - 1 WHERE id = ${prng.between(1, 20)}`;
      let [moves, promoting] = [0, undefined as Promise<unknown> | undefined];
      for (
        let outcome;
        !(outcome = await primary.connection.query(move())).startsWith('ERROR 25006');
        await timers.sleep(promoting ? 1 : 100)
      ) {
        expect(outcome).toMatch(/^(UPDATE 1|ERROR 40001)/);
        if (outcome === 'UPDATE 1') expect(++moves).toBeLessThan(500);
        expect(await standby.connection.query('SELECT sum(n) FROM a')).toBe('0');
        if (moves === 60) promoting ??= standby.service.promote('switchover', never);
      }
      await promoting;
      expect(await standby.connection.query('SELECT sum(moves) FROM a')).toBe(String(moves));

      await standby.run(move());
      await expect(primary.service.promote('switchover', never)).rejects.toThrow('has handed over');
      await expect(primary.service.follow(address, false, never)).rejects.toThrow('--discard-data');
      await primary.service.follow(address, true, never);
      await primary.caughtUp();
    }),
);

test(
  'a large transaction that permutes unique values arrives whole, or not at all when the primary is lost',
  longTest,
  () =>
    withPair(async (primary, standby) => {
      await primary.run(
        'CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE); INSERT INTO t SELECT i, i FROM generate_series(1, 1100) i',
      );
      await standby.service.follow(address, false, never);
      await standby.caughtUp();
      await primary.run('UPDATE t SET u = -u; UPDATE t SET u = 1101 + u');
      await standby.caughtUp();
      const [before, lostMs] = [await standby.contents(), primary.db.env.clock.nowMs()];
      let chunks = 0;
      standby.fault = () =>
        ++chunks > 4 ? themisError('BAD_REQUEST', { message: 'cut off' }) : undefined;
      await primary.run('DELETE FROM t');
      await primary.db.env.timers.sleep(15_000);
      await expect(standby.service.promote('switchover', never)).rejects.toThrow('--force');
      expect(
        Math.abs((await standby.service.promote('failover', never))!.timeMs - lostMs),
      ).toBeLessThan(1500);
      expect(await standby.contents()).toEqual(before);
    }),
);

test('a switchover can be repeated, but is refused if it would leave two primaries', () =>
  withPair(async (primary, standby) => {
    const third = new Side(await openTestDatabase(primary.db.env, { shards: 1 }));
    const follow = async (side: Side, source: Side): Promise<void> => {
      side.other = source;
      await side.service.follow(address, true, never);
      await side.caughtUp();
    };
    await primary.run('CREATE TABLE t (id int)');
    await follow(standby, primary);
    await follow(third, standby);
    await expect(third.service.promote('switchover', never)).rejects.toThrow('a standby itself');

    await follow(third, primary);
    // An earlier attempt was interrupted after its first step.
    await primary.service.demote(await primary.service.id(), await standby.service.id());
    await expect(third.service.promote('switchover', never)).rejects.toThrow('another standby');
    await standby.service.promote('switchover', never);
    expect([primary, standby, third].map(({ service }) => service.role)).toEqual([
      'demoted',
      'primary',
      'standby',
    ]);
    await third.jobs.close();
    await third.db.open.close();
  }));

test('a standby without a complete copy cannot fence its primary', () =>
  withPair(async (primary, standby) => {
    await primary.run('CREATE TABLE t (id int)');
    const following = standby.service.follow(address, false, never);
    primary.isDown = true;
    await following;
    await expect(standby.service.promote('failover', never)).rejects.toThrow('--detach');
    await standby.service.promote('detach', never);
    expect(standby.service.role).toBe('primary');
  }));

test.each([
  ['a failover', 'ERROR 25006'],
  ['a failover whose fencing was cancelled', 'INSERT'],
  ['a failover that was reversed', 'INSERT'],
  ['detaching', 'INSERT'],
])('after %s, a write to an old primary that returns gives %s', (event, outcome) =>
  withPair(async (primary, standby) => {
    const { timers } = primary.db.env;
    await primary.run('CREATE TABLE t (id int)');
    await standby.service.follow(address, false, never);
    await standby.caughtUp();
    primary.isDown = true;
    await standby.service.promote(event === 'detaching' ? 'detach' : 'failover', never);
    await standby.run('INSERT INTO t VALUES (1)');
    await timers.sleep(3000);
    const [job] = await standby.jobs.list();
    expect(job!.progress?.problem).toBe(event === 'detaching' ? undefined : 'it is down');
    if (event.endsWith('cancelled')) await standby.jobs.cancel(job!.id);
    if (event.endsWith('reversed')) await standby.service.follow(address, true, never);
    primary.isDown = false;
    await timers.sleep(1500);
    expect(await primary.connection.query('INSERT INTO t VALUES (2)')).toContain(outcome);
    expect(standby.service.fencing.pending()).toEqual([]);
  }),
);

test('an idle standby advances without any part, and its backup lacks its key', () =>
  withPair(async (primary, standby) => {
    await primary.run('CREATE TABLE t (id int)');
    const after = await standby.db.open.store.changesEnd();
    await standby.service.follow({ ...address, token: 'the secret' }, false, never);
    await standby.caughtUp();
    standby.fault = () => themisError('BAD_REQUEST', { message: 'a part was requested' });
    await standby.caughtUp();
    for (const options of [{}, { after }]) {
      const snapshot = await BackupSnapshot.open(standby.db.open, options);
      for await (const lines of snapshot.whole())
        expect(Buffer.from(lines).toString()).not.toContain('the secret');
      snapshot.close();
    }
  }));

test('a standby co-locates a namespace that has data, and goes on following it', () =>
  withPair(async (primary, standby) => {
    await primary.run(
      steps[0]!,
      'CREATE TABLE w (id int PRIMARY KEY); CREATE TABLE k (id int) WITH (shard_key = id)',
    );
    await standby.service.follow(address, false, never);
    await standby.caughtUp();
    await primary.run('DROP TABLE k');
    await primary.db.open.store.setColocated('default', true);
    await primary.run(
      'UPDATE t SET v = u; INSERT INTO w VALUES (1); CREATE TABLE later AS TABLE t',
    );
    for (const text of ['DELETE FROM t WHERE u < 9', 'UPDATE later SET u = -u']) {
      await standby.caughtUp();
      await primary.run(text);
    }
    await standby.caughtUp();
    const { store } = standby.db.open;
    const shards = store
      .catalog()
      .collections('default')
      .map((each) => store.placementOf(each).shard);
    expect([store.catalog().isColocated('default'), new Set(shards).size]).toEqual([true, 1]);
  }));
