import { isThemisError } from '@themisdb/base';
import { denial, nameOf, type Authorizer } from '@themisdb/database';
import {
  decodeBind,
  decodeExecute,
  decodeParse,
  decodeString,
  decodeTarget,
  isBinary,
  protocolViolation,
  type CancelKey,
  type Frame,
} from '@themisdb/pgwire';
import { decodeText, sqlError, toSqlError, types, unsupported, type SqlType } from '@themisdb/sql';
import type { Portal, ResultSink, RowSink, SqlRow, SqlSession } from '@themisdb/sql-session';
import { brokenInvariant } from '../http/routing/broken-invariant.ts';
import type { Services } from '../http/routing/services.ts';
import type { RouteMetrics } from '../telemetry/metrics.ts';
import type { Wire } from './wire.ts';

/** Output is sent before the client asks for it once this many bytes have accumulated. */
const flushBytes = 32_768;
const sliceMs = 5;
const knownTypes = 'QPBDECSHXFdcf';

export interface ConnectionDeps {
  readonly services: Services;
  readonly wire: Wire;
  readonly session: SqlSession;
  readonly key: CancelKey;
  readonly address: string;
  readonly metrics: RouteMetrics;
}

/** Serves the simple and the extended query protocol to a client that has logged in, one message at a time. */
export class Connection {
  readonly key: CancelKey;
  readonly temporarySchema: string;
  readonly #services: Services;
  readonly #wire: Wire;
  readonly #session: SqlSession;
  readonly #address: string;
  readonly #results: ResultSink;
  readonly #metrics: RouteMetrics;
  #sliceEndMs = 0;
  /** After an error in the extended protocol, messages are ignored up to the next Sync. */
  #isSkipping = false;
  /** The monotonic time at which the current batch of messages began. */
  #batchStartMs: number | undefined;
  #batchStatus = 200;
  /** The text to which the position of an error refers. */
  #source: string | undefined;

