import { hasCode, InvariantError, type Awaitable, type MemoryBudget } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { ConfChangeTransition, RawNode, type RaftConfig } from '@themisdb/raft';
import type { ShardStore, RangeRepair } from '@themisdb/storage';
import type { Wal } from '@themisdb/wal';
import { Applier } from './applier.ts';
import type { ReplicaContext } from './context.ts';
import type {
  LogPositions,
  MemberChange,
  RaftBatch,
  ReadMode,
  ReadOptions,
  RemovedReplica,
  Replica,
  ReplicaStatus,
  SnapshotRequest,
} from '../contract/contract.ts';
import { CoreLoop } from './core-loop.ts';
import { CoreState } from './core-state.ts';
import { discardState } from '../snapshots/discard.ts';
import { forceQuorum } from './forced-quorum.ts';
import { Group } from './group.ts';
import { LeadershipTransfer } from './handover.ts';
import { Inbox } from './inbox.ts';
import { Members } from './members.ts';
import { decodeMembership, type Membership } from '../log/membership.ts';
import { failureTimeouts, type NodeHeartbeats } from '../transport/node-heartbeats.ts';
import { Peers } from './peers.ts';
import { PendingBytes } from './pending-bytes.ts';
import { Proposals } from './proposals.ts';
import { Quiescence } from './quiescence.ts';
import { Witnesses } from './witnesses.ts';
import { Reads } from './reads.ts';
import { RetainedEntries } from './retained-entries.ts';
import { Roles } from './roles.ts';
import { SentSnapshots } from './sent-snapshots.ts';
import { SnapshotFetch } from './snapshot-fetch.ts';
import { statusOf } from './status.ts';
import type { NodeLoop } from '../transport/node-loop.ts';

/** Memory that the replicas of a node share. */
export interface Budgets {
  /** For entries that peers may still need. */
  readonly logCache: MemoryBudget;
  /** For commands that are proposed but not yet applied. */
  readonly pending: MemoryBudget;
  /** For the column cache. */
  readonly pages: MemoryBudget;
}

/** The node's side of ticking and quiescence. */
export interface Ticker {
  readonly loop: NodeLoop;
  readonly heartbeats: NodeHeartbeats;
  /** The replicas to tick. A replica adds itself when it wakes, and removes itself once it has quiesced. */
  readonly ticking: Set<RaftReplica>;
  readonly isLogStalled: () => boolean;
}

export interface ReplicaDeps extends Pick<
  ReplicaContext,
  'env' | 'shard' | 'nodeId' | 'timing' | 'transport' | 'machine' | 'log' | 'outgoing'
> {
  readonly wal: Pick<Wal, 'reserve'>;
  readonly store: ShardStore;
  readonly membership: Membership;
  /** Settings of the core, apart from the replica's id and the applied index. */
  readonly core: Omit<RaftConfig, 'id' | 'applied'>;
  readonly budgets: Budgets;
  readonly ticker: Ticker;
  readonly onClosed: () => void;
}

const memberChangeTimeoutMs = 120_000;
/** The core's placeholder id until a group assigns one. No message is sent or accepted under it. */
const idUntilAdded: number = 2 ** 50;

/**
 * One Raft replica of one shard. This class wires the components together, and starts and stops them.
 *
 * A write is proposed (`Proposals`), appended to the WAL and sent to the followers (`CoreLoop`), and
 * applied to the store (`Applier`). Its commit point is when a quorum has synced the entry in the
 * leader's term. If the leader crashes before that, the next leader may keep or discard the entry, so the
 * outcome is unknown to the client. After the commit point every future leader has the entry, and a
 * restarted replica replays it from the engine's applied index.
 *
 * Invariants, which the tests cite by number:
 * 1. No acknowledgement or vote is sent before it is durable.
 * 2. The store applies each entry exactly once, in order, after it is committed and locally durable.
 * 3. The store accepts writes only after every entry before the leader's term is applied.
 * 4. A snapshot replaces the state only when it is complete and verified. A crashed installation is
 * resumed.
 * 5. After an unexpected error the replica stops and reports the cause.
 */
