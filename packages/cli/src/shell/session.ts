import { hasCode, isThemisError } from '@themisdb/base';
import { shownName, looksLikeSql, stringifyJson, themisError } from '@themisdb/protocol';
import type { ThemisClient } from '@themisdb/client';
import { renderTable } from '../render/table.ts';
import { plural } from '../render/words.ts';
import { describeError } from '../report-error.ts';
import type { Terminal } from '../terminal.ts';
import { isExit, isHelp, runCommand } from './commands.ts';
import { hintFor } from './other-languages.ts';
import { SqlConnection, type SqlLogin, type SqlResult } from './sql-connection.ts';
import { dataStream } from '../clean-output.ts';

const rowsShownMax = 200;

/** Runs statements sequentially and prints their results. */
export class ShellSession {
  asJson: boolean;
  collections: readonly string[] = [];
  readonly #root: ThemisClient;
  readonly #terminal: Terminal;
  readonly #sqlLogin: () => Promise<SqlLogin>;
  #connection: SqlConnection | undefined;
  #client: ThemisClient;
  #namespace: string;
  #running: AbortController | undefined;

  constructor(
    client: ThemisClient,
    terminal: Terminal,
    options: {
      readonly namespace: string;
      readonly asJson: boolean;
      readonly sqlLogin: () => Promise<SqlLogin>;
    },
  ) {
    this.#sqlLogin = options.sqlLogin;
    this.#client = client;
    this.#root = client;
    this.#terminal = terminal;
    this.#namespace = options.namespace;
    this.asJson = options.asJson;
  }

  get prompt(): string {
    return this.#namespace + (this.#connection?.isInTransaction === true ? '*' : '');
  }

  /** Ends the SQL session, which rolls back its transaction. */
  async close(): Promise<void> {
    const connection = this.#connection;
    this.#connection = undefined;
    if (connection?.isInTransaction === true) this.note('the open transaction was rolled back');
    await connection?.close();
  }

  #mustNotBeInTransaction(what: string): void {
    if (this.#connection?.isInTransaction === true)
      throw this.refuse(
        `${what} cannot be part of the open SQL transaction; COMMIT or ROLLBACK first`,
      );
  }

  /** Runs one statement. Returns `exit` if the shell should end. */
  async run(statement: string): Promise<'done' | 'failed' | 'exit'> {
    if (isExit(statement)) return 'exit';
    const running = new AbortController();
    this.#running = running;
    try {
      if (isHelp(statement)) await runCommand(this, '.help');
      else if (statement.startsWith('.')) await runCommand(this, statement);
      else if (looksLikeSql(statement)) await this.#sql(statement, running.signal);
      else await this.#query(statement, running.signal);
      return 'done';
    } catch (error) {
      if (!isThemisError(error) && !running.signal.aborted) throw error;
      const text = statement.replace(/^\.explain\s+/, '');
      this.note(running.signal.aborted ? 'interrupted' : describeError(error, text));
      const hint = hasCode(error, 'AQL_PARSE')
        ? hintFor(statement)
        : isThemisError(error) && error.details['hint'];
      if (typeof hint === 'string') this.note(hint);
      return 'failed';
    } finally {
      this.#running = undefined;
    }
  }

  /** Cancels the running statement. Returns false if none is running. */
  interrupt(): boolean {
    this.#running?.abort(new Error('interrupted'));
    return this.#running !== undefined;
  }

  say(text: string): void {
    this.#terminal.stdout.write(text + '\n');
  }

  note(text: string): void {
    this.#terminal.stderr.write(text + '\n');
  }

  show(rows: readonly unknown[]): void {
    if (this.asJson) for (const row of rows) this.say(stringifyJson(row));
    else this.say(renderTable(rows, { width: this.#terminal.width }));
  }

  refuse(message: string): Error {
    return themisError('INVALID_FIELD', { message });
  }

  async useNamespace(name: string): Promise<void> {
    if (name !== '') {
      this.#mustNotBeInTransaction('another namespace');
      const client = this.#root.namespace(name);
      this.collections = (await client.collections()).map(shownName);
      await this.close();
      this.#client = client;
      this.#namespace = name;
    }
    this.say(`namespace ${this.#namespace}`);
  }

  async describeCollections(): Promise<readonly object[]> {
    const collections = await this.#client.collections();
    this.collections = collections.map(shownName);
    return collections.map(({ model, type, count, indexes }, at) => ({
      name: this.collections[at],
      model,
      type,
      count,
      indexes: indexes.map((index) => index.fields.join('+')).join(', '),
    }));
  }

  async explain(query: string): Promise<void> {
    if (looksLikeSql(query)) return await this.#sql(`EXPLAIN ${query}`, this.#running!.signal);
    const plan = (await this.#client.explain(query)) as { planText?: string; plan_text?: string };
    this.say(plan.planText ?? plan.plan_text ?? JSON.stringify(plan, null, 2));
  }

  async #query(text: string, signal: AbortSignal): Promise<void> {
    this.#mustNotBeInTransaction('AQL');
    const started = performance.now();
    const cursor = this.#client.query(text, {}, { signal, timeoutMs: 3_600_000 });
    const rows = this.asJson ? await this.#stream(cursor) : await this.#table(cursor);
    for (const { code, message } of cursor.warnings) this.note(`warning ${code}: ${message}`);
    const writes = cursor.stats?.writesExecuted ?? 0;
    if (!this.asJson) this.note(rowsLine(rows, writes, performance.now() - started));
  }

  async #sql(text: string, signal: AbortSignal): Promise<void> {
    const connection = (this.#connection ??= await SqlConnection.open(
      await this.#sqlLogin(),
      this.#namespace,
      {
        notice: (notice) => this.note(notice),
        copy: (data) => void dataStream(this.#terminal).write(data),
      },
    ));
    const started = performance.now();
    let results: SqlResult[];
    try {
      results = await connection.run(text, signal);
    } finally {
      // The next statement begins a new session.
      if (connection.isLost) this.#connection = undefined;
    }
    const time = `in ${(performance.now() - started).toFixed(1)} ms`;
    for (const [i, { rows, commandTag }] of results.entries()) {
      if (this.asJson) this.show(rows ?? []);
      else if (commandTag === 'EXPLAIN') this.say(rows!.flatMap(Object.values).join('\n'));
      else await this.#table(rows ?? []);
      if (!this.asJson) this.note(i === results.length - 1 ? `${commandTag} ${time}` : commandTag);
    }
  }

  async #stream(cursor: AsyncIterable<unknown>): Promise<number> {
    let count = 0;
    for await (const row of cursor) {
      count++;
      this.say(stringifyJson(row));
    }
    return count;
  }

  /**
   * Prints a limited number of rows and only counts the rest, so that a large result does not flood the
   * terminal.
   */
  async #table(cursor: AsyncIterable<unknown> | Iterable<unknown>): Promise<number> {
    const shown: unknown[] = [];
    let count = 0;
    for await (const row of cursor) {
      count++;
      if (shown.length < rowsShownMax) shown.push(row);
    }
    // A query that only writes has nothing to show.
    if (count > 0) this.show(shown);
    const hidden = count - shown.length;
    if (hidden > 0) this.note(`… ${plural(hidden, 'more row')} not shown; use LIMIT or --json`);
    return count;
  }
}

function rowsLine(rows: number, writes: number, ms: number): string {
  const written = writes > 0 ? `, ${plural(writes, 'write')}` : '';
  return `${plural(rows, 'row')}${written} in ${ms.toFixed(1)} ms`;
}