  constructor({ services, wire, session, key, address, metrics }: ConnectionDeps) {
    this.key = key;
    this.temporarySchema = session.temporarySchema;
    this.#services = services;
    this.#wire = wire;
    this.#session = session;
    this.#address = address;
    this.#metrics = metrics;
    const { out } = wire;
    this.#results = {
      columns: (columns) => out.rowDescription(columns, []),
      rows: this.#sendRows,
      complete: (tag) => (tag === '' ? out.empty('EmptyQueryResponse') : out.commandComplete(tag)),
    };
    session.copyChannel = {
      receive: (...given) => this.#receiveCopy(...given),
      send: (...given) => this.#sendCopy(...given),
    };
    wire.onGone = () => session.cancel(sqlError('57014', 'the client has closed the connection'));
  }

  /** Resolves when the connection has ended. It rejects with an error that must end it. */
  async serve(): Promise<void> {
    const wire = this.#wire;
    await this.#ready();
    for (let handled = 1; !wire.isClosed; handled++) {
      const frame = wire.reader.next() ?? (await wire.read());
      if (frame === undefined || frame.type === 'X') return;
      if (!knownTypes.includes(frame.type))
        throw protocolViolation(`invalid frontend message type ${frame.type.charCodeAt(0)}`);
      // After an error in a COPY, the client may still send the rest of its data.
      if ('dcf'.includes(frame.type) || (this.#isSkipping && frame.type !== 'S')) continue;
      this.#batchStartMs ??= this.#services.env.clock.monotonicMs();
      const endsBatch = frame.type === 'Q' || frame.type === 'S' || frame.type === 'F';
      let hasFailed = false;
      try {
        const handling = this.#handle(frame);
        if (handling !== undefined) await handling;
      } catch (error) {
        this.#fail(error);
        hasFailed = true;
      }
      this.#isSkipping = hasFailed && !endsBatch;
      const mustFlush = hasFailed || frame.type === 'H' || wire.out.length >= flushBytes;
      const flushing = endsBatch ? this.#ready() : mustFlush ? wire.flush() : undefined;
      if (flushing !== undefined) await flushing;
      // A long pipeline may never have to wait for I/O.
      if (handled % 64 === 0 && wire.reader.buffered > 0) await this.#yieldIfDue();
    }
  }

  #handle({ type, body }: Frame): Promise<void> | void {
    this.#source = undefined;
    switch (type) {
      case 'Q':
        this.#admit();
        return this.#session.query((this.#source = decodeString(body)), this.#results);
      case 'P':
        return this.#parse(body);
      case 'B':
        return this.#bind(body);
      case 'D':
        return this.#describe(body);
      case 'E':
        return this.#execute(body);
      case 'C':
        return this.#close(body);
      case 'S':
        return this.#session.finish();
      case 'F':
        throw unsupported('the function call message', 'Call the function in a SELECT.');
      default:
        // Flush needs no work.
        return undefined;
    }
  }

  /** Applies the checks of an HTTP request to a statement. */
  #admit(): void {
    const { principal } = this.#session.session.caller;
    const { access, traffic, cluster, env } = this.#services;
    cluster.mustNotBeRemoved();
    if (!('name' in principal)) return;
    if (principal.endsMs !== undefined && principal.endsMs <= env.clock.nowMs()) {
      const error = sqlError('28000', 'the credential of this connection has expired');
      this.terminate(error);
      throw error;
    }
    if (principal.type === 'user') access.mustBeCurrent();
    traffic.admit(principal, this.#address, env.clock.monotonicMs());
  }

  async #parse(body: Uint8Array): Promise<void> {
    const { name, text, typeOids } = decodeParse(body);
    this.#source = text;
    if (name === '') this.#session.statements.close(name);
    this.#session.statements.add(
      name,
      await this.#session.prepare(
        text,
        typeOids.map((oid) => parameterType(oid, this.#session)),
      ),
    );
    this.#wire.out.empty('ParseComplete');
  }

  #bind(body: Uint8Array): void {
    const session = this.#session;
    const {
      portal,
      statement: name,
      parameterFormats,
      parameters,
      resultFormats,
    } = decodeBind(body);
    const statement = session.statements.named(name);
    const { parameterTypes, columns } = statement.prepared;
    if (parameterFormats.length > 1 && parameterFormats.length !== parameters.length)
      throw protocolViolation(
        `bind message has ${parameterFormats.length} parameter formats but ${parameters.length} parameters`,
      );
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
    const params = parameters.map((bytes, i) => {
      if (bytes === null) return null;
      const type = parameterTypes[i]!;
      return isBinary(parameterFormats, i)
        ? type.receive(bytes)
        : type.input(decodeText(bytes), session.context);
    });
    session.portals.bind(portal, statement, params).formats = resultFormats;
    this.#wire.out.empty('BindComplete');
  }

  #describe(body: Uint8Array): void {
    const { out } = this.#wire;
    const { isPortal, name } = decodeTarget(body);
    const portal = isPortal ? this.#session.portals.named(name) : undefined;
    const { columns, parameterTypes } = (portal?.statement ?? this.#session.statements.named(name))
      .prepared;
    if (!isPortal) out.parameterDescription(parameterTypes);
    if (columns === undefined) out.empty('NoData');
    else out.rowDescription(columns, portal?.formats ?? []);
  }

  async #execute(body: Uint8Array): Promise<void> {
    const { portal: name, rowsMax } = decodeExecute(body);
    const portal = this.#session.portals.named(name);
    this.#admit();
    this.#source = portal.statement.source;
    const tag = await this.#session.execute(
      portal,
      rowsMax,
      this.#wire.reader.isSyncNext,
      this.#sendRows,
    );
    if (tag === undefined) this.#wire.out.empty('PortalSuspended');
    else this.#results.complete(tag);
  }

  #close(body: Uint8Array): void {
    const { isPortal, name } = decodeTarget(body);
    if (isPortal) this.#session.portals.close(name);
    else this.#session.statements.close(name);
    this.#wire.out.empty('CloseComplete');
  }

  readonly #sendRows: RowSink = (rows, portal) => this.#sendFrom(0, rows, portal);

  #sendFrom(start: number, rows: readonly SqlRow[], portal: Portal): Promise<void> | undefined {
    const wire = this.#wire;
    const { columns, formats } = portal;
    if (wire.isClosed) throw sqlError('57014', 'the client has closed the connection');
    for (let i = start; i < rows.length && columns !== undefined; i++) {
      wire.out.dataRow(rows[i]!, columns, formats, this.#session.context);
      if (wire.out.length < flushBytes) continue;
      const pause = wire.flush() ?? this.#yieldIfDue();
      if (pause !== undefined) return pause.then(() => this.#sendFrom(i + 1, rows, portal));
    }
    return undefined;
  }

  async *#receiveCopy(columns: number, asBinary: boolean): AsyncGenerator<Uint8Array, void> {
    const wire = this.#wire;
    wire.out.copyResponse('in', columns, asBinary);
    await wire.flush();
    for (let frame = await wire.read(); frame?.type !== 'c'; frame = await wire.read()) {
      if (frame === undefined) throw sqlError('57014', 'the client has closed the connection');
      if (frame.type === 'f')
        throw sqlError('57014', `COPY from stdin failed: ${decodeString(frame.body)}`);
      if (!'dHS'.includes(frame.type))
        throw protocolViolation(
          `unexpected message type ${frame.type.charCodeAt(0)} during COPY from stdin`,
        );
      for (let start = 0; frame.type === 'd' && start < frame.body.length; start += flushBytes) {
        yield frame.body.subarray(start, start + flushBytes);
        await this.#yieldIfDue();
      }
    }
  }

  async #sendCopy(
    columns: number,
    asBinary: boolean,
    batches: AsyncIterable<readonly (string | Uint8Array)[]>,
  ): Promise<void> {
    const wire = this.#wire;
    wire.out.copyResponse('out', columns, asBinary);
    for await (const lines of batches)
      for (const line of lines) {
        wire.out.copyData(line);
        if (wire.out.length >= flushBytes) await (wire.flush() ?? this.#yieldIfDue());
        if (wire.isClosed) throw sqlError('57014', 'the client has closed the connection');
      }
    wire.out.empty('CopyDone');
  }

  /** Lets other clients run once this one has had its time slice. */
  #yieldIfDue(): Promise<void> | undefined {
    const { clock, timers } = this.#services.env;
    if (clock.monotonicMs() < this.#sliceEndMs) return undefined;
    return timers.yield().then(() => void (this.#sliceEndMs = clock.monotonicMs() + sliceMs));
  }

  #fail(error: unknown): void {
    const { audit, env, metrics } = this.#services;
    if (brokenInvariant(error) !== undefined) throw error;
    const fields = toSqlError(error, this.#source);
    this.#session.fail();
    this.#wire.out.report('ERROR', fields);
    metrics.failed(isThemisError(error) ? error.code : 'INTERNAL');
    this.#batchStatus = fields.sqlstate.startsWith('XX') ? 500 : 400;
    const facts = {
      who: nameOf(this.#session.session.caller.principal),
      address: this.#address,
      method: 'SQL',
    };
    if (fields.sqlstate === '42501') audit.count('ACCESS_DENIED', facts);
    else if (fields.sqlstate === '53000' && !this.#services.access.snapshot.isOpen)
      audit.count('RATE_LIMITED', facts);
    else if (this.#batchStatus === 500)
      env.log.write('error', 'an SQL statement failed', {
        error: error instanceof Error ? (error.stack ?? error.message) : String(error),
      });
  }

  readonly #reportSetting = (name: string, value: string): void =>
    this.#wire.out.parameterStatus(name, value);

  #ready(): Promise<void> | undefined {
    const { env, stopping } = this.#services;
    if (this.#batchStartMs !== undefined)
      this.#metrics.recordResponse(this.#batchStatus, env.clock.monotonicMs() - this.#batchStartMs);
    this.#batchStartMs = undefined;
    this.#batchStatus = 200;
    this.#session.parameters.reportChanges(this.#reportSetting);
    this.#wire.out.readyForQuery(this.#session.status);
    if (stopping.aborted) this.terminateIfIdle(shuttingDown());
    return this.#wire.flush();
  }

  cancel(): void {
    this.#session.cancel(sqlError('57014', 'canceling statement due to user request'));
  }

  /** Applies a change of users or permissions. */
  reauthorize(isAllowed: Authorizer, mayContinue: Authorizer): void {
    const { principal, namespace } = this.#session.session.caller;
    const request = { permission: 'query:run', namespace } as const;
    if (!isAllowed(principal, request)) this.terminate(denial(principal, request));
    else if (mayContinue(principal, request)) this.#session.invalidate();
    else
      this.#session.invalidate(
        sqlError('42501', 'a permission was revoked while the statement was running'),
      );
  }

  terminateIfIdle(error: Error): void {
    if (this.#batchStartMs === undefined && this.#session.status === 'I') this.terminate(error);
  }

  terminate(error: Error): void {
    this.#session.cancel(error);
    this.#wire.close(error);
  }
}

export function shuttingDown(): Error {
  return sqlError('57P01', 'terminating connection due to administrator command');
}

function parameterType(oid: number, { catalog }: SqlSession): SqlType | undefined {
  if (oid === 0 || oid === types.unknown.oid) return undefined;
  const type = catalog.typeByOid(oid);
  if (type === undefined)
    throw unsupported(`a parameter of the type with OID ${oid}`, 'Send the parameter as text.');
  return type;
}
