import { merge } from '@themisdb/base';
import type { RaftState } from './state.ts';
import type { TrackerConfig } from './tracker/config.ts';
import type { ProgressView } from './tracker/progress.ts';
import type { HardState, SoftState } from './contract/types.ts';

export interface BasicStatus {
  readonly id: number;
  readonly hardState: HardState;
  readonly softState: SoftState;
  readonly applied: number;
  /** The target of the leadership transfer in progress, or `NONE`. */
  readonly leadTransferee: number;
}

export interface Status extends BasicStatus {
  readonly config: TrackerConfig;
  /** Members by ascending id; empty unless this node leads. */
  readonly progress: ReadonlyMap<number, ProgressView>;
}

export function basicStatusOf(raft: RaftState): BasicStatus {
  return {
    id: raft.id,
    hardState: raft.hardState,
    softState: raft.softState,
    applied: raft.log.applied,
    leadTransferee: raft.leadTransferee,
  };
}

/** Returns a copy that later steps do not change. */
export function statusOf(raft: RaftState): Status {
  const progress = new Map<number, ProgressView>();
  if (raft.isLeader) {
    for (const [id, member] of raft.tracker.progress) progress.set(id, member.snapshot());
  }
  return merge(basicStatusOf(raft), { config: raft.tracker.config, progress });
}
