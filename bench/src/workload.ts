import type { Postgres } from './postgres.ts';
import type { ThemisServer } from './themis.ts';

export interface Context {
  readonly themis: ThemisServer;
  readonly postgres: Postgres | undefined;
  readonly folder: string;
  /** The number of documents in the large collection. */
  readonly rows: number;
  readonly seconds: number;
}

/** The context for workloads that start their own clusters. */
export interface ClusterContext {
  readonly folder: string;
  readonly nodes: number;
  readonly seconds: number;
  /** The number of failovers or query runs to measure. */
  readonly rounds: number;
  readonly rows: number;
  /** The shard counts and process counts to compare. */
  readonly shards: readonly number[];
  readonly processes: readonly number[];
  /**
   * The amount of data to move, and whether the leaders of the source and target shards are each killed
   * once during the move.
   */
  readonly megabytes: number;
  readonly killsLeaders: boolean;
  /** The load during a move, as a fraction of the measured peak. Default: ten writes a second for each client. */
  readonly loadShare: number | undefined;
  /** The size of the documents that move, and the number of clients that use them meanwhile. */
  readonly documentBytes: number;
  readonly clients: number;
}

/** One line of the result table. */
export interface Result {
  readonly workload: string;
  readonly system: string;
  readonly what: string;
  /** The measured value, in the unit given by `unit`. */
  readonly value: number;
  readonly unit: string;
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  /** The server's CPU time per query. Unlike a rate, it remains valid on a busy machine. */
  readonly cpuMs?: number;
  /** Shown at the end of the line. */
  readonly note?: string;
}

export interface Workload {
  readonly name: string;
  readonly title: string;
  run(context: Context): Promise<Result[]>;
}

/** A workload with its own cluster. It runs while the shared servers are stopped. */
export interface ClusterWorkload {
  readonly name: string;
  readonly title: string;
  runClusters(context: ClusterContext): Promise<Result[]>;
}
