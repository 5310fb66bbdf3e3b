import { createHash } from 'node:crypto';

/**
 * One line of the audit log, which is a hash chain: each entry holds its sequence number and the hash of
 * the previous line. Changing, removing or moving a line breaks the chain.
 */
export interface AuditEntry {
  readonly n: number;
  readonly time: string;
  readonly event: string;
  /** The hash of the previous line; empty for the first entry. */
  readonly previous: string;
  readonly [fact: string]: unknown;
}

/**
 * The head of an audit log: the number and hash of its newest entry at some point in time. Heads are
 * stored outside the log, so that a later truncation of the log can be detected.
 */
export interface AuditHead {
  readonly n: number;
  /** The hash of entry `n`. */
  readonly hash: string;
}

export const emptyHead: AuditHead = { n: 0, hash: '' };

export function hashOfLine(line: string): string {
  return createHash('sha256').update(line).digest('base64url');
}

/**
 * Verifies the hash chain of one audit log. Add its lines in order, then call `end`.
 *
 * @example
 * const check = new AuditCheck(knownHeads);
 * const problem = lines.map((line) => check.add(line)).find(Boolean) ?? check.end();
 */
export class AuditCheck {
  /** The hashes recorded outside this log, by entry number. */
  readonly #known = new Map<number, string>();
  #first: number | undefined;
  #last: AuditHead | undefined;
  /**
   * Whether any line has matched one of the hashes in `#known`. A match proves that those hashes were
   * recorded for this log, and not for an earlier log of the same node.
   */
  #isRecognized = false;

  /** @param known Heads of this log that were recorded elsewhere. */
  constructor(known: readonly AuditHead[] = []) {
    // If an entry was recorded with two different hashes, no line can match it.
    for (const { n, hash } of known)
      this.#known.set(n, (this.#known.get(n) ?? hash) === hash ? hash : '');
  }

  /** The number of entries that were removed from the start of the log. */
  get removed(): number {
    return (this.#first ?? 1) - 1;
  }

  get entries(): number {
    return this.#last?.n ?? 0;
  }

  /** Verifies the next line. Returns a description of the problem, or undefined if the line is valid. */
  add(line: string): string | undefined {
    const last = this.#last;
    const entry = entryOf(line);
    const next = last === undefined ? entry?.n : last.n + 1;
    if (entry === undefined) return `the line after entry ${last?.n ?? 0} is not an audit entry`;
    if (entry.n !== next) return `entry ${next} is missing: found entry ${entry.n} instead`;
    if (last !== undefined && entry.previous !== last.hash) return `entry ${last.n} was changed`;
    this.#first ??= entry.n;
    this.#last = { n: entry.n, hash: hashOfLine(line) };
    const known = this.#known.get(entry.n);
    if (known === undefined) return undefined;
    if (known !== this.#last.hash)
      return `entry ${entry.n} or one before it was changed, and all later entries were rewritten${this.#otherCause}`;
    this.#isRecognized = true;
    return undefined;
  }

  /** Returns a description of the problem if the log was truncated. Call it after the last line. */
  end(): string | undefined {
    const last = Math.max(0, ...this.#known.keys());
    if (last <= this.entries) return undefined;
    return `the end is missing: there were ${last} entries, and ${this.entries} are left; the log was cut${this.#otherCause}`;
  }

  get #otherCause(): string {
    return this.#isRecognized ? '' : ', or else the node was wiped or replaced and began a new log';
  }
}

/** Parses a line of the audit log; returns undefined if the line is not an entry. */
export function entryOf(line: string): AuditEntry | undefined {
  try {
    const entry = JSON.parse(line) as AuditEntry | null;
    return Number.isInteger(entry?.n) ? entry! : undefined;
  } catch {
    return undefined;
  }
}
