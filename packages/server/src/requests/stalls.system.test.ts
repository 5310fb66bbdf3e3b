// No caller holds the event loop for a second. Each input grows until the server refuses it, or until it fills a request,
// and the server measures the longest turn of its loop in processor time. Each input is then sent 50 times at once. The files
// `stalls.test.ts` in `sql` and `expression` do so for the built-in functions of SQL and AQL.
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { Agent } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { objectAttributesMax } from '@themisdb/expression';
import { callUnitsMax, externalRoutines, loadSqlParser } from '@themisdb/sql';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { hasThreadTime, mainThreadCpuMs } from '@themisdb/testing/thread-time';
import type pg from 'pg';
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { routes } from '../http/routes/index.ts';
import type { Route } from '../http/routing/route.ts';
import { arrowType, jsonType, ndjsonType } from '../http/transport/media-type.ts';
import { knownTypes } from '../postgres/connection.ts';
import { connectGrpc, rowsOf } from '../testing/grpc-client.ts';
import {
  hostileClauses,
  hostileRequestsOf,
  largestRequestsOf,
  wideObject,
  type HostileRequest,
} from '../testing/hostile-input.ts';
import {
  bodies,
  collections,
  countFor,
  expand,
  schema,
  statements,
  withoutInput,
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
/** Work that has paused regularly for this much processor time is cancelled. */
const workMsMax = { input: 5000, widest: 2000, hostile: 400 };
const copies = 50;
/** An input of this cost stalls the server for two seconds, unless its copies take turns. */
const copyMs = (2 * turnMsMax) / copies;
const requestBytesMax = 16_700_000;
const inWork = { 'x-themis-namespace': 'work' };
let running: ServerProcess | undefined;
let server: ServerProcess;
/** Keeps the connections of copies open. It gives up an idle one before the server does, which would reset a request. */
const agent = new Agent({ keepAlive: true, timeout: 30_000 });

async function startServer(): Promise<ServerProcess> {
  const folder = mkdtempSync(join(tmpdir(), 'themis-stalls-'));
  server = await startServerProcess(
    folder,
    {
      'limits.stallMs': '15000',
      memoryBytes: '4GiB',
      // On a busy machine, a timeout would end an input before its slow part.
      'limits.receiveTimeoutMs': '1h',
      'limits.requestTimeoutMs': '1h',
      'query.runtimeMsMax': '1h',
    },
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

/** Awaits a response, and cancels the work for it after some processor time. */
async function withCpuLimit<Result>(cpuMsMax: number, sending: Promise<Result>): Promise<Result> {
  const endMs = mainThreadCpuMs(server.pid) + cpuMsMax;
  const ending = sending.then(
    () => true,
    () => true,
  );
  while (!(await Promise.race([ending, sleep(100, false)]))) {
    if (mainThreadCpuMs(server.pid) < endMs) continue;
    // This is refused while the work has all the memory of our user.
    const cancel = `SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE datname = 'work'`;
    const { status } = await server.send('POST', '/query/sql', { json: { query: cancel } });
    expect([200, 429]).toContain(status);
    const { json } = await server.send('GET', '/queries', { headers: inWork });
    for (const { id } of json.queries)
      await server.send('DELETE', `/queries/${id}`, { headers: inWork });
  }
  return sending;
}

/**
 * A copy calls this once it is connected, and waits for the others. A server accepts one connection in each turn, so copies on
 * new connections would take turns by themselves.
 */
type Together = () => Promise<void>;

/** Sends an input, and returns the reason if it is refused. */
type Send = (text: string, together?: Together) => Promise<string | undefined>;

/** The longest turn for an input with a number of repetitions. */
interface Turn {
  readonly ms: number;
  readonly count: number;
}

/** Returns the longest turn for any size of an input, or the first that is too long, and that of the largest accepted size. */
async function longestTurn(
  template: string,
  setUp: () => Promise<void>,
  send: Send,
): Promise<{ longest: Turn; accepted: Turn }> {
  const countMax = countFor(template, requestBytesMax);
  let longest = { ms: 0, count: 0 };
  let accepted = longest;
  let refusedCount = Infinity;
  const attempt = async (count: number): Promise<string | undefined> => {
    await setUp();
    await takeTurnMs();
    const refusal = await withCpuLimit(workMsMax.input, send(expand(template, count)));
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
    // A larger input would get no further than one that was cancelled.
    if (/57014|QUERY_KILLED/.test((await attempt(Math.min(count, countMax))) ?? '')) break;
    // A limit is approached for as long as an input just below it might take too long.
    const gap = refusedCount / accepted.count;
    if (gap < 1.5 || accepted.ms * gap < turnMsMax) break;
    const growth = gap < Infinity ? Math.sqrt(gap) : Math.min(16, (2 * turnMsMax) / accepted.ms);
    count = Math.round(accepted.count * growth);
  }
  return { longest, accepted };
}

/** Sends an input several times at once, and returns the longest turn. The copies may conflict with each other. */
async function turnOfCopies(send: (together: Together) => ReturnType<Send>): Promise<number> {
  const waiting: (() => void)[] = [];
  const together: Together = () =>
    new Promise((resolve) => {
      if (waiting.push(resolve) === copies) for (const release of waiting) release();
    });
  await takeTurnMs();
  const sending = Promise.all(Array.from({ length: copies }, () => send(together)));
  const refusals = await withCpuLimit(workMsMax.widest, sending);
  expect(refusals.join('\n')).not.toMatch(/XX000|INTERNAL|^closed/m);
  return takeTurnMs();
}

async function expectShortTurns(
  template: string,
  setUp: () => Promise<void>,
  send: Send,
  sendCopy: Send = send,
): Promise<void> {
  const { longest, accepted } = await longestTurn(template, setUp, send);
  const { ms, count } = longest;
  console.info(`${Math.round(ms)} ms with ${count} repetitions`);
  expect(ms, `with ${count} repetitions`).toBeLessThan(turnMsMax);
  // At full size, the copies would take a minute.
  const smaller = Math.max(
    2,
    Math.floor(
      Math.min(
        accepted.count * Math.min(1, copyMs / accepted.ms),
        countFor(template, requestBytesMax / 10),
      ),
    ),
  );
  const text = expand(template, smaller);
  await setUp();
  const togetherMs = await turnOfCopies((together) => sendCopy(text, together));
  console.info(`${Math.round(togetherMs)} ms for ${copies} copies with ${smaller} repetitions`);
  expect(togetherMs, `${copies} copies with ${smaller} repetitions`).toBeLessThan(turnMsMax);
}

async function sendStatement(text: string, together?: Together): ReturnType<Send> {
  const client = await connectSql(Number(new URL(server.url).port), { database: 'work' });
  try {
    await together?.();
    return void (await client.query(text));
  } catch (error) {
    return `${(error as pg.DatabaseError).code} ${String(error)}`;
  } finally {
    await client.end();
  }
}

/** Definitions are rolled back, because 50 of them on one table would be a larger input. */
const sendCopyOfStatement: Send = (text, together) =>
  sendStatement(/^(CREATE|ALTER)/.test(text) ? `BEGIN; ${text}; ROLLBACK` : text, together);

async function sendMessages(
  messages: readonly Uint8Array[],
  together?: Together,
): ReturnType<Send> {
  const client = new RawClient(Number(new URL(server.url).port));
  await client.exchange(message('', 3, 0, 'user', 'tester', 'database', 'work', ''));
  await together?.();
  const responses = await client.exchange(...messages);
  client.socket.destroy();
  return responses.find((each) => /^(E |closed)/.test(each));
}

async function sendRequest(
  { method, path, body, headers }: Omit<HostileRequest, 'name'>,
  together?: Together,
): ReturnType<Send> {
  if (together !== undefined) {
    await server.send('GET', '/health', { agent });
    await together();
  }
  const response = await server.open(method, path, {
    ...(together && { agent }),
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

async function slowOnesOf(
  requests: Iterable<HostileRequest>,
  cpuMsMax = workMsMax.hostile,
): Promise<string[]> {
  const slow: string[] = [];
  const turns: number[] = [];
  await takeTurnMs();
  for (const request of requests) {
    const send = (together?: Together): ReturnType<Send> =>
      sendRequest(request, together).catch((cause: unknown) => {
        throw new Error(`no response to ${request.name.slice(0, 200)}`, { cause });
      });
    await withCpuLimit(cpuMsMax, send());
    const ms = await takeTurnMs();
    if (ms >= turnMsMax) slow.push(`${request.name.slice(0, 200)}: ${Math.round(ms)} ms`);
    turns.push(ms);
    if (ms >= turnMsMax) continue;
    const togetherMs = await turnOfCopies(send);
    // A piece of work may begin in a turn that another one has not yet been found to fill.
    if (togetherMs >= turnMsMax + ms)
      slow.push(`${copies} × ${request.name.slice(0, 200)}: ${Math.round(togetherMs)} ms`);
  }
  console.info(`${Math.round(Math.max(...turns))} ms in ${turns.length} requests`);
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

/** A message before the login is small. */
const messages: [name: string, template: string, encode: (text: string) => Buffer[]][] = [
  [
    'Parse and Describe',
    'SELECT ARRAY[⟨$1::int,⟩1]',
    (text) => [parse(text), message('D', 'S'), sync],
  ],
  ['Bind with an array', '{⟨1.5,⟩1}', withParameter('numeric[]')],
  [
    'Bind with a binary array',
    '⟨12345678⟩',
    ({ length }) => {
      const header = [1, 0, 25, length / 8, 1].map(int32);
      const element = Buffer.concat([int32(4), Buffer.from('text')]);
      const value = Buffer.concat([...header, Buffer.alloc(length, element)]);
      const binding = message('B', '', '', 1, 1, 1, int32(value.length), value, 1, 1);
      return [parse('SELECT $1::text[]'), binding, execute(), sync];
    },
  ],
  [
    'Bind with several arrays',
    '{⟨1,⟩1}',
    (text) => {
      // Together, the arrays are no longer than the text.
      const value = Buffer.from(`{${'1,'.repeat(text.length >> 4)}1}`);
      const values = Array.from({ length: 7 }, () => [int32(value.length), value]).flat();
      const tests = Array.from({ length: 7 }, (_, i) => `$${i + 1}::int[] IS NULL`);
      return [
        parse(`SELECT ${tests.join()}`),
        message('B', '', '', 0, 7, ...values, 0),
        execute(),
        sync,
      ];
    },
  ],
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

/** The words in the sources of the SQL session. No statement can be implemented without naming its kind. */
function namedInSources(pattern: RegExp): string[] {
  const folder = join(import.meta.dirname, '../../../sql-session/src');
  const words = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => /(?<!\.test)\.ts$/.test(name))
    .flatMap((name) => readFileSync(join(folder, name), 'utf8').match(pattern) ?? []);
  return [...new Set(words)];
}

test.each([
  ['statement', /\b[A-Z]\w+Stmt\b/g, 'CreateStmt'],
  ['change of a table', /\bAT_[A-Z][a-z]\w+/g, 'AT_AddColumn'],
  ['object', /\bOBJECT_[A-Z_]+/g, 'OBJECT_VIEW'],
  ['constraint', /\bCONSTR_[A-Z_]+/g, 'CONSTR_CHECK'],
])('there is an input for every kind of %s', async (_, pattern, example) => {
  const parser = await loadSqlParser();
  const trees = statements.flatMap((each) => parser.parse(expand(each, 2))).map(({ tree }) => tree);
  const covered = new Set(JSON.stringify(trees).match(pattern));
  const kinds = namedInSources(pattern);
  expect(kinds).toContain(example);
  expect(kinds.filter((kind) => !covered.has(kind) && !withoutInput.includes(kind))).toEqual([]);
});

test('there is an input for every type of message', () => {
  const sent = messages.flatMap(([, template, encode]) => encode(expand(template, 50)));
  const types = sent.flatMap((bytes) => {
    const letters: string[] = [];
    for (let at = 0; at < bytes.length; at += 1 + bytes.readInt32BE(at + 1))
      letters.push(String.fromCharCode(bytes[at]!));
    return letters;
  });
  // The server does not read the bodies of Terminate and FunctionCall.
  expect(new Set([...types, 'X', 'F'])).toEqual(new Set(knownTypes));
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

function* requestsForEveryRoute(
  requestsOf: (route: Route) => Iterable<HostileRequest>,
): Generator<HostileRequest> {
  for (const route of routes) yield* requestsOf(route);
}

/** Calls each function of the system catalog with texts that nearly fill its budget, in each position. */
function* sessionCalls(): Generator<HostileRequest> {
  const ordinary: Readonly<Record<string, string>> = { regclass: 't', text: 't', _text: '{t}' };
  for (const { name, parameters, passes, signature } of externalRoutines()) {
    const types = parameters.map((type) => (typeof type === 'string' ? 'text' : type.name));
    for (const [position, type] of types.entries())
      for (const unit of /^_?text$/.test(type) ? ['a.', 'a,', ' ('] : []) {
        const text = `repeat('${unit}', ${Math.floor((0.49 * callUnitsMax) / Math.max(1, passes))})`;
        const args = types.map((each, i) => {
          if (i === position) return type === 'text' ? text : `ARRAY[${text}]`;
          return `'${ordinary[each] ?? '1'}'::"${each}"`;
        });
        yield {
          name: `${signature.text} with '${unit}' at ${position}`,
          method: 'POST',
          path: '/query/sql',
          body: JSON.stringify({ query: `SELECT "${name}"(${args.join()}) IS NULL` }),
        };
      }
  }
}

const onLinux = needs('test:full on Linux', effort === 'full' && hasThreadTime);

describe('the longest turn of the event loop is below a second', onLinux, () => {
  // The watchdog ends a server that stalls for long.
  beforeEach(async () => void (running ??= await startServer()));
  afterAll(async () => {
    agent.destroy();
    running?.kill('SIGKILL');
    await running?.ended;
  });

  test.each(statements)('for the statement %s', (template) =>
    expectShortTurns(template, newTables, sendStatement, sendCopyOfStatement),
  );

  test.each(messages)('for the message %s', (_, template, encode) =>
    expectShortTurns(template, newTables, (text, together) => sendMessages(encode(text), together)),
  );

  describe.each(Object.entries(bodies))('for the request %s', (request, templates) => {
    const [method, path] = request.split(' ') as [string, string];
    const headers = {
      'content-type': `application/${path.includes('import') ? 'x-ndjson' : 'json'}`,
    };
    test.each(templates)('with body %#', (template) =>
      expectShortTurns(template, newCollections, (body, together) =>
        sendRequest({ method, path, headers, body }, together),
      ),
    );
  });

  test.each([
    ['sql', 'SELECT ⟪a AS c#,⟫ a FROM array_fill(now(), ARRAY[§]) a'],
    ['aql', 'RETURN (1..§)[* RETURN CURRENT / 3]'],
  ])('for a result of %s in the Arrow format', (language, template) =>
    expectShortTurns(JSON.stringify({ query: template }), newTables, (body, together) =>
      sendRequest(
        {
          method: 'POST',
          path: `/query/${language}`,
          headers: { accept: arrowType },
          body,
        },
        together,
      ),
    ),
  );

  test('for a result of SQL under an idempotency key', () => {
    const template = 'INSERT INTO t VALUES (1) RETURNING ⟪array_fill(now(), ARRAY[§]),⟫ 1';
    return expectShortTurns(JSON.stringify({ query: template }), newTables, (body, together) =>
      sendRequest(
        {
          method: 'POST',
          path: '/query/sql',
          headers: { 'idempotency-key': randomUUID() },
          body,
        },
        together,
      ),
    );
  });

  describe.each([jsonType, ndjsonType])('for the result of a write as %s', (accept) => {
    const aql = 'INSERT {} INTO docs FOR i IN 1..§ RETURN REPEAT("a€", 500)';
    const sqlText = `INSERT INTO t SELECT generate_series(1, least(§, 5000)) RETURNING repeat('a€', §)`;
    const withKey = (): Promise<object> => Promise.resolve({ 'idempotency-key': randomUUID() });
    const inTransaction = async (): Promise<object> => ({
      'x-themis-transaction': (await mustPost('/transaction/begin', {}, inWork)).json.id,
    });
    test.each([
      ['of AQL under an idempotency key', 'aql', aql, withKey],
      ['of AQL within a transaction', 'aql', aql, inTransaction],
      ['of SQL', 'sql', sqlText, () => Promise.resolve({})],
    ])('%s', (_, language, template, headersOf) =>
      expectShortTurns(
        JSON.stringify({ query: template }),
        newCollections,
        async (body, together) =>
          sendRequest(
            {
              method: 'POST',
              path: `/query/${language}`,
              headers: { accept, ...(await headersOf()) },
              body,
            },
            together,
          ),
      ),
    );
  });

  test.each(Object.entries(grpc))('for the gRPC method %s', (_, [template, call]) => {
    // One connection does not buffer 50 large messages.
    return expectShortTurns(template, newCollections, async (text, together) => {
      const db = connectGrpc(server.url);
      await rowsOf(db.query({ query: 'RETURN 1' }, options));
      await together?.();
      return await call(db, text).then(() => undefined, String);
    });
  });

  test('for every route without a body, if it finds the largest document', async () => {
    await newTables();
    await mustPost('/collections', { name: 'victim' }, inWork);
    const body = expand('{"_key": "victim", "list": [⟨{"a": #.5},⟩1]}', 249_000);
    expect(await sendRequest({ method: 'POST', path: '/entity/victim', body })).toBeUndefined();
    const reads = routes
      .filter(({ method }) => method === 'GET')
      .map(({ method, path: name }) => {
        const path = name.replace('{urn}', 'victim/victim').replaceAll(/\{\w+\}/g, 'victim');
        return { name, method, path };
      });
    expect(await slowOnesOf(reads)).toEqual([]);
  });

  test('for the widest objects in every AQL clause', async () => {
    await newTables();
    await mustPost('/collections', { name: 'victim' }, inWork);
    const requests = hostileClauses(3600, {
      'the widest object': wideObject(objectAttributesMax),
      'long names': wideObject(10_000, 1500),
      'names that are just short enough to sort': wideObject(3000, 1500),
    });
    expect(await slowOnesOf(requests.flat(), workMsMax.widest)).toEqual([]);
  });

  test.each([
    ['function that needs the session', sessionCalls],
    ['AQL clause', () => hostileClauses(3600).flat()],
    ['field of every route', () => requestsForEveryRoute(hostileRequestsOf)],
    ['field of every route, at the largest size', () => requestsForEveryRoute(largestRequestsOf)],
  ])('for hostile values in every %s', async (_, requests) => {
    await newTables();
    await mustPost('/collections', { name: 'victim' }, inWork);
    expect(await slowOnesOf(requests())).toEqual([]);
  });
});
