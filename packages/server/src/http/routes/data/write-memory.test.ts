import { request, type IncomingMessage } from 'node:http';
import { once } from 'node:events';
import type { TableWriter } from '@themisdb/storage';
import { until } from '@themisdb/testing/until';
import { afterAll, expect, test, vi } from 'vitest';
import { readResponse, startTestServer } from '../../../testing/test-server.ts';
import { RequestContext } from '../../routing/request-context.ts';

const server = await startTestServer();
afterAll(() => server.stop());
const ending = vi.spyOn(RequestContext.prototype, 'end');
await server.send('POST', '/collections', { json: { name: 'c' } });
const { queries, store } = (ending.mock.contexts[0] as RequestContext).services.database;
ending.mockRestore();

const transaction = store.begin({});
const collection = transaction.catalog.find('default', 'c')!;
const writers = Object.getPrototypeOf(transaction.writer(collection)) as TableWriter;
transaction.rollback();

await server.aql('FOR i IN 0..7 INSERT { _key: CONCAT("k", i), x: REPEAT("a", 1100000) } INTO c');
const updates = (entity: object): object => ({
  items: Array.from({ length: 8 }, (_, i) => ({ ref: `c/k${i}`, mode: 'update', entity })),
});

test('a batch ends at the first item for which others leave no memory, and writes nothing', async () => {
  const others = queries.memory.lease();
  others.add(queries.memory.max - 8_000_000);
  const refused = await server.send('POST', '/batch/put', { json: updates({ n: 1 }) });
  others.close();
  expect([refused.status, refused.code]).toEqual([429, 'TOO_MANY_REQUESTS']);
  expect((await server.aql('FOR d IN c FILTER d.n == 1 RETURN 1')).json.results).toEqual([]);
});

test('the large entities that a batch of writes reads ahead are charged', async () => {
  const used: number[] = [];
  const { update } = writers;
  const spy = vi.spyOn(writers, 'update').mockImplementation(function (
    this: TableWriter,
    ...given
  ) {
    used.push(queries.memory.used);
    return update.apply(this, given);
  });
  const { json } = await server.send('POST', '/batch/put', { json: updates({ n: 2 }) });
  spy.mockRestore();
  expect(json.written).toBe(8);
  expect(used[0]).toBeGreaterThan(8 * 1_100_000);
});

test('an import is charged for its encoded rows until they are committed', async () => {
  const outgoing = request(`${server.url}/collections/c/import`, {
    method: 'POST',
    headers: { 'content-type': 'application/x-ndjson' },
    agent: false,
  });
  outgoing.write(`{"x": "${'a'.repeat(1000)}"}\n`.repeat(1000));
  await until(
    () => queries.memory.used,
    (bytes) => bytes > 900_000,
  );
  const [response] = (await once(outgoing.end(), 'response')) as [IncomingMessage];
  expect((await readResponse(response)).json.created).toBe(1000);
  await until(
    () => queries.memory.used,
    (bytes) => bytes === 0,
  );
});

test('an import ends at the first existing entity for which others leave no memory', async () => {
  const others = queries.memory.lease();
  others.add(queries.memory.max - 3_000_000);
  const update = vi.spyOn(writers, 'update');
  const refused = await server.send('POST', '/collections/c/import?on_duplicate=update', {
    headers: { 'content-type': 'application/x-ndjson' },
    body: Array.from({ length: 8 }, (_, i) => `{"_key": "k${i}"}\n`).join(''),
  });
  others.close();
  expect(refused.code).toBe('TOO_MANY_REQUESTS');
  expect(update.mock.calls.length).toBeLessThan(4);
  update.mockRestore();
});
