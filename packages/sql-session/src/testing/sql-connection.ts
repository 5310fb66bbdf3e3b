import { isThemisError, utf8Encode } from '@themisdb/base';
import { unrestricted, type OpenDatabase, type Principal } from '@themisdb/database';
import { loadSqlParser, toSqlError } from '@themisdb/sql';
import { SqlEngine } from '../session/engine.ts';
import { SqlSession } from '../session/session.ts';

// Compiling WebAssembly takes real time, which simulated time does not wait for.
await loadSqlParser();

const engines = new WeakMap<OpenDatabase, { readonly engine: SqlEngine; lastPid: number }>();

/** An SQL session as a connection has it, but without a socket. */
export class TestConnection {
  readonly session: SqlSession;
  readonly notices: string[] = [];
  /** The data of the last COPY TO STDOUT. */
  copied: (string | Uint8Array)[] = [];
  /** The error with which the server would have closed the connection. */
  fatal: Error | undefined;

  constructor(
    database: OpenDatabase,
    principal: Principal = unrestricted,
    namespace: string = 'default',
  ) {
    if (!engines.has(database))
      engines.set(database, { engine: new SqlEngine(database), lastPid: 0 });
    const shared = engines.get(database)!;
    this.session = new SqlSession(shared.engine, {
      principal,
      namespace,
      user: 'name' in principal ? principal.name : 'postgres',
      settings: [],
      connection: { backendPid: ++shared.lastPid, terminate: (error) => void (this.fatal = error) },
      onNotice: (_severity, _sqlstate, message) => void this.notices.push(message),
    });
  }

  /**
   * Runs a simple query, and describes the outcome of its last statement: the sorted rows with `|` between the
   * values, or else the command tag, or the SQLSTATE.
   *
   * @param input The data of COPY FROM STDIN.
   */
  async query(text: string, input: Iterable<string | Uint8Array> = []): Promise<string> {
    const { session } = this;
    let [rows, outcome]: [string[] | undefined, string] = [undefined, ''];
    session.copyChannel = {
      async *receive() {
        for (const chunk of input)
          yield await Promise.resolve(typeof chunk === 'string' ? utf8Encode(chunk) : chunk);
      },
      send: async (_columns, _isBinary, batches) => {
        this.copied = [];
        for await (const batch of batches) this.copied.push(...batch);
      },
    };
    try {
      await session.query(text, {
        columns: () => void (rows = []),
        rows: (batch, { columns }) =>
          void rows!.push(
            ...batch.map((row) =>
              row
                .map((value, i) =>
                  value === null ? '' : columns![i]!.type.output(value, session.context),
                )
                .join('|'),
            ),
          ),
        complete(tag) {
          outcome = rows?.sort().join(', ') ?? tag;
          rows = undefined;
        },
      });
      return outcome;
    } catch (error) {
      session.fail();
      if (!isThemisError(error)) throw new Error(text, { cause: error });
      const { sqlstate, message, detail, hint, context } = toSqlError(error);
      this.lastDetail = detail;
      this.lastHint = hint;
      this.lastContext = context;
      this.lastMessage = message;
      return `ERROR ${sqlstate}`;
    }
  }

  /** Takes the payloads of all notifications that have been committed. */
  async notified(): Promise<string[]> {
    const { engine, listener, access } = this.session;
    await engine.notifications.catchUp(access.namespace);
    const payloads = [];
    while (listener.hasQueued) payloads.push(...listener.take().map(({ payload }) => payload));
    return payloads;
  }

  /** The message of the last error. */
  lastMessage = '';
  lastDetail: string | undefined;
  lastHint: string | undefined;
  lastContext: string | undefined;

  /** Like `query`, but throws after an error. */
  async must(text: string, input?: Iterable<string>): Promise<string> {
    const outcome = await this.query(text, input);
    if (outcome.startsWith('ERROR')) throw new Error(`${text}: ${outcome} ${this.lastMessage}`);
    return outcome;
  }
}
