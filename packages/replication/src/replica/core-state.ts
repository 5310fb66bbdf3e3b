import type { BasicStatus } from '@themisdb/raft';

/** A term in which this replica was elected. */
export interface LeaderTerm {
  readonly term: number;
  /** The index of the term's first entry. */
  readonly index: number;
  /** Whether all earlier entries are applied and the store has been told to accept writes. */
  isReady: boolean;
}

/** The Raft core's state as of the last processed `Ready`. */
export class CoreState {
  term = 0;
  commitIndex = 0;
  /** The last index of the log, including entries that are not written yet. */
  lastIndex = 0;
  /** The index of the last snapshot that the core accepted, which may not be installed yet. */
  restoredTo = 0;
  /** The leader's replica id, or 0 if unknown. */
  leader = 0;
  leading: LeaderTerm | undefined;
  /** The last term in which leadership was offered to another replica. */
  offeredTerm = 0;

  constructor(core: Pick<BasicStatus, 'hardState'>, lastIndex: number) {
    this.restart(core, lastIndex);
  }

  /** Resets the state for a new core, which does not know a leader yet. */
  restart({ hardState }: Pick<BasicStatus, 'hardState'>, lastIndex: number): void {
    this.leader = 0;
    this.leading = undefined;
    this.term = hardState.term;
    this.commitIndex = hardState.commit;
    this.lastIndex = lastIndex;
    this.restoredTo = Math.min(this.restoredTo, lastIndex);
  }

  /** Whether this replica is the leader and has applied everything committed before its term. */
  get isLeading(): boolean {
    return this.leading?.isReady === true;
  }

  /**
   * The log index that must be applied before the leader serves a read under its lease. Undefined if this
   * replica cannot hold a lease.
   */
  get leaseIndex(): number | undefined {
    return this.isLeading && this.term !== this.offeredTerm ? this.commitIndex : undefined;
  }
}
