import { Link } from './link.ts';
import type { After } from './pump.ts';
import { Rules } from './rules.ts';

/**
 * The network of a cluster on one machine. Each ordered pair of nodes has its own proxy, so any
 * direction can be cut or delayed. Nodes are indexed from 0. As in TCP, bytes are never lost or
 * reordered within a connection: a cut only holds them back.
 */
export class Network {
  readonly #nodes: number;
  readonly #rules: Rules;
  readonly #after: After;
  readonly #links = new Map<string, Link>();

  private constructor(nodes: number, after: After) {
    this.#nodes = nodes;
    this.#rules = new Rules(nodes);
    this.#after = after;
  }

  static async open(
    peerPorts: readonly number[],
    after: After = (delayMs, run) => void setTimeout(run, delayMs),
  ): Promise<Network> {
    const network = new Network(peerPorts.length, after);
    for (const [from, to] of network.#pairs()) await network.#open(from, to, peerPorts[to]!);
    return network;
  }

  /**
   * Replaces `node` with a process that listens on `peerPort`. Its links get new ports, and the rules
   * are kept.
   */
  async replace(node: number, peerPort: number): Promise<void> {
    for (const [from, to] of this.#pairs()) {
      if (from !== node && to !== node) continue;
      const old = this.link(from, to);
      await this.#open(from, to, to === node ? peerPort : old.targetPort);
      await old.close();
    }
  }

  /** Returns the port at which `from` reaches `to`. */
  portOf(from: number, to: number): number {
    return this.link(from, to).port;
  }

  link(from: number, to: number): Link {
    const link = this.#links.get(`${from} ${to}`);
    if (link === undefined) throw new Error(`there is no link from ${from} to ${to}`);
    return link;
  }

  /** Blocks traffic from `from` to `to`. */
  cut(from: number, to: number): void {
    this.#rules.change(from, to, { isCut: true });
  }

  /** Cuts a node off from all others, in both directions. */
  isolate(node: number): void {
    this.cutOutgoing(node);
    this.cutIncoming(node);
  }

  cutOutgoing(node: number): void {
    for (const [from, to] of this.#pairs()) if (from === node) this.cut(from, to);
  }

  cutIncoming(node: number): void {
    for (const [from, to] of this.#pairs()) if (to === node) this.cut(from, to);
  }

  /** Isolates every node. */
  cutAll(): void {
    for (const [from, to] of this.#pairs()) this.cut(from, to);
  }

  delayAll(delayMs: number): void {
    for (const [from, to] of this.#pairs()) this.#rules.change(from, to, { delayMs });
  }

  /** Removes all cuts and delays, and delivers the held bytes. */
  heal(): void {
    for (const [from, to] of this.#pairs()) {
      this.#rules.change(from, to, { isCut: false, delayMs: 0 });
    }
  }

  async close(): Promise<void> {
    for (const link of this.#links.values()) await link.close();
  }

  async #open(from: number, to: number, targetPort: number): Promise<void> {
    const options = { from, to, targetPort, rules: this.#rules, after: this.#after };
    this.#links.set(`${from} ${to}`, await Link.open(options));
  }

  #pairs(): [from: number, to: number][] {
    const nodes = Array.from({ length: this.#nodes }, (_, node) => node);
    return nodes.flatMap((from) =>
      nodes.filter((to) => to !== from).map((to): [number, number] => [from, to]),
    );
  }
}
