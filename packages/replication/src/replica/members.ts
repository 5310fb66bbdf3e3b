import { themisError } from '@themisdb/protocol';
import { ConfChangeTransition, ConfChangeType, type ConfChangeSingle } from '@themisdb/raft';
import type { ReplicaContext } from './context.ts';
import type { MemberChange } from '../contract/contract.ts';
import { changeRefused, notLeader } from './errors.ts';
import { encodePlacements } from '../log/membership.ts';

export interface MemberSteps {
  /** Makes sure that an empty replica gets a snapshot, because it does not know the initial membership. */
  readonly forceSnapshot: () => void;
  readonly transferLeadership: () => Promise<void>;
}

type MembersContext = Pick<
  ReplicaContext,
  'env' | 'nodeId' | 'group' | 'state' | 'core' | 'step' | 'mustRun'
>;

/** A learner within this many entries of the leader's commit index can be promoted to voter. */
const caughtUpEntries = 100;
const pollMs = 20;

/**
 * Membership changes (Raft thesis, chapter 4), one at a time. A new member is added as a learner,
 * catches up, and is then promoted. A replacement promotes and removes in one joint-consensus step. Each
 * step is a log entry and takes effect when it is applied, so a leader crash between steps leaves at most
 * an extra learner, which a retry reuses.
 */
export class Members {
  readonly #context: MembersContext;
  readonly #steps: MemberSteps;
  #isChanging = false;

  constructor(context: MembersContext, steps: MemberSteps) {
    this.#context = context;
    this.#steps = steps;
  }

  async change(change: MemberChange, timeoutMs: number): Promise<void> {
    this.#mustLead();
    if (this.#isChanging)
      throw themisError('MEMBER_CHANGE_REFUSED', {
        message: 'another membership change is in progress',
        details: { isBusy: true },
      });
    this.#isChanging = true;
    try {
      const endMs = this.#context.env.clock.monotonicMs() + timeoutMs;
      await this.#run(change, endMs);
    } finally {
      this.#isChanging = false;
    }
  }

  async #run(change: MemberChange, endMs: number): Promise<void> {
    switch (change.type) {
      case 'add-learner':
        await this.#addLearner(change.nodeId, endMs);
        return;
      case 'add':
        return this.#promote(await this.#addLearner(change.nodeId, endMs), [], endMs);
      case 'demote':
        return this.#demote(change.nodeId, endMs);
      case 'remove':
        return this.#remove(change.nodeId, endMs);
      case 'replace':
        return this.#replace(change.nodeId, change.by, endMs);
    }
  }

  async #replace(node: number, by: number, endMs: number): Promise<void> {
    const { group, nodeId } = this.#context;
    const successor = group.replicaOn(by);
    // Resume an interrupted replacement of a sole voter, whose successor has already been promoted.
    if (successor !== undefined && this.#voters.has(successor) && this.#voters.size === 2)
      return this.#remove(node, endMs);
    const removed = this.#mustBeRemovable(node, by);
    if (node !== nodeId) return this.#promote(await this.#addLearner(by, endMs), [removed], endMs);
    // A sole voter has no replica to transfer its leadership to.
    if (this.#voters.size === 1) await this.#promote(await this.#addLearner(by, endMs), [], endMs);
    return this.#handOver();
  }

  /** Resolves with the id of the replica on that node once it has caught up. */
  async #addLearner(node: number, endMs: number): Promise<number> {
    const existing = this.#context.group.replicaOn(node);
    if (existing !== undefined && this.#voters.has(existing))
      throw changeRefused(`node ${node} is a voter already`);
    this.#steps.forceSnapshot();
    const id = existing ?? (await this.#placeReplica(node, endMs));
    await this.#until(endMs, () => this.#hasCaughtUp(id));
    return id;
  }

  async #placeReplica(node: number, endMs: number): Promise<number> {
    await this.#untilApplied(endMs);
    // Choose a replica id no lower than the node id. A node that was mistakenly started as an initial voter
    // already uses its node id as its replica id, and would ignore messages for a lower one.
    const id = Math.max(this.#context.group.membership.nextReplica, node);
    const placements = encodePlacements(new Map([[id, node]]));
    this.#propose([{ type: ConfChangeType.AddLearnerNode, nodeId: id }], placements);
    await this.#until(endMs, () => this.#learners.has(id));
    return id;
  }

  #hasCaughtUp(id: number): boolean {
    const { progress, hardState } = this.#context.core.status();
    const member = progress.get(id);
    return member?.state === 'replicate' && member.match + caughtUpEntries >= hardState.commit;
  }

  async #promote(id: number, removed: readonly number[], endMs: number): Promise<void> {
    await this.#untilApplied(endMs);
    const removals = removed.map((nodeId) => ({ type: ConfChangeType.RemoveNode, nodeId }));
    this.#propose([{ type: ConfChangeType.AddNode, nodeId: id }, ...removals]);
    await this.#until(
      endMs,
      () =>
        this.#voters.has(id) &&
        !this.#isJoint &&
        removed.every((other) => !this.#voters.has(other)),
    );
  }

