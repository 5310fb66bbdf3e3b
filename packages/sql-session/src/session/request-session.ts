import { merge, throwIfAborted, type Abortable, type Awaitable, type Value } from '@themisdb/base';
import {
  hasRestrictedToken,
  onLeaders,
  restrictedWarning,
  type Caller,
  type Owner,
} from '@themisdb/database';
import { themisError, type SqlNotation, type SqlResponse } from '@themisdb/protocol';
import { isRaised, type ParsedStatement, type SqlContext } from '@themisdb/sql';
import type { Portal } from '../statement/portal.ts';
import type { SessionSource } from './idle-sessions.ts';
import type { RequestCommits } from './request-commits.ts';
import type { SqlEngine } from './engine.ts';
import type { SqlSessionOptions } from './session-options.ts';
import { SqlSession } from './session.ts';
import type { RowSink } from '../statement/run-statement.ts';

export interface SqlRequest {
  readonly text: string;
  /** The result of `parseRequest`, if the caller has it already. */
  readonly parsing?: Promise<readonly ParsedStatement[]>;
  readonly monitor?: SqlSessionOptions['monitor'];
  readonly audited?: SqlSessionOptions['audited'];
  readonly beforeStatement?: SqlSessionOptions['beforeStatement'];
  readonly params?: readonly Value[] | undefined;
  /** The name of each parameter's type, or `unknown`. See json-parameters.ts. */
  readonly types?: readonly string[] | undefined;
  /** Receives the rows in place of the response. The statement must then be a query that does not write. */
  readonly stream?:
    ((columns: NonNullable<Portal['columns']>, context: SqlContext) => RowSink['rows']) | undefined;
  /** Receives the rows of a query that only reads, as they are computed. Those of other statements stay in the response. */
  readonly onRows?:
    ((columns: SqlResponse['columns'], rows: SqlResponse['rows']) => Promise<void>) | undefined;
  /** Set for a live query, which must only read. */
  readonly liveRowsMax?: number | undefined;
  /** Set for a live query without an interval, whose parameters must not name a time such as `today`. */
  readonly refusesClock?: boolean | undefined;
  /** Default: as in entities. */
  readonly notation?: SqlNotation | undefined;
  /** Default: UTC. */
  readonly timeZone?: string | undefined;
  /** The setting `search_path`. */
  readonly searchPath?: string | undefined;
  /** Any other settings, by name. */
  readonly settings?: Readonly<Record<string, string>> | undefined;
  /** The role that the connection has set. */
  readonly role?: string | undefined;
  /** The temporary schema of the connection on whose behalf the statement runs. */
  readonly temporarySchema?: string | undefined;
}

/** The settings that a request names. */
export function settingsOf(request: SqlRequest): [string, string][] {
  const { timeZone, searchPath, role } = request;
  const settings = request.settings === undefined ? [] : Object.entries(request.settings);
  if (timeZone !== undefined) settings.push(['timezone', timeZone]);
  if (searchPath !== undefined) settings.push(['search_path', searchPath]);
  if (role !== undefined) settings.push(['role', role]);
  return settings;
}

const noRequest: SqlRequest = { text: '' };

/** An SQL session without a connection. It takes its deadline and its audit trail from the request that it is serving. */
export class RequestSession {
  readonly session: SqlSession;
  /** Set if the session commits its own transactions. */
  commits: RequestCommits | undefined;
  /** Set if the session may serve later requests. */
  source: SessionSource | undefined;
  /** Whether the request has succeeded, and was a single query that only reads. */
  hasOnlyRead = false;
  /** The notices of the current request. */
  notices: SqlResponse['notices'][number][] = [];
  /** Whether a commit has announced its changes to the audit log, whose entries outlast a rollback. */
  isAudited = false;
  #request: SqlRequest;
  #caller: Caller | undefined;
  #isClosed = false;

