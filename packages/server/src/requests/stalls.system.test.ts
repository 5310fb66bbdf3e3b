// No caller holds the event loop for a second. Each input grows until the server refuses it, or until it fills a request,
// and the server measures the longest turn of its loop in processor time. `sql/src/routines/stalls.test.ts` does so for the
// functions of SQL.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadSqlParser } from '@themisdb/sql';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { hasThreadTime } from '@themisdb/testing/thread-time';
import type pg from 'pg';
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { routes } from '../http/routes/index.ts';
import { connectGrpc, rowsOf } from '../testing/grpc-client.ts';
import {
  hostileCalls,
  hostileClauses,
  hostileRequestsOf,
  type HostileRequest,
} from '../testing/hostile-input.ts';
import {
  bodies,
  collections,
  countFor,
  expand,
  schema,
  statements,
} from '../testing/large-inputs.ts';
import {
  bind,
  connectSql,
  execute,
  int32,
  message,
  parse,
  query,
  RawClient,
  sync,
} from '../testing/postgres-client.ts';
import { startServerProcess, type ServerProcess } from '../testing/server-process.ts';
import { readResponse, type TestResponse } from '../testing/test-server.ts';

const turnMsMax = 1000;
const requestBytesMax = 16_700_000;
const inWork = { 'x-themis-namespace': 'work' };
let running: ServerProcess | undefined;
let server: ServerProcess;

async function startServer(): Promise<ServerProcess> {
  const folder = mkdtempSync(join(tmpdir(), 'themis-stalls-'));
  server = await startServerProcess(
    folder,
    { 'limits.stallMs': '15000', memoryBytes: '4GiB' },
    [],
    'serve-metered.ts',
  );
  void server.ended.then(() => {
    running = undefined;
    rmSync(folder, { recursive: true });
  });
  await sql('CREATE ROLE r');
  return server;
}

async function mustPost(path: string, json: object, headers = {}): Promise<TestResponse> {
  const response = await server.send('POST', path, { json, headers });
  if (response.status >= 300) throw new Error(response.text);
  return response;
}

const sql = (text: string, headers = {}): Promise<TestResponse> =>
  mustPost('/query/sql', { query: text }, headers);

/** The longest turn since the last call. */
const takeTurnMs = async (): Promise<number> =>
  (await sql('SELECT longest_turn_ms()')).json.rows[0][0];

async function newTables(): Promise<void> {
  for (const name of ['work', 'extra']) await sql(`DROP DATABASE IF EXISTS ${name} WITH (FORCE)`);
  await sql('CREATE DATABASE work');
  await sql(schema, inWork);
}

async function newCollections(): Promise<void> {
  await newTables();
  for (const [path, json] of collections) await mustPost(path, json, inWork);
}

/** Sends an input, and returns the reason if it is refused. */
type Send = (text: string) => Promise<string | undefined>;

/** Returns the longest turn for any size of an input, or the first that is too long. */
async function longestTurn(
  template: string,
  setUp: () => Promise<void>,
  send: Send,
): Promise<{ ms: number; count: number }> {
  const countMax = countFor(template, requestBytesMax);
  let longest = { ms: 0, count: 0 };
  let accepted = longest;
  let refusedCount = Infinity;
  const attempt = async (count: number): Promise<string | undefined> => {
    await setUp();
    await takeTurnMs();
    const refusal = await send(expand(template, count));
    expect(refusal ?? '').not.toMatch(/XX000|INTERNAL|closed/);
    const turn = { ms: await takeTurnMs(), count };
    if (turn.ms > longest.ms) longest = turn;
    if (refusal === undefined) accepted = turn;
    else refusedCount = Math.min(refusedCount, count);
    return refusal;
  };
  const refusal = await attempt(2);
  if (refusal !== undefined) throw new Error(`the input is not legal: ${refusal}`);
  for (let count = 900; longest.ms < turnMsMax && accepted.count < countMax;) {
    // A statement that reaches its timeout has paused, and a larger one would get no further.
    if ((await attempt(Math.min(count, countMax)))?.includes('57014') === true) break;
    // A limit is approached for as long as an input just below it might take too long.
    const gap = refusedCount / accepted.count;
    if (gap < 1.5 || accepted.ms * gap < turnMsMax) break;
    const growth = gap < Infinity ? Math.sqrt(gap) : Math.min(16, (2 * turnMsMax) / accepted.ms);
    count = Math.round(accepted.count * growth);
  }
  return longest;
}

async function expectShortTurns(...input: Parameters<typeof longestTurn>): Promise<void> {
  const { ms, count } = await longestTurn(...input);
  console.info(`${Math.round(ms)} ms with ${count} repetitions`);
  expect(ms, `with ${count} repetitions`).toBeLessThan(turnMsMax);
}

