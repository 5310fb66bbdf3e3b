import { expect, test } from 'vitest';
import {
  ConfChangeType,
  decodeConfChange,
  isConfChangeEntry,
  type ConfChangeV2,
  type ConfState,
  type ProgressState,
  type ProgressView,
  type RawNode,
  type StepOutcome,
} from '@themisdb/raft';
import { makeSimEnv } from '@themisdb/testing';
import type { Replica } from '../contract/contract.ts';
import type { CoreState } from './core-state.ts';
import { Group } from './group.ts';
import { Members } from './members.ts';
import { changedMembership, decodePlacements, firstMembership } from '../log/membership.ts';
import type { ReplicaState } from '../log/state-record.ts';
import { withTrio } from '../testing/group-use.ts';
import type { SimGroup } from '../testing/sim-group.ts';

// Tests the steps of a membership change, and the condition that each step waits for.

const refused = { code: 'MEMBER_CHANGE_REFUSED' };
const nameOf = new Map(Object.entries(ConfChangeType).map(([name, type]) => [type, name]));

/**
 * Describes a change, such as `AddNode 4, RemoveNode 3`. The text is empty for leaving a joint
 * configuration.
 */
function describe({ changes }: ConfChangeV2): string {
  return changes.map(({ type, nodeId }) => `${nameOf.get(type)} ${nodeId}`).join(', ');
}

/** A fake leader on node 1 with the voters 1, 2 and 3, whose membership changes take effect immediately. */
class FakeLeader {
  readonly env = makeSimEnv(1);
  readonly proposed: string[] = [];
  readonly commit = 500;
  readonly progress = new Map<number, Pick<ProgressView, 'state' | 'match'>>();
  /** How long a joint configuration lasts. */
  jointMs = 0;
  readonly #group = new Group({
    clock: this.env.clock,
    log: { state: { replicaId: 1 } as ReplicaState },
    membership: firstMembership([1, 2, 3]),
    silenceMs: Infinity,
  });
  readonly #core = {
    basicStatus: () => ({ applied: this.commit }),
    status: () => ({ progress: this.progress, hardState: { commit: this.commit } }),
    proposeConfChange: (change: ConfChangeV2) => this.#propose(change),
  } as unknown as RawNode;
  readonly members: Members;

  constructor() {
    for (const id of [2, 3]) this.#group.activity.noteMessage(id);
    const context = {
      env: this.env,
      nodeId: 1,
      group: this.#group,
      state: { isLeading: true } as CoreState,
      core: this.#core,
      step: (run: (core: RawNode) => void) => run(this.#core),
      mustRun: () => {},
    };
    const steps = { forceSnapshot: () => {}, transferLeadership: async () => {} };
    this.members = new Members(context, steps);
  }

  #propose(change: ConfChangeV2): StepOutcome {
    this.proposed.push(describe(change));
    const { confState } = this.#group.membership;
    let { voters, learners } = confState;
    for (const { type, nodeId: id } of change.changes) {
      learners = learners.filter((other) => other !== id);
      voters = voters.filter((other) => other !== id);
      if (type === ConfChangeType.AddNode) voters = [...voters, id];
      if (type !== ConfChangeType.AddLearnerNode) continue;
      learners = [...learners, id];
      this.progress.set(id, { state: 'probe', match: 0 });
    }
    const votersOutgoing = change.changes.length > 1 ? confState.voters : [];
    this.#become({ ...confState, voters, learners, votersOutgoing }, change.context);
    this.env.timers.after(this.jointMs, () =>
      this.#become({ ...this.#group.membership.confState, votersOutgoing: [] }),
    );
    return 'ok';
  }

  #become(confState: ConfState, placements?: Uint8Array): void {
    const placed = decodePlacements(placements);
    this.#group.set(changedMembership(this.#group.membership, confState, placed));
  }
}

const add4 = ['AddLearnerNode 4', 'AddNode 4'];

test.each<{ state: ProgressState; behind: number; steps: readonly string[] }>([
  { state: 'replicate', behind: 100, steps: add4 },
  { state: 'replicate', behind: 101, steps: ['AddLearnerNode 4'] },
  { state: 'snapshot', behind: 0, steps: ['AddLearnerNode 4'] },
  { state: 'probe', behind: 0, steps: ['AddLearnerNode 4'] },
])('a learner $behind entries behind, in $state: $steps', ({ state, behind, steps }) => {
  const leader = new FakeLeader();
  const { env, members } = leader;
  return env.run(async () => {
    const change = members.change({ type: 'add', nodeId: 4 }, 10_000);
    void change.catch(() => undefined);
    await env.timers.sleep(100);
    leader.progress.set(4, { state, match: leader.commit - behind });
    await env.timers.sleep(9000);
    expect(leader.proposed).toEqual(steps);
    leader.progress.set(4, { state: 'replicate', match: leader.commit });
    await change;
    expect(leader.proposed).toEqual(add4);
  });
});

