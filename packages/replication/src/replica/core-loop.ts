import { appended, utf8Decode } from '@themisdb/base';
import {
  holdsSnapshot,
  isConfChangeEntry,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  MessageType,
  type Entry,
  type Message,
  type RawNode,
  type Ready,
  type Snapshot,
} from '@themisdb/raft';
import type { Applier } from './applier.ts';
import type { ReplicaContext } from './context.ts';
import { snapshotFile } from '../snapshots/incoming-snapshot.ts';
import { finishInstall } from '../snapshots/install.ts';
import { decodeMembership } from '../log/membership.ts';
import type { Proposals } from './proposals.ts';
import type { Quiescence } from './quiescence.ts';
import type { Reads } from './reads.ts';
import type { RetainedEntries } from './retained-entries.ts';
import type { Roles } from './roles.ts';
import type { SentSnapshots } from './sent-snapshots.ts';
import type { SnapshotFetch } from './snapshot-fetch.ts';
import { deferVoteRequests } from './vote-requests.ts';
import { CommitNotices } from './commit-notices.ts';
import type { LoopMember, NodeLoop } from '../transport/node-loop.ts';
import type { Completion } from '../log/replica-log.ts';

export interface CoreLoopDeps {
  readonly node: NodeLoop;
  readonly applier: Applier;
  readonly fetching: SnapshotFetch;
  readonly proposals: Proposals;
  readonly quiescence: Quiescence;
  /** Whether the node's log has stalled. A leader then sends nothing, so that it gets replaced. */
  readonly isLogStalled: () => boolean;
  readonly reads: Reads;
  readonly retained: RetainedEntries;
  readonly roles: Roles;
  readonly sentSnapshots: SentSnapshots;
}

/**
 * The Raft Ready loop. After every call into the core, it drains the core's output, and asks `NodeLoop`
 * for a turn in which to dispatch it:
 *
 * - Entries and hard state go to the WAL, with one append for all queued work and one sync for all
 *   replicas of the node. Vote requests, votes and acknowledgements are sent after the sync. A leader's
 *   appends do not wait for it.
 * - Committed entries go to the store in order, concurrently with the next WAL write.
 * - Messages go to the transport, in one batch per peer and call.
 */
export class CoreLoop implements LoopMember {
  readonly #context: ReplicaContext;
  readonly #deps: CoreLoopDeps;
  readonly #notices: CommitNotices;
  /** The core's requests to store and to apply entries. One batch of each is in flight at a time. */
  #toPersist: Message[] = [];
  #toApply: Message[] = [];
  #isPersisting = false;
  #isApplying = false;
  #isDue = false;
  readonly #idlers: (() => void)[] = [];
  #outbox: Message[] = [];
  #isDraining = false;
  #isPaused = false;
  /** The index of the last membership change that the core has asked to store or to apply. */
  #changeIndex = 0;

