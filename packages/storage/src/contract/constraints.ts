import type { CollectionInfo, Deferrable } from '@themisdb/catalog';

/** A constraint of SQL, with the table that declares it. */
export interface TableConstraint {
  readonly table: CollectionInfo;
  readonly name: string;
  readonly deferrable: Deferrable;
}

/** How a transaction checks constraints. By default, each has its initial mode. */
export interface ConstraintModes {
  isDeferred(constraint: TableConstraint): boolean;
  /** Whether foreign keys are neither checked nor run their actions. */
  readonly skipsForeignKeys?: boolean;
}

/** A violation of a deferrable constraint, which later writes of its transaction can still resolve. */
export interface PendingViolation extends TableConstraint {
  /** The table whose write has caused it. */
  readonly written: CollectionInfo;
  /** The name of the table to which a foreign key refers. */
  readonly referenced?: string;
  /** Whether this is the event of a constraint trigger, which `recheck` fires. */
  readonly isTrigger?: boolean;
  /** The approximate size in memory. */
  readonly bytes: number;
  /** Throws if the constraint is still violated. */
  recheck(): Promise<void>;
}

/** The deferred constraints of one transaction. */
export interface TransactionConstraints {
  modes: ConstraintModes;
  readonly hasPending: boolean;
  /** Whether a pending violation involves a table, whose definition must then stay as it is. */
  involves(table: string): boolean;
  /** Keeps a violation for later. Returns false if its constraint is not deferred at present. */
  tryDefer(violation: PendingViolation): boolean;
  /**
   * Checks the pending violations: `all`, as the commit does, or those whose constraint has become `immediate`.
   * In a pessimistic transaction, this must run as a statement.
   */
  check(which: 'all' | 'immediate'): Promise<void>;
  /** Rewrites the error of a violation, before it is thrown. */
  redact: ((error: unknown, written: CollectionInfo) => unknown) | undefined;
}

/** For writers that report an error for each entity, and commit the others. */
export const immediateConstraints: ConstraintModes = { isDeferred: () => false };
