import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { TestCluster } from '../../testing/test-cluster.ts';
import type { TestResponse } from '../../testing/test-server.ts';

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start(2, { 'limits.requestTimeoutMs': 1500 });
});
afterAll(() => cluster.stop());

/** Repeats a request that an election has interrupted. */
function untilServed(send: () => Promise<TestResponse>): Promise<TestResponse> {
  return until(send, ({ status }) => status !== 503);
}

test("a query that exceeds the server's request timeout is not retryable, also if it was forwarded", async () => {
  const aql = 'FOR i IN 1..1000000 FOR j IN 1..1000000 FILTER i + j < 0 RETURN i';
  const sql = 'SELECT count(*) FROM generate_series(1, 1000000000000) i WHERE i < 0';
  const nodes = [await cluster.leader(), ...(await cluster.followers())];
  const headers = { 'x-request-timeout': '600000' };
  const responses = nodes.flatMap((node) => [
    untilServed(() => node.send('POST', '/query/aql', { json: { query: aql } })),
    untilServed(() => node.send('POST', '/query/sql', { json: { query: sql }, headers })),
  ]);
  for (const { json } of await Promise.all(responses))
    expect(json).toMatchObject({
      retryable: false,
      error: { code: 'QUERY_TIMEOUT', message: expect.stringContaining('limits.requestTimeoutMs') },
    });
});
