import {
  andFinally,
  andThen,
  preciseNowMs,
  throwIfAborted,
  perform,
  type Awaitable,
  type Value,
} from '@themisdb/base';
import { backgroundWorker, unrestricted, type Caller, type Principal } from '@themisdb/database';
import type { RoutineCall } from '@themisdb/planner';
import type {
  CodeCaller,
  CodeRunner,
  SessionSettings,
  StatementTriggers,
  Transaction,
  WriteOrigin,
  WriteEvent,
} from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
import { invokeRoutine } from '../routines/invoke.ts';
import { Triggers } from '../routines/triggers.ts';
import type { SettingValues } from '../settings/settings.ts';
import { watchFixedSettings } from '../system-catalog/fixed-settings.ts';
import type { StatementContext } from '../system-catalog/names/binding-schema.ts';
import type { SqlEngine } from './engine.ts';
import { SqlSession } from './session.ts';
import { StatementCaller } from './statement-caller.ts';
import { computeDefault } from '../routines/stored-expressions.ts';
import { RoutineExecution } from '../routines/execution.ts';

/** The limit for a trigger that the server's own writes fire, such as expiry, which has no client to cancel it. */
const unattendedTimeout = '10s';

/** The login for such a trigger on a server with users, where `unrestricted` is not valid. The code runs as the table's owner. */
const unattended: Principal = { type: 'operator', name: 'postgres', certificate: '' };

/** The session of a writer that has none. */
interface OwnSession {
  readonly session: SqlSession;
  readonly request: Caller | undefined;
  readonly initialSettings: SettingValues;
  isBusy: boolean;
}

/** Runs the functions and triggers of one transaction. A writer without an SQL session gets one, with default settings. */
export class SessionCodeRunner implements CodeRunner {
  readonly #engine: SqlEngine;
  readonly #transaction: Transaction;
  readonly #origin: WriteOrigin;
  #own: OwnSession | undefined;

  constructor(engine: SqlEngine, transaction: Transaction, origin: WriteOrigin) {
    this.#engine = engine;
    this.#transaction = transaction;
    this.#origin = origin;
  }

  call(given: object, args: readonly Value[], caller: CodeCaller): Awaitable<Value> {
    const call = given as RoutineCall;
    const invocation = { ...call, routine: call.entry.sql!.routine!, args };
    const statement = (caller.session as StatementContext | undefined)?.catalog.statement;
    const check = watchFixedSettings(statement);
    const calling = this.#inSession(caller, call.entry, (session) => {
      const before = session.unrepeatableCalls;
      const running = invokeRoutine(session, this.#transaction, invocation, caller);
      if (caller.onVolatile === undefined) return running;
      return andThen(running, (result) => {
        if (session.unrepeatableCalls !== before) caller.onVolatile!();
        return result;
      });
    });
    if (check === undefined) return calling;
    return andThen(calling, (result) => {
      check();
      return result;
    });
  }

  environmentOf(caller: CodeCaller): readonly unknown[] {
    const { writer } = this.#origin;
    const session =
      sessionOf(caller) ??
      (writer instanceof StatementCaller ? (writer.scope as SqlSession) : this.#own?.session);
    return [caller.snapshot, session?.parameters.values, session?.roles.current];
  }

  markSettings(): () => void {
    const own = this.#own?.request === this.#origin.writer ? this.#own : undefined;
    const session = this.#clientSession ?? own?.session;
    if (session === undefined) return () => this.close();
    const settings = session.parameters.mark();
    const others = session.block.markWithoutLocks();
    return () => {
      session.block.rollBackSession(others);
      session.parameters.rollBackTo(settings);
    };
  }

  takeSettings(): SessionSettings | undefined {
    const own = this.#own;
    if (own === undefined || own.session.parameters.values === own.initialSettings)
      return undefined;
    const settings = own.session.parameters.export();
    this.close();
    return settings;
  }

  defaultOf(
    { collection, isCascaded }: WriteEvent,
    column: string,
    caller: CodeCaller,
  ): Awaitable<Value> {
    return this.#inSession(caller, collection, (session) => {
      const compute = (): Awaitable<Value> =>
        perform(
          computeDefault(
            collection,
            column,
            new RoutineExecution(session, this.#transaction, caller),
          ),
        );
      return isCascaded === true ? session.roles.asOwnerOf(collection, compute) : compute();
    });
  }

  triggers(caller: CodeCaller): StatementTriggers {
    return new Triggers(this.#transaction, caller, (object, work) =>
      this.#inSession(caller, object, work),
    );
  }

  /** The AQL and entity calls of a client's transaction have the settings of its SQL. */
  get #clientSession(): SqlSession | undefined {
    const { writer } = this.#origin;
    const session = writer instanceof StatementCaller ? (writer.scope as SqlSession) : undefined;
    return session?.block.isBorrowed === true && !session.block.isNested ? session : undefined;
  }

  #inSession<Result>(
    caller: CodeCaller,
    object: CollectionInfo,
    work: (session: SqlSession) => Awaitable<Result>,
  ): Awaitable<Result> {
    const scope = sessionOf(caller);
    // A deferred trigger can outlive the request of its statement.
    if (scope !== undefined && scope.block.state !== 'closed')
      return scope.roles.current === backgroundWorker
        ? scope.roles.restrictedTo(object, () => work(scope))
        : work(scope);
    if (this.#own?.isBusy === true) return work(this.#own.session);
    const request = this.#origin.writer as Caller | undefined;
    const shared = this.#clientSession;
    if (shared !== undefined) return work(shared);
    if (this.#own?.request !== request) this.close();
    const own = (this.#own ??= this.#open(object.namespace, request));
    const { session } = own;
    const signal = request?.cancellation ?? request?.signal;
    const cancel = (): void => session.cancel(signal!.reason as Error);
    throwIfAborted(signal);
    signal?.addEventListener('abort', cancel);
    own.isBusy = true;
    // Stored code never has the permissions of the server.
    const run = (): Awaitable<Result> =>
      request ? work(session) : session.roles.asOwnerOf(object, () => work(session));
    // Parsing a text loads the parser.
    return andFinally(
      () => session.work(() => andThen(this.#engine.cache.parse(''), run)),
      () => {
        own.isBusy = false;
        this.#origin.writer = request;
        signal?.removeEventListener('abort', cancel);
        if (this.#own !== own) session.close();
      },
    );
  }

  #open(namespace: string, request: Caller | undefined): OwnSession {
    const { isAllowed } = this.#engine.database.privileges;
    const principal =
      request?.principal ??
      (isAllowed(unrestricted, { permission: 'entity:write', namespace })
        ? unrestricted
        : unattended);
    this.#origin.startMs ??= preciseNowMs(this.#engine.database.env.clock);
    const session = new SqlSession(this.#engine, {
      namespace,
      principal,
      user: 'name' in principal ? principal.name : 'postgres',
      settings: request ? [] : [['statement_timeout', unattendedTimeout]],
      ...(request && { request }),
      transactionStartMs: this.#origin.clock?.nowMs ?? this.#origin.startMs,
      onNotice() {},
    });
    session.block.borrow(this.#transaction, { type: 'operation' });
    return { session, request, initialSettings: session.parameters.values, isBusy: false };
  }

  close(): void {
    if (this.#own?.isBusy === false) this.#own.session.close();
    this.#own = undefined;
  }
}

function sessionOf({ session }: CodeCaller): SqlSession | undefined {
  return (session as StatementContext | undefined)?.catalog.statement!.scope as
    SqlSession | undefined;
}
