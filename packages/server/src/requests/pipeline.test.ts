// Each step of the request pipeline, through each protocol.
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { AuditLog, AuthState } from '@themisdb/auth';
import { errorFromProblem, themisError } from '@themisdb/protocol';
import { sqlstateOf } from '@themisdb/sql';
import { StoreTransaction } from '@themisdb/coordinator';
import { longTest } from '@themisdb/testing/effort';
import { makeConfig } from '../config/config.ts';
import { startServer, type RunningServer } from '../server.ts';
import { connectSql, outcomeOf } from '../testing/postgres-client.ts';
import { firstLiveEvent, testClient } from '../testing/test-server.ts';
import { startCollector, valueOf } from '../testing/trace-collector.ts';
import { LargeRequests } from './large-requests.ts';
import { connectGrpc, problemOfCall, rowsOf } from '../testing/grpc-client.ts';

const password = 'correct horse battery';
const login = (user: string) => ({ authorization: `Basic ${btoa(`${user}:${password}`)}` });

/** Resolves with `ok` or a SQLSTATE. */
type Run = (text: string) => Promise<string>;

const protocols: readonly {
  readonly name: string;
  connect(this: void, server: RunningServer, user: string): Promise<Run>;
}[] = [
  {
    name: 'POST /query/sql',
    connect: ({ url }, user) =>
      Promise.resolve(async (query) => {
        const { status, json } = await testClient(url).send('POST', '/query/sql', {
          json: { query },
          headers: login(user),
        });
        return status === 200 ? 'ok' : sqlstateOf(errorFromProblem(json, status));
      }),
  },
  {
    // A gRPC call has the name of its route.
    name: 'POST /query/sql',
    connect({ url }, user) {
      const db = connectGrpc(url);
      return Promise.resolve((query) =>
        rowsOf(db.sql({ query }, { headers: login(user) })).then(
          () => 'ok',
          (error) => sqlstateOf(errorFromProblem(problemOfCall(error), 400)),
        ),
      );
    },
  },
  ...['simple', 'extended'].map((queryMode) => ({
    name: 'SQL postgres',
    async connect({ port }: RunningServer, user: string): Promise<Run> {
      const client = await connectSql(port, { user, password });
      return (text) => outcomeOf(client.query({ text, queryMode } as { text: string }));
    },
  })),
];

afterEach(() => void vi.restoreAllMocks());

async function startWith(
  connect: (typeof protocols)[number]['connect'],
  flags: Readonly<Record<string, string | number>> = {},
) {
  const lines: Record<string, unknown>[] = [];
  const server = await startServer(
    makeConfig({ port: 0, engine: 'memory', 'limits-password-cost': 10, ...flags }),
    { log: { write: (_, message, fields) => void lines.push({ message, ...fields }) } },
  );
  onTestFinished(() => server.stop({ graceMs: 0 }));
  const { send } = testClient(server.url);
  await send('POST', '/query/sql', { json: { query: 'CREATE TABLE t (id int)' } });
  for (const role of ['admin', 'viewer'])
    await send('POST', '/api/admin/users', {
      json: { name: role, password, grants: [{ role, namespaces: ['*'] }] },
      headers: role === 'admin' ? {} : login('admin'),
    });
  const get = (path: string) => send('GET', path, { headers: login('admin') });
  const audit = async (event: string): Promise<Record<string, unknown>[]> =>
    ((await get('/api/admin/audit')).json.lines as string[])
      .map((line) => JSON.parse(line) as Record<string, unknown>)
      .filter((entry) => entry['event'] === event);
  return {
    server,
    lines,
    get,
    audit,
    admin: await connect(server, 'admin'),
    viewer: await connect(server, 'viewer'),
  };
}

