// What the tabs of a browser share.

/** Whether this is a page or one of its workers. Deno has `location` only if it is asked to. */
export function isInBrowser(): boolean {
  return (globalThis as { location?: unknown }).location !== undefined && 'WebSocket' in globalThis;
}

export function browserChannel(name: string): BroadcastChannel | undefined {
  return isInBrowser() && 'BroadcastChannel' in globalThis ? new BroadcastChannel(name) : undefined;
}

/** Half of the six connections that a browser opens to one server over HTTP/1.1. */
const lastingConnectionsMax = 3;

/**
 * Reserves one of the connections that all tabs together may keep open. Returns the function that frees it, or undefined
 * if all are taken.
 */
export async function reserveConnection(server: string): Promise<(() => void) | undefined> {
  const { origin } = new URL(server);
  // Only a secure context has locks.
  if (!('locks' in navigator) || isMultiplexed(origin)) return () => {};
  for (let slot = 0; slot < lastingConnectionsMax; slot++) {
    const free = await new Promise<(() => void) | undefined>((resolve, reject) => {
      navigator.locks
        .request(`themisdb ${origin} ${slot}`, { ifAvailable: true }, (lock) =>
          lock === null ? resolve(undefined) : new Promise<void>((release) => resolve(release)),
        )
        .catch(reject);
    });
    if (free !== undefined) return free;
  }
  return undefined;
}

/** HTTP/2 and HTTP/3 have no such limit. A page knows the protocol only of its own server. */
function isMultiplexed(origin: string): boolean {
  const [page] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  return origin === location.origin && /^h[23]/.test(page?.nextHopProtocol ?? '');
}

/** The pause between the requests of a tab that has no connection of its own. */
export function pollPauseMs(): number {
  return typeof document !== 'undefined' && document.hidden ? 5000 : 1000;
}
