import { request, type IncomingMessage } from 'node:http';
import { once } from 'node:events';
import type { TableReader } from '@themisdb/storage';
import { afterAll, expect, test, vi } from 'vitest';
import { readResponse, startTestServer } from '../../../testing/test-server.ts';
import { RequestContext } from '../../routing/request-context.ts';

const server = await startTestServer();
afterAll(() => server.stop());
const ending = vi.spyOn(RequestContext.prototype, 'end');
await server.send('POST', '/collections', { json: { name: 'c' } });
const { queries, store } = (ending.mock.contexts[0] as RequestContext).services.database;
ending.mockRestore();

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

test('a batch of writes reads few large entities ahead', async () => {
  const transaction = store.begin({ readOnly: true });
  const reader = transaction.reader(transaction.catalog.find('default', 'c')!);
  transaction.rollback();
  const getMany = vi.spyOn(Object.getPrototypeOf(reader) as TableReader, 'getMany');
  const { json } = await server.send('POST', '/batch/put', { json: updates({ n: 2 }) });
  expect(json.written).toBe(8);
  expect(getMany.mock.calls.map(([uuids]) => uuids.length)).toEqual([2, 2, 2, 2]);
  getMany.mockRestore();
});

test('an import is charged for its encoded rows until they are committed', async () => {
  const outgoing = request(`${server.url}/collections/c/import`, {
    method: 'POST',
    headers: { 'content-type': 'application/x-ndjson' },
    agent: false,
  });
  outgoing.write(`{"x": "${'a'.repeat(1000)}"}\n`.repeat(1000));
  await expect.poll(() => queries.memory.used).toBeGreaterThan(900_000);
  const [response] = (await once(outgoing.end(), 'response')) as [IncomingMessage];
  expect((await readResponse(response)).json.created).toBe(1000);
  await expect.poll(() => queries.memory.used).toBe(0);
});
