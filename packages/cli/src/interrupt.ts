/**
 * Calls `ask` on the first Ctrl-C or SIGTERM, so that work can stop at a safe point. A second signal
 * terminates the process as usual. Returns a function that removes the handlers.
 */
export function onInterrupt(ask: () => void): () => void {
  const release = (): void => {
    process.off('SIGINT', once);
    process.off('SIGTERM', once);
  };
  const once = (): void => {
    release();
    ask();
  };
  process.on('SIGINT', once);
  process.on('SIGTERM', once);
  return release;
}