  async #demote(node: number, endMs: number): Promise<void> {
    const id = this.#mustBeRemovable(node, undefined);
    if (node === this.#context.nodeId) return this.#handOver();
    await this.#untilApplied(endMs);
    this.#propose([{ type: ConfChangeType.AddLearnerNode, nodeId: id }]);
    await this.#until(endMs, () => this.#learners.has(id) && !this.#isJoint);
  }

  async #remove(node: number, endMs: number): Promise<void> {
    const { group, nodeId } = this.#context;
    const id = group.replicaOn(node);
    if (id === undefined) throw changeRefused(`node ${node} is not a member`);
    if (this.#voters.has(id)) this.#mustBeRemovable(node, undefined);
    if (node === nodeId) return this.#handOver();
    await this.#untilApplied(endMs);
    this.#propose([{ type: ConfChangeType.RemoveNode, nodeId: id }]);
    await this.#until(endMs, () => !group.knows(id) && !this.#isJoint);
  }

  /** A leader does not remove itself. It transfers leadership, and the caller retries on the new leader. */
  async #handOver(): Promise<void> {
    await this.#steps.transferLeadership();
    this.#mustLead();
  }

  /**
   * Returns the id of the voter on `node`, after checking that the remaining active voters form a
   * quorum.
   */
  #mustBeRemovable(node: number, by: number | undefined): number {
    const { group } = this.#context;
    const id = group.replicaOn(node);
    const voters = this.#voters;
    if (id === undefined || !voters.has(id)) throw changeRefused(`node ${node} is not a voter`);
    const rest = [...voters].filter((voter) => voter !== id);
    const added = by === undefined ? 0 : 1;
    const size = rest.length + added;
    if (size === 0) throw changeRefused(`node ${node} is the last voter`);
    const active = rest.filter((voter) => group.isActive(voter)).length;
    const quorum = Math.floor(size / 2) + 1;
    if (active + added < quorum)
      throw changeRefused(
        `without node ${node} only ${active} of ${size} voters would be reachable, but ${quorum} are needed`,
      );
    return id;
  }

  get #voters(): ReadonlySet<number> {
    return new Set(this.#context.group.membership.confState.voters);
  }

  get #learners(): ReadonlySet<number> {
    return new Set(this.#context.group.membership.confState.learners);
  }

  get #isJoint(): boolean {
    return this.#context.group.membership.confState.votersOutgoing.length > 0;
  }

  /**
   * Waits until earlier changes are applied and the configuration is not joint. Until then, the core
   * would silently replace a proposed change with an empty entry.
   */
  async #untilApplied(endMs: number): Promise<void> {
    const { commit } = this.#context.core.status().hardState;
    await this.#until(
      endMs,
      () => this.#context.core.basicStatus().applied >= commit && !this.#isJoint,
    );
  }

  #propose(changes: readonly ConfChangeSingle[], context?: Uint8Array): void {
    const change = { changes, context, transition: ConfChangeTransition.Auto };
    let isAccepted = false;
    this.#context.step((core) => (isAccepted = core.proposeConfChange(change) === 'ok'));
    if (!isAccepted) throw notLeader(this.#context);
  }

  #mustLead(): void {
    this.#context.mustRun();
    if (!this.#context.state.isLeading) throw notLeader(this.#context);
  }

  async #until(endMs: number, isDone: () => boolean): Promise<void> {
    const { env } = this.#context;
    for (;;) {
      this.#mustLead();
      if (isDone()) return;
      if (env.clock.monotonicMs() > endMs)
        throw themisError('REQUEST_TIMEOUT', {
          message: 'the membership change did not take effect in time; it may still do so',
        });
      await env.timers.sleep(pollMs);
    }
  }
}
