import { accountKinds } from '@themisdb/protocol';
import {
  andThen,
  isThemisError,
  TimeSlice,
  type Abortable,
  type Awaitable,
  type Holder,
  type Value,
  type Task,
  awaited,
  perform,
  type Steps,
  sliceLengthsMs,
} from '@themisdb/base';
import { denial, hasExpired, holderOf, type Authorizer, type Principal } from '@themisdb/database';
import {
  type BindMessage,
  type CancelKey,
  decodeBind,
  decodeExecute,
  decodeParse,
  decodeString,
  decodeTarget,
  type Frame,
  protocolViolation,
  SkippedFrame,
} from '@themisdb/pgwire';
import { isCostly, sqlError, toSqlError, types, unsupported, type SqlType } from '@themisdb/sql';
import {
  chargeParameters,
  sessionStateOf,
  SqlSession,
  type Portal,
  type ResultSink,
  type RowSink,
  type SessionState,
  type SessionStatement,
  type SqlRow,
  type SqlSessionOptions,
} from '@themisdb/sql-session';
import type { Transaction } from '@themisdb/storage';
import { cancelledByUser, shuttingDown, sqlOperation } from '../contract/sql-connections.ts';
import { sessionStateParameter } from '../contract/local-clients.ts';
import { brokenInvariant, isBug } from '../requests/broken-invariant.ts';
import type { RequestOrigin } from '../requests/pipeline.ts';
import { problemOf } from '../requests/problem.ts';
import type { ServedRequest } from '../telemetry/otlp-tracer.ts';
import { freesResources } from './frees-resources.ts';
import { ReplicationCommands } from './replication.ts';
import { flushBytes, type Wire } from './wire.ts';
import type { Batch, PostgresHost, SqlServices } from './host.ts';

/** Other clients are served between such a Parse or Bind and the next message. */
const longMessageBytes = 2 ** 20;
const congestedMs = 20;
const dismissalMs = 1000;
const credentialExpired = (): Error =>
  sqlError('28000', 'the credential of this connection has expired');
const credentialEnded = (): Error =>
  sqlError('28000', 'the credential of this connection was changed or revoked', {
    hint: 'Connect again with a current password or key.',
  });
const noTurn = (): void => undefined;
/** The types of the messages that a client may send after its login. */
export const knownTypes = 'QPBDECSHXFdcf';
/** The messages that need one of the `StatementSlots`. */
const statementTypes = 'QPBE';

export type Login = Pick<
  SqlSessionOptions,
  'principal' | 'namespace' | 'settings' | 'user' | 'databaseName'
> & { readonly isReplication?: boolean; readonly isRelayed?: boolean };

export interface ConnectionDeps {
  readonly host: PostgresHost;
  readonly wire: Wire;
  readonly login: Login;
  readonly key: CancelKey;
  readonly address: string;
}

/**
 * Serves the simple and the extended query protocol to a client that has logged in, one message at a time. To the
 * request pipeline, the connection stands for its current batch of messages.
 */
export class Connection implements Batch<SqlServices> {
  readonly key: CancelKey;
  readonly services: SqlServices;
  readonly session: SqlSession;
  readonly principal: Principal;
  readonly namespace: string;
  readonly transport: RequestOrigin;
  readonly method: string = sqlOperation.method;
  readonly path: string = sqlOperation.path;
  arrivedMs = 0;
  usage: Batch<SqlServices>['usage'];
  readonly #holder: Holder | undefined;
  readonly #wire: Wire;
  readonly #results: ResultSink;
  readonly #portalRows: RowSink;
  readonly #host: PostgresHost;
  readonly #replication: ReplicationCommands | undefined;
  /** Lets other clients run while this one keeps the server busy. */
  readonly #slice: TimeSlice;
  /** The state that the client's relay knows, if it has one. */
  #reportedState: SessionState | undefined;
  #batches = 0;
  /** The number of messages that have followed each other without a wait for input. */
  #pipelined = 0;
  /** After an error in the extended protocol, messages are ignored up to the next Sync. */
  #isSkipping = false;
  #isInBatch = false;
  #isPushing = false;
  /** The statement that this batch has parsed last, until it is executed. Both steps count as one request. */
  #parsed: SessionStatement | undefined;
  /** Whether that statement is unnamed and has not been described, so that its columns can follow a schema change. */
  #isUndescribed = false;
  /** A portal whose description is sent once it has started. */
  #describing: Portal | undefined;
  #batchStatus = 200;
  /** The error for a message that was cancelled while it waited for its turn. */
  #refusal: Error | undefined;
  /** The error that ends the connection after this batch. */
  #dismissal: Error | undefined;
  /** The text to which the position of an error refers. */
  #source: string | undefined;

