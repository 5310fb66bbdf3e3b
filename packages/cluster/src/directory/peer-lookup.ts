import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import type { Leadership } from '../leadership/leadership.ts';
import type { ClusterNodes, PeerList } from '../nodes/cluster-nodes.ts';

export interface PeerLookupDeps {
  readonly env: Pick<Env, 'timers' | 'random'>;
  readonly nodes: ClusterNodes;
  /** The leadership of shard 1. */
  readonly leadership: Leadership;
}

const everyMs = 500;
const askedMax = 3;

/**
 * Keeps the member list in `ClusterNodes` up to date. After a long absence, a node may never have heard
 * of the current leader of shard 1, and would refuse that leader's messages. While the node knows no
 * leader, it therefore fetches the member list from the members that it does know, or from the nodes in
 * `cluster.peers`. The fetched list is only a hint, and is dropped once the local replica has caught up.
 */
export class PeerLookup {
  /** Whether the other nodes say that this one is not a member. */
  isExcluded = false;
  readonly #deps: PeerLookupDeps;
  #members: readonly number[] = [];
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(deps: PeerLookupDeps) {
    this.#deps = deps;
    deps.leadership.onChange(() => this.#membersChanged());
    this.#membersChanged();
    this.#schedule();
  }

  /** The members according to this node. */
  get peers(): PeerList {
    const { nodes, leadership } = this.#deps;
    const members = this.#members.flatMap((id) => nodes.addressOf(id) ?? []);
    return { index: leadership.replica.status().appliedIndex, members };
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #membersChanged(): void {
    const { nodes, leadership } = this.#deps;
    this.#members = leadership.replica.status().members.map(({ nodeId }) => nodeId);
    nodes.setMembers(leadership.isMember ? this.#members : undefined);
    if (this.#hasLeader) this.isExcluded = false;
  }

  get #hasLeader(): boolean {
    const { isMember, leader } = this.#deps.leadership;
    return isMember && leader !== undefined && this.#members.includes(leader);
  }

  #schedule(): void {
    if (this.#isClosed) return;
    this.#timer = this.#deps.env.timers.after(everyMs, () => {
      void this.#round().then(() => this.#schedule());
    });
  }

  async #round(): Promise<void> {
    const { nodes, leadership } = this.#deps;
    if (this.#hasLeader) return leadership.hasCaughtUp ? nodes.dropHints() : undefined;
    const { isMember } = leadership;
    const responses = await Promise.all(this.#sources().map((id) => this.#ask(id)));
    // Discard the responses if this node joined or left the cluster in the meantime. While waiting to join, a
    // node accepts a list of peers from any node, and it must not rely on that list once it is a member.
    if (leadership.isMember !== isMember) return;
    if (this.#hasLeader || this.#isClosed || responses.length === 0) return;
    const { index } = this.peers;
    const [newest] = responses
      .filter((response) => typeof response === 'object')
      .filter((list) => list.index > index && list.members.length > 0)
      .sort((a, b) => b.index - a.index);
    if (newest !== undefined) nodes.setHints(newest.members);
    this.isExcluded =
      newest?.members.every(({ id }) => id !== nodes.nodeId) ??
      responses.every((response) => response === 'refused');
  }

  #sources(): readonly number[] {
    const { env, nodes } = this.#deps;
    const connected = nodes.ids.filter((id) => nodes.peerOf(id)?.state === 'up');
    const admitted = connected.filter((id) => nodes.isAdmitted(id));
    const ids = admitted.length > 0 ? admitted : connected;
    const first = Math.floor(env.random.float() * ids.length);
    return [...ids.slice(first), ...ids.slice(0, first)].slice(0, askedMax);
  }

  async #ask(id: number): Promise<PeerList | 'refused' | 'failed'> {
    try {
      return await this.#deps.nodes.peersAt(id);
    } catch (error) {
      if (!isThemisError(error)) throw error;
      return error.details['isNotAdmitted'] === true ? 'refused' : 'failed';
    }
  }
}
