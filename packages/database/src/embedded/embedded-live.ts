import { parseJson } from '@themisdb/protocol';
import { rowsOfResult } from '../live/live-query.ts';
import type { LiveStream } from '../live/live-stream.ts';
import type { LiveSource } from '../live/sources.ts';

/** Implements `Database.live`. It ends without an error when one of the signals aborts. */
export function followLive(
  stream: LiveStream,
  source: () => LiveSource,
  closing: AbortSignal,
  signal: AbortSignal | undefined,
): AsyncIterableIterator<never[]> {
  async function* follow(): AsyncGenerator<never[], void> {
    if (signal?.aborted === true) return;
    signal?.addEventListener('abort', stream.close);
    try {
      stream.subscribe('', source);
      while (stream.size > 0) {
        await stream.wait();
        const event = stream.take();
        if (event === undefined) continue;
        if ('result' in event)
          yield rowsOfResult(event.result).map((row) => parseJson(row) as never);
        else if (event.error !== closing.reason) throw event.error;
      }
    } finally {
      signal?.removeEventListener('abort', stream.close);
      stream.close();
    }
  }
  const results = follow();
  const end = results.return.bind(results);
  // A generator would first wait for the next result.
  results.return = () => {
    stream.close();
    return end();
  };
  return results;
}
