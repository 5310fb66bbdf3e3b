import { hasCode, type Disk, type DiskFile } from '@themisdb/base';
import { overriding } from '../world/shard-calls.ts';
import { addressOf, urlOf, type SimServer } from '../world/sim-server.ts';
import { stackOf } from '../world/violation.ts';
import type { ServerCluster } from './server-cluster.ts';

const restartMs = 100;
/** With this size, a short run reaches the end of a segment. */
const segmentBytes = 8 * 1024;

/**
 * One node with session processes. Each process is a server of the cluster, so that clients can connect to it, and the
 * first is the owner. This class takes the place of the supervisor.
 */
export class NodeProcesses {
  readonly #cluster: ServerCluster;
  readonly #count: number;
  readonly #lagBytesMax: number;

  /**
   * @param count The number of session processes.
   * @param lagBytesMax With the default, a short pause is enough to evict a process.
   */
  constructor(cluster: ServerCluster, count: number, lagBytesMax: number = 8 * segmentBytes) {
    this.#lagBytesMax = lagBytesMax;
    this.#cluster = cluster;
    this.#count = count;
  }

  get owner(): SimServer {
    return this.#cluster.servers[0]!;
  }

  get sessions(): readonly SimServer[] {
    return this.#cluster.servers.slice(1);
  }

  /** Starts all processes, and waits until they are ready. */
  async start(shards: number): Promise<void> {
    const cluster = this.#cluster;
    const peers = Array.from({ length: this.#count + 1 }, (_, n) => ({
      id: processIdOf(n + 1),
      address: addressOf(n + 1),
      url: urlOf(n + 1),
    }));
    const addresses = { peers, link: addressOf(1).replace(':7000', ':7001') };
    const onEvicted = (id: number): void => {
      cluster.marks.hit('a session process was evicted');
      this.kill(this.sessions.find((each) => processIdOf(each.id) === id)!);
    };
    const owner = cluster.addServer({ 'cluster.shards': shards }, () => ({
      ...addresses,
      role: 'owner',
      mirrors: { folder: 'processes/feed', segmentBytes, lagBytesMax: this.#lagBytesMax },
      onEvicted,
    }));
    await this.untilReady();
    for (const { id } of peers.slice(1)) {
      const at = cluster.servers.length;
      const session = cluster.addServer({}, () => ({
        ...addresses,
        role: 'session',
        id,
        clusterUuid: owner.clusterUuid!,
        ownerDisk: this.#diskFor(cluster.servers[at]!),
        onLost: (error) => this.#lost(cluster.servers[at]!, error),
      }));
      session.onOpenFailed = (error) => {
        this.#lost(session, error);
        return true;
      };
    }
    await this.untilReady();
  }

  async untilReady(): Promise<void> {
    const cluster = this.#cluster;
    for (const server of cluster.servers)
      while (!(await cluster.isReady(server))) await cluster.sleep(100);
  }

  /** Ends a session process, and replaces it shortly. */
  kill(session: SimServer): void {
    session.wipe('kill');
    const { life } = session;
    const restart = (): void => {
      if (session.life !== life) return;
      if (this.owner.isListening) session.start();
      else this.#cluster.scheduler.at(restartMs, restart);
    };
    this.#cluster.scheduler.at(restartMs, restart);
  }

  /** Ends all processes. The session processes return once the owner has been started again. */
  stopOwner(how: 'kill' | 'power failure'): void {
    for (const session of this.sessions) this.kill(session);
    this.owner.stop(how);
  }

  #lost(session: SimServer, error: unknown): void {
    if (!hasCode(error, 'CONNECTION_FAILED'))
      this.#cluster.violations.report('a mirror can follow its owner', stackOf(error));
    this.kill(session);
  }

  /** The owner's disk as a session process sees it: its results wait while that process is paused, and end with it. */
  #diskFor(session: SimServer): Disk {
    const { life, env } = session;
    const { disk } = this.owner.env;
    const delivered = <Result>(operation: Promise<Result>): Promise<Result> =>
      new Promise((resolve) => {
        const deliver = (): void =>
          void env.scheduler.at(0, () => session.life === life && resolve(operation));
        operation.then(deliver, deliver);
      });
    const fileOf = (file: DiskFile): DiskFile =>
      overriding(file, { read: (position, length) => delivered(file.read(position, length)) });
    return overriding<Disk>(disk, {
      open: (path, options) => delivered(disk.open(path, options).then(fileOf)),
    });
  }
}

function processIdOf(server: number): number {
  return server === 1 ? 1 : 899 + server;
}
