import { setFlagsFromString } from 'node:v8';

/**
 * Sets the garbage collector of this process up for a server. The V8 of Node 24 begins a full collection for every 64 MB
 * of buffers, however short their lives are; while ranges moved, that took 40 % of the processor time. With the flag it
 * begins one when the heap and the buffers together have grown. Flags differ between releases, so others get none.
 */
export function tuneCollector(): void {
  if (process.versions.v8.startsWith('13.6.'))
    setFlagsFromString('--external-memory-accounted-in-global-limit');
}