  /** @throws The errors of SET for an invalid setting. */
  constructor({ host, wire, login, key, address }: ConnectionDeps) {
    const { services } = host;
    const { out } = wire;
    this.key = key;
    this.services = services;
    this.principal = login.principal;
    this.namespace = login.namespace;
    this.transport = { address };
    this.#holder = holderOf(login.principal);
    this.#wire = wire;
    this.#host = host;
    if (login.isRelayed === true) this.#reportedState = 'none';
    const { scheduler } = services.database.queries;
    this.#slice = TimeSlice.forCaller(services.env, { scheduler, holder: this.#holder });
    const { routing, ...hooks } = host.sessionHooks(this);
    const session = (this.session = new SqlSession(services.sql, {
      ...login,
      connection: {
        backendPid: key.processId,
        address,
        terminate: (error) => wire.close(error),
        notified: () => wire.boundary.adopt(this.#pushNotifications()),
        ...routing,
      },
      ...hooks,
      onNotice: (severity, sqlstate, message, facts) =>
        out.report(severity, { ...facts, sqlstate, message }),
    }));
    if (login.isReplication === true) this.#replication = new ReplicationCommands(wire, session);
    const rows: RowSink['rows'] = (batch, portal) => this.#sendFrom(0, batch, portal);
    this.#portalRows = { columns: () => this.#sendDescription(), rows };
    this.#results = {
      columns: (columns) => out.rowDescription(columns, []),
      rows,
      complete: (tag) => (tag === '' ? out.empty('EmptyQueryResponse') : out.commandComplete(tag)),
    };
    session.copyChannel = {
      receive: (...given) => this.#receiveCopy(...given),
      send: (...given) => this.#sendCopy(...given),
    };
    wire.takeTurn = async (bytes) => {
      try {
        return (
          (await session.work(() => host.takeTurn?.(this, bytes, session.access.caller))) ?? noTurn
        );
      } catch (error) {
        if (!this.#isSkipping) this.#refusal = error as Error;
        return noTurn;
      }
    };
    wire.onGone = () => session.cancel(sqlError('57014', 'the client has closed the connection'));
  }

  get temporarySchema(): string {
    return this.session.temporarySchema!;
  }

  get role(): string | undefined {
    return this.session.roles.assumed;
  }

  get requestId(): string {
    return `${this.session.lockSession}-${this.#batches.toString(36)}`;
  }

  wait<Result>(turn: Promise<Result>): Promise<Result> {
    return this.session.access.caller.wait(turn);
  }

  /** Resolves when the connection has ended. It rejects with an error that must end it. */
  async serve(): Promise<void> {
    await this.#ready();
    await new Promise<void>((resolve, reject) => {
      const resume = (): void => {
        try {
          const waiting = this.#serveBatches(resume);
          if (waiting !== undefined) waiting.then(resume, reject);
          else if (this.#wire.isClosed) resolve();
        } catch (error) {
          reject(error as Error);
        }
      };
      resume();
    });
  }

  /**
   * Serves the batches that have arrived. It is a plain callback of the socket or of its `Rounds`, so a batch that need
   * not wait is answered without a promise.
   *
   * @param onInput Called when there is more to do, unless the result is a promise.
   */
  #serveBatches(onInput: () => void): Promise<void> | undefined {
    const wire = this.#wire;
    const { tracer } = this.services;
    while (!wire.isClosed && !wire.awaitsInput(onInput)) {
      const first = wire.poll();
      if (first instanceof Promise) return first;
      const serving =
        tracer === undefined
          ? perform(this.#serveBatch(first))
          : tracer.request(
              undefined,
              false,
              async (report) => await perform(this.#serveBatch(first, report)),
            );
      if (serving instanceof Promise) return serving;
    }
    return undefined;
  }

  /** Serves messages up to the end of a batch, or of the connection. */
  *#serveBatch(first: Frame | undefined, report?: (served: ServedRequest) => void): Task<void> {
    const wire = this.#wire;
    for (let frame: ReturnType<Wire['poll']> = first; !wire.isClosed; frame = wire.poll()) {
      if (frame instanceof Promise) {
        yield frame;
        continue;
      }
      if (frame === undefined || frame.type === 'X') return wire.close();
      if (!knownTypes.includes(frame.type))
        throw protocolViolation(`invalid frontend message type ${frame.type.charCodeAt(0)}`);
      // After an error in a COPY, the client may still send the rest of its data.
      if ('dcf'.includes(frame.type) || (this.#isSkipping && frame.type !== 'S')) continue;
      if (wire.hasNewInput) {
        wire.hasNewInput = false;
        const applying = this.#host.catchUp?.();
        if (applying !== undefined) yield applying;
      }
      if (!this.#isInBatch) this.arrivedMs = this.services.env.clock.monotonicMs();
      this.#isInBatch = true;
      const endsBatch = frame.type === 'Q' || frame.type === 'S' || frame.type === 'F';
      let hasFailed = false;
      try {
        const entering = statementTypes.includes(frame.type) ? this.#takeSlot() : undefined;
        if (entering !== undefined) yield entering;
        const turn =
          frame.type === 'S'
            ? undefined
            : this.services.database.queries.scheduler.admit(this.#holder);
        if (turn !== undefined) yield turn;
        if (wire.isClosed) return;
        const handling = this.#handle(frame);
        if (handling !== undefined) yield handling;
      } catch (error) {
        this.#fail(error);
        hasFailed = true;
      } finally {
        this.services.database.statementSlots.leave(this);
      }
      this.#isSkipping = hasFailed && !endsBatch;
      const mustFlush = hasFailed || frame.type === 'H' || wire.out.length >= flushBytes;
      if (mustFlush) yield* awaited(this.session.awaitReleases());
      if (endsBatch) this.#host.recordEnd?.(this, this.#batchStatus, report);
      const flushing = endsBatch ? this.#ready() : mustFlush ? wire.flush() : undefined;
      if (flushing !== undefined) yield flushing;
      // A long pipeline may never have to wait for I/O.
      if (wire.reader.buffered === 0) this.#pipelined = 0;
      else if (++this.#pipelined % 64 === 0) yield* awaited(this.#slice.next());
      if (endsBatch) return;
      // A mere yield from a socket's callback would resume before the next poll for I/O.
      if (frame.length >= longMessageBytes) yield this.services.env.timers.sleep(1);
    }
  }

  get openTransaction(): Transaction | undefined {
    return this.session.block.transaction;
  }

  /** The client can cancel the wait, as it can cancel a statement. */
  #takeSlot(): Awaitable<void> {
    const entering = this.services.database.statementSlots.enter(this, this.session.access.caller);
    if (entering === undefined) return undefined;
    this.#source = undefined;
    return this.session.work(() => entering);
  }

  #handle(frame: Frame): Promise<void> | void {
    this.#source = undefined;
    if (this.#refusal !== undefined) throw this.#refusal;
    if (frame instanceof SkippedFrame)
      throw sqlError(
        '54000',
        `the statement or its parameters have ${frame.skippedBytes} bytes, but the limit is ${this.#wire.reader.bytesMax}`,
        { hint: 'Send less at a time, or raise the server setting limits.bodyBytesMax.' },
      );
    switch (frame.type) {
      case 'Q':
        this.#source = decodeString(frame);
        this.#admit();
        return (
          this.#replication?.tryRun(this.#source) ?? this.session.query(this.#source, this.#results)
        );
      case 'P':
        return this.#parse(frame);
      case 'B':
        return this.#bind(frame);
      case 'D':
        return this.#describe(frame);
      case 'E':
        return this.#execute(frame);
      case 'C':
        return this.#close(frame);
      case 'S':
        return this.session.finish();
      case 'F':
        throw unsupported('the function call message', 'Call the function in a SELECT.');
      default:
        // Flush needs no work.
        return undefined;
    }
  }

  get #hasExpired(): boolean {
    return hasExpired(this.principal, this.services.env.clock);
  }

  #admit(isCounted = false): void {
    // Unlike an HTTP request, a statement is not authenticated again.
    if (this.#hasExpired) {
      const error = credentialExpired();
      this.session.terminate(error);
      throw error;
    }
    // A client over its rate limit must still be able to release its locks.
    const isEnding = this.session.status !== 'I' && freesResources(this.#source ?? '');
    this.#host.admit?.(this, isCounted || isEnding);
  }

  #parse(frame: Frame): Awaitable<void> {
    const { session } = this;
    const { name, text, typeOids } = decodeParse(frame);
    this.#source = text;
    if (name === '') session.statements.close(name);
    this.#admit();
    this.#isUndescribed = name === '' && this.#wire.reader.nextType === 'B';
    const preparing = andThen(
      this.#isUndescribed
        ? undefined
        : session.syncCatalog(
            typeOids.every((oid) => oid === 0 || session.catalog.typeByOid(oid)) ? 'known' : 'all',
          ),
      () => {
        const declared = typeOids.map((oid) => parameterType(oid, session));
        return name === ''
          ? session.preparer.prepareOnce(text, declared)
          : session.preparer.prepare(text, declared);
      },
    );
    return andThen(preparing, (statement) => {
      session.statements.add(name, (this.#parsed = statement));
      this.#wire.out.empty('ParseComplete');
    });
  }

  #bind(frame: Frame): Awaitable<void> {
    const session = this.session;
    const message = decodeBind(frame);
    const { statement: name, parameters, resultFormats } = message;
    const statement = session.statements.named(name);
    const { parameterTypes, columns } = statement.prepared;
    if (parameters.length !== parameterTypes.length)
      throw protocolViolation(
        `bind message supplies ${parameters.length} parameters, but prepared statement "${name}" requires ${parameterTypes.length}`,
      );
    if (
      columns !== undefined &&
      resultFormats.length > 1 &&
      resultFormats.length !== columns.length
    )
      throw protocolViolation(
        `bind message has ${resultFormats.length} result formats but query has ${columns.length} columns`,
      );
    session.mustBeUsable(statement.parsed);
    return this.#bindFrom(0, new Array<Value>(parameters.length), message, statement);
  }

  #bindFrom(
    start: number,
    params: Value[],
    message: BindMessage,
    statement: SessionStatement,
  ): Awaitable<void> {
    const { session } = this;
    const { portal, parameters, resultFormats } = message;
    const { parameterTypes } = statement.prepared;
    for (let i = start; i < params.length; i++) {
      const given = parameters[i] ?? null;
      const type = parameterTypes[i]!;
      if (given === null) params[i] = null;
      else if (typeof given === 'string') params[i] = type.input(given, session.context);
      else params[i] = type.receive(given);
      // Each conversion can take a call's whole budget.
      if (isCostly(params[i]!) && this.#hasRunLong && this.#slice.isOver)
        return this.#pauseWith(
          params.slice(start, i + 1),
          this.#bindFrom.bind(this, i + 1, params, message, statement),
        );
    }
    session.portals.bind(portal, statement, params).formats = resultFormats;
    this.#wire.out.empty('BindComplete');
  }

  async #pauseWith(params: readonly Value[], resume: () => Awaitable<void>): Promise<void> {
    const memory = this.session.access.openAccount(accountKinds.parameters);
    try {
      chargeParameters(memory, params);
      // The first yield from a socket's callback resumes before the next poll for I/O.
      await this.#slice.pause();
      await this.#slice.pause();
      await resume();
    } finally {
      memory.close();
    }
  }

  get #hasRunLong(): boolean {
    return this.services.env.clock.monotonicMs() - this.arrivedMs > sliceLengthsMs.caller;
  }

  #describe(frame: Frame): void {
    const { out } = this.#wire;
    const { isPortal, name } = decodeTarget(frame);
    const portal = isPortal ? this.session.portals.named(name) : undefined;
    if (
      portal?.columns !== undefined &&
      this.#mayChangeColumns(portal) &&
      this.#wire.reader.nextType === 'E'
    )
      return void (this.#describing = portal);
    this.#isUndescribed = false;
    const { columns, parameterTypes } = (portal?.statement ?? this.session.statements.named(name))
      .prepared;
    if (!isPortal) out.parameterDescription(parameterTypes);
    if (columns === undefined) out.empty('NoData');
    else out.rowDescription(columns, portal?.formats ?? []);
  }

  #mayChangeColumns({ statement, formats }: Portal): boolean {
    return this.#isUndescribed && statement === this.#parsed && formats.length <= 1;
  }

  #sendDescription(): void {
    const portal = this.#describing;
    this.#describing = undefined;
    if (portal !== undefined) this.#wire.out.rowDescription(portal.columns!, portal.formats);
  }

