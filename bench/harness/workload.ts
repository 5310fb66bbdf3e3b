import type { Postgres } from '../peers/postgres.ts';
import type { Options } from './options.ts';
import type { ThemisServer } from './themis.ts';

export interface Context extends Options {
  /** An empty folder, which is removed afterwards. */
  readonly folder: string;
  /** The `themisdb` command of the build to measure. */
  readonly command: string;
}

/** The context of the workloads that share one ThemisDB server, one PostgreSQL server and the data in them. */
export interface SharedContext extends Context {
  readonly themis: ThemisServer;
  readonly postgres: Postgres | undefined;
}

/** One measurement. Results of different systems are compared if their `what` is equal. */
export interface Result {
  /** Starts with `ThemisDB`, unless this is the result of a peer or of a control. */
  readonly system: string;
  readonly what: string;
  readonly value: number;
  /** More is better for rates, which end in `/s`, and for `score`. Any other unit is a cost. */
  readonly unit: string;
  /** Two standard errors of a noisy value, which is then given as a range. */
  readonly uncertainty?: number;
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  /** The server's CPU time per query. Unlike a rate, it remains valid on a busy machine. */
  readonly cpuMs?: number;
  readonly note?: string;
  /** For a plot: the values that this one summarizes, separated by spaces. */
  readonly samples?: string;
}

interface Described {
  readonly name: string;
  readonly title: string;
}

/** A workload that starts its own servers. */
export interface Workload extends Described {
  /** Replaces the general defaults of the options. */
  readonly defaults?: Partial<Options>;
  /** Set if the measured code runs in this process, so that `--against` cannot exchange it. */
  readonly isInProcess?: true;
  run(context: Context): AsyncIterable<Result>;
}

export interface SharedWorkload extends Described {
  runShared(context: SharedContext): AsyncIterable<Result>;
}

export function ours(what: string, value: number, unit: string, note?: string): Result {
  return { system: 'ThemisDB', what, value, unit, ...(note !== undefined && { note }) };
}