test('a replacement completes when the joint configuration is left', () => {
  const leader = new FakeLeader();
  const { env, members } = leader;
  leader.jointMs = 5000;
  return env.run(async () => {
    const change = members.change({ type: 'replace', nodeId: 3, by: 4 }, 10_000);
    await env.timers.sleep(10);
    leader.progress.set(4, { state: 'replicate', match: leader.commit });
    await change;
    expect(leader.proposed).toEqual(['AddLearnerNode 4', 'AddNode 4, RemoveNode 3']);
    expect(env.clock.monotonicMs()).toBeGreaterThanOrEqual(5000);
  });
});

/** The changes that the members were sent, in the order of the log. */
function changesOf(group: SimGroup): () => string[] {
  const changes = new Map<number, string>();
  group.onSend = (_from, { messages }) => {
    for (const entry of messages.flatMap(({ entries }) => entries))
      if (isConfChangeEntry(entry))
        changes.set(entry.index, describe(decodeConfChange(entry) as ConfChangeV2));
  };
  return () => [...changes].sort(([a], [b]) => a - b).map(([, change]) => change);
}

function otherThan({ nodeId }: Replica): number {
  return nodeId === 3 ? 2 : 3;
}

test('an unreachable node stays a learner, and a reachable one replaces a voter in one step', () =>
  withTrio(101, async (group, leader) => {
    const changes = changesOf(group);
    const gone = otherThan(leader);
    await group.open(4);
    group.cut(4);
    const change = leader.changeMembers({ type: 'replace', nodeId: gone, by: 4 });
    await group.sleep(5000);
    expect(leader.status().members.find(({ nodeId }) => nodeId === 4)).toMatchObject({
      isVoter: false,
    });
    expect(changes()).toEqual(['AddLearnerNode 4']);
    group.heal();
    await change;
    expect(changes()).toEqual(['AddLearnerNode 4', `AddNode 4, RemoveNode ${gone}`, '']);
    const ids = [1, 2, 3, 4].filter((id) => id !== gone);
    expect(
      leader.status().members.map(({ nodeId, isVoter }) => (isVoter ? nodeId : -nodeId)),
    ).toEqual(ids);
  }));

test('a change is refused only while another is in progress', () =>
  withTrio(102, async (group, leader) => {
    const changes = changesOf(group);
    const gone = otherThan(leader);
    const first = leader.changeMembers({ type: 'add', nodeId: 4 }, { timeoutMs: 2000 });
    const ended = expect(first).rejects.toMatchObject({ code: 'REQUEST_TIMEOUT' });
    await expect(leader.changeMembers({ type: 'remove', nodeId: gone })).rejects.toMatchObject(
      refused,
    );
    await group.sleep(1000);
    await expect(leader.changeMembers({ type: 'remove', nodeId: gone })).rejects.toMatchObject(
      refused,
    );
    await ended;
    expect(changes()).toEqual(['AddLearnerNode 4']);
    await leader.changeMembers({ type: 'remove', nodeId: 4 });
    expect(changes()).toEqual(['AddLearnerNode 4', 'RemoveNode 4']);
  }));

// The core proposes leaving a joint configuration when it applies an entry. If a leadership transfer
// drops that proposal and the group is idle, the core never retries.
test('a joint configuration is left even if the first proposal to leave was dropped', () =>
  withTrio(103, async (group, leader) => {
    const gone = otherThan(leader);
    const deaf = 6 - leader.nodeId - gone;
    await group.open(4);
    await leader.changeMembers({ type: 'add-learner', nodeId: 4 });
    const changes = changesOf(group);
    const collect = group.onSend;
    let transfer: Promise<void> | undefined;
    group.cut(deaf);
    group.onSend = (from, batch, to) => {
      collect(from, batch, to);
      if (changes().length === 0 || transfer !== undefined) return;
      transfer = leader.transferLeadership(deaf);
      void transfer.catch(() => undefined);
    };
    await leader.changeMembers({ type: 'replace', nodeId: gone, by: 4 }, { timeoutMs: 10_000 });
    await expect(transfer).rejects.toMatchObject(refused);
    expect(changes()).toEqual([`AddNode 4, RemoveNode ${gone}`, '']);
  }));
