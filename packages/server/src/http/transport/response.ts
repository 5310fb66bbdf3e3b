import { merge, type Value } from '@themisdb/base';
import type { ClusterResponse } from '@themisdb/cluster';
import { commitTokenOf } from '@themisdb/database';
import { stringifyJson } from '@themisdb/protocol';
import type { RequestTransport, WriteTimeout } from './request-transport.ts';
import { jsonType } from './media-type.ts';

/** The response that a handler returns. Header names are in lower case. */
export interface HttpResponse extends ClusterResponse {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** Default `application/json`, when there is a body. */
  readonly contentType?: string | undefined;
  readonly body?: string | undefined;
  /** Used instead of `body` for a body that is already encoded, such as the response of another node. */
  readonly bytes?: Uint8Array | undefined;
  /** Used instead of `body` for a streamed response, which is read as fast as the client accepts it. */
  readonly stream?: AsyncIterable<string | Uint8Array> | undefined;
}

/**
 * Builds a JSON response. `undefined` attributes are omitted, as in JSON.stringify. The trailing newline
 * keeps a shell prompt off the last line.
 */
export function json(
  status: number,
  value: object | Value,
  headers?: Readonly<Record<string, string>>,
): HttpResponse {
  const body = stringifyJson(value) + '\n';
  return headers === undefined ? { status, body } : { status, body, headers };
}

export function empty(status: number, headers?: Readonly<Record<string, string>>): HttpResponse {
  return headers === undefined ? { status } : { status, headers };
}

/** Copies a response and adds headers. It names each property for the reason given at `merge`. */
export function withHeaders(
  response: HttpResponse,
  more: Readonly<Record<string, string>> | undefined,
  isLeadershipConfirmed: boolean = response.isLeadershipConfirmed ?? false,
): HttpResponse {
  const { status, headers: own, contentType, body, bytes, stream } = response;
  const headers = own === undefined || more === undefined ? (own ?? more) : merge(own, more);
  return { status, headers, contentType, body, bytes, stream, isLeadershipConfirmed };
}

/**
 * The headers of an event stream. They close the connection afterwards and keep proxies from caching the
 * stream.
 */
export const eventHeaders: Readonly<Record<string, string>> = {
  'cache-control': 'no-store',
  connection: 'close',
  // nginx would otherwise hold the events back until its buffer is full.
  'x-accel-buffering': 'no',
};

export interface SendOptions {
  /** The version of the shard map, if there are several shards. */
  readonly shardMap?: string | undefined;
  readonly requestId: string;
  /** Completes the commit token, for which a route gives only the timestamp. */
  readonly clusterUuid?: string | undefined;
  readonly closeConnection: boolean;
  /** The URL at which clients reach the leader. */
  readonly leaderUrl: string | undefined;
  /** The node's region and its milliseconds of work, from which clients derive their distance to it. */
  readonly region?: string | undefined;
}

/** Sends a response that is not streamed. */
export function sendWhole(
  transport: RequestTransport,
  response: HttpResponse,
  options: SendOptions,
): void {
  const body = response.body ?? response.bytes;
  const head = headOf(response, options);
  const { status } = response;
  if (transport.hasOwnLength !== true && (body !== undefined || (status !== 204 && status !== 304)))
    head.push('content-length', String(Buffer.byteLength(body ?? '')));
  transport.send(status, head, body);
}

/**
 * Sends a streamed response, holding at most one piece in memory besides the transport's buffer. Closes the
 * source when the client disconnects or stalls.
 *
 * @param awaitClient Surrounds each wait for a client that has yet to take a piece.
 */
export async function sendStream(
  transport: RequestTransport,
  response: HttpResponse,
  options: SendOptions & WriteTimeout,
  awaitClient: (taken: Promise<unknown>) => Promise<unknown> = (taken) => taken,
): Promise<void> {
  transport.begin(response.status, headOf(response, options));
  for await (const piece of response.stream!) {
    if (transport.isDisconnected) return;
    const taken = transport.write(piece, options);
    if (taken !== undefined) await awaitClient(taken);
    if (transport.isDisconnected) return;
  }
  transport.finish();
}

function headOf(response: HttpResponse, options: SendOptions): string[] {
  const head = ['x-request-id', options.requestId];
  const { body, bytes, stream, headers } = response;
  if (body !== undefined || bytes !== undefined || stream !== undefined) {
    head.push('content-type', response.contentType ?? jsonType);
  }
  if (headers !== undefined) {
    for (const name of Object.keys(headers)) {
      const value = headers[name]!;
      const isToken = name === 'x-themis-commit-token';
      head.push(name, isToken ? commitTokenOf(value, options.clusterUuid) : value);
    }
  }
  if (options.leaderUrl !== undefined) head.push('x-themis-leader', options.leaderUrl);
  if (options.region !== undefined) head.push('x-themis-region', options.region);
  if (options.shardMap !== undefined) head.push('x-themis-shard-map', options.shardMap);
  if (options.closeConnection) head.push('connection', 'close');
  return head;
}
