import type { Timers } from '@themisdb/base';

/** A connection, as its rounds see it. Neither method may throw. */
export interface RoundMember {
  /** Processes the input that has arrived, as far as that needs no wait. */
  serve(): void;
  /** Writes the responses so far to the socket. */
  send(): void;
}

/** A response waits for the statements of at most this many connections. */
const membersMax = 16;

/**
 * Serves the connections that have received input in one turn of the event loop together: first all their statements,
 * and then all their responses.
 *
 * A system call displaces the path of a statement from the processor's caches and branch predictors, and a write also wakes
 * the client. Short statements are therefore much cheaper when they run back to back. The idea is that of Larus and Parkes,
 * "Using Cohort Scheduling to Enhance Server Performance" (2002).
 *
 * A round never waits for further input, and a client that has the server to itself is served at once.
 */
export class Rounds {
  readonly #timers: Pick<Timers, 'defer'>;
  #waiting: RoundMember[] = [];
  #lastMember: RoundMember | undefined;
  #serving: RoundMember | undefined;

  constructor(timers: Pick<Timers, 'defer'>) {
    this.#timers = timers;
  }

  /** Call this when a connection has received input. */
  add(member: RoundMember): void {
    const isAlone = member === this.#lastMember && this.#waiting.length === 0;
    this.#lastMember = member;
    if (isAlone) member.serve();
    else if (this.#waiting.push(member) === 1) this.#timers.defer(this.#run);
  }

  /** Whether a round is serving this connection now, and is going to call its `send`. */
  isServing(member: RoundMember): boolean {
    return member === this.#serving;
  }

  readonly #run = (): void => {
    const members = this.#waiting;
    this.#waiting = [];
    for (let start = 0; start < members.length; start += membersMax) {
      const end = Math.min(members.length, start + membersMax);
      for (let i = start; i < end; i++) {
        this.#serving = members[i]!;
        this.#serving.serve();
      }
      this.#serving = undefined;
      for (let i = start; i < end; i++) members[i]!.send();
    }
    // The first input after a shared round is unlikely to be the only one.
    if (members.length > 1) this.#lastMember = undefined;
  };
}
