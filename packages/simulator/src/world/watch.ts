import { MessageType, type Message } from '@themisdb/raft';
import type { RaftBatch, Replica } from '@themisdb/replication';
import { entryForm, type LogEntry } from '@themisdb/storage';
import type { CoverageCounters } from '../coverage/marks.ts';
import { hashOf, Ledger, type LoggedEntry } from './ledger.ts';
import type { Violations } from './violation.ts';

const anyHash = -1;

interface CommittedEntry extends LoggedEntry {
  /**
   * The highest term that had a known leader when this entry was first applied. Leaders of later terms must
   * have the entry.
   */
  readonly byTerm: number;
}

interface Seen {
  readonly ledger: Ledger;
  /** The last applied index since the node started. */
  applied: number;
  /**
   * Like `applied`, but if a command is split over several entries, this advances only when its last entry is
   * applied.
   */
  appliedWhole: number;
  term: number;
  commit: number;
  isLeading: boolean;
  /** The candidate the node voted for in each term, kept over restarts. */
  readonly votes: Map<number, number>;
  /** The replica id under which it has cast these votes. */
  voter: number;
  /** The last index of the log as the replica sees it; the last entries may not be written yet. */
  lastIndex: () => number;
}

/**
 * Checks the invariants of a replica group after every event that could break one:
 *
 * 1. There is at most one leader per term.
 * 2. Log matching: entries with the same index and term are the same everywhere.
 * 3. Leader completeness: a leader's log has all entries committed in earlier terms.
 * 4. Committed entries never change; all replicas apply the same entries, each once and without gaps.
 * 5. Replicas that have applied the same entries have the same state.
 * 6. Terms and commit indexes never decrease, and a node votes once per term, even after a restart.
 * 7. Entries and votes are durable before they are sent, and are still there after a restart.
 */
export class Watch {
  readonly #shard: number;
  readonly #violations: Violations;
  readonly #marks: CoverageCounters;
  readonly #seen = new Map<number, Seen>();
  readonly #leaders = new Map<number, number>();
  readonly #committed = new Map<number, CommittedEntry>();
  readonly #byPlace = new Map<string, number>();
  readonly #states = new Map<number, { readonly hash: number; readonly node: number }>();
  #maxTerm = 0;
  #lastCommitted = 0;

  constructor(shard: number, violations: Violations, marks: CoverageCounters) {
    this.#shard = shard;
    this.#violations = violations;
    this.#marks = marks;
  }

  get lastCommitted(): number {
    return this.#lastCommitted;
  }

  node(id: number): Seen {
    let seen = this.#seen.get(id);
    if (seen === undefined) {
      seen = {
        ledger: new Ledger(this.#shard),
        applied: 0,
        appliedWhole: 0,
        term: 0,
        commit: 0,
        isLeading: false,
        votes: new Map(),
        voter: 0,
        lastIndex: () => 0,
      };
      this.#seen.set(id, seen);
    }
    return seen;
  }

  /** The process of the node has ended. */
  down(id: number): void {
    this.node(id).isLeading = false;
  }

  /** Forgets the votes and acknowledgements of a node that has lost its disk. */
  forget(id: number): void {
    this.#seen.delete(id);
  }

  logOpened(
    id: number,
    found: ReadonlyMap<number, LoggedEntry>,
    state: { readonly replicaId: number; readonly term: number; readonly vote: number } | undefined,
  ): void {
    const { ledger, votes, voter } = this.node(id);
    // A node can store a new replica id, and stop before it reports that.
    if (state !== undefined && state.replicaId > voter) votes.clear();
    const voted = state && votes.get(state.term);
    this.#violations.check(
      voted === undefined || voted === state?.vote,
      'one vote a term',
      () => `node ${id} voted for ${voted} in term ${state?.term} and has ${state?.vote} stored`,
    );
    // A write in progress may have become durable.
    ledger.durableTerm = Math.max(ledger.durableTerm, state?.term ?? 0);
    const lost = ledger.reopened(found);
    if (lost !== undefined) this.#violations.report('durable log', `node ${id}: ${lost}`);
  }

