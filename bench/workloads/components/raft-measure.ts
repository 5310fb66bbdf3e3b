import { Group } from './raft-group.ts';

/** One measurement, in events per second of CPU time. */
export interface Figure {
  readonly name: string;
  readonly perSecond: number;
}

const ENTRY_BYTES = 256;
const ROUNDS = 5;

/** Runs the workloads. `peers/etcd-raft` runs the same workloads under the same names. */
export function measureCore(): Figure[] {
  const commits = (inFlight: number, count: number): Sample => {
    const group = new Group();
    const data = new Uint8Array(ENTRY_BYTES).fill(7);
    return sample(() => {
      const before = group.steps;
      for (let done = 0; done < count; done += inFlight) group.propose(data, inFlight);
      return { events: count, steps: group.steps - before };
    });
  };
  const one = commits(1, 50_000);
  const many = commits(64, 256_000);
  const group = new Group();
  const heartbeats = sample(() => {
    const before = group.steps;
    for (let i = 0; i < 50_000; i++) group.tick();
    return { events: 50_000, steps: group.steps - before };
  });
  return [
    { name: 'commits, one at a time', perSecond: one.eventsPerSecond },
    { name: 'commits, 64 in flight', perSecond: many.eventsPerSecond },
    { name: 'steps, committing one at a time', perSecond: one.stepsPerSecond },
    { name: 'steps, heartbeats', perSecond: heartbeats.stepsPerSecond },
  ];
}

interface Sample {
  readonly eventsPerSecond: number;
  readonly stepsPerSecond: number;
}

/**
 * Returns the median of several rounds, after one warm-up round. Measures the CPU time of the whole
 * process, including garbage collection threads, so the results remain valid on a busy machine.
 */
function sample(round: () => { events: number; steps: number }): Sample {
  round();
  const rounds = Array.from({ length: ROUNDS }, () => {
    const started = process.cpuUsage();
    const { events, steps } = round();
    const { user, system } = process.cpuUsage(started);
    const seconds = (user + system) / 1e6;
    return { eventsPerSecond: events / seconds, stepsPerSecond: steps / seconds };
  });
  rounds.sort((a, b) => a.eventsPerSecond - b.eventsPerSecond);
  return rounds[Math.floor(ROUNDS / 2)]!;
}
