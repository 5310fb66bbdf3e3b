import type { SendWindow } from './send-window.ts';

/**
 * Sends the chunks as fast as the window allows. Resolves after the last chunk or when the window
 * closes, and rejects if `chunks` or `send` throws. Closes the iterator if it has not finished.
 */
export async function pump(
  chunks: AsyncIterable<Uint8Array>,
  window: SendWindow,
  send: (chunk: Uint8Array) => void,
): Promise<void> {
  const iterator = chunks[Symbol.asyncIterator]();
  let hasEnded = false;
  try {
    for (;;) {
      await window.open();
      if (window.isClosed) return;
      hasEnded = true; // An iterator that throws has ended too.
      const result = await iterator.next();
      if (result.done === true) return;
      hasEnded = false;
      if (window.isClosed) return;
      window.take(result.value);
      send(result.value);
    }
  } finally {
    if (!hasEnded) await iterator.return?.();
  }
}
