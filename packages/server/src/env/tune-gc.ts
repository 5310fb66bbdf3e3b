import { setFlagsFromString } from 'node:v8';

/**
 * Tunes V8's garbage collector for a server. Node 24 runs very frequent full collections when large
 * buffers are allocated and freed: 56 to 102 per node in benchmark W14 with 80 MB, against 13 to 21 with
 * this flag. Other Node versions are left alone, because V8's flags differ between releases.
 */
export function tuneGarbageCollector(): void {
  if (process.versions.v8.startsWith('13.6.'))
    setFlagsFromString('--external-memory-accounted-in-global-limit');
}
