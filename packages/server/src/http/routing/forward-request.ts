import type { IncomingHttpHeaders } from 'node:http';
import type { Peer } from '@themisdb/channel';
import { refusedOnArrival, type Forwarded } from '@themisdb/cluster';
import { errorFromProblem, type Problem } from '@themisdb/protocol';
import type { RequestContext } from './request-context.ts';
import { serverDeadlineHeader } from './request-timeouts.ts';
import type { HttpResponse } from '../transport/response.ts';
import { problemType } from '../transport/media-type.ts';
import {
  decodeHead,
  encodeHead,
  noBytes,
  splitBody,
  type ResponseHead,
} from '../forwarding/forward-codec.ts';

/**
 * Extra time to wait beyond the deadline. The other node has the same deadline, and its error is more
 * precise than a local timeout.
 */
const graceMs = 500;

/**
 * Headers that only concern the client's connection, or that are set again for the other node. Credentials
 * are not forwarded: the other node receives the authenticated principal instead.
 */
const ownHeaders: ReadonlySet<string> = new Set([
  'authorization',
  'connection',
  'content-length',
  'cookie',
  'expect',
  'host',
  'keep-alive',
  'origin',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'x-request-id',
  'x-request-timeout',
]);

/**
 * Forwards a request to another node and returns its response. A streamed body is forwarded as it arrives,
 * any other as a whole. Rejects with the channel's error if no response arrives, and with SHUTTING_DOWN
 * when this node stops.
 */
export async function forwardRequest(
  peer: Peer,
  ctx: RequestContext,
): Promise<Forwarded<HttpResponse>> {
  const { inline, chunks } = ctx.takesStream
    ? { inline: noBytes, chunks: ctx.rawStream() }
    : splitBody(await ctx.wholeBody());
  if (ctx.services.stopNow.aborted) throw refusedOnArrival();
  // Compute the remaining time only now, because receiving the body has used up some of it.
  const leftMs = ctx.deadline.remainingMs();
  const remainingMs = Number.isFinite(leftMs) ? Math.max(1, Math.floor(leftMs)) : undefined;
  const headers = headersFor(ctx, remainingMs);
  const { principal } = ctx;
  const { method, url, address } = ctx.transport;
  const head = encodeHead({ method, url, headers, principal, address }, inline);
  const response = await peer.duplex('request', head, chunks, {
    deadlineMs: remainingMs === undefined ? undefined : remainingMs + graceMs,
    signal: ctx.presence,
  });
  return read(response.head, response.chunks, ctx.isFirstAttempt);
}

function headersFor(ctx: RequestContext, remainingMs: number | undefined): IncomingHttpHeaders {
  const out: IncomingHttpHeaders = { 'x-request-id': ctx.requestId };
  if (remainingMs !== undefined) out['x-request-timeout'] = String(remainingMs);
  if (ctx.deadline.isServerLimit) out[serverDeadlineHeader] = 'true';
  const { headers } = ctx.transport;
  for (const name of Object.keys(headers)) if (!ownHeaders.has(name)) out[name] = headers[name];
  const traceparent = ctx.services.tracer?.traceparent();
  if (traceparent !== undefined) out['traceparent'] = traceparent;
  // The other node uses these two headers only to determine whether there is a body.
  const { 'transfer-encoding': encoding, 'content-length': length } = headers;
  if (encoding !== undefined) out['transfer-encoding'] = encoding;
  else if (length !== undefined) out['content-length'] = length;
  return out;
}

async function read(
  bytes: Uint8Array,
  chunks: AsyncIterable<Uint8Array>,
  isFirstAttempt: boolean,
): Promise<Forwarded<HttpResponse>> {
  const { head, body } = decodeHead<ResponseHead>(bytes);
  const facts = factsOf(head);
  if (head.isStream === true) return { response: { ...facts, stream: chunks }, refusal: undefined };
  const parts = [body];
  for await (const chunk of chunks) parts.push(chunk);
  const whole = parts.length === 1 ? body : Buffer.concat(parts);
  // The router must see IDEMPOTENCY_SHARD_DOWN, which is wrong after an attempt with an unknown outcome.
  const isRefusal =
    head.status === 503 || head.status === 408 || (head.status === 409 && isFirstAttempt);
  const refusal =
    isRefusal && facts.contentType === problemType
      ? errorFromProblem(JSON.parse(Buffer.from(whole).toString()) as Problem, head.status)
      : undefined;
  return { response: whole.length === 0 ? facts : { ...facts, bytes: whole }, refusal };
}

const regeneratedHeaders: ReadonlySet<string> = new Set([
  'connection',
  'content-length',
  'x-request-id',
]);

function factsOf({
  status,
  head,
}: ResponseHead): Pick<HttpResponse, 'status' | 'headers' | 'contentType'> {
  const headers: Record<string, string> = {};
  let contentType: string | undefined;
  for (let i = 0; i < head.length; i += 2) {
    const name = head[i]!;
    if (name === 'content-type') contentType = head[i + 1]!;
    else if (!regeneratedHeaders.has(name)) headers[name] = head[i + 1]!;
  }
  return { status, headers, ...(contentType === undefined ? {} : { contentType }) };
}
