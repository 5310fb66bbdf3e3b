import { mustBeAllowed, type LiveEvent, type LiveStream } from '@themisdb/database';
import type { Problem } from '@themisdb/protocol';
import { mustNotHaveExpired } from '../../../requests/pipeline.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { eventStreamType } from '../../transport/media-type.ts';
import { eventHeaders, type HttpResponse } from '../../transport/response.ts';

/** Encodes the events of a stream for one protocol. */
export interface LiveFormat {
  readonly endsWhenEmpty?: boolean;
  /** Adds the first subscriptions, and returns the first piece of the response. */
  open(): string;
  event(event: LiveEvent): string;
  /** The last piece of a stream that has failed. */
  failure(problem: Problem): string;
  close?(): void;
}

/** The SDKs reconnect after a silence of three times this length. */
const heartbeatMs = 10_000;
const pieceLength = 64 * 1024;

/** Responds with server-sent events, until the client disconnects, loses its access, or the server stops. */
export function liveResponse(
  ctx: RequestContext,
  stream: LiveStream,
  format: LiveFormat,
): HttpResponse {
  ctx.takeStreamSlot('liveStreams');
  return {
    status: 200,
    contentType: eventStreamType,
    headers: eventHeaders,
    stream: pieces(ctx, stream, format),
  };
}

async function* pieces(
  ctx: RequestContext,
  stream: LiveStream,
  format: LiveFormat,
): AsyncGenerator<string> {
  const { principal, presence, services } = ctx;
  const { env, stopping, access, isAllowed } = services;
  const endsMs = ('endsMs' in principal ? principal.endsMs : undefined) ?? Infinity;
  // The stream reports a revoked permission as an event, instead of being cut off.
  ctx.permission = undefined;
  ctx.endTurn?.();
  ctx.endTurn = undefined;
  presence.addEventListener('abort', stream.wake);
  stopping.addEventListener('abort', stream.wake);
  try {
    yield format.open();
    while (!presence.aborted && (stream.size > 0 || format.endsWhenEmpty !== true)) {
      const waitMs = Math.min(heartbeatMs, endsMs - env.clock.nowMs());
      const timer = env.timers.after(Math.max(1, waitMs), stream.wake);
      if (!stopping.aborted) await stream.wait();
      timer.cancel();
      // One commit can wake many streams, each of which compares and encodes its results.
      const turn = ctx.awaitTurn();
      if (turn !== undefined) await turn;
      if (stopping.aborted) return;
      mustNotHaveExpired(ctx);
      mustBeAllowed(ctx, 'query:run', isAllowed);
      if (principal.type === 'user') access.mustBeCurrent();
      let piece = '';
      for (let event; piece.length < pieceLength && (event = stream.take()) !== undefined;)
        piece += format.event(event);
      yield piece === '' ? ': still here\n\n' : piece;
    }
  } catch (error) {
    stream.close();
    yield format.failure(ctx.problemOf(error));
  } finally {
    stopping.removeEventListener('abort', stream.wake);
    stream.close();
    format.close?.();
  }
}