  #execute(frame: Frame): Awaitable<void> {
    const { portal: name, rowsMax } = decodeExecute(frame);
    const portal = this.session.portals.named(name);
    portal.mayChangeColumns = portal === this.#describing;
    if (!portal.mayChangeColumns) this.#sendDescription();
    this.#source = portal.statement.source;
    this.#admit(portal.statement === this.#parsed);
    this.#parsed = undefined;
    return andThen(
      this.session.execute(portal, rowsMax, this.#wire.reader.isSyncNext, this.#portalRows),
      this.#complete,
    );
  }

  readonly #complete = (tag: string | undefined): void =>
    tag === undefined ? this.#wire.out.empty('PortalSuspended') : this.#results.complete(tag);

  #close(frame: Frame): void {
    const { isPortal, name } = decodeTarget(frame);
    if (isPortal) this.session.portals.close(name);
    else this.session.statements.close(name);
    this.#wire.out.empty('CloseComplete');
  }

  #sendFrom(start: number, rows: readonly SqlRow[], portal: Portal): Promise<void> | undefined {
    const wire = this.#wire;
    const { columns, formats } = portal;
    if (wire.isClosed) throw sqlError('57014', 'the client has closed the connection');
    for (let i = start; i < rows.length && columns !== undefined; i++) {
      const rest = wire.out.dataRow(rows[i]!, columns, formats, this.session.context);
      if (rest !== undefined)
        return this.#finishRow(rest).then(this.#sendFrom.bind(this, i + 1, rows, portal));
      if (wire.out.length < flushBytes) continue;
      if (this.#hasExpired) throw credentialExpired();
      const pause = wire.flush() ?? this.#slice.next();
      // A client that does not read must not keep a cancelled statement, and its locks, alive.
      if (pause !== undefined)
        return this.wait(pause).then(this.#sendFrom.bind(this, i + 1, rows, portal));
    }
    return undefined;
  }

  async #finishRow(steps: Steps<void>): Promise<void> {
    while (steps.next().done !== true) if (this.#slice.isOver) await this.wait(this.#slice.pause());
    if (this.#hasExpired) throw credentialExpired();
    await this.wait(this.#wire.flush() ?? this.#slice.pause());
  }

  async *#receiveCopy(
    columns: number,
    asBinary: boolean,
    signal: Abortable,
  ): AsyncGenerator<Uint8Array, void> {
    const wire = this.#wire;
    wire.probe = 'copy';
    wire.out.copyResponse('in', columns, asBinary);
    wire.send();
    for (
      let frame;
      (frame = wire.reader.next() ?? (await this.#awaitCopyData(signal)))?.type !== 'c';
    ) {
      if (frame === undefined) throw sqlError('57014', 'the client has closed the connection');
      if (frame.type === 'f')
        throw sqlError('57014', `COPY from stdin failed: ${decodeString(frame)}`);
      if (!'dHS'.includes(frame.type))
        throw protocolViolation(
          `unexpected message type ${frame.type.charCodeAt(0)} during COPY from stdin`,
        );
      for (let start = 0; frame.type === 'd' && start < frame.body.length; start += flushBytes) {
        yield frame.body.subarray(start, start + flushBytes);
        await this.#slice.next();
      }
    }
  }

  /** A client that stalls must not keep its locks for longer than an idle one. */
  #awaitCopyData(signal: Abortable): Promise<Frame | undefined> {
    const timer = this.#wire.boundary.after(this.services.config.limits.transactionIdleMs, () =>
      this.session.abort(
        sqlError(
          '25P03',
          'the transaction was rolled back, because COPY received no data for too long',
          { hint: 'The limit is the server setting limits.transactionIdleMs.' },
        ),
      ),
    );
    return this.#wire.read(false, signal).finally(() => timer.cancel());
  }

  async #sendCopy(
    columns: number,
    asBinary: boolean,
    batches: AsyncIterable<readonly (string | Uint8Array)[]>,
  ): Promise<void> {
    const wire = this.#wire;
    wire.out.copyResponse('out', columns, asBinary);
    for await (const lines of batches) {
      if (this.#hasExpired) throw credentialExpired();
      for (const line of lines) {
        wire.out.copyData(line);
        const pause =
          wire.out.length < flushBytes ? undefined : (wire.flush() ?? this.#slice.next());
        if (pause !== undefined) await this.wait(pause);
        if (wire.isClosed) throw sqlError('57014', 'the client has closed the connection');
      }
    }
    wire.out.empty('CopyDone');
  }

  #fail(error: unknown): void {
    const fields = toSqlError(error, this.#source);
    if (brokenInvariant(error) !== undefined) throw error;
    // After a bug, not even a savepoint can be trusted.
    if (fields.sqlstate === 'XX000' && isBug(error))
      this.session.abort(
        sqlError('25P02', 'the transaction was rolled back after an internal error'),
      );
    this.#sendDescription();
    this.#refusal = undefined;
    this.session.fail();
    this.#wire.out.report('ERROR', fields);
    // A stack overflow is the fault of the statement.
    const { problem } = problemOf(
      isThemisError(error) ? error : sqlError(fields.sqlstate, fields.message),
      this.requestId,
    );
    this.#batchStatus = problem.status;
    this.#host.recordFailure?.(this, error, problem);
  }

  readonly #reportSetting = (name: string, value: string): void =>
    this.#wire.out.parameterStatus(name, value);

  #ready(): Promise<void> | undefined {
    const { stopping } = this.services;
    this.#isInBatch = false;
    this.#parsed = undefined;
    this.#wire.probe = 'pipeline';
    this.#batches++;
    this.#batchStatus = 200;
    this.session.parameters.reportChanges(this.#reportSetting);
    if (this.#reportedState !== undefined) this.#reportState();
    if (this.session.status === 'I')
      while (this.session.listener.hasQueued) this.#writeNotifications();
    this.#wire.out.readyForQuery(this.session.status);
    if (this.#dismissal !== undefined) this.terminate(this.#dismissal);
    else if (stopping.aborted) this.terminateIfIdle(shuttingDown());
    return this.#wire.flush();
  }

  #reportState(): void {
    const state = sessionStateOf(this.session);
    if (state !== this.#reportedState) this.#reportSetting(sessionStateParameter, state);
    this.#reportedState = state;
  }

  #writeNotifications(): void {
    for (const { pid, channel, payload } of this.session.listener.take())
      this.#wire.out.notification(pid, channel, payload);
  }

  /** Sends notifications to an idle client at its own pace. The rest stay in the listener's queue, which has a limit. */
  async #pushNotifications(): Promise<void> {
    const {
      session,
      services: { env },
    } = this;
    if (this.#isPushing) return;
    if (this.#hasExpired) return this.terminate(credentialExpired());
    this.reauthorize(this.services.isAllowed, () => true);
    this.#isPushing = true;
    while (
      session.listener.hasQueued &&
      !this.#isInBatch &&
      session.status === 'I' &&
      !this.#wire.isClosed
    )
      if (this.#wire.isCongested) await env.timers.sleep(congestedMs);
      else {
        this.#writeNotifications();
        this.#wire.send();
      }
    this.#isPushing = false;
  }

  cancel(): void {
    this.session.cancel(cancelledByUser());
  }

  /** Applies a change of users or permissions. */
  reauthorize(isAllowed: Authorizer, mayContinue: Authorizer): void {
    const { principal, namespace, session } = this;
    const request = { permission: 'query:run', namespace } as const;
    if (!isAllowed(principal, request)) {
      const hasEnded =
        principal.type !== 'unrestricted' &&
        !this.services.database.privileges.isWithinLimits(principal, request);
      return this.#dismiss(hasEnded ? credentialEnded() : denial(principal, request));
    }
    const revoked = (): Error =>
      sqlError('42501', 'a permission was revoked while the transaction was running');
    if (!mayContinue(principal, request)) session.cancelAll(revoked());
    const use = { permission: 'transaction:use', namespace } as const;
    if (session.block.hasBegun && !(isAllowed(principal, use) && mayContinue(principal, use)))
      session.abort(revoked());
  }

  /** Ends the connection, but lets a running commit report its outcome first: it may be the one that changes the password. */
  #dismiss(reason: Error): void {
    if (this.session.block.state !== 'committing') return this.terminate(reason);
    this.#dismissal = reason;
    this.#wire.boundary.after(dismissalMs, () => this.terminate(reason));
  }

  terminateIfIdle(error: Error): void {
    if (
      (!this.#isInBatch && this.session.status === 'I') ||
      this.#replication?.isStreaming === true
    )
      this.terminate(error);
  }

  terminateIfBusy(error: Error): void {
    if (this.#isInBatch || this.session.status !== 'I') this.terminate(error);
  }

  terminate(error: Error): void {
    this.session.terminate(error);
  }
}

function parameterType(oid: number, { catalog }: SqlSession): SqlType | undefined {
  if (oid === 0 || oid === types.unknown.oid) return undefined;
  const type = catalog.typeByOid(oid);
  if (type === undefined)
    throw unsupported(`a parameter of the type with OID ${oid}`, 'Send the parameter as text.');
  return type;
}
