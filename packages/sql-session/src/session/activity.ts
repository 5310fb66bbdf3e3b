import { utf8Decode, utf8Encode, type Env } from '@themisdb/base';

/** As PostgreSQL's `track_activity_query_size`. */
const queryLengthMax = 1024;

/** What a session is doing, for monitoring. Its times are those of the wall clock. */
export class Activity {
  readonly startedMs: number;
  changedMs: number;
  queryMs = 0;
  /** The running statement, or else the last one. */
  query = '';
  /** The `lockSession` of each session for which this one waits. */
  blockers: readonly string[] = [];
  readonly #clock: Env['clock'];

  constructor(clock: Env['clock']) {
    this.#clock = clock;
    this.startedMs = this.changedMs = clock.nowMs();
  }

  begin(text: string): void {
    // A plain substring would keep the whole text in memory.
    this.query =
      text.length <= queryLengthMax ? text : utf8Decode(utf8Encode(text.slice(0, queryLengthMax)));
    this.queryMs = this.changedMs = this.#clock.nowMs();
  }

  pause(): void {
    this.changedMs = this.#clock.nowMs();
  }

  readonly setBlockers = (sessions: readonly string[]): void => {
    this.blockers = sessions;
  };
}

/** Returns the process IDs of lock sessions. A holder without a connection, such as an HTTP request, has the ID 0. */
export function pidsOf(lockSessions: readonly string[]): number[] {
  return [...new Set(lockSessions.map((id) => Number(/^(\d+)-/.exec(id)?.[1] ?? 0)))];
}
