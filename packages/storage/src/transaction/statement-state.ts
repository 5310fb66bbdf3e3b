import { noItems } from '@themisdb/base';
import type { Commands } from '../commit/write-buffer.ts';
import type { KeyText } from '../format/keys.ts';
import type { CommittedRecord } from '../format/record.ts';
import type { VisibleWrites } from './command-snapshot.ts';
import type { WriteStatement } from './write/write-statement.ts';

const conflictingRowsMax = 1000;

/** The part of a transaction's state that belongs to its running statements. */
export class StatementState implements Commands {
  /** The statement that is writing. Undefined also while it waits for stored code. */
  writing: WriteStatement | undefined;
  /** The highest command number so far. */
  lastCommand = 0;
  /** The open snapshots, oldest first. */
  snapshots: readonly VisibleWrites[] = noItems;
  /** See `Transaction.noteConflictingRow`. */
  conflictingRows: KeyText[] | undefined;
  /** The newest version of the row that the running statement has locked before reading it. */
  lockedRow: CommittedRecord | undefined;

  /** Outside a statement, each write is a command. */
  numberWrite(): number {
    return this.writing?.command ?? ++this.lastCommand;
  }

  /** Has no effect outside an SQL statement. */
  noteConflictingRow(key: KeyText): void {
    if (this.writing?.isSql === true && (this.conflictingRows ??= []).length < conflictingRowsMax)
      this.conflictingRows.push(key);
  }
}