  constructor(context: ReplicaContext, deps: CoreLoopDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#notices = new CommitNotices(context.env, (to) => {
      if (context.isStopped) this.#notices.clear();
      else this.send(to, []);
    });
  }

  /** Does nothing during a pause, because the core is about to be replaced and its log may be gone. */
  step(run: (core: RawNode) => void): void {
    if (this.#isPaused) return;
    try {
      run(this.#context.core);
    } catch (error) {
      this.#context.fail(error);
    }
    this.#drainReady();
  }

  /** Asks for a turn of the node's loop. */
  wake(): void {
    if (!this.#isDue) this.#deps.node.wake(this);
    this.#isDue = true;
  }

  /** Makes followers learn at once when the entries proposed so far have committed. */
  markUrgent(): void {
    this.#notices.urgentIndex = this.#context.state.lastIndex;
  }

  advance(): void {
    const { isStopped, fail } = this.#context;
    if (isStopped) return;
    this.#deps.reads.startRound();
    if (this.#isApplying || this.#toApply.length === 0) return;
    const batch = this.#toApply;
    this.#toApply = [];
    try {
      const entries =
        batch.length === 1 ? batch[0]!.entries : batch.flatMap((each) => each.entries);
      const applying = this.#deps.applier.apply(entries);
      if (!(applying instanceof Promise)) return this.#applied(batch);
      this.#isApplying = true;
      void applying
        .then(() => this.#applied(batch))
        .catch(fail)
        .then(() => {
          this.#isApplying = false;
          this.#continue();
        });
    } catch (error) {
      fail(error);
    }
  }

  persist(): void {
    this.#isDue = false;
    if (this.#isPersisting || this.#toPersist.length === 0 || this.#context.isStopped)
      return this.#continue();
    const batch = this.#toPersist;
    this.#toPersist = [];
    this.#isPersisting = true;
    this.#persist(batch, (error) => {
      this.#isPersisting = false;
      if (error === undefined) this.#deliverResponses(batch);
      else this.#context.fail(error);
      this.#drainReady();
      this.#continue();
    });
    this.#continue();
  }

  /**
   * Sends an empty batch to each of the replicas, so that members that never exchange messages still learn
   * each other's disk identity (incarnation).
   */
  greet(replicas: readonly number[]): void {
    for (const id of replicas) this.send(id, []);
  }

  /** Sends a replica the commit index, if it is being held back. */
  announceCommit(to: number): void {
    if (this.#notices.isHeldFor(to)) this.send(to, []);
  }

  /** Sends one batch to a replica. */
  send(to: number, given: readonly Message[]): void {
    const notice = this.#notices.take(to);
    if (this.#withholdsCommit) return;
    const messages = notice === undefined ? given : [notice, ...given];
    const { transport, shard, log, group, state } = this.#context;
    const node = group.nodeOf(to);
    if (node === undefined || (state.leading !== undefined && this.#deps.isLogStalled())) return;
    const { replicaId: from, incarnation, peers } = log.state;
    const toIncarnation = peers.get(to)?.incarnation ?? 0;
    const isQuiesced = this.#deps.quiescence.hasQuiesced(to);
    transport.send(node, { shard, from, to, incarnation, toIncarnation, isQuiesced, messages });
    this.wake();
  }

  /** Waits for in-flight appends and applies. No further `Ready` is processed until `resume`. */
  async pause(): Promise<void> {
    this.#isPaused = true;
    await this.idle();
  }

  /** Resumes with the current core and drops the unsent messages of the previous one. */
  resume(): void {
    this.#outbox = [];
    this.#notices.clear();
    this.#isPaused = false;
    this.#drainReady();
  }

  /** Waits for in-flight appends and applies. */
  idle(): Promise<void> {
    return this.#until(() => !this.#hasToPersist && !this.#hasToApply);
  }

  /**
   * One of two voters needs the other for every election. The other refuses its vote once it is deleted, or is a learner
   * with a longer log. So it may learn that a membership change has committed only when a crash can no longer make the
   * leader forget that.
   */
  get #withholdsCommit(): boolean {
    const { state, group, core } = this.#context;
    const { voters, votersOutgoing } = group.membership.confState;
    return (
      (voters.length === 2 || votersOutgoing.length === 2) &&
      state.leading !== undefined &&
      state.commitIndex >= this.#changeIndex &&
      core.basicStatus().applied < this.#changeIndex
    );
  }

  get #hasToPersist(): boolean {
    return this.#isPersisting || (this.#toPersist.length > 0 && !this.#context.isStopped);
  }

  get #hasToApply(): boolean {
    return this.#isApplying || (this.#toApply.length > 0 && !this.#context.isStopped);
  }

  async #until(isReached: () => boolean): Promise<void> {
    while (!isReached()) await new Promise<void>((resolve) => this.#idlers.push(resolve));
  }

  /** Asks for another turn if a batch can start. */
  #continue(): void {
    if ((this.#hasToPersist && !this.#isPersisting) || (this.#hasToApply && !this.#isApplying))
      this.wake();
    while (this.#idlers.length > 0) this.#idlers.shift()!();
  }

  /** Not reentrant: a nested call into the core leaves its output to the loop that is already running. */
  #drainReady(): void {
    if (this.#isDraining || this.#isPaused || this.#context.isStopped) return;
    this.#isDraining = true;
    const { core } = this.#context;
    try {
      while (core.hasReady()) this.#take(core.ready());
    } catch (error) {
      this.#context.fail(error);
    }
    this.#isDraining = false;
    this.#sendAll();
    this.#continue();
  }

  #take(ready: Ready): void {
    const { state } = this.#context;
    const last = ready.entries.at(-1);
    if (last !== undefined) state.lastIndex = last.index;
    if (holdsSnapshot(ready.snapshot))
      state.lastIndex = state.restoredTo = ready.snapshot.metadata.index;
    if (ready.entries.some(isInternal)) this.markUrgent();
    const change =
      ready.entries.findLast(isConfChangeEntry) ??
      ready.committedEntries.findLast(isConfChangeEntry);
    if (change !== undefined) this.#changeIndex = change.index;
    const wasWithholding = this.#withholdsCommit;
    this.#deps.roles.take(ready);
    if (wasWithholding && state.leading === undefined) this.#outbox = [];
    for (const message of deferVoteRequests(ready.messages)) this.#route(message);
    if (ready.readStates.length > 0) this.#deps.reads.take(ready.readStates);
  }

  #route(message: Message): void {
    if (message.to === LOCAL_APPEND_THREAD) this.#toPersist = appended(this.#toPersist, message);
    else if (message.to === LOCAL_APPLY_THREAD) this.#toApply = appended(this.#toApply, message);
    else this.#post(message);
  }

  #post(message: Message): void {
    if (
      this.#notices.hold(message) ||
      this.#notices.isRedundant(message, this.#context.state.commitIndex)
    )
      return;
    this.#outbox = appended(this.#outbox, message);
  }

  #sendAll(): void {
    while (this.#outbox.length > 0 && !this.#withholdsCommit) {
      const { to } = this.#outbox[0]!;
      let messages = this.#outbox;
      this.#outbox = messages.length === 1 ? [] : messages.filter((message) => message.to !== to);
      if (this.#outbox.length > 0) messages = messages.filter((message) => message.to === to);
      this.send(to, messages);
      for (const { type, snapshot } of messages) {
        if (type !== MessageType.Snap) continue;
        this.#deps.sentSnapshots.sent(to, snapshot!.metadata);
        this.#deps.retained.noteSnapshot(to, snapshot!.metadata.index);
      }
    }
  }

  /** Steps responses addressed to this replica into the core, and queues the others for sending. */
  #deliverResponses(batch: readonly Message[]): void {
    const { log, core, fail } = this.#context;
    try {
      for (const { responses } of batch)
        for (const response of responses) {
          if (response.to === log.state.replicaId) core.step(response);
          else this.#post(response);
        }
    } catch (error) {
      fail(error);
    }
  }

  #persist(batch: readonly Message[], done: Completion): void {
    const { log } = this.#context;
    let runs: (readonly Entry[])[] = [];
    let hardState: { readonly term: number; readonly vote: number } | undefined;
    for (let i = 0; i < batch.length; i++) {
      const { term, vote, entries, snapshot } = batch[i]!;
      // Term 0 means that the hard state has not changed.
      if (term !== 0) hardState = { term, vote };
      if (holdsSnapshot(snapshot)) {
        const rest = [{ ...batch[i]!, snapshot: undefined }, ...batch.slice(i + 1)];
        return log.append(runs, hardState, (error) => {
          if (error === undefined)
            this.#install(snapshot).then(() => this.#persist(rest, done), done);
          else done(error);
        });
      }
      if (entries.length > 0) runs = appended(runs, entries);
    }
    log.append(runs, hardState, done);
  }

  #applied(batch: readonly Message[]): void {
    const { proposals, reads, retained, roles } = this.#deps;
    this.#deliverResponses(batch);
    retained.shrink();
    proposals.applied();
    reads.applied();
    this.#drainReady();
    roles.enableWrites();
  }

  /** Replaces the state and the log with a fetched snapshot. */
  async #install(snapshot: Snapshot): Promise<void> {
    const { env, shard, log, machine, group } = this.#context;
    const id = utf8Decode(snapshot.data!);
    const { index, term, confState } = snapshot.metadata;
    await this.#deps.fetching.installing(id, async (keep, onProgress) => {
      await this.#until(() => !this.#hasToApply);
      const file = snapshotFile(shard, id);
      await log.saveState({ installing: { index, term, confState, file } });
      await finishInstall({ env, log, machine, shard, keep, onProgress });
    });
    group.set(decodeMembership(machine.membership!));
    this.#deps.reads.applied();
  }
}

/** Whether an entry begins a term or changes the membership. */
function isInternal(entry: Entry): boolean {
  return entry.data === undefined || isConfChangeEntry(entry);
}
