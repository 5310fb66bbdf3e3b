import { Cancellation } from '@themisdb/base';
import { readChanges, type ChangesFilter } from '@themisdb/database';
import { stringifyJson } from '@themisdb/protocol';
import type { ChangesPage, ResumeToken } from '@themisdb/storage';
import type { RequestContext } from '../../routing/request-context.ts';
import { problemText } from '../../../requests/problem.ts';
import { changeBody } from './change-body.ts';
import { mustNotHaveExpired } from '../../../requests/pipeline.ts';

/** Number of characters to buffer before a piece of the response is sent. */
const pieceLength = 64 * 1024;

/**
 * Streams all changes from the given page on as server-sent events (WHATWG HTML, 9.2), at the pace of the
 * client. Ends when the client disconnects, its time limit has passed, its credential expires, or the server stops.
 */
export async function* streamChanges(
  ctx: RequestContext,
  filter: ChangesFilter,
  first: ChangesPage,
): AsyncGenerator<string> {
  const pulse = new Pulse(ctx);
  let page = first;
  try {
    yield pulse.sent(remark('changes follow', page.changes.length === 0 ? page.next : undefined));
    for (;;) {
      for (const piece of piecesOf(page)) {
        yield pulse.sent(piece);
        if (piece.length >= pieceLength) await ctx.awaitTurn();
      }
      if (page.changes.length === 0)
        await pulse.wait((signal) => ctx.services.database.store.waitForChange(page.next, signal));
      const turn = ctx.awaitTurn();
      if (turn !== undefined) await turn;
      if (pulse.isOver) return;
      mustNotHaveExpired(ctx);
      if (pulse.isDue) yield pulse.sent(remark('still here', page.next));
      page = await readChanges(ctx.session, filter, page.next);
    }
  } catch (error) {
    yield `event: problem\ndata: ${problemText(ctx.problemOf(error))}\n\n`;
  } finally {
    pulse.end();
  }
}

/**
 * Formats an event stream comment, which keeps the connection alive and updates the client's last event
 * ID without delivering an event.
 */
function remark(text: string, token: ResumeToken | undefined): string {
  return token === undefined ? `: ${text}\n\n` : `: ${text}\nid: ${token}\n\n`;
}

function* piecesOf({ changes }: ChangesPage): Generator<string> {
  let piece = '';
  for (const change of changes) {
    piece += `id: ${change.token}\ndata: ${stringifyJson(changeBody(change))}\n\n`;
    if (piece.length < pieceLength) continue;
    yield piece;
    piece = '';
  }
  if (piece !== '') yield piece;
}

/** Decides when a stream sends a heartbeat and when it ends. */
export class Pulse {
  readonly #ctx: RequestContext;
  readonly #end: Cancellation;
  #dueMs = 0;

  constructor(ctx: RequestContext) {
    const { services, presence, signal } = ctx;
    const isTimed = ctx.header('x-request-timeout') !== undefined;
    this.#ctx = ctx;
    this.#end = new Cancellation()
      .follow(services.stopping)
      // The stream is not subject to the server's request timeout, only to one set by the client.
      .follow(isTimed ? signal : presence);
  }

  get isOver(): boolean {
    return this.#end.signal.aborted;
  }

  get isDue(): boolean {
    return this.#now() >= this.#dueMs;
  }

  sent(piece: string): string {
    this.#dueMs = this.#now() + this.#ctx.services.config.limits.changefeedHeartbeatMs;
    return piece;
  }

  /** Waits until `event` resolves, a heartbeat is due, or the stream is over. */
  async wait(event: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const { env } = this.#ctx.services;
    if (this.isOver || this.isDue) return;
    const quiet = new Cancellation()
      .follow(this.#end.signal)
      .after(env.timers, this.#dueMs - this.#now(), () => undefined);
    try {
      await event(quiet.signal);
    } catch (error) {
      if (!quiet.signal.aborted) throw error;
    } finally {
      quiet.end();
    }
  }

  end(): void {
    this.#end.end();
  }

  #now(): number {
    return this.#ctx.services.env.clock.monotonicMs();
  }
}