export class RaftReplica implements Replica {
  readonly nodeId: number;
  readonly store: ShardStore;
  /** The store's interface to the Raft log. */
  readonly proposals: Proposals;
  /** Mutable only within this class. */
  readonly #context: { -readonly [Part in keyof ReplicaContext]: ReplicaContext[Part] };
  readonly #deps: ReplicaDeps;
  readonly #quiescence: Quiescence;
  readonly #reads: Reads;
  readonly #roles: Roles;
  readonly #handover: LeadershipTransfer;
  readonly #members: Members;
  readonly #peers: Peers;
  readonly #fetching: SnapshotFetch;
  readonly #inbox: Inbox;
  readonly #loop: CoreLoop;
  readonly #retained: RetainedEntries;
  readonly #pending: PendingBytes;
  /** The running change of the persistent state, if any; see `#renew`. */
  #renewal: Promise<void> | undefined;
  #isClosing = false;
  #isClosed = false;

  constructor(deps: ReplicaDeps) {
    this.#deps = deps;
    this.nodeId = deps.nodeId;
    this.store = deps.store;
    const context = (this.#context = this.#makeContext());
    const sentSnapshots = new SentSnapshots(context);
    const { logCache, pending } = deps.budgets;
    const retained = new RetainedEntries(context, logCache);
    context.log.backlog.onLoaded = () => {
      if (!context.isStopped) context.step((core) => core.sendPendingEntries());
    };
    this.#retained = retained;
    this.#pending = new PendingBytes(pending);
    const { heartbeats, ticking, isLogStalled, loop: node } = deps.ticker;
    const step: ReplicaContext['step'] = (run) => this.#loop.step(run);
    const quiescence = (this.#quiescence = new Quiescence(context, {
      heartbeats,
      step,
      startTicking: () => ticking.add(this),
      send: (to, messages) => this.#loop.send(to, messages),
    }));
    const witnesses = new Witnesses(context, (to, messages) => this.#loop.send(to, messages));
    this.#reads = new Reads(context, {
      witnesses,
      quiescence,
      wake: () => this.#loop.wake(),
      readIndex: (round) => {
        ticking.add(this);
        step((core) => core.readIndex(round));
      },
    });
    this.proposals = new Proposals(context, {
      wal: deps.wal,
      retained,
      pending: this.#pending,
      node,
      markUrgent: () => this.#loop.markUrgent(),
    });
    this.#roles = new Roles(context, { reads: this.#reads, proposals: this.proposals, heartbeats });
    context.group.onChange = () => {
      heartbeats.membersChanged();
      quiescence.wake();
      this.#roles.notifyListeners();
    };
    this.#handover = new LeadershipTransfer(context, this.#reads);
    const applier = new Applier(context, this.#reads);
    this.#members = new Members(context, {
      forceSnapshot: () => applier.compactInitialEntries(),
      transferLeadership: () => this.transferLeadership(),
    });
    this.#peers = new Peers(context);
    this.#fetching = new SnapshotFetch(context);
    this.#inbox = new Inbox(context, {
      peers: this.#peers,
      quiescence,
      step,
      fetching: this.#fetching,
      reads: this.#reads,
      witnesses,
      becomeReplica: (id) => void this.#becomeReplica(id).catch(context.fail),
    });
    this.#loop = new CoreLoop(context, {
      node,
      applier,
      fetching: this.#fetching,
      proposals: this.proposals,
      quiescence,
      isLogStalled,
      reads: this.#reads,
      retained,
      roles: this.#roles,
      sentSnapshots,
    });
  }

  /** Starts the replica. A sole member is the leader when this resolves. */
  async start(): Promise<void> {
    const { machine, env } = this.#deps;
    machine.attach(this.proposals);
    if (!this.isAlone) return;
    this.#loop.step((core) => void core.campaign());
    while (!this.#context.state.isLeading) {
      this.#mustRun();
      // oxlint-disable-next-line no-restricted-properties
      await env.timers.yield();
    }
  }

  get repair(): RangeRepair {
    return this.#deps.machine.repair;
  }

  get isAlone(): boolean {
    return this.#context.group.isAlone;
  }

  get leadingTerm(): number | undefined {
    const { state } = this.#context;
    return state.isLeading ? state.term : undefined;
  }

  get term(): number {
    return this.#context.state.term;
  }

  get hasAppliedCommitted(): boolean {
    const { machine, state } = this.#context;
    return machine.applied.index >= state.commitIndex;
  }

  isQuorumWith(nodeId: number): boolean {
    const { group, log } = this.#context;
    const other = group.replicaOn(nodeId);
    return other !== undefined && group.isQuorum([log.state.replicaId, other]);
  }

  get receivedShare(): number | undefined {
    return this.#fetching.receivedShare;
  }

  get isSnapshotBlocked(): boolean {
    return this.#fetching.isBlocked;
  }

  status(): ReplicaStatus {
    return statusOf(this.#context, this.#quiescence.isQuiesced, this.#deps.ticker.heartbeats);
  }

  announceCommit(nodeId: number): void {
    const id = this.#context.group.replicaOn(nodeId);
    if (id !== undefined) this.#loop.announceCommit(id);
  }

  awaitReadable(mode: ReadMode, options: ReadOptions): Awaitable<void> {
    this.#mustRun();
    // A sole member needs no leadership check, because no other replica can commit.
    if (mode.type === 'strong' && this.#context.state.isLeading && this.isAlone) return;
    return this.#reads.await(mode, options);
  }

  changeMembers(change: MemberChange, options: { timeoutMs?: number } = {}): Promise<void> {
    return this.#members.change(change, options.timeoutMs ?? memberChangeTimeoutMs);
  }

  logPositions(): LogPositions {
    const { log, state } = this.#context;
    const at = (index: number): LogPositions['last'] => {
      const term = log.term(index);
      return { index, term: typeof term === 'number' ? term : 0 };
    };
    return {
      last: at(log.lastIndex()),
      committed: at(Math.min(state.commitIndex, log.lastIndex())),
    };
  }

  forceQuorum(options: Parameters<Replica['forceQuorum']>[0]): Promise<void> {
    return forceQuorum(this.#context, options);
  }

  async transferLeadership(to?: number): Promise<void> {
    await this.#handover.transfer(to, false);
  }

  offerLeadership(to?: number): Promise<boolean> {
    return this.#handover.transfer(to, true);
  }

  onRoleChange(listener: (status: ReplicaStatus) => void): () => void {
    return this.#roles.onChange(() => listener(this.status()));
  }

  async releaseLog(options: ReadOptions): Promise<void> {
    const { log, machine, group, shard } = this.#context;
    const mustBeSettled = (isSettled = true): void => {
      this.#mustRun();
      if (!isSettled || this.#isRenewing || log.state.installing !== undefined)
        throw themisError('NO_LEADER', {
          message: `the replica of shard ${shard} is catching up or being deleted`,
        });
    };
    if (!this.status().isMember) return mustBeSettled(group.membership.nodes.size === 0);
    await this.awaitReadable({ type: 'strong' }, options);
    const { index } = machine.applied;
    mustBeSettled();
    // The WAL may become empty, and a rebuild must still know where the log has ended.
    await log.saveCommitted(index);
    await this.store.checkpoint();
    mustBeSettled(index <= Math.min(log.cache.lastIndex, this.store.stats().flushedIndex));
    log.backlog.clear();
    log.cache.compact(index);
    await log.truncateBefore(index + 1);
  }

  async discard({ replicaId, nextReplica }: RemovedReplica): Promise<void> {
    this.#mustRun();
    const { env, log, machine, shard, group } = this.#context;
    const holdsNothing = group.membership.nodes.size === 0;
    if (this.#isRenewing || log.state.replicaId !== replicaId || holdsNothing) return;
    env.log.write('info', 'the group has removed this replica; deleting its data', { shard });
    await this.#renew(() => discardState({ env, log, machine, shard, nextReplica }));
  }

  quarantine(cause: unknown): void {
    this.#fail(cause);
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    if (!this.isAlone && this.#context.failure === undefined) {
      await this.transferLeadership().catch((error: unknown) => {
        if (!hasCode(error, 'MEMBER_CHANGE_REFUSED', 'STORE_FAILED')) throw error;
      });
      this.#roles.endCommits();
    }
    this.#isClosing = true;
    this.#deps.log.giveUp();
    // A renewal writes to the store and the log. Its failure is reported to the caller that started it.
    await this.#renewal?.catch(() => undefined);
    await this.#deps.store.close();
    this.#isClosed = this.#context.isStopped = true;
    this.#quiescence.wake();
    this.#fetching.close();
    this.#reads.close();
    this.#deps.outgoing.close();
    await this.#loop.idle();
    await this.#retained.close();
    this.#pending.close();
    this.#deps.onClosed();
  }

  // Called by `NodeReplicas`.

  /**
   * Advances the Raft core's logical clock by one tick. An idle (quiesced) replica only checks whether a
   * ReadIndex round is overdue.
   */
  tick(nowMs: number): void {
    const { isStopped, timing } = this.#context;
    const roundMs = this.#reads.oldestRoundMs;
    if (isStopped || (this.#quiescence.isQuiesced && roundMs === undefined))
      return void this.#deps.ticker.ticking.delete(this);
    if (nowMs - (roundMs ?? nowMs) >= timing.heartbeatMs) this.#quiescence.wake();
    if (!this.#isRenewing) this.#quiescence.tick();
    if (this.#quiescence.isQuiesced) return;
    this.#loop.greet(this.#peers.toGreet());
    const hasLed = this.isElected;
    this.#loop.step((core) => {
      if (hasLed && this.#hasLostQuorum) core.stepDown();
      core.tick();
      this.#forgetSilentLeader(core);
      this.#leaveJointMembers(core, nowMs);
    });
    // The leader has not heard from a majority. If it can still send, its pre-vote tells the followers so.
    if (hasLed && !this.isElected && !this.#context.isStopped)
      this.#loop.step((core) => core.campaign());
    this.#roles.enableWrites();
  }

  /** The index after which applying waits for the engine, if it does. */
  get waitingApply(): number | undefined {
    const { machine } = this.#deps;
    return machine.isWaitingForEngine ? machine.applied.index : undefined;
  }

  /** Ends the lease, because the event loop was blocked. */
  endLease(): void {
    this.#reads.endLease();
  }

  /** The nodes of the group's members. */
  get nodes(): Iterable<number> {
    return this.#context.group.membership.nodes.values();
  }

  /**
   * Wakes a quiesced leader when `node` comes back, because its follower there may have missed messages.
   */
  peerReturned(node: number): void {
    if (this.isElected && this.#context.group.replicaOn(node) !== undefined)
      this.#quiescence.wake();
  }

  /** Whether this replica believes that it is the elected leader. */
  get isElected(): boolean {
    return this.#context.state.leading !== undefined;
  }

  /** See `LeadershipTransfer.afterStall`. */
  handOverAfterStall(sinceMs: number): void {
    if (!this.#context.isStopped) this.#handover.afterStall(sinceMs);
  }

  receive(node: number, batch: RaftBatch): void {
    if (!this.#isRenewing) this.#inbox.receive(node, batch);
  }

  /**
   * Handles a broken connection. If the peer was the leader it has probably crashed, so this replica
   * campaigns without waiting for the election timeout. That is safe, because peers that still hear from
   * the leader reject the pre-vote. With leases it is not safe: the leader may be alive, and its lease
   * relies on followers waiting out the timeout.
   */
  peerDown(node: number): void {
    const { env, timing, group, state } = this.#context;
    const id = group.replicaOn(node);
    if (id === undefined) return;
    if (this.isElected || id === state.leader) this.#quiescence.wake();
    group.activity.forget(id);
    if (timing.leaseMs > 0 || id !== state.leader || state.leading !== undefined) return;
    const sinceMs = env.clock.monotonicMs();
    const { term } = state;
    const tryCampaign = (): boolean => {
      const isActiveAgain = group.activity.isActiveSince(id, sinceMs);
      if (isActiveAgain || state.term !== term || this.#context.isStopped) return false;
      this.#context.step((core) => {
        core.forgetLeader();
        core.campaign();
      });
      return true;
    };
    env.timers.after(timing.heartbeatMs * (0.25 + env.random.float()), () => {
      // Peers ignore this pre-vote until they have forgotten the leader too, and their own fails if their log is
      // shorter. All of them have forgotten it after one more interval.
      if (tryCampaign()) env.timers.after(timing.heartbeatMs, tryCampaign);
    });
  }

  /** @throws SNAPSHOT_GONE if the snapshot was released or the replica has stopped. */
  serveSnapshot(request: SnapshotRequest, signal: AbortSignal): AsyncIterable<Uint8Array> {
    if (this.#context.isStopped)
      throw themisError('SNAPSHOT_GONE', { message: 'this replica has stopped' });
    return this.#deps.outgoing.serve(request, signal);
  }

  // Internals.

  #makeContext(): ReplicaContext {
    const { env, log, timing, membership } = this.#deps;
    const group = new Group({ clock: env.clock, log, membership, silenceMs: timing.electionMs });
    const core = this.#makeCore();
    return {
      ...this.#deps,
      group,
      state: new CoreState(core.basicStatus(), log.lastIndex()),
      core,
      failure: undefined,
      isStopped: false,
      step: (run) => {
        this.#quiescence.wakeForWork();
        this.#loop.step(run);
      },
      fail: (cause) => this.#fail(cause),
      mustRun: () => this.#mustRun(),
    };
  }

  #makeCore(): RawNode {
    const { core, log, machine } = this.#deps;
    const id = log.state.replicaId || idUntilAdded;
    return new RawNode({ ...core, id, applied: machine.applied.index });
  }

  /**
   * Adopts the replica id that the group assigned when it added this node. Any existing data and log entries
   * are kept, because they came from the same group and are still valid. The vote is reset, because nothing
   * has voted under the new id.
   */
  async #becomeReplica(id: number): Promise<void> {
    if (this.#isRenewing) return;
    const { env, log, shard } = this.#context;
    const before = log.state.replicaId;
    await this.#renew(async () => {
      await log.saveState({ replicaId: id, vote: 0, isDiscarded: false });
      env.log.write('info', 'the group has a new replica on this node', { shard, id, before });
    });
  }

  get #isRenewing(): boolean {
    return this.#renewal !== undefined;
  }

  /** Runs `change` on the persistent state, unless the replica is closing. After a failure, the replica stays paused. */
  async #renew(change: () => Promise<void>): Promise<void> {
    if (this.#isClosing) return;
    this.#renewal = this.#restartCore(change);
    await this.#renewal;
  }

  /** Pauses the Ready loop, runs `change`, and resumes with a new core. */
  async #restartCore(change: () => Promise<void>): Promise<void> {
    this.#quiescence.wake();
    const { log, group, state, machine } = this.#context;
    this.#fetching.giveUp();
    await this.#loop.pause();
    await change();
    const core = (this.#context.core = this.#makeCore());
    state.restart(core.basicStatus(), log.lastIndex());
    const { membership } = machine;
    group.set(membership === undefined ? group.membership : decodeMembership(membership));
    this.#roles.follow();
    this.#roles.notifyListeners();
    this.#renewal = undefined;
    this.#loop.resume();
  }

  /** Bounds the core's periodic check, which takes one to two election timeouts. A stall of this node counts as one tick. */
  get #hasLostQuorum(): boolean {
    const { group } = this.#context;
    const { heartbeats } = this.#deps.ticker;
    const heard = group.membership.confState.voters.filter(
      (id) =>
        group.isActive(id) ||
        !heartbeats.isSilent(heartbeats.peer(group.nodeOf(id)!), failureTimeouts),
    );
    return group.jointMs === undefined && !group.isQuorum(heard);
  }

  /**
   * Makes a learner forget a leader that has gone silent. Learners never campaign, so the core would
   * otherwise keep reporting that leader forever.
   */
  #forgetSilentLeader(core: RawNode): void {
    const { group, state, log } = this.#context;
    if (state.leader === 0 || !group.membership.confState.learners.includes(log.state.replicaId))
      return;
    if (!group.isActive(state.leader)) core.forgetLeader();
  }

  /**
   * Proposes leaving a joint configuration that has lasted an election timeout. The core proposes this
   * automatically, but only when it applies entries: a proposal dropped during a leadership transfer is
   * never retried in an idle group.
   */
  #leaveJointMembers(core: RawNode, nowMs: number): void {
    const { group, state, timing } = this.#context;
    if (group.jointMs === undefined || !state.isLeading) return;
    if (nowMs - group.jointMs < timing.electionMs) return;
    group.jointMs = nowMs;
    core.proposeConfChange({ changes: [], transition: ConfChangeTransition.Auto });
  }

  #fail(cause: unknown): void {
    if (this.#context.failure !== undefined) return;
    this.#context.failure = cause;
    this.#context.isStopped = true;
    this.#context.state.leading = undefined;
    this.#quiescence.wake();
    this.#logFailure(cause);
    this.#deps.machine.fail(cause);
    this.proposals.giveUp();
    this.#reads.close();
    this.#roles.notifyListeners();
  }

  #logFailure(cause: unknown): void {
    const { env, shard } = this.#deps;
    const isBug = cause instanceof InvariantError;
    if (this.#isClosing && !isBug) {
      const message = 'closing with disk writes pending; they will be completed at the next start';
      return env.log.write('warn', message, { shard, reason: String(cause) });
    }
    const error = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
    env.log.write('error', 'the replica stopped', { shard, isBug, error });
  }

  #mustRun(): void {
    const { failure } = this.#context;
    if (failure !== undefined)
      throw themisError('STORE_FAILED', {
        message: `the replica stopped: ${String(failure)}`,
        cause: failure,
      });
    if (this.#isClosed) throw themisError('SHUTTING_DOWN', { message: 'the replica is closed' });
  }
}
