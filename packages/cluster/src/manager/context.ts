import type { Env } from '@themisdb/base';
import type { SpanningStore } from '@themisdb/storage';
import type { Leadership } from '../leadership/leadership.ts';
import type { ClusterNodes } from '../nodes/cluster-nodes.ts';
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
  readonly keeper: StateKeeper;
  /** Asks all members how they are, and brings their copies of the state up to date. */
  readonly survey: () => Promise<Survey>;
}

export interface WaitOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** The pause of somebody who waits for other nodes. */
export const lookAgainMs = 100;
