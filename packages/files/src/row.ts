/** A row of a CSV file or a workbook, as it is written. */
export interface Row {
  /** Where it starts, counted from 1. */
  readonly line: number;
  readonly cells: string[];
  /** For each cell, whether it is in quotes, or a workbook stores it as text. Empty if none is. */
  readonly quoted: readonly boolean[];
  /** Why the row could not be split into cells. */
  readonly problem?: string;
}

/** The rows of a file, before anything is known about their meaning. */
export interface Grid {
  /** Undefined for a workbook. */
  readonly delimiter: string | undefined;
  /** Whether the file is read without quoting, although the user has not said so. */
  readonly ignoresQuotes: boolean;
  readonly notes: readonly string[];
  /** Starts after the lines that the user has skipped. */
  rows(): AsyncIterable<readonly Row[]> | Iterable<readonly Row[]>;
}

export function isEmpty({ cells, quoted, problem }: Row): boolean {
  return (
    problem === undefined && cells.every((cell, i) => quoted[i] !== true && cell.trim() === '')
  );
}
