import { sqlError, type ParsedStatement } from '@themisdb/sql';
import type { Fetch } from '../plpgsql/syntax.ts';
import { Portal } from '../statement/portal.ts';
import type { SqlRow } from '../statement/statement.ts';
import type { Rows } from './execution.ts';

/** A cursor that PL/pgSQL has opened. It holds all its rows, and the client can fetch them by the cursor's name. */
export class CodeCursor extends Portal {
  readonly #rows: readonly SqlRow[];
  readonly #isForwardOnly: boolean;
  /** Counts from 1. It is 0 before the first row, and one more than their number after the last. */
  #position = 0;

  constructor(parsed: ParsedStatement, { prepared, rows }: Rows, isForwardOnly: boolean) {
    // As parameters, the rows are charged for as long as the portal is open.
    super({ source: parsed.text, parsed, prepared, isSessionCommand: false }, rows);
    this.#rows = rows;
    this.#isForwardOnly = isForwardOnly;
    this.start({
      commandTag: 'SELECT',
      close() {},
      next: () => {
        const { row } = this.move('forward', 1);
        return row && [row];
      },
    });
  }

  /** Returns the row at the new position, and the number of rows that FETCH would return. */
  move(direction: Fetch['direction'], count: number): { row: SqlRow | undefined; count: number } {
    const [from, end] = [this.#position, this.#rows.length + 1];
    const wanted =
      direction === 'absolute'
        ? count < 0
          ? end + count
          : count
        : from + (direction === 'backward' ? -count : count);
    if (this.#isForwardOnly && (wanted <= from || count < 0)) throw forwardOnly();
    const to = (this.#position = Math.max(0, Math.min(end, wanted)));
    const row = this.#rows[to - 1];
    return {
      row,
      count:
        direction.endsWith('ward') && to !== from
          ? Math.abs(to - from) - Number(!row)
          : Number(row !== undefined),
    };
  }
}

export function forwardOnly(): Error {
  return sqlError('55000', 'cursor can only scan forward', {
    hint: 'Declare it with SCROLL option to enable backward scan.',
  });
}
