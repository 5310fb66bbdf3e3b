import type { Env, TimerHandle } from '@themisdb/base';
import { MessageType, type Message } from '@themisdb/raft';

/** The longest delay of a commit notice. */
const holdMs = 50;

/** The last append to one follower. */
interface Stream {
  term: number;
  lastIndex: number;
  commit: number;
  held: Message | undefined;
  heldSinceMs: number;
}

/**
 * Lets the commit index travel with the next message. A commit notice is an empty append whose only news is the commit
 * index. Holding it back halves the messages of a lone write. This is safe, because Raft tolerates delayed and lost
 * messages.
 */
export class CommitNotices {
  /** Followers learn at once that the entries up to this index have committed. */
  urgentIndex = 0;
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #send: (to: number) => void;
  readonly #streams = new Map<number, Stream>();
  #timer: TimerHandle | undefined;
  /** The last acknowledgement of this replica as a follower, with its commit index at that time. */
  readonly #acknowledged = { term: 0, index: 0, commit: 0 };

  /** `send` is called when the notice for a follower can wait no longer. It must `take` the notice. */
  constructor(env: Pick<Env, 'clock' | 'timers'>, send: (to: number) => void) {
    this.#env = env;
    this.#send = send;
  }

  /** Examines an outgoing message, and returns true if it is held back. Any append replaces an earlier notice. */
  hold(message: Message): boolean {
    if (message.type !== MessageType.App) return false;
    const { to, term, index, commit, entries } = message;
    let stream = this.#streams.get(to);
    if (stream === undefined)
      this.#streams.set(
        to,
        (stream = { term: 0, lastIndex: 0, commit: 0, held: undefined, heldSinceMs: 0 }),
      );
    const isNotice =
      entries.length === 0 &&
      term === stream.term &&
      index === stream.lastIndex &&
      commit > stream.commit;
    const isHeld = isNotice && stream.commit >= this.urgentIndex;
    if (isHeld && stream.held === undefined) {
      stream.heldSinceMs = this.#env.clock.monotonicMs();
      this.#timer ??= this.#env.timers.after(holdMs, this.#sendOverdue);
    }
    stream.held = isHeld ? message : undefined;
    stream.term = term;
    stream.lastIndex = index + entries.length;
    stream.commit = commit;
    return isHeld;
  }

  /**
   * Whether an outgoing message only answers a commit notice, and so tells the leader nothing new. If the earlier
   * acknowledgement was lost, the leader sends a probe. That has no new commit index, and is answered.
   */
  isRedundant({ type, term, index, reject }: Message, commit: number): boolean {
    if (type !== MessageType.AppResp || reject) return false;
    const last = this.#acknowledged;
    const isRedundant = term === last.term && index === last.index && commit > last.commit;
    last.term = term;
    last.index = index;
    last.commit = commit;
    return isRedundant;
  }

  /** Removes the notice for a follower, so that it can precede other messages. */
  take(to: number): Message | undefined {
    const stream = this.#streams.get(to);
    const held = stream?.held;
    if (stream !== undefined) stream.held = undefined;
    return held;
  }

  isHeldFor(to: number): boolean {
    return this.#streams.get(to)?.held !== undefined;
  }

  clear(): void {
    this.#streams.clear();
  }

  readonly #sendOverdue = (): void => {
    const { clock, timers } = this.#env;
    let nextMs = Infinity;
    for (const [to, { held, heldSinceMs }] of this.#streams) {
      if (held === undefined) continue;
      const leftMs = heldSinceMs + holdMs - clock.monotonicMs();
      if (leftMs < 1) this.#send(to);
      else nextMs = Math.min(nextMs, leftMs);
    }
    this.#timer = nextMs === Infinity ? undefined : timers.after(nextMs, this.#sendOverdue);
  };
}
