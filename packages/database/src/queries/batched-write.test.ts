import { withThresholds } from '@themisdb/testing';
import type { Transaction } from '@themisdb/storage';
import { describe, expect, test } from 'vitest';
import { withQueries, type TestQueries } from '../testing/test-queries.ts';

const documents = Array.from({ length: 100 }, (_, n) => ({ _key: `k${n}`, n, state: 'old' }));

describe.each([1, 3])('commitEvery on %i shards', (shards) => {
  const withDocuments = (body: (database: TestQueries) => Promise<void>): Promise<void> =>
    withQueries(shards, async (database) => {
      await database.load('docs', documents);
      await database.store.createIndex(database.collection('docs'), {
        type: 'persistent',
        fields: ['n'],
      });
      await body(database);
    });

  /** Runs `action` before the commit of the given transaction that writes, counted from 1. */
  function beforeCommit(
    number: number,
    action: () => unknown,
  ): { authorize: (transaction: Transaction) => Transaction } {
    let commits = 0;
    const authorize = (transaction: Transaction): Transaction => {
      const commit = transaction.commit.bind(transaction);
      transaction.commit = async () => {
        if (++commits === number) await action();
        return commit();
      };
      return transaction;
    };
    return { authorize };
  }

  test('updates each document once, also if that moves it in the index that is scanned', () =>
    withDocuments(async (database) => {
      const text =
        'FOR d IN docs FILTER d.n >= @from UPDATE d WITH { n: d.n + 1000 } IN docs OPTIONS { commitEvery: 30 }';
      const run = await database.start(text, { from: 10 });
      expect(await run.all()).toEqual([]);
      expect(run.stats).toMatchObject({ writesExecuted: 90, rowsReturned: 0 });
      const changed =
        'FOR d IN docs FILTER d.n >= 1000 COLLECT AGGREGATE s = SUM(d.n), r = COUNT_DISTINCT(d._rev) RETURN [s, r]';
      expect(await database.query(changed)).toEqual([[90_000 + 4950 - 45, 3]]);
    }));

  test('is listed once while a batch runs', () =>
    withDocuments(async (database) => {
      const listed: number[] = [];
      const text = 'FOR d IN docs UPDATE d WITH { n: 0 } IN docs OPTIONS { commitEvery: 60 }';
      for (const batch of [1, 2]) {
        const listing = beforeCommit(batch, () => listed.push(database.engine.running().length));
        await database.query(text, {}, listing);
      }
      expect(listed).toEqual([1, 1]);
    }));

  test('reads the documents of a batch together', () =>
    withDocuments(async (database) => {
      const sizes: number[] = [];
      const authorize = (transaction: Transaction): Transaction => {
        const open = transaction.writer.bind(transaction);
        transaction.writer = (table) => {
          const writer = open(table);
          const prefetch = writer.prefetch.bind(writer);
          writer.prefetch = (uuids) => {
            sizes.push(uuids.length);
            return prefetch(uuids);
          };
          return writer;
        };
        const at = transaction.at.bind(transaction);
        transaction.at = (snapshot) => {
          const view = at(snapshot);
          return view === transaction ? view : authorize(view);
        };
        return transaction;
      };
      const text = 'FOR d IN docs REMOVE d IN docs OPTIONS { commitEvery: 100 }';
      await withThresholds({ programRowsMax: 0 }, () => database.query(text, {}, { authorize }));
      expect(sizes).toEqual([32, 68]);
    }));

  test('applies SORT and LIMIT to the whole selection', () =>
    withDocuments(async (database) => {
      await database.query(
        'LET last = 99 FOR d IN docs LET age = last - d.n SORT age LIMIT 2, 95 REMOVE d._key IN docs OPTIONS { commitEvery: 10 }',
      );
      expect(await database.query('FOR d IN docs SORT d.n RETURN d.n')).toEqual([0, 1, 2, 98, 99]);
    }));

  test('evaluates the condition and the change again for documents that others have changed', () =>
    withDocuments(async (database) => {
      const others = beforeCommit(1, async () => {
        await database.query('UPDATE "k1" WITH { n: -1 } IN docs');
        await database.query('UPDATE "k97" WITH { n: 500 } IN docs');
        await database.query('UPDATE "k98" WITH { state: "kept" } IN docs');
        await database.query('REMOVE "k99" IN docs');
      });
      const text =
        'FOR d IN docs FILTER d.state == "old" SORT d.n UPDATE d WITH { n: d.n * 2 } IN docs OPTIONS { commitEvery: 10 }';
      const run = await database.start(text, {}, others);
      expect(run.stats).toMatchObject({ writesExecuted: 98, conflictRetries: 1 });
      expect(
        await database.query('FOR k IN ["k1", "k97", "k98", "k99"] RETURN DOCUMENT("docs", k).n'),
      ).toEqual([-2, 1000, 98, null]);
    }));

  test('does not continue in another collection that has taken the name', () =>
    withDocuments(async (database) => {
      let commits = 0;
      const authorize = (transaction: Transaction): Transaction => {
        const commit = transaction.commit.bind(transaction);
        transaction.commit = async () => {
          const result = await commit();
          if (++commits > 1) return result;
          await database.store.dropCollection(database.collection('docs'));
          await database.load('docs', documents);
          return result;
        };
        return transaction;
      };
      const text = 'FOR d IN docs SORT d.state REMOVE d IN docs OPTIONS { commitEvery: 10 }';
      const error = await database.start(text, {}, { authorize }).catch((e: unknown) => e);
      expect(await database.query('RETURN LENGTH(docs)')).toEqual([100]);
      expect(error).toMatchObject({ code: 'QUERY_INCOMPLETE', details: { writesCommitted: 10 } });
    }));

  test('reports how many writes remain after an error or a kill', () =>
    withDocuments(async (database) => {
      const failAt = (at: number): Promise<unknown> =>
        database.query(
          'FOR d IN docs SORT d.n UPDATE d WITH { state: d.n == @at ? FAIL("no") : "new" } IN docs OPTIONS { commitEvery: 10 }',
          { at },
        );
      await expect(failAt(5)).rejects.not.toMatchObject({ code: 'QUERY_INCOMPLETE' });
      await expect(failAt(35)).rejects.toMatchObject({
        code: 'QUERY_INCOMPLETE',
        retryable: false,
        details: { writesCommitted: 30 },
      });
      expect(await database.query('FOR d IN docs FILTER d.state == "new" RETURN 1')).toHaveLength(
        30,
      );

      const { engine } = database;
      const killing = beforeCommit(2, () => {
        const [whole] = engine.running();
        expect(whole).toMatchObject({ modifies: true, rows: 20 });
        engine.kill(whole!.id);
      });
      const removal = database.query(
        'FOR d IN docs REMOVE d IN docs OPTIONS { commitEvery: 10 }',
        {},
        killing,
      );
      await expect(removal).rejects.toMatchObject({
        details: { writesCommitted: 20, cause: 'QUERY_KILLED' },
      });
      expect(await database.query('RETURN COUNT(docs)')).toEqual([80]);
    }));
});

