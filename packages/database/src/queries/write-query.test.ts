import { expect, test } from 'vitest';
import type { Transaction } from '@themisdb/storage';
import { withQueries } from '../testing/test-queries.ts';

test('the results of a write show its final revisions', () =>
  withQueries(1, async (database) => {
    await database.load('people', [{ age: 31 }, { age: 22 }]);
    const run = await database.start(
      'FOR p IN people UPDATE p WITH { age: p.age + 1 } IN people RETURN [NEW._rev, NEW]',
    );
    const rows = (await run.all()) as unknown as [string, { _rev: string }][];
    const stored = await database.query('FOR p IN people RETURN p._rev');
    expect(rows.map(([rev]) => rev)).toEqual(stored);
    expect(rows.map(([, document]) => document._rev)).toEqual(stored);
    expect(run.commitTimestamp).toBeDefined();
  }));

test('writes are repeated after a conflict, and lose no update', () =>
  withQueries(1, async (database) => {
    await database.load('people', [{ _key: 'ann', age: 31 }]);
    const text =
      'FOR p IN people FILTER p._key == "ann" UPDATE p WITH { age: p.age + 1 } IN people RETURN NEW.age';
    const runs = await Promise.all(Array.from({ length: 8 }, () => database.start(text)));
    const ages = await Promise.all(runs.map((run) => run.all()));
    expect(ages.flat().sort()).toEqual([32, 33, 34, 35, 36, 37, 38, 39]);
    expect(runs.some((run) => run.stats.conflictRetries > 0)).toBe(true);
  }));

test('a write that is killed once its commit has begun reports a success', () =>
  withQueries(1, async (database) => {
    await database.load('docs', []);
    const { engine } = database;
    const authorize = (transaction: Transaction): Transaction => {
      const commit = transaction.commit.bind(transaction);
      transaction.commit = () => {
        engine.kill(engine.running()[0]!.id);
        return commit();
      };
      return transaction;
    };
    const text = 'FOR i IN 1..3 INSERT { i } INTO docs RETURN NEW.i';
    const run = await database.start(text, {}, { authorize });
    run.kill();
    expect(await run.all()).toEqual([1, 2, 3]);
    expect(run.state).toBe('finished');
  }));
