import { utf8Decode } from '@themisdb/base';
import {
  holdsSnapshot,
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
import { snapshotFile } from './incoming-snapshot.ts';
import { finishInstall } from './install.ts';
import { decodeMembership } from './membership.ts';
import type { Proposals } from './proposals.ts';
import type { Quiescence } from './quiescence.ts';
import type { Reads } from './reads.ts';
import type { RetainedEntries } from './retained-entries.ts';
import type { Roles } from './roles.ts';
import type { SentSnapshots } from './sent-snapshots.ts';
import type { SnapshotFetch } from './snapshot-fetch.ts';
import { deferVoteRequests } from './vote-requests.ts';
import { WorkLoop } from './work-loop.ts';

export interface CoreLoopDeps {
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
 * The Raft Ready loop. After every call into the core, it drains the core's output and dispatches it:
 *
 * - Entries and hard state go to the WAL, with one append for all queued work and one sync for all
 *   replicas of the node. Vote requests, votes and acknowledgements are sent after the sync. A leader's
 *   appends are sent immediately.
 * - Committed entries go to the store in order, concurrently with the next WAL write.
 * - Messages go to the transport, in one batch per peer and call.
 */
export class CoreLoop {
  readonly #context: ReplicaContext;
  readonly #deps: CoreLoopDeps;
  readonly #appending: WorkLoop<Message>;
  readonly #applying: WorkLoop<Message>;
  #outbox = new Map<number, Message[]>();
  #isDraining = false;
  #isPaused = false;

  constructor(context: ReplicaContext, deps: CoreLoopDeps) {
    this.#context = context;
    this.#deps = deps;
    const isStopped = (): boolean => context.isStopped;
    const failed = context.fail;
    this.#appending = new WorkLoop({
      isStopped,
      run: (batch) => this.#persist(batch),
      done: (batch) => this.#persisted(batch),
      failed,
    });
    this.#applying = new WorkLoop({
      isStopped,
      run: (batch) => deps.applier.apply(batch.flatMap(({ entries }) => entries)),
      done: (batch) => this.#applied(batch),
      failed,
    });
  }

  step(run: (core: RawNode) => void): void {
    this.#guard(() => run(this.#context.core));
    this.#drainReady();
  }

  /**
   * Sends an empty batch to each of the replicas, so that members that never exchange messages still learn
   * each other's disk identity (incarnation).
   */
  greet(replicas: readonly number[]): void {
    for (const id of replicas) this.send(id, []);
  }

  /** Sends one batch to a replica. */
  send(to: number, messages: readonly Message[]): void {
    const { transport, shard, log, group, state } = this.#context;
    const node = group.nodeOf(to);
    if (node === undefined || (state.leading !== undefined && this.#deps.isLogStalled())) return;
    const { replicaId: from, incarnation, peers } = log.state;
    const toIncarnation = peers.get(to)?.incarnation ?? 0;
    const isQuiesced = this.#deps.quiescence.hasQuiesced(to);
    transport.send(node, { shard, from, to, incarnation, toIncarnation, isQuiesced, messages });
  }

  /** Waits for in-flight appends and applies. No further `Ready` is processed until `resume`. */
  async pause(): Promise<void> {
    this.#isPaused = true;
    await this.idle();
  }

  /** Resumes with the current core and drops the unsent messages of the previous one. */
  resume(): void {
    this.#outbox.clear();
    this.#isPaused = false;
    this.#drainReady();
  }

  /** Waits for in-flight appends and applies. */
  async idle(): Promise<void> {
    await this.#appending.idle();
    await this.#applying.idle();
  }

  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#context.fail(error);
    }
  }

  /** Not reentrant: a nested call into the core leaves its output to the loop that is already running. */
  #drainReady(): void {
    if (this.#isDraining || this.#isPaused || this.#context.isStopped) return;
    this.#isDraining = true;
    const { core } = this.#context;
    this.#guard(() => {
      while (core.hasReady()) this.#take(core.ready());
    });
    this.#isDraining = false;
    this.#sendAll();
    this.#appending.start();
    this.#applying.start();
  }

  #take(ready: Ready): void {
    const { state } = this.#context;
    const last = ready.entries.at(-1);
    if (last !== undefined) state.lastIndex = last.index;
    if (holdsSnapshot(ready.snapshot))
      state.lastIndex = state.restoredTo = ready.snapshot.metadata.index;
    this.#deps.roles.take(ready);
    for (const message of deferVoteRequests(ready.messages)) this.#route(message);
    if (ready.readStates.length > 0) this.#deps.reads.take(ready.readStates);
  }

  #route(message: Message): void {
    if (message.to === LOCAL_APPEND_THREAD) this.#appending.push(message);
    else if (message.to === LOCAL_APPLY_THREAD) this.#applying.push(message);
    else this.#post(message);
  }

  #post(message: Message): void {
    const queued = this.#outbox.get(message.to);
    if (queued === undefined) this.#outbox.set(message.to, [message]);
    else queued.push(message);
  }

  #sendAll(): void {
    if (this.#outbox.size === 0) return;
    const outbox = this.#outbox;
    this.#outbox = new Map();
    for (const [to, messages] of outbox) {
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
    const { log } = this.#context;
    for (const { responses } of batch)
      for (const response of responses) {
        if (response.to !== log.state.replicaId) this.#post(response);
        else this.#guard(() => void this.#context.core.step(response));
      }
  }

  async #persist(batch: readonly Message[]): Promise<void> {
    const { log } = this.#context;
    let runs: (readonly Entry[])[] = [];
    let hardState: { readonly term: number; readonly vote: number } | undefined;
    for (const { term, vote, entries, snapshot } of batch) {
      // Term 0 means that the hard state has not changed.
      if (term !== 0) hardState = { term, vote };
      if (holdsSnapshot(snapshot)) {
        await log.append(runs, hardState);
        runs = [];
        await this.#install(snapshot);
      }
      if (entries.length > 0) runs.push(entries);
    }
    await log.append(runs, hardState);
  }

  #persisted(batch: readonly Message[]): void {
    this.#deliverResponses(batch);
    this.#deps.proposals.stored();
    this.#drainReady();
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
      await this.#applying.idle();
      const file = snapshotFile(shard, id);
      await log.saveState({ installing: { index, term, confState, file } });
      await finishInstall({ env, log, machine, shard, keep, onProgress });
    });
    group.set(decodeMembership(machine.membership!));
    this.#deps.reads.applied();
  }
}
