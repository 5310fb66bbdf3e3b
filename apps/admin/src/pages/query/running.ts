import {
  looksLikeSql,
  quoteIdentifier,
  sqlObjects,
  themisError,
  type QueryStatsBody,
  type QueryWarningBody,
  type SqlResponse,
} from '@themisdb/protocol';
import { hasCode, type Scope } from '@themisdb/client';
import { makeStore, type Store } from '../../lib/store.ts';
import { clientAs, clientOf } from '../../server/client.ts';
import type { Explanation, Profile, SqlPlan } from './plan.ts';
import { placeholdersOf, statementsOf, type ScriptPart } from './script.ts';
import { looksLikeGraphql, rowsOfGraphql, type GraphqlResponse } from './graphql.ts';

/** The state of a tab's most recent run. */
export interface Result {
  readonly state: 'idle' | 'running' | 'done' | 'failed' | 'stopped';
  readonly rows: readonly unknown[];
  /** Only for SQL. */
  readonly columns?: SqlResponse['columns'];
  /** Whether the result has more rows than are kept here. */
  readonly isCut?: boolean;
  /** The query that returns all rows of a result that is cut, unless it has written something. */
  readonly repeatable?: QueryToRun | undefined;
  /** Whether the rows follow the commits. */
  readonly isLive?: boolean;
  /** Whether a live query has lost its connection. */
  readonly isStale?: boolean;
  /** Whether the statements ran in a transaction that was not committed. */
  readonly isRolledBack?: boolean;
  readonly stats?: QueryStatsBody | undefined;
  readonly warnings?: readonly QueryWarningBody[];
  readonly profile?: Profile | undefined;
  /** The namespace in which the query ran. Set when it is done. */
  readonly namespace?: string;
  /** Only for SQL, such as `INSERT 0 2`. */
  readonly commandTag?: string;
  readonly explanation?: Explanation | undefined;
  readonly sqlPlan?: SqlPlan;
  /** For SQL, the results of the statements that have succeeded. */
  readonly statements?: readonly Pick<Result, 'rows' | 'columns' | 'commandTag' | 'warnings'>[];
  readonly error?: unknown;
  /** The offset in the editor's text from which the position of an error counts. */
  readonly offset?: number;
  readonly startedAt: number;
  /** The elapsed time as measured in the browser. */
  readonly ms: number;
}

export interface QueryToRun {
  /** The SQL role as which the query runs. Default: the user. */
  readonly role?: string | undefined;
  readonly namespace: string;
  readonly text: string;
  readonly params: Readonly<Record<string, unknown>>;
}

/** How the transaction around a run ends, if it needs one. */
interface Ending {
  readonly ending?: 'commit' | 'rollback' | undefined;
}

const nothing: Result = { state: 'idle', rows: [], startedAt: 0, ms: 0 };

/** The maximum number of rows kept for display. An export contains all rows. */
export const rowsMax = 100_000;
const pageRows = 5_000;
const typingPauseMs = 400;
const queryTimeoutMs = 3_600_000;

/** Runs the queries of one tab, one at a time. */
export class Runner {
  readonly result: Store<Result> = makeStore(nothing);
  #abort: AbortController | undefined;
  /** The live query, also after it has failed. */
  #followed: QueryToRun | undefined;

