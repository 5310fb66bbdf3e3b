/** Settles with the given promise, or rejects if the caller stops waiting. */
export type WaitFor = (awaited: Promise<void>) => Promise<void>;

/**
 * Returns a wait that the signal can abort. The signal is requested only if there is something to wait
 * for.
 */
export function waitUntil(signalOf: (() => AbortSignal | undefined) | undefined): WaitFor {
  return async (awaited) => {
    const signal = signalOf?.();
    if (signal === undefined) return awaited;
    signal.throwIfAborted();
    await new Promise<void>((resolve, reject) => {
      const giveUp = (): void => reject(signal.reason as Error);
      signal.addEventListener('abort', giveUp, { once: true });
      void awaited.then(() => {
        signal.removeEventListener('abort', giveUp);
        resolve();
      });
    });
  };
}
