import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { constants, createContext } from 'node:vm';
import type { Log } from '@themisdb/base';

/** Checks are frequent only near the limit, so that an idle process rarely wakes up. */
const checkMs = { min: 50, max: 1000 };
/** A generous estimate of how fast the process can grow. */
const growthBytesPerMs = 1e6;
/** Below this share of the limit, V8 alone decides when to collect garbage. */
const guardedShare = 0.7;
/**
 * A full collection stops the process for up to a second, so the next one waits until half of the room below this share
 * of the limit is used, and until the process has grown by at least `growthShareMin`.
 */
const targetShare = 0.9;
const growthShareMin = 1 / 24;
const warnEveryMs = 600_000;

/**
 * Keeps garbage from raising the resident memory of this process above `memoryBytes`. The budgets of `MemoryPlan`
 * bound only live data. V8 lets its heap grow to several times that size, and its limit cannot be changed
 * after startup, so the guard requests full collections near the limit.
 *
 * @returns A function that stops the guard.
 */
export function guardMemory(memoryBytes: number, log: Log): () => void {
  setFlagsFromString('--expose-gc');
  // The flag adds `gc` only to contexts that are created afterwards. No code runs in this one.
  const collectGarbage = createContext(constants.DONT_CONTEXTIFY)['gc'] as (options?: {
    type: 'minor';
  }) => void;
  let [lowestResident, lowestRetained, warnedMs] = [0, 0, -Infinity];
  let hasScavenged = false;
  let timer = setTimeout(check, checkMs.min).unref();
  function check(): void {
    const resident = process.memoryUsage.rss();
    const spareBytes = memoryBytes * guardedShare - resident;
    const delayMs = Math.min(checkMs.max, Math.max(checkMs.min, spareBytes / growthBytesPerMs));
    timer = setTimeout(check, delayMs).unref();
    if (spareBytes > 0) return;
    const retained = retainedBytes();
    lowestResident = Math.min(lowestResident, resident);
    lowestRetained = Math.min(lowestRetained, retained);
    const roomBytes = memoryBytes * targetShare - lowestResident;
    const growthBytes = Math.max(roomBytes / 2, memoryBytes * growthShareMin);
    const hasGrown = Math.max(resident - lowestResident, retained - lowestRetained) >= growthBytes;
    // A large scan leaves short-lived buffers, which a much cheaper minor collection frees by the next check.
    hasScavenged = hasGrown && !hasScavenged;
    if (hasScavenged) collectGarbage({ type: 'minor' });
    if (hasScavenged || !hasGrown) return;
    collectGarbage();
    [lowestResident, lowestRetained] = [process.memoryUsage.rss(), retainedBytes()];
    if (lowestResident <= memoryBytes || performance.now() - warnedMs < warnEveryMs) return;
    warnedMs = performance.now();
    const fields = { residentBytes: lowestResident, memoryBytes };
    log.write('warn', 'the process uses more memory than memoryBytes allows', fields);
  }
  return () => clearTimeout(timer);
}

/** The old generation and all buffers. V8 collects the young generation often enough. */
function retainedBytes(): number {
  const { used_heap_size, external_memory } = getHeapStatistics();
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return used_heap_size + external_memory - (young?.space_used_size ?? 0);
}
