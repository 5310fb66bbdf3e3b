// Work that is done once, although it is asked for many times. See docs/internals/request-path.md.
import { makeDatabase } from '@themisdb/database';
import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { embeddedSql } from './session/json-statement.ts';
import { TestConnection } from './testing/sql-connection.ts';
import { TestSql } from './testing/sql.ts';

test('a batch with thousands of parameters is parsed once', () =>
  withDatabase({}, async ({ open }) => {
    const connection = new TestConnection(open);
    const { cache } = connection.session.engine;
    const rows = Array.from({ length: 1500 }, (_, n) => `($${2 * n + 1}, $${2 * n + 2})`);
    const batch = `INSERT INTO t VALUES ${rows.join(', ')}`;
    const literals = batch.replaceAll('$', ' ');
    for (const text of [batch, batch, batch, literals, literals]) await cache.parse(text);
    expect(cache.parses).toBe(3);
  }));

test('simultaneous first runs of a statement make the plans of one', () =>
  withDatabase({}, async ({ open }) => {
    const plansFor = async (table: string, runs: number): Promise<number> => {
      await new TestSql(open).rows(
        `CREATE TABLE ${table} AS SELECT n, n % 10 AS m FROM generate_series(1, 200) n`,
        `CREATE INDEX ON ${table} (m)`,
      );
      const before = open.queries.plansMade;
      const outcomes = await Promise.all(
        Array.from({ length: runs }, (_, n) =>
          new TestSql(open).outcome(`SELECT min(n) FROM ${table} WHERE m = $1`, [`${1 + (n % 9)}`]),
        ),
      );
      for (const [n, { rows }] of outcomes.entries()) expect(rows).toEqual([[`${1 + (n % 9)}`]]);
      return open.queries.plansMade - before;
    };
    expect(await plansFor('a', 50)).toBe(await plansFor('b', 1));
  }));

test('the embedded subscribers of a query share one parsed result', () =>
  withDatabase({}, async ({ open }) => {
    const { engine } = new TestConnection(open).session;
    const database = makeDatabase(open, 'default', embeddedSql(engine));
    await database.sql('CREATE TABLE t AS SELECT 7 AS n');
    const end = new AbortController();
    const subscribers = [1, 2].map(() =>
      database.live('SELECT n FROM t', [], { signal: end.signal })[Symbol.asyncIterator](),
    );
    const [first, second] = await Promise.all(subscribers.map((each) => each.next()));
    expect(first!.value).toEqual([{ n: 7 }]);
    expect(second!.value).toBe(first!.value);
    end.abort();
    await Promise.all(subscribers.map((each) => each.next()));
  }));
