import {
  type Home,
  catalogShardId,
  tokenText,
  type OwnedRange,
  type TokenRange,
} from '@themisdb/sharding';
import type { RangeMove } from '@themisdb/coordinator';
import type { NodeAddress } from './node-address.ts';
import type { PlacementRule } from './placement-rule.ts';

/**
 * The desired state of the cluster and the manager's decisions, stored as one JSON value in the metadata
 * store. The manager also commits every version to shard 1, and nodes take it only from there. The authority on
 * which ring tokens a shard owns is that shard's own log, not this value.
 */
export interface ClusterState {
  readonly format: 1;
  /** Distinguishes this cluster from others with the same name. */
  readonly uuid: string;
  /** Incremented by every change. */
  readonly version: number;
  /** The active cluster version; see `clusterVersions`. Absent means 1. */
  readonly clusterVersion?: number | undefined;
  /** The kind of metadata store that the state was last written to: `embedded`, `etcd` or `postgres`. */
  readonly store: string;
  /** The fencing token: managers from earlier Raft terms of shard 1 can no longer write. */
  readonly manager: { readonly node: number; readonly term: number };
  /** Nodes that operators have registered, in addition to those in the configuration. */
  readonly nodes: readonly NodeAddress[];
  /** The number of shards. */
  readonly shards: number;
  /** The initial voters of the newest shard, kept until they have all opened that shard. */
  readonly initialVoters?: readonly number[] | undefined;
  /**
   * The next unused replica id of shard 1 when the newest shard was added. A node with this or a higher
   * replica id joined the cluster later. Such a node is not an initial voter of the newest shard, even if it
   * has reused the node id of an initial voter.
   */
  readonly foundedBefore?: number | undefined;
  /** Nodes that an operator has added, until they are members and have opened all shards. */
  readonly joining?: readonly number[] | undefined;
  /** Nodes that are being drained or have been removed. */
  readonly leaving: readonly number[];
  /**
   * The subset of `leaving` that was evicted for being unreachable. These nodes rejoin when they respond
   * again.
   */
  readonly lost: readonly number[];
  /**
   * In a secured cluster, the signed request that authorized each node's removal. Nodes in `lost` were
   * evicted automatically, and have no such request.
   */
  readonly dismissals?: Readonly<Record<number, string | undefined>> | undefined;
  /**
   * In a secured cluster, the signed request that added each node. `shardOrders` holds those that added
   * the most recent shards.
   */
  readonly admissions?: Readonly<Record<number, string | undefined>> | undefined;
  readonly shardOrders?: Readonly<Record<number, string>> | undefined;
  readonly policies?: readonly Policy[] | undefined;
  /** The shards that are dedicated to the ranges with a given rule. The others follow the default policy. */
  readonly shardRules?: Readonly<Record<number, PlacementRule | undefined>> | undefined;
  /**
   * The nodes that have stored whole tables against their role or certificate, until all nodes have purged their files.
   * `purge` is the version of this state at which the last such copy had left.
   */
  readonly forbiddenCopies?:
    { readonly nodes: readonly number[]; readonly purge?: number } | undefined;
  readonly isPaused: boolean;
  /** The most recent jobs, oldest first. Only the newest can be running. */
  readonly jobs: readonly Job[];
  /** The shard map as the manager last saw it. Nodes route by it until the shards themselves correct it. */
  readonly map: readonly (StoredRange & { readonly shard: number })[];
}

export interface PolicySubject {
  readonly type: 'namespace' | 'shard_key' | 'default';
  readonly name: string;
}

/** A placement policy. `order` and `proof` are kept until its range has moved. */
export interface Policy extends Pick<Job, 'order' | 'proof'> {
  readonly subject: PolicySubject;
  /** Undefined while the range of a removed policy moves back. */
  readonly rule: PlacementRule | undefined;
  /** The version of this state at which the last copy had left the excluded regions, until all nodes have purged their files. */
  readonly purge?: number | 'done' | undefined;
  /** The time at which that purge was requested. */
  readonly purgeMs?: number | undefined;
}

export function defaultRuleOf({
  policies,
}: Pick<ClusterState, 'policies'>): PlacementRule | undefined {
  return policies?.find(({ subject }) => subject.type === 'default')?.rule;
}

