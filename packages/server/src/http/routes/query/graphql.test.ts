import { readFileSync } from 'node:fs';
import { buildClientSchema, getIntrospectionQuery, validateSchema } from 'graphql';
import { auditServer } from 'graphql-http';
import { createClient } from 'graphql-sse';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestServer, type TestServer } from '../../../testing/test-server.ts';

let server: TestServer;
beforeAll(async () => void (server = await startTestServer()));
afterAll(() => server.stop());

const post = (query: string, headers = {}) =>
  server.send('POST', '/graphql', { json: { query }, headers });
const client = () => createClient({ url: `${server.url}/graphql`, retryAttempts: 0 });

test('passes the audit of graphql-http', async () => {
  const results = await auditServer({ url: `${server.url}/graphql` });
  expect(
    results.flatMap((each) => (each.status === 'ok' ? [] : `${each.name}: ${each.reason}`)),
  ).toEqual([]);
  expect(results.length).toBeGreaterThan(50);
});

test('the how-to page has the results that it shows', async () => {
  const page = readFileSync(
    new URL('../../../../../../docs/how-to/graphql.md', import.meta.url),
    'utf8',
  );
  const blocks = (language: string): string[] =>
    [...page.matchAll(new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\`$`, 'gm'))].map(
      ([, text]) => text!,
    );
  for (const statement of blocks('sql')[0]!.trim().split('\n'))
    await server.running.database.sql(statement);
  for (const [i, query] of blocks('graphql').entries()) {
    const results = client().iterate({ query });
    expect((await results.next()).value).toEqual({ data: JSON.parse(blocks('json')[i]!) });
    await results.return!();
  }
  expect(
    validateSchema(buildClientSchema((await post(getIntrospectionQuery())).json.data)),
  ).toEqual([]);
  expect((await server.send('GET', '/metrics')).text).toContain(
    'themis_graphql_operations_total{type="mutation",outcome="ok"}',
  );
});

test('a subscription follows a mutation that is sent twice, and ends when its table is dropped', async () => {
  await server.running.database.sql('CREATE TABLE clicks (n int)');
  const results = client().iterate({ query: 'subscription { clicks { n } }' });
  expect((await results.next()).value).toEqual({ data: { clicks: [] } });
  const click = () =>
    post('mutation { insert_clicks(objects: { n: 1 }) { returning { _rev } } }', {
      'idempotency-key': 'once',
    });
  const { json } = await click();
  expect((await click()).json).toEqual(json);
  expect((await post('{ clicks { _rev } }')).json.data.clicks).toEqual(
    json.data.insert_clicks.returning,
  );
  expect((await results.next()).value).toEqual({ data: { clicks: [{ n: 1 }] } });
  await server.running.database.sql('DROP TABLE clicks');
  expect((await results.next()).value).toMatchObject({
    errors: [{ extensions: { code: 'GRAPHQL_INVALID' } }],
  });
  expect((await results.next()).done).toBe(true);
});
