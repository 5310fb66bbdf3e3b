import type { IncomingHttpHeaders } from 'node:http';
import { emptyBytes } from '@themisdb/base';
import type { Principal } from '@themisdb/database';
import { errorFromProblem, themisError, type Problem } from '@themisdb/protocol';
import { requestTimeout } from '../http/routing/request-timeouts.ts';
import { admitChunk, type BodyLimits } from '../http/transport/body.ts';
import { eventStreamType, jsonType, ndjsonType } from '../http/transport/media-type.ts';
import type { RequestTransport } from '../http/transport/request-transport.ts';
import type { Call } from './call.ts';
import { connectionBoundary } from '../env/guard-events.ts';
import { proxyHeaders } from '../http/transport/host-guard.ts';
import type { OnLogin } from '../contract/on-login.ts';

export interface RouteOptions {
  readonly body?: Uint8Array | AsyncIterable<Uint8Array> | undefined;
  readonly transactionId?: string;
  readonly ifMatch?: string;
  readonly accept?: string;
  /** Receives the complete lines of a successful response as they arrive. It throws to end the call. */
  readonly onLines?: (lines: Buffer[]) => Promise<void> | undefined;
}

const passedOn = [
  'authorization',
  'origin',
  'idempotency-key',
  'traceparent',
  'x-request-id',
  'x-themis-namespace',
  'x-themis-consistency',
  'x-themis-commit-token',
  'x-themis-transaction',
];
const passedBack = new Set(['x-request-id', 'x-themis-commit-token', 'idempotency-replayed']);
const unitsMs: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};
const timeoutMsMax = 2 ** 31 - 1;

/**
 * Runs a route on behalf of a call, and returns the body of its response. The call thereby takes all steps of the request
 * pipeline, and can be forwarded by a node or a router. Throws the route's error.
 */
export async function callRoute(
  call: Call,
  method: string,
  url: string,
  options: RouteOptions = {},
): Promise<Buffer> {
  const request = new RouteRequest(call, method, url, options);
  const timeoutMs = timeoutOf(call);
  const isEndless = options.accept === eventStreamType;
  if (timeoutMs !== undefined && !isEndless)
    request.headers['x-request-timeout'] = String(timeoutMs);
  const timer =
    timeoutMs !== undefined && isEndless
      ? connectionBoundary(call.peer.env, call.stream).after(timeoutMs, () =>
          request.fail(requestTimeout()),
        )
      : undefined;
  await call.peer.handle(request);
  timer?.cancel();
  if (request.error !== undefined) throw request.error;
  if (request.isSent && !isEndless) return request.rest;
  throw themisError('CONNECTION_FAILED', {
    message: 'the server has ended the stream; call again',
  });
}

export function errorOf(problem: Problem): Error {
  return errorFromProblem(problem, problem.status);
}

function timeoutOf({ metadata }: Call): number | undefined {
  const given = metadata['grpc-timeout'] as string | undefined;
  if (given === undefined) return undefined;
  const [, amount, unit] = /^(\d{1,10})([HMSmun])$/.exec(given) ?? [];
  if (unit === undefined)
    throw themisError('BAD_REQUEST', {
      message: `grpc-timeout is "${given.slice(0, 50)}"; it must be like 500m or 10S`,
    });
  return Math.min(timeoutMsMax, Math.max(1, Math.floor(Number(amount) * unitsMs[unit]!)));
}

class RouteRequest implements RequestTransport {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly forwardedBy = undefined;
  readonly hasOwnLength = true;
  readonly holdsResponse = true;
  readonly principal: Principal | undefined;
  readonly address: string;
  readonly onLogin: OnLogin;
  headersSent = false;
  isSent = false;
  error: unknown;
  /** The part of the response that `onLines` has not received. */
  rest: Buffer = noBytes;
  readonly #call: Call;
  readonly #options: RouteOptions;
  #closers: Set<() => void> | undefined;

