// Connections that this process opens to a publisher, through the library `pg`.
import type { Duplex } from 'node:stream';
import type { Socket } from 'node:net';
import { ByteWriter } from '@themisdb/base';
import { sqlError, toSqlError } from '@themisdb/sql';
import type { CopyData, RemoteConnection } from '@themisdb/sql-session';
import type { Client, ClientConfig } from 'pg';
import { guardEvents } from '../env/guard-events.ts';
import { planConnection, type ConnectionPlan, type SessionKind } from './connection-string.ts';
import { lacksSsl, mayAcceptOtherwise, sslAttemptsOf } from './ssl-modes.ts';

/** Reading pauses while this much waits to be processed. */
const bufferedBytesMax = 256 * 1024;
/** These make the text of a value exact, and the same on every server. */
const settings = `SET datestyle = ISO; SET intervalstyle = postgres; SET extra_float_digits = 3; SET timezone = 'UTC'; SET bytea_output = hex;
  SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0; SELECT pg_catalog.set_config('search_path', '', false)`;

function asSqlError(error: unknown): Error {
  const {
    code = '',
    severity,
    message,
    detail,
    hint,
  } = error as Record<string, string | undefined>;
  return sqlError(
    severity === undefined || code.startsWith('XX') ? '08006' : code,
    message || code,
    { detail, hint },
  );
}

/**
 * @param signal Closes the connection.
 * @throws 08006, 42601, or the error of the other server.
 */
export async function connectToPostgres(
  connection: string,
  signal: AbortSignal,
  isReplication: boolean = true,
): Promise<RemoteConnection> {
  const plan = planConnection(connection);
  const { urls, sessionKind } = plan;
  const kinds = sessionKind === 'prefer-standby' ? (['standby', 'any'] as const) : [sessionKind];
  const failures: HostFailure[] = [];
  for (const [kind, url] of kinds.flatMap((each) => urls.map((one) => [each, one] as const))) {
    const outcome = await connectToHost(url, { ...plan, sessionKind: kind, signal, isReplication });
    if (outcome instanceof Remote) return outcome;
    failures.push(outcome);
    if (outcome.isFinal) break;
  }
  const { sqlstate, message: _, ...facts } = toSqlError(asSqlError(failures.at(-1)!.error));
  // A refused login there says nothing about the caller's login here.
  throw sqlError(
    sqlstate.startsWith('28') ? '08006' : sqlstate,
    [...new Set(failures.map(({ message }) => message))].join('; '),
    facts,
  );
}

interface Attempt extends ConnectionPlan {
  readonly signal: AbortSignal;
  readonly isReplication: boolean;
}

interface HostFailure {
  readonly error: unknown;
  readonly message: string;
  /** As in libpq, no further host is tried after one has refused the login. */
  readonly isFinal: boolean;
}

async function connectToHost(url: URL, attempt: Attempt): Promise<Remote | HostFailure> {
  const errors: unknown[] = [];
  for (const each of sslAttemptsOf(url))
    try {
      return await connectOnce(each, attempt);
    } catch (error) {
      attempt.signal.throwIfAborted();
      errors.push(error);
      if (!mayAcceptOtherwise(error)) break;
    }
  // Like libpq, this gives the reason for each attempt.
  const [last, first] = errors.toReversed();
  const earlier = first === undefined || lacksSsl(first) ? '' : `${(first as Error).message}; `;
  const host = url.searchParams.get('host') ?? url.host;
  const { severity, code } = last as { severity?: string; code?: string };
  return {
    error: last,
    message: `could not connect to ${host}: ${earlier}${asSqlError(last).message}`,
    isFinal: severity !== undefined && code !== '57P03',
  };
}

async function connectOnce(url: URL, attempt: Attempt): Promise<Remote> {
  const { signal, isReplication, channelBinding, sessionKind } = attempt;
  const { default: pg } = await import('pg');
  signal.throwIfAborted();
  const client = new pg.Client({
    connectionString: url.href,
    fallback_application_name: 'themisdb',
    connectionTimeoutMillis: attempt.timeoutMs,
    enableChannelBinding: channelBinding !== 'disable',
    keepAlive: true,
    keepAliveInitialDelayMillis: 30_000,
    types: { getTypeParser: () => String },
    ...(isReplication && { replication: 'database' }),
  } as ClientConfig);
  const remote = new Remote(client, signal);
  if (channelBinding === 'require') requireChannelBinding(client);
  try {
    await client.connect();
    await client.query(settings);
    if (sessionKind !== 'any') await mustBeOfKind(client, sessionKind);
    return remote;
  } catch (error) {
    remote.close();
    throw error;
  }
}

