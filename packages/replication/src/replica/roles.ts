import { assert } from '@themisdb/base/shared-state';
import { StateType, type Ready, type SoftState } from '@themisdb/raft';
import type { ReplicaContext } from './context.ts';
import type { NodeHeartbeats } from '../transport/node-heartbeats.ts';
import type { Proposals } from './proposals.ts';
import type { Reads } from './reads.ts';

/** Handles role transitions: becoming the leader, stepping down, and learning of a new leader. */
export class Roles {
  readonly #context: ReplicaContext;
  readonly #reads: Reads;
  readonly #proposals: Proposals;
  readonly #heartbeats: NodeHeartbeats;
  readonly #listeners = new Set<() => void>();

  constructor(
    context: ReplicaContext,
    deps: {
      readonly reads: Reads;
      readonly proposals: Proposals;
      readonly heartbeats: NodeHeartbeats;
    },
  ) {
    this.#context = context;
    this.#reads = deps.reads;
    this.#proposals = deps.proposals;
    this.#heartbeats = deps.heartbeats;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Copies the role, term and commit index from a `Ready`. */
  take({ softState, hardState }: Pick<Ready, 'softState' | 'hardState'>): void {
    const { state } = this.#context;
    // Update the role first. A new leader may have overwritten our uncommitted entries, and the new
    // commit index must not make those proposals look committed.
    const term = hardState?.term ?? state.term;
    if (softState !== undefined) this.#changed(softState, term);
    const ledTerm = state.leading?.term ?? term;
    assert(ledTerm === term, 'a term of leadership ends with a change of role');
    if (hardState === undefined) return;
    state.term = hardState.term;
    state.commitIndex = hardState.commit;
  }

  /**
   * Lets the store accept writes once every entry before this term is applied (invariant 3 in
   * `replica.ts`) and the node knows cluster time. A sole member does not wait for cluster time, because
   * that would make it depend on other nodes. Call this after each apply and each tick.
   */
  enableWrites(): void {
    const { state, machine, env, group, fail } = this.#context;
    const { leading } = state;
    if (leading === undefined || leading.isReady || machine.applied.index < leading.index) return;
    if (env.clock.cluster?.isSet === false && !group.isAlone) return;
    leading.isReady = true;
    this.notifyListeners();
    machine.lead(state.term).catch((error: unknown) => fail(error));
  }

  /** Calls the listeners in a microtask, after the rest of the change has been made. */
  notifyListeners(): void {
    void Promise.resolve().then(() => {
      for (const listener of this.#listeners) listener();
    });
  }

  /** Switches to the follower role. */
  follow(): void {
    this.#context.state.leading = undefined;
    this.#reads.endLease();
    this.#proposals.giveUp();
    this.endCommits();
  }

  /** Makes the store reject new commits and settle those in flight. */
  endCommits(): void {
    const { state, group, machine } = this.#context;
    const leader = state.leader === 0 ? undefined : group.nodeOf(state.leader);
    machine.follow({ leader, committedIndex: state.commitIndex });
  }

  #changed({ lead, raftState }: SoftState, term: number): void {
    const { state, group } = this.#context;
    const hasLed = state.leading !== undefined;
    const deposed = hasLed || lead === state.leader ? undefined : group.nodeOf(state.leader);
    if (deposed !== undefined) this.#heartbeats.peer(deposed).isDeposed = true;
    state.leader = lead;
    if (raftState === StateType.Leader)
      state.leading ??= { term, index: state.lastIndex, isReady: false };
    else this.follow();
    if (hasLed !== (state.leading !== undefined)) this.#logChange(hasLed);
    this.enableWrites();
    this.notifyListeners();
  }

  #logChange(hasLed: boolean): void {
    const { env, group, shard, state } = this.#context;
    if (group.isAlone) return;
    const leader = group.nodeOf(state.leader);
    env.log.write('info', hasLed ? 'lost leadership' : 'became leader', { shard, leader });
  }
}
