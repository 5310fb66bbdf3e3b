import { stringifyJson } from '@themisdb/protocol';
import type { QueryRun } from '@themisdb/query';
import type { RequestContext } from '../../routing/request-context.ts';
import { problemText } from '../../../requests/problem.ts';
import { endOf, rowLines, writerOf } from './query-response.ts';

/** Number of characters to buffer before a piece of the response is sent. */
const pieceLength = 64 * 1024;

/**
 * The results of a query as NDJSON: `{"row": …}` lines, then `{"end": …}` or `{"error": …}`. The next
 * batch is computed when the client has received the last piece. Stopping early closes the run.
 */
export function streamRun(ctx: RequestContext, run: QueryRun): AsyncIterable<string> {
  const pieces = piecesOf(ctx, run);
  const stop = async (): Promise<IteratorResult<string>> => {
    // A generator that has not started does not run its `finally` block.
    await pieces.return(undefined);
    await run.close();
    return { done: true, value: undefined };
  };
  return { [Symbol.asyncIterator]: () => ({ next: () => pieces.next(), return: stop }) };
}

async function* piecesOf(ctx: RequestContext, run: QueryRun): AsyncGenerator<string> {
  const stringify = writerOf(run);
  const slice = ctx.timeSlice();
  let piece = '';
  try {
    for await (const batch of run.batches()) {
      for (const text of rowLines(batch, stringify)) {
        piece += text;
        if (piece.length < pieceLength) continue;
        yield piece;
        piece = '';
        await slice.next();
      }
      // Send the first rows of a slow query without waiting for the buffer to fill.
      if (piece !== '') yield piece;
      piece = '';
    }
    yield `{"end":${stringifyJson(endOf(ctx, run))}}\n`;
  } catch (error) {
    yield `${piece}{"error":${problemText(ctx.problemOf(error))}}\n`;
  } finally {
    await run.close();
  }
}
