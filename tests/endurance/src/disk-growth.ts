import type { Sample } from './recorder.ts';
import { queueRound } from './workloads.ts';

const replicas = 3;
/** The events have ended by this fraction of a run. */
const quietFrom = 0.7;

/**
 * Compares the disks' mean use in the two halves of the quiet part of a run. Single samples swing with every compaction.
 * `unfreedMiB` is the least that it would grow by if the finished jobs of the queue were never freed.
 * @param rounds Those of the queue in the whole run.
 */
export function diskGrowthOf(
  samples: readonly Sample[],
  rounds: number,
): { grownMiB: number; unfreedMiB: number } {
  const quiet = samples.slice(Math.floor(quietFrom * samples.length));
  const [earlier, later] = [quiet.slice(0, quiet.length / 2), quiet.slice(quiet.length / 2)];
  const roundBytes = replicas * queueRound.jobs * queueRound.jobBytes;
  return {
    grownMiB: Math.round(meanMiBOf(later) - meanMiBOf(earlier)),
    unfreedMiB: Math.round((rounds * roundBytes * later.length) / samples.length / 2 ** 20),
  };
}

function meanMiBOf(samples: readonly Sample[]): number {
  const all = samples.flatMap(({ nodes }) => Object.values(nodes));
  return all.reduce((sum, { diskMiB }) => sum + diskMiB, 0) / samples.length;
}
