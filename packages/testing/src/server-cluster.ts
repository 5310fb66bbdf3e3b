import { join } from 'node:path';
import { freePorts, ServerProcess, type AdditionalConfig } from './server-process.ts';
import { until } from './until.ts';

export interface ServerClusterOptions {
  readonly folder: string;
  /** The number of nodes. With 1, the server runs standalone. */
  readonly nodes: number;
  readonly config?: AdditionalConfig;
  /** The `themisdb` command of another build. */
  readonly command?: string;
  readonly variablesOf?: (node: number) => Readonly<Record<string, string>>;
  /** Returns the Node.js flags for a node's process. */
  readonly nodeFlagsOf?: (node: number) => readonly string[];
  /** Whether a single node gets a peer address, so that others can join it. */
  readonly mayGrow?: boolean;
  /** Routes the connections between the nodes through an intermediary, such as a proxy. */
  readonly openLinks?: (peerPorts: readonly number[]) => Promise<Links>;
}

/** Connects nodes that do not reach each other directly. */
export interface Links {
  /** The port at which node `from` reaches node `to`. */
  portOf(from: number, to: number): number;
  /** Replaces `node` with a process that listens on `peerPort`, and recreates its links. */
  replace(node: number, peerPort: number): Promise<void>;
}

interface Member {
  readonly id: number;
  readonly httpPort: number;
  readonly peerPort: number;
}

/**
 * The server processes of a local cluster, which are initially stopped. The process at index n has the node
 * ID n + 1, unless that node has been replaced. Outside the server, only this class knows the format of a
 * cluster's configuration.
 */
export class ServerCluster {
  readonly nodes: ServerProcess[] = [];
  readonly #options: ServerClusterOptions;
  readonly #members: Member[];
  readonly #links: Links | undefined;
  #idMax: number;

