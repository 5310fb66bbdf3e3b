import { expect, onTestFinished, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { connectSql } from '../../../testing/postgres-client.ts';
import { startTestServer, type TestResponse } from '../../../testing/test-server.ts';

test('a retry with the same idempotency key does not repeat the batches of commitEvery', async () => {
  const server = await startTestServer();
  onTestFinished(() => server.stop());
  await server.send('POST', '/collections', { json: { name: 'docs' } });
  await server.aql('FOR i IN 1..50 INSERT { i, n: 0 } INTO docs');
  const query =
    'FOR d IN docs SORT d.i UPDATE d WITH { n: d.i == @failAt ? FAIL("no") : d.n + 1 } IN docs OPTIONS { commitEvery: 10 }';
  const send = (key: string, failAt: number): Promise<TestResponse> =>
    server.send('POST', '/query/aql', {
      json: { query, params: { failAt } },
      headers: { 'idempotency-key': key },
    });

  const first = await send('complete', 0);
  expect(first.json.stats.writesExecuted).toBe(50);
  expect((await send('complete', 0)).json).toEqual(first.json);

  const failed = await send('incomplete', 25);
  expect([failed.status, failed.code]).toEqual([409, 'QUERY_INCOMPLETE']);
  expect(failed.text).toContain('committed 20 writes');
  expect((await send('incomplete', 25)).json.error).toMatchObject({
    code: 'UNKNOWN_OUTCOME',
    details: { begun: true },
  });

  const sum = await server.aql('FOR d IN docs COLLECT AGGREGATE s = SUM(d.n) RETURN s');
  expect(sum.json.results).toEqual([70]);
});

test('a request that fails after a commit is not repeated because the catalog has changed', async () => {
  const server = await startTestServer();
  onTestFinished(() => server.stop());
  const other = await connectSql(server.running.port);
  await other.query(`CREATE TABLE t (id int PRIMARY KEY, v int, CHECK (id < 3 OR v = 0));
    INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)`);
  await other.query('BEGIN; SELECT FROM t WHERE id = 2 FOR UPDATE');
  const updating = server.aql(
    'FOR d IN t SORT d.id UPDATE d WITH { v: d.v + 1 } IN t OPTIONS { commitEvery: 1 }',
  );
  await until(
    () => other.query('SELECT FROM t WHERE v = 1'),
    ({ rowCount }) => rowCount !== 0,
  );
  await server.send('POST', '/collections', { json: { name: 'unrelated' } });
  await other.query('ROLLBACK');
  expect((await updating).code).toBe('QUERY_INCOMPLETE');
  expect((await other.query('SELECT max(v) FROM t')).rows).toEqual([{ max: 1 }]);
  await other.end();
});
