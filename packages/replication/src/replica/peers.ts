import type { ReplicaContext } from './context.ts';
import type { RaftBatch } from '../contract/contract.ts';

/**
 * Detects peers that have lost their disk. Each replica has an incarnation, a random number that is chosen
 * when its log is created. The first incarnation seen for each peer is stored durably.
 *
 * A peer that returns with a different incarnation has forgotten its votes and acknowledgements. It could
 * help to elect a leader that lacks committed entries, so it is ignored, and its node must rejoin under a new
 * replica id.
 *
 * Members that have not met yet exchange empty batches. Otherwise a follower known only to its leader
 * could return with an empty disk and be accepted by another follower.
 */
export class Peers {
  readonly #context: Pick<ReplicaContext, 'log' | 'env' | 'group' | 'fail'>;
  readonly #refused = new Set<string>();
  readonly #learning = new Set<number>();
  readonly #unintroduced = new Set<number>();

  constructor(context: Pick<ReplicaContext, 'log' | 'env' | 'group' | 'fail'>) {
    this.#context = context;
  }

  /**
   * Whether a batch from `node` may be processed. Batches from a new peer are dropped until its
   * incarnation is durable.
   */
  accepts(node: number, { from, incarnation, toIncarnation }: RaftBatch): boolean {
    const { log, group } = this.#context;
    if ((group.nodeOf(from) ?? node) !== node) return false;
    if (toIncarnation === 0) this.#unintroduced.add(from);
    const known = log.state.peers.get(from);
    if (known?.incarnation === incarnation) return !this.#learning.has(from);
    if (known === undefined) this.#learn(from, { nodeId: node, incarnation });
    else this.#refuse(from, incarnation);
    return false;
  }

  /**
   * Returns the members with which this replica has not yet exchanged incarnations (disk identities) in both
   * directions.
   */
  toGreet(): readonly number[] {
    const { group, log } = this.#context;
    const { peers } = log.state;
    const ids = group.others.filter((id) => !peers.has(id) || this.#unintroduced.has(id));
    this.#unintroduced.clear();
    return ids;
  }

  #learn(id: number, peer: { readonly nodeId: number; readonly incarnation: number }): void {
    if (this.#learning.has(id)) return;
    this.#learning.add(id);
    const { log, fail } = this.#context;
    const peers = new Map(log.state.peers).set(id, peer);
    // Report a WAL failure here, because no other caller may be waiting for this write.
    log.saveState({ peers }).then(() => this.#learning.delete(id), fail);
  }

  #refuse(id: number, incarnation: number): void {
    const name = `${id} ${incarnation}`;
    if (this.#refused.has(name)) return;
    this.#refused.add(name);
    const { env, group } = this.#context;
    env.log.write(
      'error',
      'a replica has lost its data and is ignored; remove its node and add it again',
      {
        replica: id,
        node: group.nodeOf(id),
      },
    );
  }
}
