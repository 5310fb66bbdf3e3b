/**
 * Runs a callback after the pending microtasks. Browsers fall back to a timer, which adds about a
 * millisecond.
 */
export const onNextTick: (run: () => void) => unknown =
  (globalThis as { setImmediate?: (run: () => void) => unknown }).setImmediate ??
  ((run) => setTimeout(run, 0));
