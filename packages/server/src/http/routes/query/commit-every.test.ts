import { expect, onTestFinished, test } from 'vitest';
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
