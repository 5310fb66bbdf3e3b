import { until } from '@themisdb/testing/until';
import { afterAll, describe, expect, test, vi } from 'vitest';
import { objectFrom, Quota, TimeSlice, utf8Decode, Account } from '@themisdb/base';
import { stringifyJson, accountKinds } from '@themisdb/protocol';
import { startTestServer } from '../../../testing/test-server.ts';
import { RequestContext } from '../../routing/request-context.ts';
import { collectText, resultsResponse, textResponse, type Requester } from './query-response.ts';

/** Every look at its clock ends a time slice. */
function hurriedRequest(): Requester & { yields: number } {
  let nowMs = 0;
  const clock = { monotonicMs: () => (nowMs += 100) };
  const timers = { yield: () => Promise.resolve(void hurried.yields++) };
  const hurried = {
    yields: 0,
    timeSlice: () => TimeSlice.urgent({ clock, timers } as never),
    memory: new Account(new Quota(2 ** 30), accountKinds.body, undefined),
    tryReserveResponse: () => true,
    transactionId: undefined,
    isClientGone: false,
  };
  return hurried;
}

test('long results are written in time slices, and give the same JSON', async () => {
  const long = 'ä'.repeat(400_000);
  const row = objectFrom({
    a: [long, 2n ** 60n, long, long],
    b: {},
    c: [`"${'😀'.repeat(600_000)}`],
  });
  const body = { absent: undefined, rows: [1, row, long, [], long, long, null], cursor: undefined };
  const hurried = hurriedRequest();
  const response = await resultsResponse(hurried, body, stringifyJson, undefined);
  expect(utf8Decode(response.bytes!) === `${stringifyJson(body)}\n`).toBe(true);
  expect(hurried.yields).toBeGreaterThan(2);
});

test('a long result that is needed whole is collected and encoded in time slices', async () => {
  const pieces = ['ä', 'b', '€'].map((unit) => unit.repeat(200_000));
  const hurried = hurriedRequest();
  const text = await collectText(hurried, pieces, undefined);
  const { bytes } = await textResponse(hurried, text, '\n');
  expect(utf8Decode(bytes!) === `${pieces.join('')}\n`).toBe(true);
  expect(hurried.yields).toBe(2 * pieces.length);
});

test('the error for an oversized result says that the query was committed', async () => {
  const body = { rows: ['a'.repeat(2_000_000), 1] };
  const tooLong = (): string => '[]'.padEnd(2 ** 28 + 1);
  const hurried = hurriedRequest();
  await expect(resultsResponse(hurried, body, tooLong, 1n)).rejects.toMatchObject({
    code: 'LIMIT_EXCEEDED',
    message: expect.stringContaining('was committed') as string,
    details: { limit: 'response', token: '0000000000000001' },
  });
  await expect(resultsResponse(hurried, body, tooLong, undefined)).rejects.toThrow(
    /^the results are too long/,
  );
});

test('no more is encoded for a client that has left', async () => {
  const hurried = Object.assign(hurriedRequest(), { isClientGone: true });
  const body = { rows: Array.from({ length: 20 }, () => 'a'.repeat(900_000)) };
  await expect(resultsResponse(hurried, body, stringifyJson, undefined)).rejects.toThrow(/closed/);
  expect(hurried.yields).toBe(1);
});

describe('a long response is charged while it is encoded', async () => {
  const server = await startTestServer();
  afterAll(() => server.stop());
  const ending = vi.spyOn(RequestContext.prototype, 'end');
  await server.send('POST', '/collections', { json: { name: 'c' } });
  const { queries, cursors } = (ending.mock.contexts[0] as RequestContext).services.database;
  ending.mockRestore();
  // The text takes 2 MB of memory, and its JSON 12 MB.
  const aql = 'REPEAT("\\u0001", 2000000)';
  const sql = 'repeat(chr(1), 2000000)';
  const begin = async (): Promise<Record<string, string>> => ({
    'x-themis-transaction': (await server.send('POST', '/transaction/begin', { json: {} })).json.id,
  });
  const asLines = (): Record<string, string> => ({ accept: 'application/x-ndjson' });
  const withKey = (): Record<string, string> => ({ 'idempotency-key': 'k' });
  const none = (): Record<string, string> => ({});
  const [retry, committed] = [/TOO_MANY_REQUESTS/, /LIMIT_EXCEEDED.*was committed/];

  test.each([
    ['aql', `RETURN ${aql}`, none, retry],
    ['sql', `SELECT ${sql}`, none, retry],
    ['aql', `INSERT {} INTO c RETURN ${aql}`, withKey, retry],
    ['aql', `INSERT {} INTO c RETURN ${aql}`, none, committed],
    ['sql', `DELETE FROM c; SELECT ${sql}`, asLines, committed],
    ['aql', `INSERT {} INTO c RETURN ${aql}`, begin, /LIMIT_EXCEEDED.*has run/],
  ])('%s: %s (%#)', async (language, query, headersOf, refusal) => {
    const request = { json: { query }, headers: await headersOf() };
    const others = queries.memory.lease();
    others.add(queries.memory.max - 12_000_000);
    const refused = await server.send('POST', `/query/${language}`, request);
    others.close();
    const { code, message } = refused.json.error;
    expect(`${code} ${message}`).toMatch(refusal);
    expect((await server.send('POST', `/query/${language}`, request)).status).toBe(200);
    await until(
      () => queries.memory.used,
      (bytes) => bytes < 100_000,
    );
  });

  test('a cursor ends if one of its pages is refused', async () => {
    const query = `FOR i IN 1..9 RETURN i == 2 ? ${aql} : ""`;
    const { cursor } = (await server.aql(query, {}, { batchSize: 1 })).json;
    const others = queries.memory.lease();
    others.add(queries.memory.max - 12_000_000);
    const refused = await server.send('POST', `/cursor/${cursor}`);
    others.close();
    expect([refused.code, cursors.count]).toEqual(['TOO_MANY_REQUESTS', 0]);
  });
});
