import type { Env } from '@themisdb/base';
import type { RawNode } from '@themisdb/raft';
import type { StateMachine } from '@themisdb/storage';
import type { RaftTransport } from '../contract/contract.ts';
import type { CoreState } from './core-state.ts';
import type { Group } from './group.ts';
import type { OutgoingSnapshots } from '../snapshots/outgoing-snapshots.ts';
import type { ReplicaLog } from '../log/replica-log.ts';
import type { Timing } from '../contract/timing.ts';

/**
 * State shared by the components of one replica. Components must not cache its fields, because `core` is
 * replaced when the replica gets a new id.
 */
export interface ReplicaContext {
  readonly env: Env;
  readonly shard: number;
  readonly nodeId: number;
  readonly timing: Timing;
  readonly transport: RaftTransport;
  readonly machine: StateMachine;
  readonly log: ReplicaLog;
  readonly outgoing: OutgoingSnapshots;
  /** The membership and recent peer activity. */
  readonly group: Group;
  /** The core's state as of the last processed `Ready`. */
  readonly state: CoreState;
  /** The Raft core. Mutate it only inside `step`, which processes the resulting `Ready`. */
  readonly core: RawNode;
  /** The error that stopped the replica permanently, if any. */
  readonly failure: unknown;
  /** Whether the replica has closed or failed. A stopped replica starts no new work. */
  readonly isStopped: boolean;
  /**
   * Wakes the replica, calls into the core and processes the resulting `Ready`. An exception stops the
   * replica, because it means that an invariant of the core is broken.
   */
  step(run: (core: RawNode) => void): void;
  /** Stops the replica permanently. Only the first cause is recorded. */
  fail(cause: unknown): void;
  /** @throws STORE_FAILED if the replica has failed, SHUTTING_DOWN if it is closed. */
  mustRun(): void;
}
