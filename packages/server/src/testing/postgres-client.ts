import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { FrameReader } from '@themisdb/pgwire';
import pg from 'pg';

/** Connects node-postgres. An error of the connection is reported by the next query. */
export async function connectSql(port: number, options: pg.ClientConfig = {}): Promise<pg.Client> {
  const client = new pg.Client({
    host: '127.0.0.1',
    port,
    user: 'tester',
    database: 'postgres',
    ...options,
  });
  client.on('error', () => undefined);
  await client.connect();
  return client;
}

/** The SQLSTATE with which work fails, or `ok`. */
export function outcomeOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => 'ok',
    (error: { code?: string; message: string }) => error.code ?? error.message,
  );
}

/** Runs a `COPY … FROM STDIN` with input in small messages, and returns its outcome. */
export function copyIn(client: pg.Client, text: string, input: string): Promise<string> {
  const bytes = Buffer.from(input);
  return new Promise((resolve) =>
    client.query({
      submit: (connection: pg.Connection) => connection.query(text),
      handleCopyInResponse({ stream }: pg.Connection) {
        for (let at = 0; at < bytes.length; at += 50_000)
          stream.write(message('d', bytes.subarray(at, at + 50_000)));
        stream.write(message('c'));
      },
      handleCommandComplete: () => undefined,
      handleReadyForQuery: () => resolve('ok'),
      handleError: ({ code }: { code: string }) => resolve(code),
    }),
  );
}

/** A string ends with a zero byte, a number has 16 bits, and bytes stay as they are. */
type Field = string | number | Uint8Array;

export function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

/** Encodes a message of a client. A startup packet has the empty type. */
export function message(type: string, ...fields: readonly Field[]): Buffer {
  const body = Buffer.concat(
    fields.map((field) =>
      typeof field === 'string'
        ? Buffer.from(`${field}\0`)
        : typeof field === 'number'
          ? Buffer.of(field >> 8, field)
          : field,
    ),
  );
  return Buffer.concat([Buffer.from(type), int32(body.length + 4), body]);
}

export const query = (text: string): Buffer => message('Q', text);
export const parse = (text: string, name = ''): Buffer => message('P', name, text, 0);
export const bind = (portal = '', statement = ''): Buffer =>
  message('B', portal, statement, 0, 0, 0);
export const execute = (portal = '', rows = 0): Buffer => message('E', portal, int32(rows));
export const sync: Buffer = message('S');

/** A client that sends any bytes. */
export class RawClient {
  readonly socket: Socket;
  /** The body of BackendKeyData. */
  key: Uint8Array = new Uint8Array(0);
  readonly #reader = new FrameReader();
  readonly #chunks: AsyncIterator<Buffer>;

  constructor(port: number) {
    this.socket = connect(port, '127.0.0.1').on('error', () => undefined);
    this.#chunks = this.socket[Symbol.asyncIterator]();
    this.#reader.bytesMax = Infinity;
  }

  static async loggedIn(port: number): Promise<RawClient> {
    const client = new RawClient(port);
    await client.exchange(message('', 3, 0, 'user', 'tester', ''));
    return client;
  }

  /** Sends messages, and returns the responses up to ReadyForQuery or the end of the connection. */
  async exchange(...messages: readonly Uint8Array[]): Promise<string[]> {
    if (messages.length > 0) this.socket.write(Buffer.concat(messages));
    const responses: string[] = [];
    do responses.push(await this.next());
    while (!/^(Z|closed)/.test(responses.at(-1)!));
    return responses;
  }

  /** The type of the next message, with its SQLSTATE, command tag, status or first value. */
  async next(): Promise<string> {
    let frame = this.#reader.next();
    for (; frame === undefined; frame = this.#reader.next()) {
      const chunk = await this.#chunks.next().catch(() => undefined);
      if (chunk?.done !== false) return 'closed';
      this.#reader.push(chunk.value);
    }
    const { type, body } = frame;
    const text = Buffer.from(body).toString('latin1');
    // The server may probe a connection whose input has backed up, at any time.
    if (type === 'S' && text.startsWith('server_encoding')) return await this.next();
    if (type === 'K') this.key = body;
    const details: Record<string, string | undefined> = {
      E: /\0C(\w+)/.exec(text)?.[1],
      N: /\0C(\w+)/.exec(text)?.[1],
      C: text.slice(0, -1),
      Z: text,
      D: text.slice(6),
      S: text.slice(0, -1).replace('\0', '='),
    };
    return details[type] === undefined ? type : `${type} ${details[type]}`;
  }

  /** Sends a CancelRequest with this client's key to a port, and waits until the server has handled it. */
  async cancelAt(port: number, key: Uint8Array = this.key): Promise<void> {
    const socket = connect(port, '127.0.0.1').resume();
    socket.write(message('', 1234, 5678, key));
    await once(socket, 'close');
  }
}
