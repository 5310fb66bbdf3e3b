import { themisError } from '@themisdb/protocol';
import type { CommandLog, Proposed } from '@themisdb/storage';
import type { Wal } from '@themisdb/wal';
import type { ReplicaContext } from './context.ts';
import { notLeader } from './errors.ts';
import type { PendingBytes } from './pending-bytes.ts';
import type { RetainedEntries } from './retained-entries.ts';

interface Waiter {
  readonly index: number;
  readonly resolve: () => void;
}

/**
 * The store's interface to the Raft log. It accepts commands for replication while this replica is the
 * leader.
 */
export class Proposals implements CommandLog {
  readonly #context: ReplicaContext;
  readonly #wal: Wal;
  readonly #retained: RetainedEntries;
  readonly #pending: PendingBytes;
  /** Commits waiting for their entries to become durable on this node. */
  #waiters: Waiter[] = [];

  constructor(
    context: ReplicaContext,
    deps: {
      readonly wal: Wal;
      readonly retained: RetainedEntries;
      readonly pending: PendingBytes;
    },
  ) {
    this.#context = context;
    this.#wal = deps.wal;
    this.#retained = deps.retained;
    this.#pending = deps.pending;
  }

  get nextIndex(): number {
    return this.#context.state.lastIndex + 1;
  }

  propose(datas: readonly Uint8Array[]): Proposed {
    const context = this.#context;
    const { state } = context;
    if (!state.isLeading || context.isStopped)
      return { type: 'dropped', error: notLeader(context) };
    let isAccepted = false;
    context.step((core) => (isAccepted = core.proposeAll(datas) === 'ok'));
    if (context.isStopped) return { type: 'dropped', error: unknownOutcome(context) };
    if (!isAccepted) return { type: 'dropped', error: notLeader(context) };
    const { term, lastIndex } = state;
    this.#pending.add(lastIndex, datas);
    const stored = new Promise<void>((resolve) =>
      this.#waiters.push({ index: lastIndex, resolve }),
    );
    return { type: 'taken', term, stored };
  }

  failed(cause: unknown): void {
    this.#context.fail(cause);
  }

  /** Reserves WAL space, after waiting for the backlog of unapplied proposals to fit its budget. */
  reserve(bytes: number): Promise<void> | undefined {
    const room = this.#pending.room();
    return room === undefined
      ? this.#wal.reserve(bytes)
      : room.then(() => this.#wal.reserve(bytes));
  }

  async release(index: number): Promise<void> {
    const { log } = this.#context;
    this.#retained.shrink();
    // Keep one extra entry, because its term is needed for the log matching check of the next.
    await log.truncateBefore(Math.min(index, log.firstIndex() - 1));
  }

  /** Wakes the commits whose entries have become durable on this node. */
  stored(): void {
    if (this.#waiters.length === 0) return;
    const last = this.#context.log.lastIndex();
    const waiting = this.#waiters;
    this.#waiters = waiting.filter(({ index }) => index > last);
    for (const { index, resolve } of waiting) if (index <= last) resolve();
  }

  applied(): void {
    this.#pending.applied(this.#context.machine.applied.index);
  }

  /**
   * Releases all waiters after leadership is lost. The next leader decides the outcome of their
   * proposals.
   */
  giveUp(): void {
    this.#pending.clear();
    for (const { resolve } of this.#waiters.splice(0)) resolve();
  }
}

/** The core failed during a proposal, which may already have been sent to peers. */
function unknownOutcome({ failure }: ReplicaContext): Error {
  return themisError('UNKNOWN_OUTCOME', {
    message: `the replica stopped while proposing the write: ${String(failure)}`,
  });
}
