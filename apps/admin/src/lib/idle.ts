const inputs = ['keydown', 'pointerdown', 'pointermove', 'wheel'];
const lookEveryMs = 10_000;

/**
 * Calls `onIdle` after `idleMs` without user activity in any console tab. Returns a function that stops
 * watching.
 */
export function whenIdle(idleMs: number, onIdle: () => void): () => void {
  const tabs = new BroadcastChannel('themis-console.input');
  let usedMs = Date.now();
  const touch = (): void => {
    if (Date.now() - usedMs < lookEveryMs) return;
    usedMs = Date.now();
    tabs.postMessage(null);
  };
  const stop = (): void => {
    clearInterval(timer);
    tabs.close();
    for (const type of inputs) removeEventListener(type, touch, true);
  };
  const timer = setInterval(() => {
    if (Date.now() - usedMs < idleMs) return;
    stop();
    onIdle();
  }, lookEveryMs);
  tabs.addEventListener('message', () => (usedMs = Date.now()));
  for (const type of inputs) addEventListener(type, touch, true);
  return stop;
}
