import type { Session } from './session.ts';

/** One kind of client activity, and the check of its results. */
export interface Workload {
  readonly collections: readonly string[];
  /** The number of operations done. */
  readonly size: number;
  /** Runs one client until `session.isRunning` is false. */
  run(session: Session): Promise<void>;
  /** Runs one additional client. */
  watchLeaders?(session: Session): Promise<void>;
  /**
   * Checks the results at the end of the run, when all faults are repaired. It may still send requests.
   */
  check(session: Session): Promise<void>;
}
