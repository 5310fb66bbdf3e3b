import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { sum } from './percentiles.ts';

const ticksPerSecond = 100;

/** Returns the CPU time of a process and its running and exited children, or 0 without /proc. */
export function familyCpuSeconds(pid: number): number {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const secondsAt = (at: number): number =>
      (Number(fields[at]) + Number(fields[at + 1])) / ticksPerSecond;
    // A short statement takes under a tick. The scheduler counts more finely, but forgets the threads that have ended.
    const own = fields[17] === '1' ? cpuMs(pid) / 1000 : secondsAt(11);
    const ofExited = secondsAt(13);
    const children =
      readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').match(/\d+/g) ?? [];
    return own + ofExited + sum(children.map((child) => familyCpuSeconds(Number(child))));
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return 0;
    throw error;
  }
}

/** The CPU time of all threads of a process, at the scheduler's resolution. */
export function cpuMs(pid: number): number {
  return sum(readdirSync(`/proc/${pid}/task`).map((task) => threadCpuMs(pid, Number(task))));
}

function threadCpuMs(pid: number, thread: number): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8')) / 1e6;
}

/** Waits for the work that a statement has left to the background, such as merges. */
export async function untilQuiet(pid: number): Promise<void> {
  for (let last = -Infinity; familyCpuSeconds(pid) - last > 0.03; await sleep(500))
    last = familyCpuSeconds(pid);
}