describe.each(protocols)('%# $name', ({ name, connect }) => {
  const start = startWith.bind(undefined, connect);

  test('admit: a user has a rate limit', async () => {
    const count = vi.spyOn(AuditLog.prototype, 'count');
    const { viewer } = await start({ 'limits-user-requests-per-second': 1 });
    await expect.poll(() => viewer('SELECT 1'), { interval: 1, timeout: 60_000 }).toBe('53000');
    expect(count).toHaveBeenCalledWith(
      'RATE_LIMITED',
      expect.objectContaining({ who: 'user viewer' }),
    );
  });

  test('authorize: a denial is audited, and outdated permissions are not used', async () => {
    const count = vi.spyOn(AuditLog.prototype, 'count');
    const { viewer, audit } = await start();
    expect(await viewer('DROP TABLE t')).toBe('42501');
    expect(count).toHaveBeenCalledWith(
      'ACCESS_DENIED',
      expect.objectContaining({ who: 'user viewer' }),
    );
    expect(await audit('COLLECTION_DROPPED')).toEqual([]);
    const cutOff = themisError('NO_LEADER', { message: 'cut off' });
    vi.spyOn(AuthState.prototype, 'mustBeCurrent').mockImplementation(() => {
      throw cutOff;
    });
    expect(await viewer('SELECT 1')).toBe(sqlstateOf(cutOff));
  });

  test('take a turn: a large request waits for one, and gives it back', longTest, async () => {
    const { viewer } = await start();
    const leave = vi.fn();
    const enter = vi.spyOn(LargeRequests.prototype, 'enter').mockResolvedValue(leave);
    for (const length of [200_000, 10])
      expect(await viewer(`SELECT length('${'x'.repeat(length)}')`)).toBe('ok');
    expect([enter.mock.calls.map(([holder]) => holder?.user), leave.mock.calls.length]).toEqual([
      ['viewer'],
      1,
    ]);
  });

  test('audit: each erased object has an entry, and so has a failed commit', async () => {
    const { admin, audit } = await start();
    for (const text of [
      'CREATE VIEW v AS TABLE t',
      'DROP TABLE IF EXISTS missing',
      'TRUNCATE t',
      'DROP DATABASE IF EXISTS other',
    ])
      expect(await admin(text)).toBe('ok');
    expect(await admin('DROP TABLE t')).toBe('2BP01');
    const { commit } = StoreTransaction.prototype;
    vi.spyOn(StoreTransaction.prototype, 'commit').mockImplementation(function (
      this: StoreTransaction,
    ) {
      return this.schema === undefined
        ? commit.call(this)
        : Promise.reject(themisError('WRITE_CONFLICT', { message: 'lost' }));
    });
    expect(await admin('DROP TABLE t CASCADE')).toBe('40001');
    const entries = await audit('COLLECTION_DROPPED');
    expect(entries).toMatchObject(
      [
        { collection: 't', operation: 'truncate' },
        { collection: 't', operation: 'drop' },
        { collection: 'v', operation: 'drop' },
      ].map((change) => ({ who: 'user admin', request: name, change })),
    );
    expect(await audit('REQUEST_FAILED')).toMatchObject([
      { request_id: entries[2]!['request_id'], code: 'WRITE_CONFLICT' },
    ]);
  });

  test('audit: every read, write and schema change can have an entry, without its values', async () => {
    const { server, admin, get, audit } = await start({ 'audit-operations': 'read,write,schema' });
    for (const text of [
      'INSERT INTO t VALUES (4711)',
      "SELECT 'secret' FROM t",
      'ALTER TABLE t ADD n int',
    ])
      expect(await admin(text)).toBe('ok');
    await get('/entity/t/a');
    await testClient(server.url).send('POST', '/query/aql', {
      json: { query: 'INSERT { id: 4711 } INTO t' },
      headers: login('admin'),
    });
    const entry = (statement: RegExp): object => ({
      who: 'user admin',
      request: name,
      namespace: 'default',
      statement: expect.stringMatching(statement),
    });
    expect(await audit('DATA_READ')).toMatchObject([
      entry(/^SELECT \S{1,2} FROM t$/i),
      { request: 'GET /entity/t/{key}' },
    ]);
    expect(await audit('DATA_WRITTEN')).toMatchObject([
      entry(/^INSERT INTO t [^4]*$/i),
      { collections: ['t'], statement: expect.not.stringContaining('4711') },
    ]);
    expect((await audit('SCHEMA_CHANGED')).at(-1)).toMatchObject(entry(/^ALTER TABLE t/i));
  });

  test('record: a request is counted, logged and traced', longTest, async () => {
    const collector = await startCollector();
    const { server, viewer, lines, get } = await start({
      'log-level': 'debug',
      'tracing-url': collector.url,
      'tracing-sample-one-in': 1,
    });
    expect([await viewer('SELECT 1'), await viewer('SELECT 1 / 0')]).toEqual(['ok', '22012']);
    const { text } = await get('/metrics');
    expect(text).toMatch(/code="SQL_INVALID_DATA".* 1\n/);
    expect(text).toMatch(new RegExp(`route="${name.split(' ')[1]}".*status="4.* 1\n`));
    const logged = lines.filter(({ route }) => route === name).slice(-2);
    expect(logged).toMatchObject([{ status: 200 }, { status: 400 }]);
    await server.stop();
    const traced = collector.spans.filter((span) => span.name === name).slice(-2);
    expect(traced.map(({ attributes }) => valueOf(attributes, 'themisdb.request_id'))).toEqual(
      logged.map(({ requestId }) => requestId),
    );
  });
});

