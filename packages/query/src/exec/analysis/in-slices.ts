import type { Execution } from '../operator.ts';

const sliceLength = 100_000;

/** Calls `step` for each index below `length`, yielding to the event loop between time slices. */
export async function inSlices(
  length: number,
  run: Execution,
  step: (i: number) => void,
): Promise<void> {
  for (let start = 0; start < length; start += sliceLength) {
    const end = Math.min(length, start + sliceLength);
    for (let i = start; i < end; i++) step(i);
    if (run.checkpoint()) await run.pause();
  }
}
