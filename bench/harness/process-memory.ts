import { readFileSync } from 'node:fs';

/** Returns the most resident memory that a process has had. */
export function peakMiB(pid: number): number {
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))![1]) >> 10;
}
