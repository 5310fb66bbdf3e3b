import { Prng, type Env } from '@themisdb/base';
import { SimScheduler, type RunLimits } from './scheduler.ts';
import { SimClock } from './sim-clock.ts';
import { SimDisk, type SimDiskOptions } from './sim-disk.ts';
import { SimLog } from './sim-log.ts';
import { SimRandom } from './sim-random.ts';
import { SimTimers } from './sim-timers.ts';
import { Trace } from './trace.ts';

export interface SimEnvOptions {
  /** Share a scheduler to run several nodes in the same virtual time. */
  readonly scheduler?: SimScheduler;
  /** Share a trace to record the history of several nodes. */
  readonly trace?: Trace;
  readonly disk?: SimDiskOptions;
  /** Wall clock at the start. Default 2026-01-01 UTC. */
  readonly epochMs?: number;
}

/** A deterministic `Env`: the same seed and the same calls produce the same history. */
export interface SimEnv extends Env {
  readonly seed: number | bigint;
  readonly scheduler: SimScheduler;
  readonly trace: Trace;
  readonly clock: SimClock;
  readonly timers: SimTimers;
  readonly disk: SimDisk;
  readonly log: SimLog;
  /** Random numbers for the test itself, independent of those of `random` and the disk. */
  readonly prng: Prng;
  /** Lets virtual time pass until the task settles: `SimScheduler.run`. */
  run<T>(task: () => Promise<T>, limits?: RunLimits): Promise<T>;
  /**
   * Simulates a power failure: timers, handles and in-flight calls are dropped, and some unsynced data
   * is lost.
   */
  crash(): void;
  /**
   * Simulates a process kill: timers, handles and in-flight calls are dropped, but written data
   * survives.
   */
  kill(): void;
  /** Returns a hash of every disk, timer and log operation, including its time and data. */
  traceHash(): string;
}

/**
 * Creates a simulated environment from a seed.
 *
 * @example
 * const env = makeSimEnv(1);
 * await env.run(() => env.timers.sleep(60_000)); // Takes no real time.
 */
export function makeSimEnv(seed: number | bigint, options: SimEnvOptions = {}): SimEnv {
  const root = new Prng(seed);
  const scheduler = options.scheduler ?? new SimScheduler();
  const trace = options.trace ?? new Trace();
  const crashes = root.fork();
  const disk = new SimDisk(scheduler, root.fork(), trace, options.disk);
  const timers = new SimTimers(scheduler, trace);
  return {
    seed,
    scheduler,
    trace,
    clock: new SimClock(scheduler, options.epochMs ?? 1_767_225_600_000),
    timers,
    random: new SimRandom(root.fork()),
    disk,
    log: new SimLog(scheduler, trace),
    prng: root.fork(),
    run: (task, limits) => scheduler.run(task, limits),
    crash() {
      timers.crash();
      disk.crash(crashes);
    },
    kill() {
      timers.crash();
      disk.kill();
    },
    traceHash: () => trace.hash(),
  };
}
