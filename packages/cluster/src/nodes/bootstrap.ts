import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import { memberRefused } from '../state/errors.ts';
import type { ClusterIdentity, IdentityRecord } from './cluster-identity.ts';

export interface BootstrapDeps {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly identity: ClusterIdentity;
  readonly nodeId: number;
  /** The other initial members. */
  readonly peers: readonly number[];
  /** Resolves with undefined if that node is still starting, or waits to be added to a cluster. */
  readonly ask: (node: number) => Promise<IdentityRecord | undefined>;
  readonly onFormed: () => void;
}

const firstRoundsMs = 50;
const laterRoundsMs = 500;
/** Nodes that start together need some seconds to find each other, which does not merit a warning. */
const startupMs = 5000;

/**
 * Forms a new cluster from empty nodes. A majority would be enough for Raft, but two empty folders can also be two
 * volumes that failed to mount, while the third node has all the data. So every initial member must be present and empty.
 *
 * In each round, a node asks all the others for their `IdentityRecord`:
 *
 * 1. If one of them has formed a cluster with this node's folder, this node takes that identity. It was only slower, or
 *    has crashed in between.
 * 2. If one of them belongs to a cluster that was formed without this folder, this node has lost its data, and stays out.
 * 3. If all have responded, the identity is computed from their folders.
 *
 * An operator can excuse a minority from step 3. Should two commands then produce two identities, each node still takes only
 * one, so at most one of them has a majority.
 */
export class Bootstrap {
  /** Why the node belongs to no cluster yet. */
  problem: string | undefined;
  readonly #deps: BootstrapDeps;
  readonly #startedMs: number;
  #logged: string | undefined;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(deps: BootstrapDeps) {
    this.#deps = deps;
    this.#startedMs = deps.env.clock.monotonicMs();
    this.#schedule(0);
  }

  /** Runs one round that does not wait for some nodes. @throws MEMBER_CHANGE_REFUSED */
  async formWithout(absent: readonly number[]): Promise<void> {
    const { peers } = this.#deps;
    const unknown = absent.find((node) => !peers.includes(node));
    if (unknown !== undefined)
      throw memberRefused(
        `node ${unknown} is not one of the other initial nodes, which are ${peers.join(', ')}`,
      );
    if (2 * new Set(absent).size > peers.length)
      throw memberRefused(
        `a new cluster needs a majority of its ${peers.length + 1} initial nodes: start more of them, or shorten cluster.peers`,
      );
    const problem = await this.#round(absent);
    if (problem !== undefined) throw memberRefused(problem);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #schedule(delayMs: number): void {
    this.#timer = this.#deps.env.timers.after(delayMs, () => void this.#run());
  }

  async #run(): Promise<void> {
    const { env, identity, onFormed } = this.#deps;
    try {
      this.problem = await this.#round();
    } catch (error) {
      if (!isThemisError(error)) throw error;
      this.problem = `the identity of the cluster cannot be saved: ${error.message}`;
    }
    if (this.#isClosed) return;
    if (identity.uuid !== undefined) return onFormed();
    const isStarting = env.clock.monotonicMs() - this.#startedMs < startupMs;
    if (!isStarting && this.problem !== this.#logged) {
      this.#logged = this.problem;
      env.log.write('warn', 'this node belongs to no cluster', { reason: this.problem });
    }
    this.#schedule(isStarting ? firstRoundsMs : laterRoundsMs);
  }

  /** Resolves with the reason why the node has not got an identity, if so. */
  async #round(absent: readonly number[] = []): Promise<string | undefined> {
    const { identity, nodeId, peers } = this.#deps;
    const records = await Promise.all(peers.map((node) => this.#ask(node)));
    if (this.#isClosed || identity.uuid !== undefined) return undefined;
    const { folder } = identity.record!;
    const formed = records.find((record) => record?.founders?.includes(folder));
    if (formed?.uuid !== undefined)
      return void (await identity.adopt(formed.uuid, formed.founders));
    const member = peers.find((_, n) => records[n]?.uuid !== undefined);
    if (member !== undefined)
      return `the data folder of node ${nodeId} is new, but node ${member} already belongs to a cluster: start node ${nodeId} with its data, or else remove it from that cluster, start it with cluster.join and add it again`;
    const missing = peers.filter((node, n) => records[n] === undefined && !absent.includes(node));
    if (missing.length > 0)
      return `the data folder of node ${nodeId} is new, and a new cluster is formed only by all of its initial nodes, or by themisdb init-cluster: waiting for node ${missing.join(', node ')}`;
    return void (await identity.found(records.flatMap((record) => record?.folder ?? [])));
  }

  async #ask(node: number): Promise<IdentityRecord | undefined> {
    try {
      return await this.#deps.ask(node);
    } catch (error) {
      if (!isThemisError(error)) throw error;
      return undefined;
    }
  }
}
