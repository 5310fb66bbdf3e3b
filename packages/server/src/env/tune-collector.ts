import { setFlagsFromString } from 'node:v8';

/**
 * Sets the garbage collector of this process up for a server. The V8 of Node 24 makes full collections very often while large
 * buffers come and go: 56 to 102 on each node in a run of W14 with 80 MB, and 13 to 21 with the flag.
 * Flags differ between releases, so others get none.
 */
export function tuneCollector(): void {
  if (process.versions.v8.startsWith('13.6.'))
    setFlagsFromString('--external-memory-accounted-in-global-limit');
}
