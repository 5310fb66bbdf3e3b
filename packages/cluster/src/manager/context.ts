import type { Env } from '@themisdb/base';
import type { SpanningStore } from '@themisdb/storage';
import type { Leadership } from '../leadership/leadership.ts';
import type { ClusterNodes } from '../nodes/cluster-nodes.ts';
import type { ShardGuard } from '../shards/shard-guard.ts';
import type { Job } from './cluster-state.ts';
import type { StateCopy } from './state-copy.ts';
import type { StateKeeper } from './state-keeper.ts';
import type { Survey } from './survey.ts';

/** The settings of the manager; the reference of the configuration describes them under `cluster`. */
export interface ManagerSettings {
  readonly shards: number;
  readonly replicas: number;
  readonly replaceAfterMs: number;
  readonly moveLatencyMs: number;
  readonly hotRequestsPerSecond: number;
  readonly autoReshard: boolean;
}

/** What the parts of the manager share. */
export interface ManagerContext {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'log'>;
  readonly settings: ManagerSettings;
  readonly nodes: ClusterNodes;
  readonly shards: ReadonlyMap<number, Leadership>;
  readonly ranges: Pick<
    SpanningStore,
    'shardMap' | 'shardCount' | 'refresh' | 'rememberOwners' | 'moveRange'
  >;
  readonly copy: StateCopy;
  /** Absent without certificates. */
  readonly orders?: JobOrders | undefined;
  readonly guard?: ShardGuard | undefined;
  readonly keeper: StateKeeper;
  /** Asks all members how they are, and brings their copies of the state up to date. */
  readonly survey: () => Promise<Survey>;
}

/** Ties jobs to signed orders, outside the metadata store: whoever can write there cannot make up a job. */
export interface JobOrders {
  /** Notes which moves the order of a new job stands for. Resolves with the proof of that order. */
  bind(job: Job): Promise<string | undefined>;
  /** Rejects unless the job is the one that was bound, and its signature still counts. */
  check(job: Job): Promise<void>;
}

export interface WaitOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** The pause of somebody who waits for other nodes. */
export const lookAgainMs = 100;
