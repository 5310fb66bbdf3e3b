// Everything that holds unsaved input registers here. Leaving it, by any link, key or button, then asks first.

import { useEffect } from 'react';
import { makeStore } from '../lib/store.ts';

const holders = new Set<object>();

/** The action that would lose input, while the user is being asked about it. */
export const pendingLoss = makeStore<{ readonly proceed: () => void } | undefined>(undefined);

export function useUnsaved(isUnsaved: boolean): void {
  useEffect(() => {
    if (!isUnsaved) return undefined;
    const holder = {};
    holders.add(holder);
    return () => void holders.delete(holder);
  }, [isUnsaved]);
}

export function hasUnsaved(): boolean {
  return holders.size > 0;
}

/** Afterwards, the browser does not offer to stay on the page. */
export function abandonUnsaved(): void {
  holders.clear();
}

/** Runs an action that discards input. If `wouldLose` is true, it waits for the user to agree. */
export function askBeforeLoss(wouldLose: boolean, proceed: () => void): void {
  if (wouldLose) pendingLoss.set({ proceed });
  else proceed();
}
