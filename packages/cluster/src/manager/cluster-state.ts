import { tokenText, type TokenRange } from '@themisdb/sharding';
import type { RangeMove } from '@themisdb/storage';
import type { NodeAddress } from '../nodes/cluster-nodes.ts';

/**
 * What operators want of a cluster, and what its manager has decided: one JSON value in the metadata store. Every node
 * keeps a copy, so none needs the store to start or to serve. What a shard owns stands in its own log, and that decides.
 */
export interface ClusterState {
  readonly format: 1;
  /** Tells this cluster from others of the same name. */
  readonly uuid: string;
  /** Rises with every change. */
  readonly version: number;
  /** The kind of store that it was last written to: `embedded`, `etcd` or `postgres`. */
  readonly store: string;
  /** The fence: a manager of an earlier Raft term of shard 1 may not write any more. */
  readonly manager: { readonly node: number; readonly term: number };
  /** Nodes that operators have made known, beside those in the configuration. */
  readonly nodes: readonly NodeAddress[];
  /** The number of shards. */
  readonly shards: number;
  /** The first members of the last shard, until every node has opened it. */
  readonly founders?: readonly number[] | undefined;
  /** Nodes that are to hold nothing, or were removed. */
  readonly leaving: readonly number[];
  /** Those of them that were given up because they did not answer. They are added again when they do. */
  readonly lost: readonly number[];
  /** In a secured cluster: the signed order by which each of the others leaves. */
  readonly dismissals?: Readonly<Record<number, string | undefined>> | undefined;
  /** In a secured cluster: the signed orders by which nodes have joined, and by which the last shards were added. */
  readonly admissions?: Readonly<Record<number, string | undefined>> | undefined;
  readonly shardOrders?: Readonly<Record<number, string>> | undefined;
  readonly isPaused: boolean;
  /** The last jobs, oldest first. Only the newest can be running. */
  readonly jobs: readonly Job[];
  /** The shard map as the manager last saw it, for other programs that read the store. */
  readonly map: readonly (StoredRange & { readonly shard: number })[];
}

/** Tokens as 16 hexadecimal digits; `last` is included. */
export interface StoredRange {
  readonly first: string;
  readonly last: string;
}

export interface StoredMove extends StoredRange {
  readonly from: number;
  readonly to: number;
}

/** Ranges of tokens that move one after the other. */
export interface Job {
  /** From 1. */
  readonly id: number;
  readonly type: 'rebalance' | 'move' | 'split' | 'merge' | 'undo';
  readonly state: 'running' | 'done' | 'cancelled';
  /** Whether the manager began it by itself. */
  readonly isAutomatic: boolean;
  /** The operator's signature, in a secured cluster. */
  readonly order?: JobOrder | undefined;
  /** The whole signed order, by which source and target check the newest job. */
  readonly proof?: string | undefined;
  readonly moves: readonly StoredMove[];
  readonly bytesPerSecond: number;
  readonly createdMs: number;
  readonly endedMs?: number;
  /** What has moved. After the death of a manager its last seconds are not counted. */
  readonly entities: number;
  readonly bytes: number;
  /** The share of its tokens that has moved, from 0 to 1. */
  readonly done: number;
}

export interface JobOrder {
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

export function storedRange({ start, end }: TokenRange): StoredRange {
  return { first: tokenText(start), last: tokenText(end - 1n) };
}

export function storedMove({ from, to, range }: RangeMove): StoredMove {
  return { from, to, ...storedRange(range) };
}

export function moveOf({ from, to, first, last }: StoredMove): RangeMove {
  return { from, to, range: { start: BigInt(`0x${first}`), end: BigInt(`0x${last}`) + 1n } };
}

/** Undefined for a text that no manager of this version has written. */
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
