import { request, type ClientRequest } from 'node:http';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { sleep, TestCluster, type TestNode } from '../../testing/test-cluster.ts';
import { readResponse, type TestResponse } from '../../testing/test-server.ts';

/** The request timeout. It is short, but leaves enough time for a commit on a busy machine. */
const requestTimeoutMs = 1500;

let cluster: TestCluster;

beforeEach(async () => {
  cluster = await TestCluster.start(3, { 'limits.requestTimeoutMs': requestTimeoutMs });
  await cluster.atLeader((leader) => leader.send('POST', '/collections', { json: { name: 'c' } }));
});
afterEach(() => cluster.stop());

/** An import whose body is still being sent. */
function beginImport(node: TestNode): { outgoing: ClientRequest; response: Promise<TestResponse> } {
  const outgoing = request(`${node.url}/collections/c/import`, {
    method: 'POST',
    headers: { 'content-type': 'application/x-ndjson' },
    agent: false,
  });
  const response = new Promise<TestResponse>((resolve, reject) => {
    outgoing.on('response', (message) => resolve(readResponse(message)));
    outgoing.on('error', reject);
  });
  outgoing.write('{"n":1}\n');
  return { outgoing, response };
}

test('an import through a follower may take longer than a request', async () => {
  const { outgoing, response } = beginImport((await cluster.followers())[0]!);
  // This loop takes longer than the request timeout plus the grace period for forwarding.
  for (let n = 0; n < 5; n++) {
    await sleep(0.6 * requestTimeoutMs);
    outgoing.write('{"n":2}\n');
  }
  outgoing.end();
  expect((await response).json).toMatchObject({ created: 6 });
});

test('an import that fails after the request timeout reports what was committed', async () => {
  const { outgoing, response } = beginImport(await cluster.leader());
  outgoing.write('{"n":1}\n'.repeat(9000));
  await until(
    () => cluster.atLeader((leader) => leader.send('GET', '/collections/c?count=exact')),
    ({ json }) => json.count === 8000,
  );
  await sleep(1.5 * requestTimeoutMs);
  await cluster.atLeader((leader) => leader.send('DELETE', '/collections/c'));
  outgoing.end('{"n":1}\n'.repeat(9000));
  expect((await response).json).toMatchObject({
    retryable: false,
    error: { code: 'COLLECTION_NOT_FOUND', details: { committed: { line: 8000, created: 8000 } } },
  });
});

test('a stop waits for the requests of other nodes no longer than for those of clients', async () => {
  const { outgoing, response } = beginImport((await cluster.followers())[0]!);
  await until(
    () => cluster.atLeader((leader) => leader.send('GET', '/metrics')),
    ({ text }) => /themis_http_requests_in_flight [2-9]/.test(text),
  );
  await cluster.stopNode(await cluster.leader());
  const { status } = await response;
  outgoing.destroy();
  expect(status).toBe(503);
});