/** These take no arbitrary SQL. Each reads the table `t`, padded by a comment, and resolves with `ok` or an error code. */
describe.each([
  {
    name: 'POST /live',
    send: (url: string, user: string, comment: string) =>
      firstLiveEvent(
        testClient(url),
        `SELECT id FROM t WHERE id = 4711 -- ${comment}`,
        login(user),
      ),
  },
  {
    name: 'POST /graphql',
    send: (url: string, user: string, comment: string) =>
      testClient(url).send('POST', '/graphql', {
        json: { query: `{ t(where: { id: { _eq: 4711 } }) { id } } # ${comment}` },
        headers: login(user),
      }),
  },
])('$name', ({ name, send }) => {
  const start = startWith.bind(undefined, ({ url }, user) =>
    Promise.resolve(async (comment) => (await send(url, user, comment)).code ?? 'ok'),
  );

  test('admit', async () => {
    const { viewer } = await start({ 'limits-user-requests-per-second': 1 });
    await expect.poll(() => viewer(''), { interval: 1, timeout: 60_000 }).toBe('TOO_MANY_REQUESTS');
  });

  test('authorize, take a turn, audit and record', longTest, async () => {
    const collector = await startCollector();
    const { server, viewer, audit, get, lines } = await start({
      'audit-operations': 'read',
      'log-level': 'debug',
      'tracing-url': collector.url,
      'tracing-sample-one-in': 1,
    });
    const leave = vi.fn();
    vi.spyOn(LargeRequests.prototype, 'enter').mockResolvedValue(leave);
    expect(await viewer('x'.repeat(200_000))).toBe('ok');
    await expect
      .poll(() => lines.filter(({ route }) => route === name), { timeout: 60_000 })
      .toMatchObject([{ status: 200 }]);
    expect(leave).toHaveBeenCalledOnce();
    expect(await audit('DATA_READ')).toMatchObject([
      { who: 'user viewer', request: name, statement: expect.stringMatching(/^[^4]*\bt\b[^4]*$/) },
    ]);
    expect((await get('/metrics')).text).toContain(`route="${name.split(' ')[1]}",status="200"} 1`);
    expect((await send(server.url, 'nobody', '')).code).toBe('UNAUTHENTICATED');
    vi.spyOn(AuthState.prototype, 'mustBeCurrent').mockImplementation(() => {
      throw themisError('NO_LEADER', { message: 'cut off' });
    });
    expect(await viewer('')).toBe('NO_LEADER');
    await server.stop();
    expect(collector.spans.map((span) => span.name)).toContain(name);
  });
});