  private constructor(options: ServerClusterOptions, members: Member[], links: Links | undefined) {
    this.#options = options;
    this.#members = members;
    this.#links = links;
    this.#idMax = members.length;
    for (const n of members.keys()) this.nodes.push(this.#makeProcess(n));
  }

  static async make(options: ServerClusterOptions): Promise<ServerCluster> {
    const { nodes, openLinks } = options;
    const ports = await freePorts(2 * nodes);
    const members = Array.from({ length: nodes }, (_, n) => ({
      id: n + 1,
      httpPort: ports[n]!,
      peerPort: ports[nodes + n]!,
    }));
    const links = await openLinks?.(members.map(({ peerPort }) => peerPort));
    return new ServerCluster(options, members, links);
  }

  idOf(n: number): number {
    return this.#members[n]!.id;
  }

  /**
   * Replaces a permanently failed node with a new, empty node that is configured to join the cluster. Also
   * updates the configuration files of the other nodes, which take effect when those nodes receive SIGHUP.
   * The caller must still start the new node and add it as a member.
   */
  async replace(n: number): Promise<void> {
    if (this.nodes.length === 1) throw new Error('a single server has no cluster to join');
    if (this.nodes[n]!.isRunning) throw new Error(`the server at ${this.nodes[n]!.url} still runs`);
    const [httpPort, peerPort] = (await freePorts(2)) as [number, number];
    await this.#links?.replace(n, peerPort);
    this.#members[n] = { id: ++this.#idMax, httpPort, peerPort };
    this.nodes[n] = this.#makeProcess(n, { join: true });
    this.nodes.forEach((node, other) => {
      if (other !== n) node.configure(this.#configOf(other));
    });
  }

  /**
   * Creates an empty node that waits to be added, without starting it. Returns the body with which
   * `POST /api/admin/nodes` registers it.
   */
  async add(): Promise<{ readonly id: number; readonly address: string; readonly url: string }> {
    const [httpPort, peerPort] = (await freePorts(2)) as [number, number];
    const n = this.#members.push({ id: ++this.#idMax, httpPort, peerPort }) - 1;
    this.nodes.push(this.#makeProcess(n, { join: true }));
    return { id: this.#idMax, address: `127.0.0.1:${peerPort}`, url: this.nodes[n]!.url };
  }

  /** Removes `cluster.join` from a node's configuration. Call this once the node has become a member. */
  settle(n: number): void {
    this.nodes[n]!.configure(this.#configOf(n));
  }

  /** Creates a router node, which only forwards requests, without starting it. */
  async makeRouter(): Promise<ServerProcess> {
    const node = ++this.#idMax;
    const peers = [
      {
        id: this.idOf(0),
        address: `127.0.0.1:${this.#members[0]!.peerPort}`,
        url: this.nodes[0]!.url,
      },
    ];
    const [port] = await freePorts(1);
    const config = { roles: ['router'], cluster: { node, peers } };
    return new ServerProcess({
      command: this.#options.command,
      folder: join(this.#options.folder, `node${node}`),
      port: port!,
      config,
    });
  }

  #makeProcess(n: number, membership: { readonly join?: true } = {}): ServerProcess {
    const { folder, variablesOf, nodeFlagsOf } = this.#options;
    const { id, httpPort } = this.#members[n]!;
    return new ServerProcess({
      command: this.#options.command,
      folder: join(folder, `node${id}`),
      port: httpPort,
      config: this.#configOf(n, membership),
      variables: variablesOf?.(n) ?? {},
      nodeFlags: nodeFlagsOf?.(n) ?? [],
    });
  }

  #configOf(n: number, membership: { readonly join?: true } = {}): AdditionalConfig {
    const { config } = this.#options;
    if (this.#members.length === 1 && this.#options.mayGrow !== true) return { ...config };
    const { id, peerPort } = this.#members[n]!;
    const peers = this.#members.map((peer, to) => ({
      id: peer.id,
      address: `127.0.0.1:${to === n ? peerPort : (this.#links?.portOf(n, to) ?? peer.peerPort)}`,
      url: `http://127.0.0.1:${peer.httpPort}`,
    }));
    const cluster = { node: id, ...membership, listen: `127.0.0.1:${peerPort}`, peers };
    return { cluster, ...config };
  }
}

export async function makeServerCluster(options: ServerClusterOptions): Promise<ServerProcess[]> {
  return (await ServerCluster.make(options)).nodes;
}

/** Asks each node for its role and returns the index of the leader with the highest term, if any. */
export async function findLeader(nodes: readonly ServerProcess[]): Promise<number | undefined> {
  if (nodes.length === 1) return nodes[0]!.isRunning ? 0 : undefined;
  const views = await Promise.all(nodes.map(viewOf));
  let found: number | undefined;
  views.forEach((view, n) => {
    if (view?.isLeader !== true) return;
    if (found === undefined || view.term > views[found]!.term) found = n;
  });
  return found;
}

/** Like `findLeader`, but waits until a node leads. */
export async function awaitLeader(nodes: readonly ServerProcess[]): Promise<number> {
  return (await until(
    () => findLeader(nodes),
    (index) => index !== undefined,
  ))!;
}

/** Returns the index of a shard's leader as known to the first running node, if it knows one. */
export async function findShardLeader(
  nodes: readonly ServerProcess[],
  shard: number,
): Promise<number | undefined> {
  const response = await fetch(`${nodes.find((node) => node.isRunning)!.url}/api/admin/cluster`);
  const { shards } = (await response.json()) as { shards?: { leader_url?: string }[] };
  const index = nodes.findIndex(({ url }) => url === shards?.[shard - 1]?.leader_url);
  return index < 0 ? undefined : index;
}

interface View {
  readonly isLeader: boolean;
  readonly term: number;
}

async function viewOf(node: ServerProcess): Promise<View | undefined> {
  if (!node.isRunning) return undefined;
  try {
    const signal = AbortSignal.timeout(1000);
    const text = await (await fetch(`${node.url}/metrics`, { signal })).text();
    const metric = (name: string): number =>
      Number(new RegExp(`^${name}(?:\\{shard="1"\\})? (\\S+)$`, 'm').exec(text)?.[1] ?? NaN);
    return { isLeader: metric('themis_raft_is_leader') === 1, term: metric('themis_raft_term') };
  } catch {
    // Paused, or not listening yet.
    return undefined;
  }
}
