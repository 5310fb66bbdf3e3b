import type { CollectionInfo, Deferrable } from '@themisdb/catalog';
import type { WrittenRow } from './rules.ts';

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
  /** Whether no trigger fires. */
  readonly skipsTriggers?: boolean;
}

/** The check of a deferrable constraint that a row has violated, or a constraint trigger. It waits for a row until the commit. */
export interface DeferredAction extends TableConstraint {
  /** The name of the table to which a foreign key refers. */
  readonly referenced?: string;
  readonly isTrigger?: boolean;
  /** Actions with the same table, name and variant must be equivalent, because spilled rows share one. */
  readonly variant: string;
  /** Fires the trigger, or throws if the constraint is still violated. */
  run(row: WrittenRow): Promise<void>;
}

/** The deferred constraints of one transaction. */
export interface TransactionConstraints {
  modes: ConstraintModes;
  readonly hasPending: boolean;
  /** Whether a pending violation involves a table, whose definition must then stay as it is. */
  involves(table: string): boolean;
  /** Keeps a row for later. Returns false if its constraint is not deferred at present. */
  tryDefer(action: DeferredAction, row: WrittenRow): boolean;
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
