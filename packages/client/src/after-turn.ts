/** Runs after all promise callbacks of this turn. Browsers have only the timer, which takes a millisecond. */
export const afterTurn: (run: () => void) => unknown =
  (globalThis as { setImmediate?: (run: () => void) => unknown }).setImmediate ??
  ((run) => setTimeout(run, 0));
