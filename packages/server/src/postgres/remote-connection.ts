// Connections that this process opens to a publisher, through the library `pg`.
import type { Duplex } from 'node:stream';
import type { Socket } from 'node:net';
import { ByteWriter } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import type { CopyData, RemoteConnection } from '@themisdb/sql-session';
import type { Client, ClientConfig } from 'pg';
import { guardEvents } from '../env/guard-events.ts';

/** Reading pauses while this much waits to be processed. */
const bufferedBytesMax = 256 * 1024;
/** These make the text of a value exact, and the same on every server. */
const settings = `SET datestyle = ISO; SET intervalstyle = postgres; SET extra_float_digits = 3; SET timezone = 'UTC'; SET bytea_output = hex;
  SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0; SELECT pg_catalog.set_config('search_path', '', false)`;

/** Accepts both of libpq's forms: a URI, and pairs of keyword and value. An error does not quote the text, which may have a password. */
function connectionUrl(text: string): URL {
  if (/^postgres(ql)?:\/\//.test(text) && URL.canParse(text)) return new URL(text);
  const url = new URL('postgres://localhost');
  const rest = text
    .slice(0, 10_000)
    .replace(
      /\s*(\w+)\s*=\s*('(?:[^'\\]|\\.)*'|(?:[^\s\\]|\\.)*)/gy,
      (_, keyword: string, written: string) => {
        const value = written.replace(/^'(.*)'$/s, '$1').replace(/\\(.)/g, '$1');
        if (keyword === 'dbname') url.pathname = `/${encodeURI(value)}`;
        else url.searchParams.set(keyword === 'hostaddr' ? 'host' : keyword, value);
        return '';
      },
    );
  if (rest.trim() === '' && text.trim() !== '') return url;
  throw sqlError('42601', 'invalid connection string syntax', {
    hint: 'Use postgres://user:password@host:port/database, or host=… port=… dbname=… user=… password=….',
  });
}

function asSqlError(error: unknown, prefix = ''): Error {
  const {
    code = '',
    severity,
    message,
    detail,
    hint,
  } = error as Record<string, string | undefined>;
  return sqlError(
    severity === undefined || code.startsWith('XX') ? '08006' : code,
    prefix + (message || code),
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
  const url = connectionUrl(connection);
  if (url.username === '' && !url.searchParams.has('user'))
    url.searchParams.set('user', process.env['PGUSER'] ?? process.env['USER'] ?? 'postgres');
  url.searchParams.set('uselibpqcompat', 'true');
  const { default: pg } = await import('pg');
  let remote: Remote | undefined;
  try {
    signal.throwIfAborted();
    const client = new pg.Client({
      connectionString: url.href,
      fallback_application_name: 'themisdb',
      connectionTimeoutMillis: 10_000,
      keepAlive: true,
      keepAliveInitialDelayMillis: 30_000,
      types: { getTypeParser: () => String },
      ...(isReplication && { replication: 'database' }),
    } as ClientConfig);
    remote = new Remote(client, signal);
    await client.connect();
    await client.query(settings);
    return remote;
  } catch (error) {
    remote?.close();
    signal.throwIfAborted();
    throw asSqlError(error, `could not connect to ${url.searchParams.get('host') ?? url.host}: `);
  }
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
