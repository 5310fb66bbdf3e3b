/** A broken guarantee that a check found. */
export interface Violation {
  readonly type: 'lost-write' | 'stale-read' | 'other';
  readonly count: number;
  /** A one-sentence description. */
  readonly text: string;
}
