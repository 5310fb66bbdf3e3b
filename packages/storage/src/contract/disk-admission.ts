/**
 * What a commit does to the data of users. A removal also takes space at first, because the old version moves to the
 * history. `other` commits change only definitions or the system namespace, and are needed to log in and to drop.
 */
export type CommitKind = 'adds' | 'removes' | 'other';

/** Decides whether the disk has room for a commit, before anything is logged. */
export interface DiskAdmission {
  /** Whether commits are refused, or soon will be. The rows of dropped collections are then not retained. */
  readonly isShort: boolean;
  /** Whether space is short and still shrinking. Old snapshots then have to end, because they keep replaced files. */
  readonly isThreatened?: boolean;
  /**
   * Calls `kindOf` only if space is short.
   * @returns DISK_FULL, or undefined if the commit is admitted.
   */
  admit(bytes: number, kindOf: () => CommitKind): Error | undefined;
}
