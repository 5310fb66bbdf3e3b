import { expect, onTestFinished, test } from 'vitest';
import { startTestServer } from '../../../testing/test-server.ts';

test('a number that would be rounded is refused in a column of JSON, but not in a document', async () => {
  const server = await startTestServer();
  onTestFinished(() => server.stop());
  const query = 'CREATE TABLE t (j json, b jsonb); CREATE TABLE d () USING document';
  await server.send('POST', '/query/sql', { json: { query } });
  const statusOf = async (method: string, path: string, body: string): Promise<number> =>
    (await server.send(method, path, { body })).status;
  const long = '0.12345678901234567891';
  expect(await statusOf('POST', '/entity/t', `{"j": ${long}}`)).toBe(400);
  expect(await statusOf('PUT', '/entity/t/a', `{"b": {"n": [${long}]}}`)).toBe(400);
  const items = `{"items": [{"collection": "t", "entity": {"b": ${long}}}]}`;
  expect(await statusOf('POST', '/batch/put', items)).toBe(400);
  expect(await statusOf('POST', '/entity/t', `{"b": [${0.1 + 0.2}, "${long}"]}`)).toBe(201);
  expect(await statusOf('POST', '/entity/t', '{"b": 9007199254740993.5}')).toBe(400);
  expect(await statusOf('POST', '/entity/t', '{"b": 0.10000000000000001}')).toBe(201);
  const { json } = await server.send('POST', '/collections/t/import', {
    body: `{"b": ${1 / 3}}\n{"j": [${long}]}\n{"b": "${long}"}`,
    headers: { 'content-type': 'application/x-ndjson' },
  });
  expect(json).toMatchObject({ created: 2, errors: [{ line: 2 }] });
  expect(await statusOf('POST', '/entity/d', `{"b": ${long}}`)).toBe(201);
});

test('AQL and GraphQL refuse it too, as a parameter and as a literal', async () => {
  const server = await startTestServer();
  onTestFinished(() => server.stop());
  const query = 'CREATE TABLE t (b jsonb); CREATE TABLE d () USING document';
  await server.send('POST', '/query/sql', { json: { query } });
  const requests = (table: string, n: string): [string, string][] => [
    ['/query/aql', `{"query": "INSERT {b: @b} INTO ${table}", "params": {"b": [${n}]}}`],
    ['/query/aql', `{"query": "INSERT {b: ${n}} INTO @@t", "params": {"@t": "${table}"}}`],
    [
      '/graphql',
      `{"query": "mutation ($b: JSON) { insert_t(objects: {b: $b}) { affected_rows } }", "variables": {"b": ${n}}}`,
    ],
    ['/graphql', `{"query": "mutation { insert_t(objects: {b: {n: ${n}}}) { affected_rows } }"}`],
  ];
  const send = async ([path, body]: [string, string]): Promise<string> =>
    JSON.stringify((await server.send('POST', path, { body })).json);
  const long = '0.12345678901234567891';
  for (const each of requests('t', long)) expect(await send(each)).toContain('22003');
  for (const each of [
    ...requests('t', String(0.1 + 0.2)),
    ...requests('t', '9007199254740993'),
    ...requests('d', long).slice(0, 2),
  ])
    expect(await send(each)).not.toContain('error');
});