  constructor(
    engine: SqlEngine,
    { namespace, principal }: Owner,
    first: SqlRequest,
    settings: SqlSessionOptions['settings'],
    commits?: RequestCommits,
  ) {
    this.commits = commits;
    this.#request = first;
    this.session = new SqlSession(engine, {
      namespace,
      principal,
      user: 'name' in principal ? principal.name : 'postgres',
      settings,
      request: this,
      commits,
      temporarySchema: first.temporarySchema,
      beforeStatement: (kind, text) => this.#request.beforeStatement?.(kind, text),
      audited: (events, commit) => {
        this.isAudited = true;
        return this.#request.audited?.(events, commit) ?? commit();
      },
      monitor: first.monitor,
      onNotice: (severity, sqlstate, message, facts) => {
        if (isRaised(facts) || !hasRestrictedToken(principal))
          this.notices.push({ severity, sqlstate, message });
        else if (!this.notices.some((each) => each.sqlstate === sqlstate))
          this.notices.push({ severity, sqlstate, message: restrictedWarning });
      },
    });
  }

  /** Returns a session for a request that commits its own transactions. End it with `release`. */
  static acquire(
    engine: SqlEngine,
    owner: Owner,
    request: SqlRequest,
    commits: RequestCommits,
  ): RequestSession {
    const { store, privileges } = engine.database;
    const settings = settingsOf(request);
    if (request.temporarySchema !== undefined)
      return new RequestSession(engine, owner, request, settings, commits);
    const { namespace, principal } = owner;
    const source = {
      namespace,
      principal,
      settings,
      catalog: store.catalog(),
      roles: privileges.directory.roles(),
    };
    const idle = engine.idleSessions.take(source);
    idle?.session.resume(commits, request.monitor);
    const own = idle ?? new RequestSession(engine, owner, request, settings, commits);
    own.commits = commits;
    own.source ??= source;
    return own;
  }

  /** Keeps the session for the next request with the same credential, if this one has left nothing behind. */
  release(): void {
    const isPlain = this.hasOnlyRead && !this.isAudited && this.notices.length === 0;
    if (this.source === undefined || !isPlain || !this.session.trySuspend()) return this.close();
    this.hasOnlyRead = false;
    this.commits = undefined;
    this.#request = noRequest;
    this.session.engine.idleSessions.add(this);
  }

  /** Once the request has had effects, its reads must see them, and it must not be forwarded to another node. */
  get consistency(): Caller['consistency'] {
    const given = this.#caller?.consistency;
    return this.commits?.hasEffects === true ? merge(given, onLeaders) : given;
  }

  get principal(): Caller['principal'] | undefined {
    return this.#caller?.principal;
  }

  checkDeadline(): void {
    this.#caller?.checkDeadline();
  }

  /** @param request Undefined for a call that is not SQL. */
  async serve<Result>(
    caller: Caller,
    request: SqlRequest | undefined,
    work: () => Awaitable<Result>,
  ): Promise<Result> {
    const signal: Abortable = caller.cancellation ?? caller.signal;
    throwIfAborted(signal);
    const cancel = (): void => this.session.cancel(signal.reason as Error);
    this.#caller = caller;
    this.#request = request ?? this.#request;
    this.notices = [];
    // Each call in a client's transaction has its own `statement_timestamp()`.
    if (this.session.block.isBorrowed) this.session.activity.begin('');
    signal.addEventListener('abort', cancel);
    try {
      return await this.session.work(work);
    } finally {
      signal.removeEventListener('abort', cancel);
      this.#caller = undefined;
      if (this.#isClosed) this.session.close();
      const releasing = this.session.awaitReleases();
      if (releasing !== undefined) await releasing;
    }
  }

  /** A request that is being served is cancelled first. */
  close(): void {
    this.#isClosed = true;
    if (this.#caller === undefined) this.session.close();
    else
      this.session.abort(
        themisError('TRANSACTION_ENDED', {
          message: 'the transaction has ended during the statement',
        }),
      );
  }
}