async function sendStatement(text: string): ReturnType<Send> {
  const client = await connectSql(Number(new URL(server.url).port), {
    database: 'work',
    statement_timeout: 15_000,
  });
  try {
    return void (await client.query(text));
  } catch (error) {
    return `${(error as pg.DatabaseError).code} ${String(error)}`;
  } finally {
    await client.end();
  }
}

async function sendMessages(...messages: readonly Uint8Array[]): ReturnType<Send> {
  const client = new RawClient(Number(new URL(server.url).port));
  await client.exchange(
    message('', 3, 0, 'user', 'tester', 'database', 'work', 'statement_timeout', '15s', ''),
  );
  const responses = await client.exchange(...messages);
  client.socket.destroy();
  return responses.find((each) => /^(E |closed)/.test(each));
}

async function sendRequest({
  method,
  path,
  body,
  headers,
}: Omit<HostileRequest, 'name'>): ReturnType<Send> {
  const response = await server.open(method, path, {
    ...(body && { body }),
    headers: { ...inWork, ...headers },
  });
  if (response.headers['content-type']?.startsWith('text/event-stream') === true) {
    if (body?.includes('"last"') === true)
      for await (const chunk of response) if (String(chunk).includes('"last"')) break;
    return void response.destroy();
  }
  const { status, text } = await readResponse(response);
  return status >= 400 || text.startsWith('{"errors"') ? text.slice(0, 500) : undefined;
}

async function slowOnesOf(requests: Iterable<HostileRequest>): Promise<string[]> {
  const slow: string[] = [];
  await takeTurnMs();
  for (const request of requests) {
    await sendRequest(request);
    const ms = await takeTurnMs();
    if (ms >= turnMsMax) slow.push(`${request.name.slice(0, 200)}: ${Math.round(ms)} ms`);
  }
  return slow;
}

const withParameter =
  (type: string) =>
  (value: string): Buffer[] => [
    parse(`SELECT $1::${type}`),
    message('B', '', '', 0, 1, int32(value.length), Buffer.from(value), 0),
    execute(),
    sync,
  ];
const copy =
  (columns: string) =>
  (data: string): Buffer[] => [
    query(`COPY t (${columns}) FROM STDIN (FORMAT csv)`),
    message('d', Buffer.from(data)),
    message('c'),
  ];
/** As many copies of some messages as have the length of the text. */
const pipelined =
  (...messages: Buffer[]) =>
  ({ length }: string): Buffer[] => {
    const unit = Buffer.concat(messages);
    return [parse(''), Buffer.alloc(length - (length % unit.length), unit), sync];
  };

/** `statements` covers Query. A message before the login is small. */
const messages: [name: string, template: string, encode: (text: string) => Buffer[]][] = [
  [
    'Parse and Describe',
    'SELECT ARRAY[⟨$1::int,⟩1]',
    (text) => [parse(text), message('D', 'S'), sync],
  ],
  ['Bind with an array', '{⟨1.5,⟩1}', withParameter('numeric[]')],
  ['Bind with JSON', '[⟨{"a":1},⟩1]', withParameter('jsonb')],
  [
    'Bind with the most parameters',
    '⟨a⟩',
    ({ length }) => {
      const count = Math.min(length, 65_535);
      const rows = Array.from({ length: count }, (_, i) => `($${i + 1}::int)`);
      const nulls = Buffer.alloc(4 * count, 255);
      return [
        parse(`VALUES ${rows.join()}`),
        message('B', '', '', 0, count, nulls, 0),
        execute(),
        sync,
      ];
    },
  ],
  ['CopyData with many rows', '⟨#,some text that makes the row longer\n⟩', copy('id, s')],
  ['CopyData with one row', '1,"[⟨{},⟩1]"', copy('id, j')],
  ['Bind, Execute and Close', '⟨a⟩', pipelined(bind(), execute(), message('C', 'P'))],
  ['Flush', '⟨a⟩', pipelined(message('H'))],
  ['CopyDone and CopyFail', '⟨a⟩', pipelined(message('c'), message('f', ''))],
];

