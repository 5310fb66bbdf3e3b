import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import {
  hostileCalls,
  hostileClauses,
  hostileQuery,
  hostileRequestsOf,
  type HostileRequest,
} from '../../testing/hostile-input.ts';
import { startServerProcess, type ServerProcess } from '../../testing/server-process.ts';
import { routes } from './index.ts';
import { readResponse } from '../../testing/test-server.ts';

// Runs a real server with a 256 MB heap. Its watchdog measures CPU time, so only a real stall makes it
// exit, however busy the machine is. At full effort it sends every generated request instead of a
// sample.
const stride = byEffort(7, 7, 1);
const folder = mkdtempSync(join(tmpdir(), 'themis-hostile-'));
/** Longer than a test may run, so that a busy machine does not end a large statement. */
const timeoutMs = 3_600_000;
const maxRuntime = timeoutMs / 1000;
let server: ServerProcess;

beforeAll(async () => {
  const settings = {
    'limits.stallMs': '10000',
    // The defaults would cap the timeouts that the requests ask for.
    'limits.requestTimeoutMs': String(timeoutMs),
    'query.runtimeMsMax': String(timeoutMs),
  };
  server = await startServerProcess(folder, settings, ['--max-old-space-size=256']);
  for (const name of ['victim', 'bystander'])
    await server.send('POST', '/collections', { json: { name } });
  await server.aql('INSERT {_key: "k", n: 1} INTO bystander');
});

afterAll(async () => {
  server.kill('SIGKILL');
  await server.ended;
  rmSync(folder, { recursive: true });
});

/** Returns the error code, or the status of a success. Fails on a server error or a lost connection. */
async function send({ name, method, path, ...request }: HostileRequest): Promise<string> {
  const headers = { 'x-request-timeout': String(timeoutMs), ...request.headers };
  const { status, code } = await server
    .open(method, path, { ...request, headers })
    .then<{ status: number; code?: string | undefined }>((response) => {
      if (path !== '/live' || response.statusCode !== 200) return readResponse(response);
      // This stream never ends.
      response.destroy();
      return { status: 200, code: undefined };
    })
    .catch((cause: unknown) => {
      throw new Error(`no response to ${name}`, { cause });
    });
  expect(status, name).not.toBe(500);
  return code ?? String(status);
}

/** Runs an attack while another client keeps reading. */
async function withBystander(attack: () => Promise<void>): Promise<void> {
  const over = new AbortController();
  const read = async (): Promise<void> => {
    do {
      const { json } = await server.aql('RETURN DOCUMENT("bystander/k").n');
      expect(json).toMatchObject({ results: [1] });
      await sleep(20);
    } while (!over.signal.aborted);
  };
  const attacking = attack().finally(() => over.abort());
  // If the server has died, the attacker's error names the request.
  for (const outcome of await Promise.allSettled([attacking, read()]))
    if (outcome.status === 'rejected') throw outcome.reason;
}

/** Sends a fixed sample with at least one request of each group. */
function sendSample(groups: readonly (readonly HostileRequest[])[]): Promise<void> {
  return withBystander(async () => {
    for (const [group, requests] of groups.entries()) {
      const first = group % Math.min(stride, requests.length);
      for (let i = first; i < requests.length; i += stride) await send(requests[i]!);
    }
  });
}

test('every route', () => sendSample(routes.map((route) => [...hostileRequestsOf(route)])));

test('every AQL function', () => sendSample(hostileCalls()));

test('operators and clauses', () => sendSample(hostileClauses()));

test('large bodies at once', () =>
  withBystander(async () => {
    const body = `[${'[[]],'.repeat(3_300_000)}0]`;
    const paths = ['/auth/login', '/query/aql', '/batch/put'].flatMap((path) => [path, path]);
    // The server may close the connection before the client has sent the rest of a refused body.
    const sent = paths.map((path) => server.send('POST', path, { body }).catch(() => undefined));
    for (const response of await Promise.all(sent))
      if (response !== undefined) expect([413, 429]).toContain(response.status);
  }));

test('large statements stage their writes, and leave no memory charged', () =>
  withBystander(async () => {
    const run = (query: string): Promise<string> => send(hostileQuery(query, query, maxRuntime));
    await server.send('POST', '/collections', { json: { name: 'rows' } });
    const insert = (rows: number): Promise<string> =>
      run(`FOR i IN 1..${rows} INSERT {n: i} INTO rows`);
    expect(await insert(byEffort(60_000, 60_000, 900_000))).toBe('200');
    for (let i = 0; i < 3; i++) expect(await insert(20_000)).toBe('200');
    for (const write of [
      'UPDATE d WITH {m: 1} IN rows',
      'REMOVE d IN rows OPTIONS {ignoreErrors: true}',
    ])
      expect(await run(`FOR d IN rows ${write}`)).toBe('200');
    expect(await insert(20_000)).toBe('200');
    expect((await server.aql('RETURN LENGTH(rows)')).json.results).toEqual([20_000]);
  }));

test('reads of many large documents', () =>
  withBystander(async () => {
    await server.send('POST', '/collections', { json: { name: 'large' } });
    for (let i = 0; i < 36; i++)
      await server.aql(`INSERT {_key: "${i}", text: REPEAT("x", 8000000)} INTO large`);
    const body = JSON.stringify({ items: Array.from({ length: 1000 }, () => 'large/1') });
    expect(await send({ name: 'batch', method: 'POST', path: '/batch/get', body })).toBe(
      'LIMIT_EXCEEDED',
    );
    const backup = await server.open('GET', '/api/admin/backup');
    await finished(backup.resume());
    const index = await server.send('POST', '/collections/large/indexes', {
      json: { fields: ['n'] },
    });
    expect([backup.statusCode, index.status]).toEqual([200, 201]);
    const feed = await server.send('GET', '/changefeed?collection=large');
    expect(feed.json).toMatchObject({ has_more: true });
    const [scan, lookup] = [
      'FOR d IN large RETURN d',
      'FOR i IN 0..35 RETURN DOCUMENT("large", TO_STRING(i))',
    ];
    const inOneBatch = JSON.stringify({
      query: scan,
      options: { batchSize: 1000, maxRuntime },
    });
    expect(await send({ ...hostileQuery(scan, scan), body: inOneBatch })).toBe('QUERY_MEMORY');
    expect(await send(hostileQuery(lookup, lookup, maxRuntime))).toBe('QUERY_MEMORY');
    // By default, a batch of large documents ends early.
    expect(await send(hostileQuery(scan, scan, maxRuntime))).toBe('200');
  }));
