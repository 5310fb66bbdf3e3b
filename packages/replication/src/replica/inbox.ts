import { themisError } from '@themisdb/protocol';
import {
  holdsSnapshot,
  isForcedVote,
  MessageType,
  type Message,
  type RawNode,
} from '@themisdb/raft';
import type { ReplicaContext } from './context.ts';
import type { RaftBatch } from '../contract/contract.ts';
import type { Peers } from './peers.ts';
import type { Quiescence } from './quiescence.ts';
import type { Reads } from './reads.ts';
import type { SnapshotFetch } from './snapshot-fetch.ts';
import { isVoteRequest } from './vote-requests.ts';
import { roundOf, type Witnesses } from './witnesses.ts';

export interface InboxDeps {
  readonly peers: Peers;
  readonly fetching: SnapshotFetch;
  readonly quiescence: Quiescence;
  readonly reads: Reads;
  readonly witnesses: Witnesses;
  /** Calls into the core without waking the replica. */
  readonly step: ReplicaContext['step'];
  /** Called when the group has assigned a new id to this node's replica. */
  readonly becomeReplica: (id: number) => void;
}

/** Validates incoming batches and passes the acceptable messages to the Raft core. */
export class Inbox {
  readonly #context: ReplicaContext;
  readonly #deps: InboxDeps;
  /**
   * With leases enabled, this replica grants no vote before this time. Before restarting, it may have
   * confirmed a leader's lease that is still valid.
   */
  readonly #votesFromMs: number;
  #lastMisaddressed = 0;

  constructor(context: ReplicaContext, deps: InboxDeps) {
    this.#context = context;
    this.#deps = deps;
    const { env, timing } = context;
    const waitMs = timing.leaseMs > 0 ? timing.electionMs : 0;
    this.#votesFromMs = env.clock.monotonicMs() + waitMs;
  }

  receive(node: number, batch: RaftBatch): void {
    const { log, group, isStopped } = this.#context;
    const { peers, quiescence, step } = this.#deps;
    if (isStopped) return;
    if (batch.to !== log.state.replicaId) return this.#handleMisaddressed(batch);
    if (log.state.isDiscarded) return;
    if (!this.#isSameIncarnation(batch) || !peers.accepts(node, batch)) return;
    group.activity.noteMessage(batch.from);
    if (batch.messages.length === 1 && this.#takeForWitness(batch.messages[0]!)) return;
    quiescence.beforeBatch(batch);
    step((core) => {
      for (const message of batch.messages) this.#take(core, node, message);
    });
    quiescence.afterBatch(batch);
  }

  /** Handles a message to or from a witness, which wakes neither replica. Returns false for any other message. */
  #takeForWitness(message: Message): boolean {
    const round = roundOf(message);
    const isRequest = message.type === MessageType.ReadIndex;
    if (round?.witnesses.includes(isRequest ? message.to : message.from) !== true) return false;
    if (isRequest) this.#deps.witnesses.testify(message, round);
    else this.#deps.reads.takeTestimony(round, message.from);
    return true;
  }

  #take(core: RawNode, node: number, message: Message): void {
    const { env, state } = this.#context;
    const mayVote = env.clock.monotonicMs() >= this.#votesFromMs || isForcedVote(message);
    if (isVoteRequest(message) && !mayVote) return;
    if (this.#takeForWitness(message)) return;
    const round = message.type === MessageType.ReadIndex ? roundOf(message) : undefined;
    if (round !== undefined && this.#deps.witnesses.tryAnswer(message, round)) return;
    // A leader that asks for votes has stepped down, so there is no need to wait for the election timeout.
    const { type, from, term } = message;
    if (type === MessageType.PreVote && from === state.leader && term > state.term)
      this.#succeed(core);
    // The core declines a snapshot that it has already, as when a restart has cut off the acknowledgement.
    const { snapshot } = message;
    if (holdsSnapshot(snapshot) && snapshot.metadata.index > state.commitIndex)
      this.#deps.fetching.take(node, message, snapshot);
    else core.step(message);
  }

  /** Forgets the leader, and campaigns when it is this replica's turn. */
  #succeed(core: RawNode): void {
    const { env, timing, state, step } = this.#context;
    const { term } = state;
    env.timers.after(this.#deps.quiescence.campaignDelay() * timing.tickMs, () => {
      if (state.term === term && state.leader === 0 && !this.#context.isStopped)
        step((current) => current.campaign());
    });
    core.forgetLeader();
  }

  /**
   * Handles a batch that is addressed to a replica id other than this replica's. Ids only increase, so a
   * batch for a lower id is stale. A higher id means that the group has just added this node, either for the
   * first time or again after removing it.
   */
  #handleMisaddressed({ to, toIncarnation }: RaftBatch): void {
    const { log, env, shard } = this.#context;
    if (to <= log.state.replicaId) return;
    if (toIncarnation === 0) return this.#deps.becomeReplica(to);
    if (this.#lastMisaddressed === to) return;
    this.#lastMisaddressed = to;
    env.log.write(
      'error',
      'this node has lost the data of its replica; remove the node and add it again',
      {
        shard,
        replica: to,
      },
    );
  }

  /**
   * Checks that the sender knows this replica by its current disk identity (incarnation). If not, this
   * replica has lost its disk, and with it its earlier votes and acknowledgements, so it is stopped.
   */
  #isSameIncarnation({ from, toIncarnation }: RaftBatch): boolean {
    const { log, nodeId, group, fail } = this.#context;
    if (toIncarnation === 0 || toIncarnation === log.state.incarnation) return true;
    fail(
      themisError('REPLICA_DATA_LOST', {
        message: `node ${group.nodeOf(from)} knows an earlier incarnation of this replica: the disk was lost or replaced; remove node ${nodeId} from the group and add it again`,
        details: { replica: log.state.replicaId },
      }),
    );
    return false;
  }
}
