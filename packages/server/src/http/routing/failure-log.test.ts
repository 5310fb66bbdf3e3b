import type { Log, LogLevel } from '@themisdb/base';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { makeConfig } from '../../config/config.ts';
import { startServer, type RunningServer } from '../../server.ts';
import { testClient, type TestClient } from '../../testing/test-server.ts';

const lines: { level: LogLevel; requestId: unknown }[] = [];
const log: Log = {
  write: (level, _message, fields) => void lines.push({ level, requestId: fields?.['requestId'] }),
};
let server: RunningServer;
let client: TestClient;
beforeAll(async () => {
  const rules = () => [
    {
      kind: 'checks' as const,
      prepare() {
        throw new TypeError('a bug of ours');
      },
    },
  ];
  server = await startServer(makeConfig({ port: 0, engine: 'memory' }), { log, rules, onBug() {} });
  client = testClient(server.url);
  await client.send('POST', '/collections', { json: { name: 'c' } });
});
afterAll(() => server.stop());
beforeEach(() => void lines.splice(0));

test('a bug is logged with the request id that the client received', async () => {
  const response = await client.send('PUT', '/entity/c/x', { json: {} });
  expect(response.code).toBe('INTERNAL');
  expect(lines).toEqual([{ level: 'error', requestId: response.json.request_id }]);
});

test.each([
  ['LIVE FOR i IN [1] RETURN i', 'NOT_IMPLEMENTED'],
  ['RETRN 1', 'AQL_PARSE'],
])('%s is a client error and is not', async (query, code) => {
  expect((await client.aql(query)).code).toBe(code);
  expect(lines).toEqual([]);
});
