import { themisError } from '@themisdb/protocol';
import type { CommandLog, Pace, Proposed } from '@themisdb/storage';
import type { Wal } from '@themisdb/wal';
import type { ReplicaContext } from './context.ts';
import { notLeader } from './errors.ts';
import type { PendingBytes } from './pending-bytes.ts';
import type { RetainedEntries } from './retained-entries.ts';
import type { NodeLoop } from '../transport/node-loop.ts';

/**
 * The store's interface to the Raft log. It accepts commands for replication while this replica is the
 * leader.
 */
export class Proposals implements CommandLog {
  readonly #context: ReplicaContext;
  readonly #wal: Pick<Wal, 'reserve'>;
  readonly #retained: RetainedEntries;
  readonly #pending: PendingBytes;
  readonly #node: NodeLoop;
  readonly #markUrgent: () => void;

  constructor(
    context: ReplicaContext,
    deps: {
      readonly wal: Pick<Wal, 'reserve'>;
      readonly node: NodeLoop;
      readonly markUrgent: () => void;
      readonly retained: RetainedEntries;
      readonly pending: PendingBytes;
    },
  ) {
    this.#context = context;
    this.#wal = deps.wal;
    this.#node = deps.node;
    this.#markUrgent = deps.markUrgent;
    this.#retained = deps.retained;
    this.#pending = deps.pending;
  }

  get nextIndex(): number {
    return this.#context.state.lastIndex + 1;
  }

  schedule(propose: () => void, pace: Pace): void {
    this.#node.propose(propose, pace);
  }

  propose(datas: readonly Uint8Array[], isUrgent: boolean): Proposed {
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
    if (isUrgent) this.#markUrgent();
    this.#node.noteProposal(() => state.commitIndex >= lastIndex);
    return { type: 'taken', term };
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

  applied(): void {
    this.#pending.applied(this.#context.machine.applied.index);
  }

  /** Forgets all proposals after leadership is lost. The next leader decides their outcome. */
  giveUp(): void {
    this.#pending.clear();
  }
}

/** The core failed during a proposal, which may already have been sent to peers. */
function unknownOutcome({ failure }: ReplicaContext): Error {
  return themisError('UNKNOWN_OUTCOME', {
    message: `the replica stopped while proposing the write: ${String(failure)}`,
  });
}