  constructor(call: Call, method: string, url: string, options: RouteOptions) {
    const { metadata, peer } = call;
    const { body, transactionId, ifMatch, accept } = options;
    const headers: IncomingHttpHeaders = { host: metadata[':authority'] ?? metadata.host ?? '' };
    for (const name of [...passedOn, ...proxyHeaders])
      if (metadata[name] !== undefined) headers[name] = metadata[name];
    if (transactionId) headers['x-themis-transaction'] = transactionId;
    if (ifMatch) headers['if-match'] = `"${ifMatch}"`;
    if (accept) headers.accept = accept;
    if (body instanceof Uint8Array)
      Object.assign(headers, { 'content-type': jsonType, 'content-length': String(body.length) });
    else if (body !== undefined)
      Object.assign(headers, { 'content-type': ndjsonType, 'transfer-encoding': 'chunked' });
    this.method = method;
    this.url = url;
    this.headers = headers;
    this.principal = peer.principal;
    this.address = peer.addressOf(peer.address, metadata);
    this.onLogin = call.onLogin;
    this.#call = call;
    this.#options = options;
  }

  get isDisconnected(): boolean {
    return this.error !== undefined || this.#call.isClosed;
  }

  onClose(listener: () => void): void {
    if (this.#closers === undefined) this.#call.stream.once('close', () => this.#closed());
    (this.#closers ??= new Set()).add(listener);
  }

  offClose(listener: () => void): void {
    this.#closers?.delete(listener);
  }

  receive(limits: BodyLimits): Uint8Array {
    const body = (this.#options.body ?? emptyBytes) as Uint8Array;
    return admitChunk(body, body.length, limits);
  }

  async *stream(): AsyncGenerator<Uint8Array> {
    const { body = emptyBytes } = this.#options;
    // Readers do their work one chunk at a time, so a large message is split.
    for await (const bytes of body instanceof Uint8Array ? [body] : body)
      for (let at = 0; at < bytes.length; at += chunkBytes)
        yield bytes.subarray(at, at + chunkBytes);
  }

  hasLargeUnreadBody(): boolean {
    return false;
  }

  send(status: number, head: string[], body: string | Uint8Array | undefined = ''): void {
    this.begin(status, head);
    if (status < 400) void this.write(body);
    else {
      // The readiness check responds with a report instead of a problem.
      const otherwise = { status, error: { code: 'NO_LEADER', message: 'the node is not ready' } };
      this.error = errorOf(
        Object.assign(otherwise, JSON.parse(Buffer.from(body).toString()) as Problem),
      );
    }
    this.finish();
  }

  begin(_status: number, head: string[]): void {
    this.headersSent = true;
    for (let i = 0; i < head.length; i += 2)
      if (passedBack.has(head[i]!)) this.#call.responseHeaders[head[i]!] = head[i + 1];
  }

  write(piece: string | Uint8Array): Promise<void> | undefined {
    const { onLines } = this.#options;
    const bytes =
      this.rest.length === 0 ? Buffer.from(piece) : Buffer.concat([this.rest, Buffer.from(piece)]);
    this.rest = bytes;
    if (onLines === undefined) return undefined;
    let waiting: Promise<void> | undefined;
    try {
      // Clients limit the size of a message, and a response within a transaction arrives in one piece.
      for (let lines = this.#takeLines(); lines.length > 0; lines = this.#takeLines())
        waiting = onLines(lines) ?? waiting;
    } catch (error) {
      this.fail(error);
    }
    return waiting;
  }

  finish(): void {
    this.isSent = true;
  }

  abort(): void {
    this.fail(
      themisError('CONNECTION_FAILED', {
        message: 'the server has aborted the stream; call again',
      }),
    );
  }

  fail(error: unknown): void {
    this.error ??= error;
    this.#closed();
  }

  #takeLines(): Buffer[] {
    const lines: Buffer[] = [];
    let start = 0;
    for (
      let end;
      start < 2 * chunkBytes && (end = this.rest.indexOf(10, start)) >= 0;
      start = end + 1
    )
      lines.push(this.rest.subarray(start, end));
    this.rest = this.rest.subarray(start);
    return lines;
  }

  #closed(): void {
    for (const listener of this.#closers ?? []) listener();
    this.#closers?.clear();
  }
}

const chunkBytes = 64 * 1024;
const noBytes = Buffer.alloc(0);
