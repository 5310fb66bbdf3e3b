import { randomBytes } from 'node:crypto';
import { isThemisError, type Env } from '@themisdb/base';
import type { ShardChannel } from '@themisdb/channel';
import {
  decodeHead,
  encodeHead,
  inlineBytesMax,
  noBytes,
  type ResponseHead,
} from './forward-codec.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { RequestTransport, WriteTimeout } from '../transport/request-transport.ts';
import { problemType } from '../transport/media-type.ts';
import { problemOf, problemText } from '../../requests/problem.ts';

export interface ProxyOptions {
  readonly channel: Pick<ShardChannel, 'duplex'>;
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly config: ServerConfig;
  /** Called with the headers of each response, as alternating names and values. */
  readonly onHeaders?: (fields: readonly string[]) => void;
}

/** Proxies a client's request to a node unchanged, and relays the response. Never rejects. */
export async function proxyRequest(
  options: ProxyOptions,
  transport: RequestTransport,
): Promise<void> {
  const gone = new AbortController();
  const onGone = (): void => {
    if (!transport.isSent) gone.abort(new Error('the client closed the connection'));
  };
  transport.onClose(onGone);
  try {
    const { inline, chunks } = await bodyOf(options, transport);
    const { method, url, headers, principal, address } = transport;
    const { channel } = options;
    const head = encodeHead({ method, url, headers, principal, address }, inline);
    const response = await channel.duplex('request', head, chunks, { signal: gone.signal });
    await relayResponse(options, transport, response.head, response.chunks);
  } catch (error) {
    if (!gone.signal.aborted) respondWithError(options, transport, error);
  } finally {
    transport.offClose(onGone);
  }
}

/** A small body is sent in one message with the head; a larger one is streamed. */
async function bodyOf(
  { env, config }: ProxyOptions,
  transport: RequestTransport,
): Promise<{ inline: Uint8Array; chunks: AsyncIterable<Uint8Array> }> {
  const { 'content-length': length, 'transfer-encoding': encoding } = transport.headers;
  if (encoding === undefined && (length === undefined || length === '0')) {
    return { inline: noBytes, chunks: none };
  }
  if (encoding !== undefined || Number(length) > inlineBytesMax) {
    return { inline: noBytes, chunks: transport.stream() };
  }
  const inline = await transport.receive({
    bytesMax: inlineBytesMax,
    receiveMs: config.limits.receiveTimeoutMs,
    now: () => env.clock.monotonicMs(),
  });
  return { inline, chunks: none };
}

const none: AsyncIterable<Uint8Array> = {
  [Symbol.asyncIterator]: () => ({ next: () => Promise.resolve({ done: true, value: undefined }) }),
};

async function relayResponse(
  { env, config, onHeaders }: ProxyOptions,
  transport: RequestTransport,
  bytes: Uint8Array,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  const { head, body } = decodeHead<ResponseHead>(bytes);
  const fields = [...head.head];
  if (head.hasLoggedIn === true) transport.onLogin?.();
  onHeaders?.(fields);
  if (transport.hasLargeUnreadBody(config.limits.bodyBytesMax)) fields.push('connection', 'close');
  if (head.isStream !== true) {
    const parts = [body];
    for await (const chunk of chunks) parts.push(chunk);
    const whole = parts.length === 1 ? body : Buffer.concat(parts);
    return transport.send(head.status, fields, whole.length === 0 ? undefined : whole);
  }
  const after: WriteTimeout['after'] = (delayMs, run) => env.timers.after(delayMs, run);
  const writeTimeout = { stallMs: config.limits.receiveTimeoutMs, after };
  transport.begin(head.status, fields);
  for await (const chunk of chunks) {
    if (transport.isDisconnected) return;
    await transport.write(chunk, writeTimeout);
  }
  transport.finish();
}

/** Responds with an error that occurred in the proxy itself. */
export function respondWithError(
  { env }: Pick<ProxyOptions, 'env'>,
  transport: RequestTransport,
  error: unknown,
): void {
  if (transport.headersSent || transport.isDisconnected) return transport.abort();
  const { problem, status } = problemOf(error, `f-${randomBytes(6).toString('base64url')}`);
  if (!isThemisError(error)) {
    env.log.write('error', 'a request could not be proxied', { error });
  }
  const body = problemText(problem);
  const head = ['x-request-id', problem.request_id, 'content-type', problemType];
  transport.send(status, [...head, 'content-length', String(Buffer.byteLength(body))], body);
}