  /** Resolves when the query ends, whether it succeeded, failed or was stopped. */
  async run(query: QueryToRun, options: { readonly isProfiled: boolean }): Promise<Result> {
    if (looksLikeGraphql(query.text)) return this.#graphql(query);
    if (looksLikeSql(query.text))
      return options.isProfiled
        ? this.#sqlPlan({ ...query, ending: 'rollback' }, 'ANALYZE, FORMAT JSON')
        : this.#script(query);
    // A transaction holds all rows at once, so a query that only reads gets none.
    const ending = options.isProfiled && aqlWrite.test(query.text) ? 'rollback' : undefined;
    return this.#workAs({ ...query, ending }, async (signal, scope) => {
      const cursor = scope.query(query.text, query.params, {
        batchSize: pageRows,
        profile: options.isProfiled,
        consistency: 'strong',
        signal,
        timeoutMs: queryTimeoutMs,
      });
      const rows: unknown[] = [];
      let isCut = false;
      for await (const page of cursor.pages()) {
        if (rows.length >= rowsMax) {
          isCut = true;
          break;
        }
        // In a transaction, one page has all rows, which are too many for the arguments of a call.
        for (const row of page) rows.push(row);
        this.#set({ rows: rows.slice(), stats: cursor.stats });
      }
      const { stats, warnings } = cursor;
      const profile = cursor.profile as Profile | undefined;
      const repeatable = isCut && (stats?.writesExecuted ?? 0) === 0 ? query : undefined;
      return { rows, isCut, repeatable, stats, warnings, profile, namespace: query.namespace };
    });
  }

  /** Shows the current result of a query until it is stopped. */
  follow(query: QueryToRun, delayMs = 0): Promise<Result> {
    const { namespace, role, text, params } = query;
    const ended = this.#work(async (signal) => {
      const isSql = looksLikeSql(text);
      const values = isSql ? positional(text, params) : params;
      this.#set({ isLive: true });
      await new Promise((resolve) => setTimeout(resolve, delayMs));
      signal.throwIfAborted();
      const own = role === undefined ? undefined : await clientAs(namespace, role);
      const onReconnect = (): void => this.#set({ isStale: true });
      try {
        for await (const rows of (own ?? clientOf(namespace)).live(text, values, {
          notation: isSql ? 'sql' : undefined,
          signal,
          onReconnect,
        })) {
          const { ms, startedAt } = this.result.get();
          this.#set({
            rows,
            namespace,
            state: 'done',
            isStale: false,
            ms: ms || Date.now() - startedAt,
          });
        }
      } finally {
        await own?.close();
      }
      return { ms: this.result.get().ms };
    });
    this.#followed = query;
    return ended;
  }

  /** Starts a live query again if its role or namespace has changed. It waits briefly, because the role is being typed. */
  followAs({ role, namespace }: Pick<QueryToRun, 'role' | 'namespace'>): void {
    const query = this.#followed;
    if (query !== undefined && (query.role !== role || query.namespace !== namespace))
      void this.follow({ ...query, role, namespace }, typingPauseMs);
  }

  #graphql({ namespace, text, params }: QueryToRun): Promise<Result> {
    const variables = Object.fromEntries(
      Object.entries(params).map(([name, value]) => [name.slice(1), value]),
    );
    return this.#work(async (signal) => {
      const options = { json: { query: text, variables }, signal, timeoutMs: queryTimeoutMs };
      const response = await clientOf(namespace).request<GraphqlResponse>(
        'POST',
        '/graphql',
        options,
      );
      return { rows: rowsOfGraphql(response, text), namespace };
    });
  }

  /** Runs the statements in one transaction. A script with its own transactions is sent whole, and has one result. */
  #script(query: QueryToRun): Promise<Result> {
    const parts = statementsOf(query.text);
    if (!parts.some(({ text }) => transactionBoundary.test(text)))
      return this.#statements(query, parts);
    // A ROLLBACK of the script must not undo the role.
    const prefix = query.role === undefined ? '' : `BEGIN; ${setRole(query.role)}; COMMIT; `;
    return this.#statements({ ...query, role: undefined }, [
      { text: prefix + query.text, offset: -prefix.length },
    ]);
  }

  #statements(query: QueryToRun, parts: readonly ScriptPart[]): Promise<Result> {
    return this.#workAs(
      { ...query, ending: parts.length > 1 ? 'commit' : undefined },
      async (signal, scope) => {
        const statements: NonNullable<Result['statements']>[number][] = [];
        for (const part of parts) {
          const response = await this.#sql(scope, query, part, signal);
          const warnings = response.notices.map(({ sqlstate, message }) => ({
            code: sqlstate,
            message,
          }));
          statements.push({
            rows: sqlObjects(response),
            columns: response.columns,
            commandTag: response.command_tag,
            warnings,
          });
          this.#set({ statements: [...statements] });
        }
        return { ...statements.at(-1), namespace: query.namespace };
      },
    );
  }

  #sqlPlan(query: QueryToRun & Ending, options: string): Promise<Result> {
    const prefix = `EXPLAIN (${options}) `;
    // EXPLAIN covers only the first statement of a script. The others would be executed.
    const [{ text, offset } = { text: query.text, offset: 0 }] = statementsOf(query.text);
    return this.#workAs(query, async (signal, scope) => {
      const { rows } = await this.#sql(
        scope,
        query,
        { text: prefix + text, offset: offset - prefix.length },
        signal,
      );
      return { sqlPlan: (rows[0]![0] as SqlPlan[])[0]!, namespace: query.namespace };
    });
  }

  #sql(
    scope: Scope,
    { params }: QueryToRun,
    { text, offset }: ScriptPart,
    signal: AbortSignal,
  ): Promise<SqlResponse> {
    this.#set({ offset });
    return scope.sql<readonly unknown[]>(text, positional(text, params), {
      rowMode: 'array',
      notation: 'sql',
      consistency: 'strong',
      signal,
      timeoutMs: queryTimeoutMs,
    });
  }

  explain(query: QueryToRun): Promise<Result> {
    if (looksLikeSql(query.text)) return this.#sqlPlan(query, 'FORMAT JSON');
    return this.#work(async () => {
      const plan = await clientOf(query.namespace).explain(query.text, query.params);
      return { explanation: plan as Explanation };
    });
  }

  /** Aborts the request. The server cancels a query when its client disconnects. */
  stop(): void {
    this.#followed = undefined;
    this.#abort?.abort();
  }

  /** A role needs a transaction, for whose duration it is set. */
  #workAs(
    { namespace, role, ending }: QueryToRun & Ending,
    work: (signal: AbortSignal, scope: Scope) => Promise<Partial<Result>>,
  ): Promise<Result> {
    const client = clientOf(namespace);
    return this.#work(async (signal) => {
      if (role === undefined && ending === undefined) return await work(signal, client);
      const asRole = async (scope: Scope): Promise<Partial<Result>> => {
        if (role !== undefined) await scope.sql(setRole(role), [], { signal });
        return await work(signal, scope);
      };
      if (ending === 'rollback') {
        const transaction = await client.begin();
        try {
          return { ...(await asRole(transaction)), isRolledBack: true };
        } finally {
          // A transaction that cannot be reached expires, with the same effect.
          await transaction.rollback().catch(() => undefined);
        }
      }
      try {
        return await client.transaction(asRole);
      } catch (error) {
        const isCurrent = this.#abort?.signal === signal;
        if (isCurrent && !hasCode(error, 'UNKNOWN_OUTCOME')) this.#set({ isRolledBack: true });
        throw error;
      }
    });
  }

  async #work(work: (signal: AbortSignal) => Promise<Partial<Result>>): Promise<Result> {
    this.stop();
    const abort = new AbortController();
    this.#abort = abort;
    const startedAt = Date.now();
    this.result.set({ ...nothing, state: 'running', startedAt });
    const end = (change: Partial<Result>): void => {
      if (this.#abort === abort)
        this.#set({ ms: Date.now() - startedAt, ...change, isLive: false });
    };
    try {
      end({ ...(await work(abort.signal)), state: 'done' });
    } catch (error) {
      if (abort.signal.aborted) end({ state: 'stopped' });
      else end({ state: 'failed', error });
    }
    return this.result.get();
  }

  #set(change: Partial<Result>): void {
    this.result.set((before) => ({ ...before, ...change }));
  }
}

const transactionBoundary = /^(begin|start|commit|end|abort|rollback(?!.*\bto\b))\b/is;

const aqlWrite = /\b(insert|update|replace|remove|upsert)\b/i;

const setRole = (role: string): string => `SET ROLE ${quoteIdentifier(role)}`;

/** Returns the values of `$1`, `$2` and so on. */
function positional(text: string, params: QueryToRun['params']): unknown[] {
  const names = placeholdersOf(text);
  const missing = names.find((name) => !(name in params));
  if (missing !== undefined)
    throw themisError('INVALID_FIELD', {
      message: `${missing} has no value; enter one, such as null or "" for an empty text`,
    });
  const length = Math.max(0, ...names.map((name) => Number(name.slice(1))));
  return Array.from({ length }, (_, i) => params[`$${i + 1}`] ?? null);
}

const runners = new Map<string, Runner>();

/** Returns a tab's runner, which keeps running while another page is shown. */
export function runnerOf(tabId: string): Runner {
  let runner = runners.get(tabId);
  if (runner === undefined) runners.set(tabId, (runner = new Runner()));
  return runner;
}

export function forget(tabId: string): void {
  runners.get(tabId)?.stop();
  runners.delete(tabId);
}
