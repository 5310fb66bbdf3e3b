import { isThemisError, type Awaitable } from '@themisdb/base';
import { sqlError, types, type ParsedStatement, type SqlType } from '@themisdb/sql';
import { LRUCache } from 'lru-cache';
import { withLiteralParameters } from './literal-parameters.ts';
import type { SessionStatement } from './portal.ts';

/** The declared types of a statement's parameters. */
export type Declared = readonly (SqlType | undefined)[];

export interface StatementCacheDeps {
  parse(text: string): Awaitable<readonly ParsedStatement[]>;
  prepare(
    text: string,
    parsed: ParsedStatement | undefined,
    declared: Declared,
  ): Promise<SessionStatement>;
  searchPath(): string | undefined;
  /** Whether the session can run the statement without preparing it again. */
  isCurrent(statement: SessionStatement): boolean;
}

/** A statement for a simple query, and the literals of the query that are its parameters. */
interface QueryStatement {
  readonly statement: SessionStatement | undefined;
  readonly params: readonly number[];
}

const cachedMax = 128;
const cachedTextLengthMax = 8_192;

/** The statements that a session has prepared recently, by their text. They are valid for one search path. */
export class StatementCache {
  readonly #deps: StatementCacheDeps;
  readonly #cached = new LRUCache<string, SessionStatement>({
    max: cachedMax,
    maxSize: 8 * cachedTextLengthMax,
    sizeCalculation: (_, key) => key.length + 1,
  });
  #path: string | undefined;

  constructor(deps: StatementCacheDeps) {
    this.#deps = deps;
  }

  /** Prepares a text of at most one statement. */
  async prepare(text: string, declared: Declared): Promise<SessionStatement> {
    const key = `${declared.map((type) => type?.oid ?? 0).join()} ${text}`;
    const cached = this.#get(key);
    if (cached !== undefined) return cached;
    const all = await this.#deps.parse(text);
    if (all.length > 1)
      throw sqlError('42601', 'cannot insert multiple commands into a prepared statement');
    return this.#set(key, await this.#deps.prepare(text, all[0], declared));
  }

  /** Finds the statement for a simple query. Queries that differ only in certain literals share one. */
  forQuery(text: string): Awaitable<QueryStatement> {
    const exact = (): QueryStatement => ({ statement: this.#get(` ${text}`), params: [] });
    const shape = withLiteralParameters(text);
    if (shape === undefined) return exact();
    const { params } = shape;
    const known = this.#get(`=${shape.text}`);
    if (known !== undefined) return { statement: known, params };
    return this.#tryPrepareShape(shape.text, params.length).then((statement) =>
      statement === undefined ? exact() : { statement, params },
    );
  }

  /** Remembers the only statement of a simple query. */
  addQuery(text: string, statement: SessionStatement): void {
    this.#set(` ${text}`, statement);
  }

  clear(): void {
    this.#cached.clear();
  }

  /** If the text with parameters is invalid, the original text is prepared instead and reports its own error. */
  async #tryPrepareShape(text: string, count: number): Promise<SessionStatement | undefined> {
    try {
      const [parsed] = await this.#deps.parse(text);
      const declared = Array.from({ length: count }, () => types.int4);
      return this.#set(`=${text}`, await this.#deps.prepare(text, parsed, declared));
    } catch (error) {
      if (isThemisError(error)) return undefined;
      throw error;
    }
  }

  #get(key: string): SessionStatement | undefined {
    const path = this.#deps.searchPath();
    if (path !== this.#path) this.#cached.clear();
    this.#path = path;
    const statement = this.#cached.get(key);
    return statement !== undefined && this.#deps.isCurrent(statement) ? statement : undefined;
  }

  #set(key: string, statement: SessionStatement): SessionStatement {
    const isStable = statement.isSessionCommand
      ? statement.parsed !== undefined && 'TransactionStmt' in statement.parsed.tree
      : true;
    if (isStable && key.length <= cachedTextLengthMax) this.#cached.set(key, statement);
    return statement;
  }
}