test('commitEvery is rejected where it cannot apply, and EXPLAIN writes nothing', () =>
  withQueries(1, async (database) => {
    await database.load('docs', documents);
    await database.load('other', []);
    const option = 'OPTIONS { commitEvery: 10 }';
    for (const text of [
      ...['0', '1.5', '"10"', 'null', '100001'].map(
        (size) => `FOR d IN docs REMOVE d IN docs OPTIONS { commitEvery: ${size} }`,
      ),
      `FOR d IN docs REMOVE d IN docs ${option} RETURN OLD`,
      `FOR d IN docs REMOVE d IN other ${option}`,
      `FOR d IN docs REMOVE d.state IN docs ${option}`,
      `FOR d IN docs FOR i IN 1..2 REMOVE d IN docs ${option}`,
      `FOR d IN docs INSERT d INTO other ${option}`,
      `FOR d IN docs UPSERT { n: 1 } INSERT {} UPDATE {} IN other ${option}`,
      `FOR d IN docs LET x = (INSERT {} INTO other) REMOVE d IN docs ${option}`,
      `LET x = (FOR d IN docs REMOVE d IN docs ${option}) RETURN 1`,
    ])
      await expect(database.query(text), text).rejects.toMatchObject({
        code: 'AQL_INVALID_OPTION',
        message: expect.stringContaining('commitEvery'),
      });
    const text = `FOR d IN docs REMOVE d IN docs ${option}`;
    const inTransaction = database.embedded.transaction((tx) => tx.query(text).all());
    await expect(inTransaction).rejects.toThrow('in a transaction');
    await database.query(`EXPLAIN ${text}`);
    expect(await database.query('RETURN COUNT(docs)')).toEqual([100]);
  }));