type Grpc = ReturnType<typeof connectGrpc>;
type GrpcCall = (db: Grpc, text: string) => Promise<unknown>;
const options = { headers: inWork };
const document = '{"a": [⟨{},⟩1]}';
const refs = '⟨t/1  ⟩t/1';
async function* streamOf<Item>(item: Item): AsyncIterable<Item> {
  yield item;
}
const grpc: Record<Exclude<keyof Grpc, GrpcWithoutLists>, [template: string, call: GrpcCall]> = {
  insert: [
    document,
    (db, text) => db.insert({ collection: 'docs', document: Buffer.from(text) }, options),
  ],
  put: [
    document,
    (db, text) =>
      db
        .put({ ref: 'docs/k', document: Buffer.from(text) }, options)
        .then(() => db.get({ ref: 'docs/k' }, options)),
  ],
  patch: [
    document,
    (db, text) => db.patch({ ref: 'docs/k', document: Buffer.from(text) }, options),
  ],
  batchGet: [refs, (db, text) => db.batchGet({ refs: text.split('  ') }, options)],
  batchDelete: [refs, (db, text) => db.batchDelete({ refs: text.split('  ') }, options)],
  batchPut: [
    '⟨docs/k#         ⟩docs/k',
    (db, text) =>
      db.batchPut(
        { items: text.split(/ +/).map((ref) => ({ ref, document: Buffer.from('{}') })) },
        options,
      ),
  ],
  query: [
    document,
    (db, text) => rowsOf(db.query({ query: 'RETURN @a', params: Buffer.from(text) }, options)),
  ],
  sql: [
    `[${document}]`,
    (db, text) => rowsOf(db.sql({ query: 'SELECT $1::jsonb', params: Buffer.from(text) }, options)),
  ],
  live: [
    document,
    async (db, text) => {
      for await (const result of db.live(
        { query: 'RETURN @a', params: Buffer.from(text) },
        options,
      ))
        return result;
      return undefined;
    },
  ],
  import: [
    document,
    (db, text) => db.import(streamOf({ collection: 'docs', lines: Buffer.from(text) }), options),
  ],
};
/** These only pass a name or an id to their route. */
type GrpcWithoutLists = 'get' | 'delete' | 'begin' | 'commit' | 'rollback' | 'changes';

test('there is an input for every kind of statement that a session runs', async () => {
  const folder = join(import.meta.dirname, '../../../sql-session/src');
  const kinds = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => /(?<!\.test)\.ts$/.test(name))
    .flatMap(
      (name) => readFileSync(join(folder, name), 'utf8').match(/\w+Stmt(?=' in tree)/g) ?? [],
    );
  const parser = await loadSqlParser();
  const covered = statements
    .flatMap((each) => parser.parse(expand(each, 2)))
    .flatMap(({ tree }) => Object.keys(tree));
  expect(kinds).toContain('CreateStmt');
  expect(kinds.filter((kind) => !covered.includes(kind))).toEqual([]);
});

test('there is an input for every route that takes data', () => {
  const aliasOrWithoutData = /^\/(entities|api\/query|live\/|namespaces)/;
  const missing = routes
    .filter(({ body, permission }) => body && /^(entity|query|collection):/.test(permission))
    .filter(({ path }) => !aliasOrWithoutData.test(path))
    .map(({ method, path }) => new RegExp(`^${method} ${path.replace(/\{\w+\}/, '.+')}($|\\?)`))
    .filter((pattern) => !Object.keys(bodies).some((request) => pattern.test(request)));
  expect(missing).toEqual([]);
});

const onLinux = needs('test:full on Linux', effort === 'full' && hasThreadTime);

describe('the longest turn of the event loop is below a second', onLinux, () => {
  // The watchdog ends a server that stalls for long.
  beforeEach(async () => void (running ??= await startServer()));
  afterAll(async () => {
    running?.kill('SIGKILL');
    await running?.ended;
  });

  test.each(statements)('for the statement %s', (template) =>
    expectShortTurns(template, newTables, sendStatement),
  );

  test.each(messages)('for the message %s', (_, template, encode) =>
    expectShortTurns(template, newTables, (text) => sendMessages(...encode(text))),
  );

  describe.each(Object.entries(bodies))('for the request %s', (request, templates) => {
    const [method, path] = request.split(' ') as [string, string];
    const headers = {
      'content-type': `application/${path.includes('import') ? 'x-ndjson' : 'json'}`,
    };
    test.each(templates)('with body %#', (template) =>
      expectShortTurns(template, newCollections, (body) =>
        sendRequest({ method, path, headers, body }),
      ),
    );
  });

  test.each(Object.entries(grpc))('for the gRPC method %s', (_, [template, call]) => {
    const db = connectGrpc(server.url);
    return expectShortTurns(template, newCollections, (text) =>
      call(db, text).then(() => undefined, String),
    );
  });

  test.each([
    ['AQL function', () => hostileCalls().flat()],
    ['AQL clause', () => hostileClauses().flat()],
    ['field of every route', () => routes.flatMap((route) => [...hostileRequestsOf(route)])],
  ])('for hostile values in every %s', async (_, requests) => {
    await newTables();
    await mustPost('/collections', { name: 'victim' }, inWork);
    expect(await slowOnesOf(requests())).toEqual([]);
  });
});