async function mustBeOfKind(client: Client, wanted: SessionKind): Promise<void> {
  const { rows } = await client.query<{ standby: string; read_only: string }>(
    "SELECT pg_is_in_recovery() AS standby, current_setting('transaction_read_only') AS read_only",
  );
  const kinds = [
    rows[0]!.standby === 't' ? 'standby' : 'primary',
    rows[0]!.read_only === 'on' ? 'read-only' : 'read-write',
  ];
  if (!kinds.includes(wanted))
    throw new Error(`the server is ${kinds.join(' and ')}, but target_session_attrs is ${wanted}`);
}

/** `pg` only prefers channel binding. These listeners run before its own, so no password is sent without it. */
function requireChannelBinding({ connection }: Client): void {
  let isBound = false;
  const must = (holds: boolean): void => {
    if (!holds) throw new Error('channel binding is required, but the server does not offer it');
  };
  connection
    .on('authenticationCleartextPassword', () => must(false))
    .on('authenticationMD5Password', () => must(false))
    .on('authenticationSASL', ({ mechanisms }: { mechanisms: string[] }) =>
      must(mechanisms.includes('SCRAM-SHA-256-PLUS') && 'getPeerCertificate' in connection.stream),
    )
    .on('authenticationSASLFinal', () => (isBound = true))
    .on('authenticationOk', () => must(isBound))
    .on('readyForQuery', () => must(isBound));
}

/** The library throws in its socket handlers for some messages, such as a request for Kerberos. That must fail only the connection. */
function failOnThrow(socket: Duplex): void {
  guardEvents(socket, (error) => socket.destroy(error as Error));
}

class Remote implements RemoteConnection {
  readonly #client: Client;
  readonly #signal: AbortSignal;
  #isReplicating = false;

  constructor(client: Client, signal: AbortSignal) {
    // The running or the next call reports the error.
    this.#client = client.on('error', () => undefined);
    client.connection.on('replicationStart', () => (this.#isReplicating = true));
    const { connection } = client;
    failOnThrow(connection.stream);
    connection.on('sslconnect', () => failOnThrow(connection.stream));
    (this.#signal = signal).addEventListener('abort', this.close);
  }

  readonly close = (): void => {
    this.#signal.removeEventListener('abort', this.close);
    this.#client.end().catch(() => undefined);
    (this.#client.connection.stream as Socket).destroySoon();
  };

  async query(text: string): Promise<(string | null)[][]> {
    try {
      return [await this.#client.query<(string | null)[]>({ text, rowMode: 'array' })]
        .flat()
        .at(-1)!.rows;
    } catch (error) {
      this.#signal.throwIfAborted();
      throw asSqlError(error);
    }
  }

  send(bytes: Uint8Array): void {
    if (this.#isReplicating)
      (
        this.#client.connection as unknown as { sendCopyFromChunk(chunk: Buffer): void }
      ).sendCopyFromChunk(Buffer.from(bytes));
  }

  async *stream(text: string): AsyncIterable<CopyData> {
    const { connection } = this.#client;
    let [out, ends] = [new ByteWriter(), [] as number[]];
    const state: { end?: Error | 'done'; wake?: () => void } = {};
    const end = (how: Error | 'done'): void => {
      state.end ??= how;
      state.wake?.();
    };
    this.#client.query({
      submit: () => connection.query(text),
      handleCopyData({ chunk }: { readonly chunk: Uint8Array }) {
        out.raw(chunk);
        ends.push(out.length);
        if (out.length > bufferedBytesMax) connection.stream.pause();
        state.wake?.();
      },
      handleError: (error: unknown) => end(asSqlError(error)),
      handleReadyForQuery: () => end('done'),
      handleCommandComplete() {},
      handleRowDescription() {},
      handleDataRow() {},
      handleEmptyQuery() {},
      handlePortalSuspended() {},
      handleCopyInResponse: () => this.close(),
    });
    try {
      while (state.end !== 'done' || ends.length > 0) {
        if (state.end instanceof Error) throw state.end;
        const data = { bytes: out.subarray(), ends };
        [out, ends] = [new ByteWriter(Math.min(out.length + 256, bufferedBytesMax)), []];
        connection.stream.resume();
        if (data.ends.length > 0) yield data;
        else await new Promise<void>((resolve) => (state.wake = resolve));
      }
    } finally {
      if (state.end !== 'done') this.close();
    }
  }
}
