import { isThemisError, type TextPosition } from '@themisdb/base';
import type { Clause, Query } from './ast.ts';
import type { Cursor } from './cursor.ts';
import { openCursor, parseHead, type ParseOptions } from './parse.ts';
import { startsClause } from './parse-brackets.ts';
import { parseClause, requireEnd } from './parse-clauses.ts';
import { T } from './token.ts';

export interface Diagnostic {
  /** A code from the error catalog. */
  readonly code: string;
  readonly message: string;
  readonly position: TextPosition;
  /** A suggested correction. */
  readonly suggestion: string | undefined;
}

export interface TolerantResult {
  /** The clauses that could be parsed, or `undefined` if there are none. */
  readonly query: Query | undefined;
  /** In the order of the text; empty exactly when `parse` would accept the text. */
  readonly diagnostics: readonly Diagnostic[];
}

const diagnosticsMax = 20;

/**
 * Parses as much of a query as possible, for editors: an invalid clause is reported and skipped, and
 * parsing continues with the next one. Never throws because of the text.
 */
export function parseTolerant(text: string, options: ParseOptions = {}): TolerantResult {
  const reader = new TolerantReader();
  const query = reader.attempt(() => reader.read(openCursor(text, options)));
  return { query, diagnostics: Object.freeze(reader.diagnostics) };
}

class TolerantReader {
  readonly diagnostics: Diagnostic[] = [];

  read(cursor: Cursor): Query | undefined {
    if (cursor.kind === T.End) return cursor.empty();
    const { start } = cursor;
    const head = this.attempt(() => parseHead(cursor));
    if (head === undefined) recover(cursor, 0);
    const clauses: Clause[] = [];
    while (cursor.kind !== T.End && this.diagnostics.length < diagnosticsMax) {
      this.#clause(cursor, clauses);
    }
    if (this.diagnostics.length === 0) this.attempt(() => requireEnd(cursor, clauses));
    if (clauses.length === 0) return undefined;
    return Object.freeze({
      type: 'Query',
      span: cursor.span(start),
      mode: head?.mode ?? 'run',
      live: head?.live ?? false,
      withCollections: head?.withCollections ?? Object.freeze([]),
      clauses: Object.freeze(clauses),
      warnings: Object.freeze(cursor.warnings),
    });
  }

  /** Parses one clause, or reports the error and skips to the next possible clause. */
  #clause(cursor: Cursor, clauses: Clause[]): void {
    const from = cursor.index;
    const advanced = this.attempt(() => {
      if (clauses.length > 0 && clauses.at(-1)!.type === 'Return') requireEnd(cursor, clauses);
      if (!startsClause(cursor.kind)) requireEnd(cursor, []);
      if (clauses.length >= cursor.limits.clausesMax) cursor.tooManyClauses();
      parseClause(cursor, clauses);
      return true;
    });
    if (advanced === undefined) recover(cursor, from);
  }

  attempt<R>(run: () => R): R | undefined {
    try {
      return run();
    } catch (error) {
      if (!isThemisError(error)) throw error;
      const suggestion = error.details['suggestion'];
      this.diagnostics.push({
        code: error.code,
        message: error.message,
        position: error.position ?? { line: 1, column: 1, offset: 0 },
        suggestion: typeof suggestion === 'string' ? suggestion : undefined,
      });
      return undefined;
    }
  }
}

/**
 * Error recovery: skips to the next clause keyword, ignoring keywords inside brackets that were opened
 * after the token `from`. If such a bracket is never closed, it skips to the next clause keyword that
 * starts a line.
 */
function recover(cursor: Cursor, from: number): void {
  const failed = Math.max(cursor.index, from + 1) - from;
  cursor.seek(from);
  let depth = 0;
  let lineStart: number | undefined;
  let ahead = 0;
  for (; cursor.peek(ahead) !== T.End && cursor.peek(ahead) !== T.Invalid; ahead++) {
    const kind = cursor.peek(ahead);
    depth = Math.max(0, depth + bracketStep(kind));
    if (ahead < failed || !startsClause(kind)) continue;
    if (depth === 0) break;
    if (cursor.startsLine(ahead)) lineStart ??= ahead;
  }
  const isFound = startsClause(cursor.peek(ahead));
  if (!isFound && lineStart !== undefined) ahead = lineStart;
  cursor.seek(from + ahead);
  // The invalid token has been reported, and no tokens follow it.
  if (cursor.kind === T.Invalid) cursor.kind = T.End;
}

function bracketStep(kind: number): number {
  switch (kind) {
    case T.ParenOpen:
    case T.BracketOpen:
    case T.BraceOpen:
      return 1;
    case T.ParenClose:
    case T.BracketClose:
    case T.BraceClose:
      return -1;
    default:
      return 0;
  }
}
