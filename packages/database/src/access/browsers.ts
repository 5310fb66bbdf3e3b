/**
 * A browser's credential is one that anybody on the internet may hold: a signed token, a token of an OIDC issuer or of
 * `POST /auth/login`, or a login that was derived from one. Every rule for such callers uses `isBrowser`.
 */
import { themisError } from '@themisdb/protocol';
import type { Authorizer } from './permission.ts';
import { loginOf, personOf, signedScopeOf, type Owner } from './principal.ts';

/** Those who may stop the queries of others are administrators, and are exempt. A signed token never is. */
export function isBrowser(owner: Owner, isAllowed: Authorizer): boolean {
  if (personOf(owner.principal) === undefined) return false;
  const { principal, namespace } = owner;
  if (signedScopeOf(principal) !== undefined) return true;
  return !isAllowed(loginOf(principal), { permission: 'query:manage', namespace });
}

/**
 * The limits of a browser. None of its options or settings can raise them. The reference describes them
 * as the settings `limits.token…`.
 */
export interface TokenLimits {
  readonly tokenStatementMs: number;
  readonly tokenLockWaitMs: number;
  /** Also the longest time for which a lock is held. */
  readonly tokenTransactionMs: number;
  readonly tokenIdleMs: number;
  /** See `StatementSlots`. */
  readonly tokenConcurrencyMax: number;
  /** See `Transaction.limitRows`. */
  readonly tokenRowBytesMax: number;
}

const listOf = (...lines: string[]): ReadonlySet<string> => new Set(lines.join(', ').split(', '));

/**
 * All that a browser may send, provided that its role has the privileges. Anything else is refused, including whatever is added
 * to the database later. The list does not apply within stored code, which a browser cannot create.
 *
 * The only locks here are those on rows, by a write or by FOR UPDATE and FOR SHARE, which need the privilege to write.
 */
export const allowedForBrowsers: Readonly<
  Record<
    'statements' | 'withTemporary' | 'functions' | 'routes' | 'restrictedRoutes',
    ReadonlySet<string>
  >
> = {
  /** By the names of the parser's nodes, unless `browser-statements.ts` in `sql-session` tells a node's forms apart. */
  statements: listOf(
    'SelectStmt, InsertStmt, UpdateStmt, DeleteStmt, MergeStmt, CallStmt, ExplainStmt, COPY TO',
    'TransactionStmt, ConstraintsSetStmt, VariableSetStmt, VariableShowStmt, DiscardStmt, DROP TEMPORARY',
    'PrepareStmt, ExecuteStmt, DeallocateStmt, DeclareCursorStmt, FetchStmt, ClosePortalStmt',
  ),
  /** Only if TEMPORARY was granted to one of the browser's roles by name. A temporary table can hide one that a policy reads. */
  withTemporary: listOf('CREATE TEMPORARY TABLE'),
  /** The volatile functions that use the session. No other built-in function has a side effect. */
  functions: listOf(
    'nextval, nextval:identity, currval, lastval, sequence_state, pg_sequence_last_value',
    'lock_row, is_row_available, set_config, set_limit, pg_sleep, pg_sleep_for, uuidv7',
  ),
  /** Besides those that need no credential, or a permission on the whole server. */
  routes: listOf(
    'POST /query/sql, POST /query/aql, POST /api/query/aql, POST /v1/execute, GET /graphql, POST /graphql',
    'POST /query/aql/explain, POST /query/aql/profile, POST /query/aql/parse',
    'GET /cursor/{id}, POST /cursor/{id}, DELETE /cursor/{id}, DELETE /calls/{id}/cursor',
    'POST /live, POST /live/{id}, GET /changefeed, GET /changefeed/stream',
    'POST /transaction/begin, POST /transaction/commit, POST /transaction/rollback',
    'GET /transaction/{id}, DELETE /calls/{id}/transaction',
    ...['GET', 'POST', 'PUT', 'PATCH', 'DELETE'].map(
      (method) => `${method} /entity/{urn}, ${method} /entities/{urn}`,
    ),
    'GET /collections/{name}/entities, POST /batch/get, POST /batch/put, POST /batch/delete',
    'POST /collections/{name}/import',
    'POST /graph/traverse, POST /graph/shortest-path, POST /search/fulltext, POST /search/hybrid, POST /vector/search',
    'POST /ts/put, POST /ts/query, POST /ts/aggregate, GET /v1/shard-map, GET /v1/shard-for-key',
    'GET /namespaces, GET /collections, GET /collections/{name}, GET /collections/{name}/schema',
    'GET /collections/{name}/indexes, GET /graphs, GET /graphs/{name}, GET /analyzers',
    'GET /metrics, GET /api/admin/cluster, GET /api/admin/topology',
  ),
  /** The only routes of a token that is restricted to given queries. */
  restrictedRoutes: listOf(
    'POST /query/sql, POST /query/aql, POST /live, POST /live/{id}, GET /v1/shard-map',
    'GET /cursor/{id}, POST /cursor/{id}, DELETE /cursor/{id}, DELETE /calls/{id}/cursor',
  ),
};

/** @param what Such as `the function pg_notify`. */
export function refusedForBrowsers(
  what: string,
  hint = 'Let your server do this, or a stored function that the browser may call.',
): Error {
  return themisError('PERMISSION_DENIED', {
    message: `permission denied for ${what}: the credential is that of a browser`,
    details: { sqlstate: '42501', hint },
  });
}
