import type { Sample } from './recorder.ts';
import { queueRound } from './workloads.ts';

const replicas = 3;
/** The events have ended by this fraction of a run. */
const quietFrom = 0.7;

/**
 * Compares the peaks of the disk's use in the two halves of the quiet part of a run. `unfreedMiB` is the least that it would
 * grow by if the finished jobs of the queue were never freed.
 */
export function diskGrowthOf(samples: readonly Sample[]): { grownMiB: number; unfreedMiB: number } {
  const quiet = samples.slice(Math.floor(quietFrom * samples.length));
  const [earlier, later] = [quiet.slice(0, quiet.length / 2), quiet.slice(quiet.length / 2)];
  const rounds = (1000 * (later.at(-1)!.seconds - earlier.at(-1)!.seconds)) / queueRound.pauseMs;
  const roundBytes = (replicas * queueRound.jobs * queueRound.jobBytes) / 2;
  return {
    grownMiB: peakMiBOf(later) - peakMiBOf(earlier),
    unfreedMiB: Math.round((rounds * roundBytes) / 2 ** 20),
  };
}

function peakMiBOf(samples: readonly Sample[]): number {
  const totals = samples.map(({ nodes }) =>
    Object.values(nodes).reduce((sum, { diskMiB }) => sum + diskMiB, 0),
  );
  return Math.max(...totals);
}
