import type * as Arrow from '@themisdb/arrow';
import { concatBytes, TimeSlice } from '@themisdb/base';
import { problemText } from '../../../requests/problem.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { clientGone } from '../../routing/request-timeouts.ts';
import { arrowType } from '../../transport/media-type.ts';
import type { HttpResponse } from '../../transport/response.ts';

/** Runs a query. It calls `open` once, and passes its rows to the returned function, which waits for a slow client. */
type Produce<Row> = (
  arrow: typeof Arrow,
  open: (writer: Arrow.ArrowWriter<Row>) => (rows: readonly Row[]) => Promise<void>,
) => Promise<unknown>;

/**
 * Streams the rows of a query as Arrow. The response begins with the first record batch, so that an earlier error has
 * its usual status. A later error ends the stream.
 */
export async function arrowResponse<Row>(
  ctx: RequestContext,
  produce: Produce<Row>,
): Promise<HttpResponse> {
  ctx.takeStreamSlot();
  const arrow = await import('@themisdb/arrow');
  const slice = new TimeSlice(ctx.services.env);
  const head = { status: 200, contentType: arrowType };
  let writer: Arrow.ArrowWriter<Row>;
  let pipe: Pipe | undefined;
  let begin: (response: HttpResponse) => void;
  const begun = new Promise<HttpResponse>((resolve) => (begin = resolve));
  const add = async (rows: readonly Row[]): Promise<void> => {
    for (const batch of writer.add(rows)) {
      if (pipe === undefined) {
        begin({ ...head, stream: (pipe = new Pipe(ctx)) });
        await pipe.write(writer.schema);
      }
      await pipe.write(batch);
      await slice.next();
    }
  };
  const run = async (): Promise<HttpResponse> => {
    try {
      await produce(arrow, (opened) => {
        writer = opened;
        return add;
      });
      const last = concatBytes(writer.flush(), arrow.endOfStream);
      if (pipe === undefined) return { ...head, bytes: concatBytes(writer.schema, last) };
      pipe.end(last);
    } catch (error) {
      if (pipe === undefined) throw error;
      pipe.end(arrow.failureOfStream(problemText(ctx.problemOf(error))));
    }
    return begun;
  };
  return Promise.race([begun, run()]);
}

/** Hands pieces from one writer to one reader. */
class Pipe implements AsyncIterableIterator<Uint8Array> {
  readonly #ctx: RequestContext;
  #piece: Uint8Array | undefined;
  #isClosed = false;
  #wakeReader: (() => void) | undefined;
  #wakeWriter: (() => void) | undefined;

  constructor(ctx: RequestContext) {
    this.#ctx = ctx;
  }

  /** Resolves when the piece is taken. Rejects if the reader has left or stalls. */
  async write(piece: Uint8Array): Promise<void> {
    if (this.#isClosed) throw clientGone();
    const { env, config } = this.#ctx.services;
    this.#piece = piece;
    this.#wakeReader?.();
    // A response that is discarded, as after a change of leader, is never read.
    const timer = env.timers.after(2 * config.limits.receiveTimeoutMs, () => this.#wakeWriter!());
    await new Promise<void>((resolve) => (this.#wakeWriter = resolve));
    timer.cancel();
    if (this.#piece === piece) throw clientGone();
  }

  end(last: Uint8Array): void {
    this.#piece = last;
    this.#isClosed = true;
    this.#wakeReader?.();
  }

  async next(): Promise<IteratorResult<Uint8Array>> {
    if (this.#piece === undefined && !this.#isClosed)
      await new Promise<void>((resolve) => (this.#wakeReader = resolve));
    const value = this.#piece;
    this.#piece = undefined;
    this.#wakeWriter?.();
    return value === undefined ? { done: true, value } : { done: false, value };
  }

  return(): Promise<IteratorResult<Uint8Array>> {
    this.#isClosed = true;
    this.#wakeWriter?.();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