export function ruleOfShard(
  state: ClusterState | undefined,
  shard: number,
): PlacementRule | undefined {
  if (state === undefined || shard === catalogShardId) return undefined;
  return state.shardRules?.[shard] ?? defaultRuleOf(state);
}

/** A range of ring tokens, each as 16 hexadecimal digits. `last` is inclusive. */
export interface StoredRange {
  readonly first: string;
  readonly last: string;
}

export interface StoredMove extends StoredRange {
  readonly from: number;
  readonly to: number;
}

/** See `TableMove`. */
export interface StoredTableMove {
  readonly table: number;
  /** The namespace and the name, when the job began. */
  readonly name: string;
  readonly from?: Home;
  readonly to?: Home;
}

/** A list of range moves that run sequentially. */
export interface Job {
  /** Starts at 1. */
  readonly id: number;
  readonly type: 'rebalance' | 'move' | 'split' | 'merge' | 'divide' | 'gather' | 'undo';
  readonly state: 'running' | 'done' | 'cancelled';
  /** Whether the manager started the job, rather than an operator. */
  readonly isAutomatic: boolean;
  /** The operator's signature, in a secured cluster. */
  readonly order?: JobSignature | undefined;
  /** The complete signed request, against which the source and target shards verify the newest job. */
  readonly proof?: string | undefined;
  readonly moves: readonly StoredMove[];
  /** The tables that change their home. Such a job has no `moves`, because it derives them as it goes. */
  readonly tables?: readonly StoredTableMove[] | undefined;
  /** Set once a job with `tables` is cancelled. It runs until they are back. */
  readonly isReturning?: boolean | undefined;
  readonly bytesPerSecond: number;
  readonly createdMs: number;
  readonly endedMs?: number;
  /** The amount moved so far. Progress from the last seconds before a manager crash is not counted. */
  readonly entities: number;
  readonly bytes: number;
  /** The fraction of the job's ring tokens that has moved, from 0 to 1. */
  readonly done: number;
}

export interface JobSignature {
  readonly operation_id: string;
  readonly operator_id: string;
  readonly cert_serial: string;
  readonly signature_b64: string;
}

export function runningJob({ jobs }: ClusterState): Job | undefined {
  const last = jobs.at(-1);
  return last?.state === 'running' ? last : undefined;
}

export function withJob(state: ClusterState, id: number, change: Partial<Job>): ClusterState {
  return { ...state, jobs: state.jobs.map((job) => (job.id === id ? { ...job, ...change } : job)) };
}

function storedRange({ start, end }: TokenRange): StoredRange {
  return { first: tokenText(start), last: tokenText(end - 1n) };
}

export function storedMove({ from, to, range }: RangeMove): StoredMove {
  return { from, to, ...storedRange(range) };
}

export function storedMap(ranges: readonly OwnedRange[]): ClusterState['map'] {
  return ranges.map((range) => ({ ...storedRange(range), shard: range.shard }));
}

/** Returns the stored shard map. It is empty until the manager has run once. */
export function mapRangesOf({ map }: ClusterState): readonly OwnedRange[] {
  return map.map(({ shard, ...stored }) => ({ ...rangeOf(stored), shard, epoch: 1 }));
}

export function moveOf({ from, to, ...stored }: StoredMove): RangeMove {
  return { from, to, range: rangeOf(stored) };
}

function rangeOf({ first, last }: StoredRange): TokenRange {
  return { start: BigInt(`0x${first}`), end: BigInt(`0x${last}`) + 1n };
}

/** Parses a stored state. Returns undefined if the text is malformed or has an unknown format. */
export function tryClusterState(text: string): ClusterState | undefined {
  try {
    const state = JSON.parse(text) as ClusterState;
    const { version, shards, manager, nodes, leaving, lost, jobs, map } = state;
    const isWhole =
      [version, shards, manager.term].every(Number.isSafeInteger) &&
      [nodes, leaving, lost, jobs, map].every(Array.isArray);
    for (const job of jobs) job.moves.forEach(moveOf);
    return state.format === 1 && isWhole ? state : undefined;
  } catch {
    return undefined;
  }
}
