/**
 * Runs a callback after the pending microtasks. Browsers fall back to a timer, which adds about a
 * millisecond.
 */
export function onNextTick(run: () => void): void {
  const { setImmediate } = globalThis as { setImmediate?: (run: () => void) => unknown };
  if (setImmediate === undefined) setTimeout(run, 0);
  else setImmediate(run);
}
