import { readdirSync, readFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';

/** With this much more niceness, a thread gets about a tenth of the processor time of one that competes with it. */
const addedNiceness = 10;

/**
 * Lets RocksDB's compaction threads yield to the threads that serve requests. Compactions that fall behind eventually
 * stall writes, which frees the processors for them. Flushes keep their priority.
 *
 * The binding does not expose `Env::LowerThreadPoolCPUPriority`, but on Linux every thread has its own niceness. On
 * other systems this function does nothing.
 */
export function lowerCompactionPriority(): void {
  try {
    const niceness = Math.min(19, getPriority(process.pid) + addedNiceness);
    for (const thread of compactionThreads()) setPriority(thread, niceness);
  } catch {
    // The system has no /proc, or forbids the call. Compactions then run at normal priority.
  }
}

/** Returns the ids of the threads of this process that run compactions. Linux only. */
export function compactionThreads(): number[] {
  const nameOf = (id: string): string => {
    try {
      return readFileSync(`/proc/self/task/${id}/comm`, 'latin1');
    } catch {
      return 'ended';
    }
  };
  return readdirSync('/proc/self/task')
    .filter((id) => nameOf(id).startsWith('rocksdb:low'))
    .map(Number);
}
