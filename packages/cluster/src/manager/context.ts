import type { Env } from '@themisdb/base';
import type { Coordinator } from '@themisdb/coordinator';
import type { Leadership } from '../leadership/leadership.ts';
import type { ClusterNodes } from '../nodes/cluster-nodes.ts';
import type { ShardGuard } from '../members/shard-guard.ts';
import type { ManagerSettings } from '../state/settings.ts';
import type { Job } from '../state/cluster-state.ts';
import type { StateCopy } from '../state/state-copy.ts';
import type { StateKeeper } from './state-keeper.ts';
import type { Survey } from '../placement/survey.ts';

/** The dependencies shared by the manager's components. */
export interface ManagerContext {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'log'>;
  readonly settings: ManagerSettings;
  readonly nodes: ClusterNodes;
  readonly shards: ReadonlyMap<number, Leadership>;
  readonly ranges: Pick<
    Coordinator,
    'catalog' | 'shardMap' | 'shardCount' | 'refreshMap' | 'moves' | 'tables' | 'statistics'
  >;
  readonly copy: StateCopy;
  /** Verifies the signed requests behind jobs. Absent in a cluster without certificates. */
  readonly jobAuthorizer?: JobAuthorizer | undefined;
  readonly guard?: ShardGuard | undefined;
  readonly keeper: StateKeeper;
  /** Collects the status of all members once they have the current state, and updates the directory. */
  readonly survey: () => Promise<Survey>;
}

/**
 * Links each job to the operator's signed request. The link is kept outside the metadata store, so that write
 * access to that store is not enough to forge a job.
 */
export interface JobAuthorizer {
  /** Records the moves that a new job's signed request authorizes, and resolves with that request. */
  bind(job: Job): Promise<string | undefined>;
  /** Rejects unless the job is unchanged since `bind` was called and its signature is still valid. */
  check(job: Job): Promise<void>;
}

export interface WaitOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** The polling interval while waiting for other nodes. */
export const pollIntervalMs = 100;
