import { FrameReader, type Frame } from '@themisdb/pgwire';
import type { ServerCluster } from '../servers/server-cluster.ts';
import type { SimServer } from '../world/sim-server.ts';
import type { SimSocket } from '../world/sim-socket.ts';

export interface SqlResult {
  readonly columns: string[];
  /** The values in text format, with the empty string for null. */
  readonly rows: string[][];
  tag: string;
}

/** An ErrorResponse, or `08006` if the connection was lost. */
export class SqlFailure extends Error {
  readonly sqlstate: string;

  constructor(sqlstate: string, message: string) {
    super(`${sqlstate} ${message}`);
    this.sqlstate = sqlstate;
  }
}

interface Exchange {
  readonly text: string;
  readonly copyData: string;
  readonly result: SqlResult;
  failure?: SqlFailure;
  end(): void;
}

/** Far longer than any timeout of a session, and than the phase with faults. */
const responseMsMax = 90_000;

/** A client of PostgreSQL's protocol on virtual time, which sends one request at a time. */
export class SqlConnection {
  isClosed = false;
  /** The payloads that have arrived. */
  readonly notifications: string[] = [];
  /** The fields of each NoticeResponse, as one text. */
  readonly notices: string[] = [];
  /** Receives the CopyData messages. A statement may run for any time while this is set. */
  onCopyData: ((bytes: Uint8Array) => void) | undefined;
  readonly #cluster: ServerCluster;
  readonly #name: string;
  readonly #socket: SimSocket;
  readonly #reader = new FrameReader();
  /** The names of the prepared statements, by their text. */
  readonly #prepared = new Map<string, string>();
  #exchange: Exchange | undefined;

  constructor(cluster: ServerCluster, server: SimServer, name: string) {
    this.#cluster = cluster;
    this.#name = `${name}@${server.id}`;
    this.#socket = cluster.connect(server, {
      receive: (bytes) => this.#receive(bytes),
      closed: () => this.close(),
    });
  }

  async logIn(settings: Readonly<Record<string, string | number>> = {}): Promise<void> {
    const parameters = Object.entries({ user: 'postgres', ...settings })
      .flat()
      .map(String);
    await this.#send('login', [message('', int16(3), int16(0), ...parameters, '')]);
  }

  /** Sends a simple query. `copyData` is the input of a `COPY FROM STDIN`. @throws SqlFailure */
  query(text: string, copyData = ''): Promise<SqlResult> {
    return this.#send(text, [message('Q', text)], copyData);
  }

  /** Runs a named statement, which its first use prepares. @throws SqlFailure */
  async execute(text: string, values: readonly string[]): Promise<SqlResult> {
    const name = this.#prepared.get(text) ?? `s${this.#prepared.size}`;
    if (!this.#prepared.has(text)) {
      await this.#send(`prepare ${text}`, [
        message('C', `S${name}`),
        message('P', name, text, int16(0)),
        message('S'),
      ]);
      this.#prepared.set(text, name);
    }
    const encoded = values.flatMap((value) => [
      int32(Buffer.byteLength(value)),
      Buffer.from(value),
    ]);
    return this.#send(`${text} with ${values.join('; ')}`, [
      message('B', '', name, int16(0), int16(values.length), ...encoded, int16(0)),
      message('E', '', int32(0)),
      message('S'),
    ]);
  }

  sendCopyData(bytes: Uint8Array): void {
    if (!this.isClosed) this.#socket.send(message('d', Buffer.from(bytes)));
  }

  /** Drops the connection without a Terminate message, as a client that crashes does. */
  close(): void {
    this.isClosed = true;
    this.#socket.close();
    if (this.#exchange === undefined) return;
    this.#exchange.failure ??= connectionLost();
    this.#exchange.end();
  }

  async #send(text: string, messages: readonly Buffer[], copyData = ''): Promise<SqlResult> {
    if (this.isClosed) throw connectionLost();
    const cluster = this.#cluster;
    cluster.note(`${this.#name} sends ${text}`);
    const watchdog = cluster.scheduler.at(responseMsMax, () =>
      cluster.violations.report('every statement ends', `${this.#name} still waits for ${text}`),
    );
    if (this.onCopyData !== undefined) watchdog.cancel();
    const { result, failure } = await new Promise<Exchange>((resolve) => {
      const end = (): void => {
        resolve(this.#exchange!);
        this.#exchange = undefined;
      };
      this.#exchange = { text, copyData, result: { columns: [], rows: [], tag: '' }, end };
      this.#socket.send(Buffer.concat(messages));
    });
    watchdog.cancel();
    cluster.note(
      `${this.#name} gets ${failure?.message ?? `${result.tag} ${result.rows.join('; ')}`}`,
    );
    if (failure !== undefined) throw failure;
    return result;
  }

  #receive(bytes: Uint8Array): void {
    this.#reader.push(bytes);
    for (let frame; (frame = this.#reader.next()) !== undefined;)
      if (frame.type === 'A')
        this.notifications.push(String(Buffer.from(frame.body)).split('\0').at(-2)!);
      else if (this.#exchange !== undefined) this.#handle(frame, this.#exchange);
  }

  #handle({ type, body }: Frame, exchange: Exchange): void {
    const bytes = Buffer.from(body);
    const { result } = exchange;
    if (type === 'T') result.columns.push(...columnsOf(bytes));
    else if (type === 'D') result.rows.push(valuesOf(bytes));
    else if (type === 'C') result.tag = String(bytes).slice(0, -1);
    else if (type === 'G')
      this.#socket.send(
        Buffer.concat([message('d', Buffer.from(exchange.copyData)), message('c')]),
      );
    else if (type === 'd') this.onCopyData?.(bytes);
    else if (type === 'N') this.notices.push(String(bytes));
    else if (type === 'Z') exchange.end();
    else if (type === 'E') {
      const fields = new Map(
        String(bytes)
          .split('\0')
          .map((field) => [field[0], field.slice(1)]),
      );
      const text = `${fields.get('M')} (${this.#name}: ${exchange.text})`;
      exchange.failure ??= new SqlFailure(fields.get('C')!, text);
    }
  }
}

function connectionLost(): SqlFailure {
  return new SqlFailure('08006', 'the connection was lost');
}

/** Strings are terminated with a zero byte. */
function message(type: string, ...parts: readonly (string | Buffer)[]): Buffer {
  const body = Buffer.concat(
    parts.map((part) => (typeof part === 'string' ? Buffer.from(`${part}\0`) : part)),
  );
  return Buffer.concat([Buffer.from(type), int32(4 + body.length), body]);
}

const int16 = (n: number): Buffer => Buffer.from([n >> 8, n]);
const int32 = (n: number): Buffer => Buffer.from([n >> 24, n >> 16, n >> 8, n]);

function columnsOf(rowDescription: Buffer): string[] {
  const bytesAfterName = 19;
  const names = [];
  for (let at = 2; at < rowDescription.length;) {
    const end = rowDescription.indexOf(0, at);
    names.push(rowDescription.toString('utf8', at, end));
    at = end + bytesAfterName;
  }
  return names;
}

function valuesOf(dataRow: Buffer): string[] {
  const values = [];
  for (let at = 2; at < dataRow.length;) {
    const end = at + 4 + Math.max(0, dataRow.readInt32BE(at));
    values.push(dataRow.toString('utf8', at + 4, end));
    at = end;
  }
  return values;
}
