import { afterEach, describe, expect, test, vi } from 'vitest';
import { LiveQueries, makeDatabase, type Database } from '@themisdb/database';
import { withDatabase, type TestDatabase } from '@themisdb/database/testing';
import { looksLikeSql } from '@themisdb/protocol';
import { PendingRecord } from '@themisdb/storage/commit';
import { byEffort } from '@themisdb/testing/effort';
import { SqlEngine } from './engine.ts';
import { embeddedSql } from './json-statement.ts';

await (await import('@themisdb/sql')).loadSqlParser();

afterEach(() => void vi.restoreAllMocks());

interface Subscription {
  readonly query: string;
  readonly params?: readonly (string | number)[];
  readonly role?: string;
}

/** A table without an index on `owner`, and the latest results of some live queries. */
class Board {
  readonly db: Database;
  readonly env: TestDatabase['env'];
  readonly latest = new Map<Subscription, unknown>();
  readonly #live: LiveQueries;
  readonly #stop = new AbortController();
  readonly #following: Promise<void>[] = [];

  constructor({ open, env }: TestDatabase) {
    this.#live = new LiveQueries(open);
    this.db = makeDatabase(open, 'default', embeddedSql(new SqlEngine(open)), this.#live);
    this.env = env;
  }

  follow(subscription: Subscription): void {
    const { query, params, role } = subscription;
    const signal = AbortSignal.any([this.#stop.signal]);
    const follow = async (): Promise<void> => {
      for await (const rows of this.db.live(query, params, { signal, ...(role && { role }) }))
        this.latest.set(subscription, rows);
    };
    this.#following.push(follow().catch((error) => void this.latest.set(subscription, error)));
  }

  async runsAfter(statement: string): Promise<number> {
    await this.env.timers.sleep(1000);
    const { runs } = this.#live.stats;
    await this.db.sql(statement);
    await this.env.timers.sleep(1000);
    return this.#live.stats.runs - runs;
  }

  /** The first result of a new subscription is that of an ordinary run. */
  async currentResult({ query, params, role }: Subscription): Promise<unknown> {
    // Another text keeps the subscriptions from sharing their runs.
    const text = `${query} ${looksLikeSql(query) ? '--' : '//'} once`;
    for await (const rows of this.db.live(text, params, role ? { role } : {})) return rows;
    return undefined;
  }

  async close(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#following);
  }
}

function withBoard(shards: number, body: (board: Board) => Promise<void>): Promise<void> {
  return withDatabase({ shards }, async (given) => {
    const board = new Board(given);
    await board.db.sql(`
      CREATE TABLE notes (id int PRIMARY KEY, owner text, team int, n int);
      CREATE INDEX ON notes (n);
      CREATE TABLE members (team int PRIMARY KEY, name text);
      INSERT INTO notes SELECT i, 'nobody', 9, i FROM generate_series(100, 400) i;
      CREATE ROLE ann; CREATE ROLE bob; CREATE ROLE eve;
      GRANT SELECT ON notes, members TO ann, bob, eve;
      ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
      CREATE POLICY own ON notes TO ann USING (owner = current_user);
      CREATE POLICY teams ON notes TO bob USING (team IN (SELECT team FROM members WHERE name = current_user));
      CREATE POLICY past ON notes TO eve USING (team <= extract(epoch FROM now())::int % 100000);
      ANALYZE`);
    try {
      await body(board);
    } finally {
      await board.close();
    }
  });
}

const newest = 'SELECT id FROM notes ORDER BY id DESC LIMIT 3';

const subscriptions: readonly Subscription[] = [
  { query: 'SELECT * FROM notes WHERE owner = $1 ORDER BY id', params: ['ann'] },
  { query: "SELECT count(*) FROM notes WHERE owner = 'bob' OR team IS NULL" },
  { query: "SELECT id FROM notes WHERE owner <> 'ann' ORDER BY n, id LIMIT 2 OFFSET 1" },
  { query: 'SELECT id FROM notes WHERE n < 3 AND team IN (0, 1) ORDER BY id' },
  {
    query:
      "SELECT id FROM notes WHERE owner = 'ann' UNION SELECT n FROM notes WHERE team = 2 ORDER BY 1",
  },
  {
    query: "SELECT id FROM notes JOIN members USING (team) WHERE name = 'bob' AND n < 9 ORDER BY 1",
  },
  {
    query:
      'SELECT team, (SELECT max(id) FROM notes WHERE team > m.team AND id < 9) FROM members m ORDER BY 1',
  },
  { query: 'FOR r IN notes FILTER r.team < 1 SORT r.id RETURN r.id' },
  { query: 'SELECT * FROM notes ORDER BY id', role: 'ann' },
  { query: 'SELECT id FROM notes WHERE team = 1 ORDER BY n LIMIT 9', role: 'ann' },
  { query: newest, role: 'bob' },
];

/** Makes random writes, and returns the first query whose result is then out of date. */
async function findMissedUpdate(board: Board, steps: number): Promise<string | undefined> {
  const { db, env } = board;
  const small = (): number => env.prng.between(0, 3);
  const name = (): string => env.prng.pick(["'ann'", "'bob'", 'NULL']);
  const team = (): number | string => (env.prng.chance(0.1) ? 'NULL' : small());
  const upsert = (): string =>
    `INSERT INTO notes VALUES (${small()}, ${name()}, ${team()}, ${small()})
     ON CONFLICT (id) DO UPDATE SET owner = excluded.owner, team = excluded.team`;
  const writes = [
    upsert,
    upsert,
    () => `${upsert()}; ${upsert()}`,
    () => `UPDATE notes SET owner = ${name()} WHERE id < ${small()}`,
    () => `UPDATE notes SET n = ${small()} WHERE id = ${small()}`,
    () => `DELETE FROM notes WHERE id = ${small()}`,
    () =>
      `INSERT INTO notes SELECT g, ${name()}, ${team()}, g FROM generate_series(0, 3) g ON CONFLICT DO NOTHING`,
    () =>
      `INSERT INTO members VALUES (${small()}, ${name()}) ON CONFLICT (team) DO UPDATE SET name = excluded.name`,
  ];
  for (const each of subscriptions) board.follow(each);
  for (let step = 0; step < steps; step++) {
    // A second write meets the runs that the first has caused.
    for (let left = env.prng.between(1, 2); left > 0; left--) await db.sql(env.prng.pick(writes)());
    await env.timers.sleep(1000);
    for (const each of subscriptions) {
      const expected = await board.currentResult(each);
      if (JSON.stringify(board.latest.get(each)) !== JSON.stringify(expected)) return each.query;
    }
  }
  return undefined;
}

describe.each(byEffort([3], [1, 3]))('on %i shards', (shards) => {
  test('no update is missed after random writes', () =>
    withBoard(shards, async (board) => {
      expect(await findMissedUpdate(board, byEffort(5, 20, 1000))).toBeUndefined();
    }));

  test.each([
    'SELECT * FROM notes WHERE owner = $1',
    'SELECT count(*) FROM notes WHERE lower(owner) = $1 OR team = 0',
    'SELECT * FROM notes WHERE owner = $1 ORDER BY id DESC LIMIT 50',
    'SELECT * FROM notes WHERE owner = $1 AND n > 390',
  ])('a write runs only the queries of its old and its new owner: %s', (query) =>
    withBoard(shards, async (board) => {
      for (let i = 0; i < byEffort(4, 8, 1000); i++) board.follow({ query, params: [`u${i}`] });
      expect(await board.runsAfter("INSERT INTO notes VALUES (500, 'u1', 1, 500)")).toBe(1);
      expect(await board.runsAfter("UPDATE notes SET owner = 'u2' WHERE id = 500")).toBe(2);
      expect(await board.runsAfter('UPDATE notes SET n = n + 1 WHERE id = 395')).toBe(0);
      expect(await board.runsAfter('DELETE FROM notes WHERE id = 500')).toBe(1);
      const two = "INSERT INTO notes VALUES (501, 'u1', 1, 501), (502, 'u3', 1, 502)";
      expect(await board.runsAfter(two)).toBe(2);
    }),
  );

  test.each(['SELECT * FROM notes', newest])('a hidden row causes no run: %s', (query) =>
    withBoard(shards, async (board) => {
      await board.db.sql("INSERT INTO members VALUES (1, 'bob')");
      for (const role of ['ann', 'bob']) board.follow({ query, role });
      expect(await board.runsAfter("INSERT INTO notes VALUES (500, 'other', 2, 0)")).toBe(0);
      expect(await board.runsAfter("INSERT INTO notes VALUES (501, 'ann', 2, 0)")).toBe(1);
      expect(await board.runsAfter("INSERT INTO notes VALUES (502, 'other', 1, 0)")).toBe(1);
    }),
  );
});

test('the random writes find a shard that tests only the new row', () =>
  withBoard(1, async (board) => {
    const real = PendingRecord.prototype;
    const isWatching = (): boolean => new Error().stack!.includes('mayPass');
    vi.spyOn(real, 'committed', 'get').mockImplementation(function (this: PendingRecord) {
      return isWatching() ? undefined : this.parts.committed;
    });
    expect(await findMissedUpdate(board, 100)).toBeDefined();
  }));

test('a condition that fails for a row ends the subscription, and does not fail the writer', () =>
  withBoard(1, async (board) => {
    const subscription = { query: 'SELECT id FROM notes WHERE 10 / team > 5' };
    board.follow(subscription);
    expect(await board.runsAfter("INSERT INTO notes VALUES (1, 'ann', 0, 0)")).toBe(1);
    expect(String(board.latest.get(subscription))).toContain('division by zero');
  }));

test('a policy that reads the clock is not tested with the time of the last run', () =>
  withBoard(1, async (board) => {
    await board.db.sql('TRUNCATE notes');
    const subscription = { query: 'SELECT id FROM notes', role: 'eve' };
    board.follow(subscription);
    await board.runsAfter(
      "INSERT INTO notes VALUES (1, 'ann', extract(epoch FROM now())::int % 100000, 0)",
    );
    expect(board.latest.get(subscription)).toEqual([{ id: 1 }]);
  }));

test.each(['now() < until', 'is_open(until)'])(
  'a row leaves the result when its policy %s expires',
  (policy) =>
    withBoard(1, async (board) => {
      await board.db.sql(`CREATE TABLE shares AS SELECT 1 AS id, now() + interval '2 s' AS until;
      CREATE FUNCTION is_open(t timestamptz) RETURNS bool STABLE LANGUAGE plpgsql AS 'BEGIN RETURN now() < t; END';
      ALTER TABLE shares ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON shares USING (${policy}); GRANT SELECT ON shares TO eve`);
      const subscriptions = ['FOR s IN shares RETURN s.id', 'SELECT id FROM shares'].map(
        (query) => ({ query, role: 'eve' }),
      );
      for (const each of subscriptions) board.follow(each);
      await board.runsAfter('SELECT');
      await board.env.timers.sleep(10_000);
      for (const each of subscriptions) expect(board.latest.get(each), each.query).toEqual([]);
    }),
);
