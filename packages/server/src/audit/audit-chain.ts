import { createHash } from 'node:crypto';

/**
 * The lines of an audit log are JSON objects. Each has a number and the hash of the line before it, so a line
 * that was changed, removed or moved does not fit its neighbours.
 */
export interface AuditEntry {
  readonly n: number;
  readonly time: string;
  readonly event: string;
  /** The hash of the line before; empty for the first. */
  readonly previous: string;
  readonly [fact: string]: unknown;
}

/** How far the log of a node had got at some moment. Others keep it, so a cut end shows. */
export interface AuditHead {
  readonly n: number;
  /** The hash of entry `n`. */
  readonly hash: string;
}

export const emptyHead: AuditHead = { n: 0, hash: '' };

export function hashOfLine(line: string): string {
  return createHash('sha256').update(line).digest('base64url');
}

/** Checks the lines of one log in their order. */
export class AuditCheck {
  /** The hashes that others know, by the number of the entry. */
  readonly #known = new Map<number, string>();
  #first: number | undefined;
  #last: AuditHead | undefined;
  /** Whether an entry is as others know it, which shows that this is the log they saw. */
  #isRecognised = false;

  /** `known` says how far the log had got at some moments, according to others. */
  constructor(known: readonly AuditHead[] = []) {
    // No line fits an entry that is known with two hashes.
    for (const { n, hash } of known)
      this.#known.set(n, (this.#known.get(n) ?? hash) === hash ? hash : '');
  }

  /** How many entries were removed from the beginning. */
  get removed(): number {
    return (this.#first ?? 1) - 1;
  }

  get entries(): number {
    return this.#last?.n ?? 0;
  }

  /** Returns what is wrong with the next line, or undefined. */
  add(line: string): string | undefined {
    const last = this.#last;
    const entry = entryOf(line);
    const next = last === undefined ? entry?.n : last.n + 1;
    if (entry === undefined) return `the line after entry ${last?.n ?? 0} is no entry`;
    if (entry.n !== next) return `entry ${next} is missing: entry ${entry.n} stands in its place`;
    if (last !== undefined && entry.previous !== last.hash) return `entry ${last.n} was changed`;
    this.#first ??= entry.n;
    this.#last = { n: entry.n, hash: hashOfLine(line) };
    const known = this.#known.get(entry.n);
    if (known === undefined) return undefined;
    if (known !== this.#last.hash)
      return `entry ${entry.n} or one before it was changed, and all after it were written anew${this.#otherCause}`;
    this.#isRecognised = true;
    return undefined;
  }

  /** Returns what is wrong with the end, after all lines. */
  end(): string | undefined {
    const last = Math.max(0, ...this.#known.keys());
    if (last <= this.entries) return undefined;
    return `the end is missing: there were ${last} entries, and ${this.entries} are left; the log was cut${this.#otherCause}`;
  }

  get #otherCause(): string {
    return this.#isRecognised ? '' : ', or else the node was wiped or replaced and began a new log';
  }
}

export function entryOf(line: string): AuditEntry | undefined {
  try {
    const entry = JSON.parse(line) as AuditEntry | null;
    return Number.isInteger(entry?.n) ? entry! : undefined;
  } catch {
    return undefined;
  }
}
