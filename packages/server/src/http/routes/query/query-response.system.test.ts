import { afterAll, expect, test } from 'vitest';
import { startTestServer } from '../../../testing/test-server.ts';

const server = await startTestServer();
afterAll(() => server.stop());

// This limit of 512 MB belongs to the runtime, and cannot be lowered.
test.each<[string, object]>([
  ['a page', {}],
  ['a stream', { accept: 'application/x-ndjson' }],
])('results longer than a text can be, as %s', async (_, headers) => {
  const s = 'REPEAT("x", 16777216)';
  const json = { query: `LET a = [${s}] LET b = [a, a, a, a, a, a] RETURN [b, b, b, b, b, b]` };
  const response = await server.send('POST', '/query/aql', { json, headers: { ...headers } });
  // The query may hit its memory limit before the response exceeds the maximum string length.
  const [code] = /LIMIT_EXCEEDED|QUERY_MEMORY/.exec(response.text) ?? [];
  expect(code).toBeDefined();
  const refused = code === 'QUERY_MEMORY' ? 413 : 400;
  expect(response.status).toBe('accept' in headers ? 200 : refused);
  expect((await server.aql('RETURN 1')).json.results).toEqual([1]);
});
