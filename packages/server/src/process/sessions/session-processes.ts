import { mkdtempSync, rmSync, utimes } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { limitsOfSession, type ProcessPlan } from '../../config/processes.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { urlOf } from '../../http/transport/http-front.ts';
import type { DatabaseNode } from '../../node/node.ts';
import { processesFolder, type OwnerRole } from '../../node/node-options.ts';
import type { ClientPort } from '../../node/open-fronts.ts';
import { Dealer } from './dealer.ts';
import { SupervisedProcess } from './supervised-process.ts';

const ownerId = 1;
/** Transaction ids have room for 10 bits of the id of a process. */
const firstSessionId = 901;
/** The time that a process gets to close, after its requests have been aborted. */
const closingMs = 15_000;
const touchEveryMs = 600_000;

/** The session processes of a node, as their owner sees them. It takes the place of the node's own ports. */
export class SessionProcesses implements ClientPort {
  readonly role: OwnerRole;
  url = '';
  port = 0;
  readonly #config: ServerConfig;
  readonly #plan: ProcessPlan;
  /** Only this user can enter it. The data folder could be too deep for the path of a socket. */
  readonly #sockets = mkdtempSync(join(tmpdir(), 'themisdb-'));
  readonly #processes = new Map<number, SupervisedProcess>();
  #dealer: Dealer | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(config: ServerConfig, plan: ProcessPlan) {
    const ids = Array.from({ length: plan.sessions }, (_, n) => firstSessionId + n);
    this.#config = config;
    this.#plan = plan;
    this.role = {
      role: 'owner',
      peers: [ownerId, ...ids].map((id) => ({
        id,
        address: join(this.#sockets, String(id)),
        url: '',
      })),
      link: join(this.#sockets, 'link'),
      mirrors: { folder: `${processesFolder}/feed` },
      onEvicted: (id, reason) => this.#processes.get(id)?.kill(reason),
    };
  }

  /** Opens the ports, and resolves when all processes serve them. @throws CONFIG_INVALID if a port is in use. */
  async start(node: DatabaseNode, watchdog: boolean): Promise<void> {
    const { peers, link } = this.role;
    const dealer = (this.#dealer = await Dealer.open(this.#config, () => {
      const serving = [...this.#processes.values()].filter(({ isServing }) => isServing);
      const responding = serving.filter(({ id }) => node.sessionLinks!.isResponding(id));
      return responding.length > 0 ? responding : serving;
    }));
    this.port = dealer.port;
    this.url = urlOf(this.#config, this.port);
    node.serveAt(this.url);
    const config = {
      ...this.#config,
      data: resolve(this.#config.data),
      memoryBytes: this.#plan.memoryBytes,
      limits: limitsOfSession(this.#config, this.#plan),
    };
    const shared = {
      config,
      peers,
      link,
      watchdog,
      url: this.url,
      startedMs: node.env.clock.nowMs(),
      clusterUuid: node.nodes.clusterUuid!,
    };
    for (const { id } of peers.slice(1)) {
      const folder = join(config.data, processesFolder, String(id));
      const command = { type: 'start', id, folder, ...shared } as const;
      this.#processes.set(id, new SupervisedProcess(command, node.env.log, () => dealer.deal()));
    }
    await Promise.all([...this.#processes.values()].map((each) => each.start()));
    this.#timer = setInterval(() => this.#touchSockets(), touchEveryMs);
  }

  reload(config: ServerConfig): void {
    for (const each of this.#processes.values()) each.reload(config);
  }

  /** Accepts no more connections, and resolves when all processes have ended. */
  async close(graceMs: number): Promise<void> {
    clearInterval(this.#timer);
    this.#dealer?.close();
    await Promise.all(
      [...this.#processes.values()].map((each) => each.stop(graceMs, graceMs + closingMs)),
    );
    rmSync(this.#sockets, { recursive: true, force: true });
  }

  /** Programs that clean the temporary folder remove what looks unused. */
  #touchSockets(): void {
    const { peers, link } = this.role;
    const now = new Date();
    for (const path of [this.#sockets, link, ...peers.map(({ address }) => address)])
      utimes(path, now, now, () => undefined);
  }
}