  replicaOpened(id: number, replica: Replica): void {
    const { term, commitIndex } = replica.status();
    const seen = this.node(id);
    this.#violations.check(
      term >= seen.ledger.durableTerm,
      'terms never go back',
      () => `node ${id} comes back in term ${term}, ${seen.ledger.durableTerm} was durable`,
    );
    seen.isLeading = false;
    seen.term = term;
    seen.commit = commitIndex;
    seen.lastIndex = () => replica.status().lastIndex;
  }

  /**
   * Records that the group has added the node again as a new replica. That replica has not voted, and knows
   * only what is in its log.
   */
  replicaChanged(id: number): void {
    const seen = this.node(id);
    // As after a restart, the replica rereads an incomplete split command from its first part.
    seen.applied = seen.appliedWhole;
    seen.votes.clear();
    seen.commit = 0;
    seen.isLeading = false;
  }

  /** Records that a node has loaded its stored state, or installed a snapshot, up to `index`. */
  stateTaken(id: number, index: number): void {
    const seen = this.node(id);
    seen.applied = seen.appliedWhole = index;
    // A state that survived a restart proves that its entries are durable.
    seen.ledger.lastDurable = Math.max(seen.ledger.lastDurable, index);
  }

  installed(id: number, index: number): void {
    const { ledger } = this.node(id);
    this.stateTaken(id, index);
    ledger.truncatedBefore = Math.max(ledger.truncatedBefore, index + 1);
    ledger.lastDurable = Math.max(ledger.lastDurable, index);
    ledger.lastWritten = Math.max(ledger.lastWritten, index);
  }

  /** Called after each append: new entries must match those of other nodes at the same index. */
  written(id: number): void {
    const { ledger } = this.node(id);
    const index = ledger.lastWritten;
    const entry = ledger.written.get(index);
    if (entry !== undefined) this.#matches(id, index, entry);
  }

  role(id: number, role: string, term: number, commit: number): void {
    const seen = this.node(id);
    this.#violations.check(
      term >= seen.term,
      'terms never go back',
      () => `node ${id} went from term ${seen.term} to ${term}`,
    );
    this.#violations.check(
      commit >= seen.commit,
      'commits never go back',
      () => `node ${id} went from commit index ${seen.commit} to ${commit}`,
    );
    seen.term = term;
    seen.commit = commit;
    const others = [...this.#seen.values()].filter((other) => other !== seen);
    if (role === 'leader' && others.some(({ isLeading }) => isLeading))
      this.#marks.hit('two leaders for a while');
    seen.isLeading = role === 'leader';
    if (role === 'leader') this.#leads(id, term);
  }

  sent(from: number, { messages }: RaftBatch): void {
    const seen = this.node(from);
    for (const message of messages) this.#message(from, seen, message);
  }

  applies(id: number, entries: readonly LogEntry[]): void {
    const seen = this.node(id);
    for (const { index, term, data, membership } of entries) {
      this.#violations.check(
        index === seen.applied + 1,
        'each entry once, without a gap',
        () => `node ${id} applies ${index} after ${seen.applied}`,
      );
      seen.applied = index;
      if (data?.[0] !== entryForm.firstPart && data?.[0] !== entryForm.middlePart)
        seen.appliedWhole = index;
      // The data of membership changes is not available here.
      this.#commits(id, index, term, membership === undefined ? hashOf(data) : anyHash);
    }
  }

  state(id: number, index: number, hash: number): void {
    const before = this.#states.get(index);
    if (before === undefined) this.#states.set(index, { hash, node: id });
    else if (before.node !== id) this.#marks.hit('states compared');
    this.#violations.check(
      before === undefined || before.hash === hash,
      'equal states',
      () => `nodes ${before?.node} and ${id} have applied ${index} and differ`,
    );
  }

  #commits(id: number, index: number, term: number, hash: number): void {
    const before = this.#committed.get(index);
    if (before === undefined) {
      this.#committed.set(index, { term, hash, byTerm: this.#maxTerm });
      this.#lastCommitted = Math.max(this.#lastCommitted, index);
      return;
    }
    this.#violations.check(
      before.term === term && isSame(before.hash, hash),
      'committed entries never change',
      () => `entry ${index}: term ${before.term} first, term ${term} on node ${id}`,
    );
  }

  #message(from: number, seen: Seen, message: Message): void {
    const { type, term, index, reject, to } = message;
    const { ledger } = seen;
    switch (type) {
      case MessageType.App:
      case MessageType.Heartbeat:
      case MessageType.Snap:
        this.#leads(from, term);
        for (const entry of message.entries)
          this.#matches(from, entry.index, { term: entry.term, hash: hashOf(entry.data) });
        return;
      case MessageType.AppResp:
        if (reject) return;
        this.#violations.check(
          index <= ledger.durableIn(term) || index < ledger.truncatedBefore,
          'nothing is acknowledged that is not durable',
          () =>
            `node ${from} acknowledges ${index} to ${to} in term ${term}, ${ledger.lastDurable} is durable`,
        );
        this.#mustBeDurable(from, seen, term);
        return;
      case MessageType.VoteResp:
        if (!reject) this.#votes(from, seen, message, to);
        return;
      case MessageType.Vote:
        // A candidate's vote for itself must be durable too. Otherwise it could win the same term again
        // after a restart.
        this.#votes(from, seen, message, message.from);
    }
  }

  #votes(id: number, seen: Seen, { from, term }: Message, candidate: number): void {
    seen.voter = from;
    const before = seen.votes.get(term);
    this.#violations.check(
      before === undefined || before === candidate,
      'one vote a term',
      () => `node ${id} votes for ${candidate} in term ${term}, after ${before}`,
    );
    seen.votes.set(term, candidate);
    this.#mustBeDurable(id, seen, term);
  }

  #mustBeDurable(id: number, { ledger }: Seen, term: number): void {
    this.#violations.check(
      term <= ledger.durableTerm,
      'nothing is promised in a term that is not durable',
      () => `node ${id} speaks in term ${term}, ${ledger.durableTerm} is durable`,
    );
  }

  #leads(id: number, term: number): void {
    const leader = this.#leaders.get(term);
    if (leader === id) return;
    this.#violations.check(
      leader === undefined,
      'one leader a term',
      () => `nodes ${leader} and ${id} lead in term ${term}`,
    );
    this.#leaders.set(term, id);
    this.#mustBeDurable(id, this.node(id), term);
    this.#mustBeComplete(id, term);
    this.#maxTerm = Math.max(this.#maxTerm, term);
  }

  #mustBeComplete(id: number, term: number): void {
    const { ledger, lastIndex } = this.node(id);
    const last = lastIndex();
    for (let index = this.#lastCommitted; index >= ledger.truncatedBefore && index > 0; index--) {
      const committed = this.#committed.get(index);
      if (committed === undefined || committed.byTerm >= term) continue;
      const own = ledger.written.get(index);
      if (own === undefined && index < (first(ledger) ?? 0)) return;
      // The entry is waiting for disk space; it is compared when it is written.
      if (own === undefined && index > ledger.lastWritten && index <= last) continue;
      this.#violations.check(
        own?.term === committed.term && isSame(own.hash, committed.hash),
        'leader completeness',
        () =>
          `node ${id} leads in term ${term} without committed entry ${index} of term ${committed.term} (${own?.term}); it has ${first(ledger)} to ${ledger.lastWritten}, given up before ${ledger.truncatedBefore}`,
      );
    }
  }

  #matches(id: number, index: number, { term, hash }: LoggedEntry): void {
    const place = `${index} ${term}`;
    const before = this.#byPlace.get(place);
    if (before === undefined) this.#byPlace.set(place, hash);
    this.#violations.check(
      before === undefined || before === hash,
      'log matching',
      () => `entry ${index} of term ${term} is another on node ${id}`,
    );
  }
}

function first({ written }: Ledger): number | undefined {
  let least: number | undefined;
  for (const index of written.keys()) if (least === undefined || index < least) least = index;
  return least;
}

function isSame(a: number, b: number): boolean {
  return a === b || a === anyHash || b === anyHash;
}
