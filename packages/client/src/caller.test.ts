import { expect, onTestFinished, test, vi } from 'vitest';
import { themisError, type ErrorCode } from '@themisdb/protocol';
import { ThemisClient, writeFailureOf } from './index.ts';
import type { Transport, TransportResponse } from './transport/transport.ts';

type Reply = () => TransportResponse;

/** Replays the given responses in order, and repeats the last one. */
class Script implements Transport {
  sent = 0;
  readonly #replies: readonly Reply[];

  constructor(...replies: readonly Reply[]) {
    this.#replies = replies;
  }

  // The method is async so that a broken connection rejects instead of throwing, as in a real transport.
  // eslint-disable-next-line typescript/require-await
  async send(): Promise<TransportResponse> {
    return this.#replies[Math.min(this.sent++, this.#replies.length - 1)]!();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

function response(status: number, text: () => Promise<string>): TransportResponse {
  return {
    status,
    header: () => undefined,
    text,
    // eslint-disable-next-line typescript/require-await
    async *chunks() {},
    discard: () => undefined,
  };
}

function clientOf(script: Script): ThemisClient {
  return new ThemisClient({ transport: script, retry: { delayMsMin: 1, delayMsMax: 1 } });
}

const body =
  (value: unknown, status = 200): Reply =>
  () =>
    response(status, () => Promise.resolve(JSON.stringify(value)));

const failed = (code: ErrorCode, sent?: boolean): Error =>
  themisError(code, { message: 'm', details: sent === undefined ? {} : { sent } });

const line = '{"n":1}';

const unsent: Reply = () => {
  throw failed('CONNECTION_FAILED', false);
};

const problem = (code: ErrorCode): Reply =>
  body({ error: { code, message: 'm' }, retryable: true }, 503);

test('an import of text is repeated under its key; a stream only by the caller', async () => {
  for (const code of ['NO_LEADER', 'WRITE_CONFLICT', 'TOO_MANY_REQUESTS'] as const) {
    const script = new Script(problem(code), body({ created: 1 }));
    expect(await clientOf(script).collection('c').import(line)).toEqual({ created: 1 });
    const stream = new Script(problem(code), body({ created: 1 }));
    const lines = (async function* () {
      yield await Promise.resolve(new TextEncoder().encode(line));
    })();
    await expect(clientOf(stream).collection('c').import(lines)).rejects.toMatchObject({ code });
    expect([script.sent, stream.sent]).toEqual([2, 1]);
  }
  const script = new Script(unsent, body({ created: 1 }));
  expect(await clientOf(script).collection('c').import(line)).toEqual({ created: 1 });
});

test('an import of an array is refused before anything is sent', async () => {
  const script = new Script();
  const documents = [{ _key: 'a' }] as never;
  await expect(clientOf(script).collection('c').import(documents)).rejects.toMatchObject({
    code: 'INVALID_FIELD',
  });
  expect(script.sent).toBe(0);
});

const brokenBody: Reply = () =>
  response(200, () => Promise.reject(failed('CONNECTION_FAILED', true)));

test('a truncated response is retried only for idempotent calls', async () => {
  const reads = new Script(brokenBody, body({ n: 1 }));
  expect(await clientOf(reads).get('c/a', {})).toEqual({ n: 1 });
  const writes = new Script(brokenBody, body({ _key: 'a' }));
  expect(await clientOf(writes).put('c/a', {})).toMatchObject({ _key: 'a' });
  const unkeyed = new Script(brokenBody, body({}));
  await expect(clientOf(unkeyed).createCollection({ name: 'c' })).rejects.toMatchObject({
    code: 'CONNECTION_FAILED',
  });
  expect([reads.sent, writes.sent, unkeyed.sent]).toEqual([2, 2, 1]);
});

test('a change feed resumes when the server returns, and fails after its retry timeout', async () => {
  const change = { token: '1', operation: 'insert' };
  const page = body({ changes: [change], next: '1', has_more: false });
  const back = new Script(...Array.from({ length: 6 }, () => unsent), page);
  for await (const seen of clientOf(back).changes()) {
    expect(seen).toEqual(change);
    break;
  }
  const gone = clientOf(new Script(unsent)).changes({ retryTimeoutMs: 0 });
  await expect(gone.next()).rejects.toMatchObject({ code: 'CONNECTION_FAILED' });
});

const refused = body({ error: { code: 'UNAUTHENTICATED', message: 'expired' } }, 401);

test('calls that are refused together renew the token once', async () => {
  const transport = new Script(refused, refused, refused, body({}));
  const renew = vi.fn<() => string>(() => 'new');
  const client = new ThemisClient({ transport, auth: { token: 'old', renew } });
  await Promise.all([1, 2, 3].map(() => client.request('POST', '/x')));
  expect(renew).toHaveBeenCalledOnce();
});

test('a login with an unknown outcome is repeated, unlike other requests', async () => {
  const unknown = body({ error: { code: 'UNKNOWN_OUTCOME', message: 'the leader changed' } }, 503);
  const post = (path: string): Promise<unknown> =>
    clientOf(new Script(unknown, body({ token: 't' }))).request('POST', path);
  expect(await post('/auth/login')).toEqual({ token: 't' });
  await expect(post('/api/admin/users')).rejects.toMatchObject({ code: 'UNKNOWN_OUTCOME' });
});

test('a renewal that never ends does not outlast the deadline', async () => {
  const auth = { token: 'old', renew: () => new Promise<string>(() => undefined) };
  const client = new ThemisClient({ transport: new Script(refused), auth, timeoutMs: 10 });
  await expect(client.collections()).rejects.toMatchObject({ code: 'REQUEST_TIMEOUT' });
});

const jwt = (sub: string): string =>
  `e30.${btoa(JSON.stringify({ sub })).replaceAll('=', '')}.c2ln`;

test.each<[string, () => Promise<string>]>([
  ['returns an error page', () => Promise.resolve('<html>\n502</html>')],
  ['returns one word', () => Promise.resolve('Unavailable')],
  ['throws', () => Promise.reject(new Error('502'))],
  ['hangs', () => new Promise(() => undefined)],
])('a renewal that %s is tried again', async (_, fail) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const renew = vi.fn(() => Promise.resolve(jwt('ann'))).mockImplementationOnce(fail);
  const transport = new Script(refused, refused, body({ n: 1 }));
  const client = new ThemisClient({ transport, auth: { token: jwt('ann'), renew } });
  const response = client.request('POST', '/x');
  await vi.advanceTimersByTimeAsync(11_000);
  expect(await response).toEqual({ n: 1 });
  expect(renew).toHaveBeenCalledTimes(2);
});

test.each([{}, { token: 'thl_1_old' }])(
  'one word is not taken for a token, given %j',
  async (first) => {
    const renew = vi.fn(() => 'thl_1_new').mockReturnValueOnce('Unavailable');
    const transport = new Script(...('token' in first ? [refused, refused] : []), body({ n: 1 }));
    const client = new ThemisClient({ transport, auth: { ...first, renew } });
    expect(await client.request('POST', '/x')).toEqual({ n: 1 });
    expect(renew).toHaveBeenCalledTimes(2);
  },
);

test.each([
  [jwt('bob'), 'another user has logged in'],
  [null, 'the user has logged out'],
])('a client whose renewal returns %s sends nothing more', async (renewed, message) => {
  const transport = new Script(refused, body({}));
  const client = new ThemisClient({ transport, auth: { token: jwt('ann'), renew: () => renewed } });
  const ended = { code: 'UNAUTHENTICATED', message };
  await expect(client.request('POST', '/x')).rejects.toMatchObject(ended);
  await expect(client.live('SELECT 1').next()).rejects.toMatchObject(ended);
  expect(transport.sent).toBe(1);
});

test('a failed write says whether any of its attempts may have been saved', async () => {
  const lost = (sent: boolean) => (): never => {
    throw themisError('CONNECTION_FAILED', { message: 'lost', details: { sent } });
  };
  const mayBeSaved = (...replies: Reply[]): Promise<unknown> =>
    clientOf(new Script(...replies))
      .sql('INSERT INTO t VALUES (1)')
      .catch((cause: unknown) => writeFailureOf(new Error('Failed query', { cause })));
  expect(await mayBeSaved(lost(false))).toEqual({ reason: 'lost', mayBeSaved: false });
  expect(await mayBeSaved(refused)).toEqual({ reason: 'expired', mayBeSaved: false });
  for (const later of [lost(false), refused])
    expect(await mayBeSaved(lost(true), later)).toEqual({ reason: 'lost', mayBeSaved: true });
});

test('a request rejected as a replay is signed again, a limited number of times', async () => {
  const refused = (code: ErrorCode, status: number): Reply =>
    body({ error: { code, message: 'm', details: { cluster: 'shop' } } }, status);
  const replies = [refused('SIGNATURE_REQUIRED', 403), refused('REQUEST_REPLAYED', 409)];
  let signatures = 0;
  const operator = async () => ({ signature: String(++signatures) });
  const sendSigned = (script: Script): Promise<unknown> =>
    clientOf(script).request('POST', '/api/admin/transfer', { json: { to: 2 }, operator });
  const script = new Script(...replies, body({ leader: 2 }));
  const send = vi.spyOn(script as Transport, 'send');
  expect(await sendSigned(script)).toEqual({ leader: 2 });
  expect(send.mock.calls.map(([{ headers }]) => headers['signature'])).toEqual([
    undefined,
    '1',
    '2',
  ]);
  await expect(sendSigned(new Script(...replies))).rejects.toMatchObject({
    code: 'REQUEST_REPLAYED',
  });
});

test.each([
  ['FOR d IN c RETURN d.updated', false],
  ['FOR d IN c RETURN d.last_update', false],
  ['FOR d IN c LIMIT 1 remove d IN c', true],
  ['LET n=1/**/INSERT{n}INTO c', true],
])('%s is repeated, with an idempotency key: %s', async (text, hasKey) => {
  const script: Transport = new Script(brokenBody, body({ results: [1], has_more: false }));
  const send = vi.spyOn(script, 'send');
  expect(
    await clientOf(script as Script)
      .query(text)
      .all(),
  ).toEqual([1]);
  expect(send.mock.calls.map(([{ headers }]) => 'idempotency-key' in headers)).toEqual([
    hasKey,
    hasKey,
  ]);
});

test("a stream tells the server its own timeout, but not the client's default", async () => {
  const script = new Script(body({}));
  const send = vi.spyOn(script as Transport, 'send');
  for (const options of [{}, { timeoutMs: 60_000 }])
    for await (const _ of clientOf(script).sqlArrow('TABLE t', [], options));
  const queries = send.mock.calls.filter(([{ path }]) => path === '/query/sql');
  expect(queries.map(([{ headers }]) => 'x-request-timeout' in headers)).toEqual([false, true]);
});
