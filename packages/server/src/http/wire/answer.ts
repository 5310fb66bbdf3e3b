import type { Value } from '@themisdb/base';
import type { ClusterAnswer } from '@themisdb/cluster';
import { stringifyJson } from '@themisdb/protocol';
import type { Carrier, Patience } from './carrier.ts';
import { jsonType } from './media-type.ts';

/** The answer a handler returns. Header names are in lower case. */
export interface Answer extends ClusterAnswer {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** Default `application/json`, when there is a body. */
  readonly contentType?: string;
  readonly body?: string;
  /** Used instead of `body` when another node has produced the answer. */
  readonly bytes?: Uint8Array;
  /** Used instead of `body` for answers sent piece by piece, at the pace of the client. */
  readonly stream?: AsyncIterable<string | Uint8Array>;
}

/**
 * Makes a JSON answer. `undefined` attributes are left out, as in JSON.stringify. The final newline keeps
 * a shell prompt off the last line.
 */
export function json(
  status: number,
  value: object | Value,
  headers?: Readonly<Record<string, string>>,
): Answer {
  const body = stringifyJson(value) + '\n';
  return headers === undefined ? { status, body } : { status, body, headers };
}

export function empty(status: number, headers?: Readonly<Record<string, string>>): Answer {
  return headers === undefined ? { status } : { status, headers };
}

export interface SendOptions {
  /** The version of the shard map, where there are several shards. */
  readonly shardMap?: string | undefined;
  readonly requestId: string;
  readonly closeConnection: boolean;
  /** The URL at which clients reach the leader. */
  readonly leaderUrl: string | undefined;
}

/** Sends an answer without a stream. */
export function sendWhole(carrier: Carrier, answer: Answer, options: SendOptions): void {
  const body = answer.body ?? answer.bytes;
  const head = headOf(answer, options);
  if (body !== undefined) head.push('content-length', String(Buffer.byteLength(body)));
  else if (answer.status !== 204 && answer.status !== 304) head.push('content-length', '0');
  carrier.send(answer.status, head, body);
}

/**
 * Sends a stream piece by piece, with at most one piece in memory besides the carrier's own buffer. Stops
 * reading, and so closes the source, when the client disconnects or stalls.
 */
export async function sendStream(
  carrier: Carrier,
  answer: Answer,
  options: SendOptions & Patience,
): Promise<void> {
  carrier.begin(answer.status, headOf(answer, options));
  for await (const piece of answer.stream!) {
    if (carrier.isGone) return;
    const taken = carrier.write(piece, options);
    if (taken !== undefined) await taken;
    if (carrier.isGone) return;
  }
  carrier.finish();
}

function headOf(answer: Answer, options: SendOptions): string[] {
  const head = ['x-request-id', options.requestId];
  const { body, bytes, stream, headers } = answer;
  if (body !== undefined || bytes !== undefined || stream !== undefined) {
    head.push('content-type', answer.contentType ?? jsonType);
  }
  if (headers !== undefined) {
    for (const name of Object.keys(headers)) head.push(name, headers[name]!);
  }
  if (options.leaderUrl !== undefined) head.push('x-themis-leader', options.leaderUrl);
  if (options.shardMap !== undefined) head.push('x-themis-shard-map', options.shardMap);
  if (options.closeConnection) head.push('connection', 'close');
  return head;
}
