import { makeTransport, type Transport } from '@themisdb/client';
import { themisError } from '@themisdb/protocol';
import { topologyTable } from './topology-table.ts';
import type { Terminal } from '../terminal.ts';
import { clientFolder } from '../client-folder.ts';
import { adminFolder, writeConfigFiles, type DevClusterOptions } from './config-files.ts';
import { prefixOf, readableLine, withPrefix } from './log-lines.ts';
import { NodeProcess } from './node-process.ts';
import { openDistantLink } from './distant-links.ts';
import { rawStream } from '../clean-output.ts';

const readyWithinMs = 60_000;
const pollMs = 100;

export const helpText = `  k 2   kill node 2 (SIGKILL)          r 2   start or restart node 2
  s 2   stop it gracefully (SIGTERM)   t     show leaders and replication lag
  q     stop all nodes                 ?     show this help
`;

const cannotRestartInMemory =
  'its data is in memory, so it cannot rejoin after a restart; use --engine rocksdb to restart nodes';

/** A local development cluster with one child process per node. */
export class DevCluster {
  readonly nodes: readonly NodeProcess[];
  readonly #terminal: Terminal;
  readonly #options: DevClusterOptions;
  readonly #keepsData: boolean;
  readonly #transport: Transport;

  constructor(options: DevClusterOptions, command: readonly string[], terminal: Terminal) {
    this.#terminal = terminal;
    this.#options = options;
    this.#keepsData = options.engine !== 'memory';
    const nodes = writeConfigFiles(options);
    const tls = options.secure === true ? clientFolder(adminFolder(options.folder)).tls : undefined;
    this.#transport = makeTransport({ connectionsMax: 1, tls });
    this.nodes = nodes.map((node) => {
      const prefix = prefixOf(node.id, { hasColor: terminal.hasColor });
      const print = (text: string): void =>
        void rawStream(terminal.stdout).write(withPrefix(prefix, text));
      return new NodeProcess({
        node,
        command,
        transport: this.#transport,
        onLine: (line) => print(readableLine(line)),
        onEnd: (how) => {
          const next = this.#keepsData ? `; r ${node.id} starts it again` : '';
          print(`exited unexpectedly (${how})${next}`);
        },
      });
    });
  }

  /** Resolves when every node is ready. */
  async start(): Promise<void> {
    const { regions, peerPort, nodes } = this.#options;
    if (regions !== undefined)
      for (let port = peerPort; port < peerPort + nodes; port++)
        await openDistantLink(port + nodes, port);
    for (const node of this.nodes) node.start();
    const endMs = performance.now() + readyWithinMs;
    for (const node of this.nodes) {
      while (!(await node.isReady())) {
        const isLate = performance.now() > endMs;
        if (isLate || !node.isRunning) throw notStarted(node, isLate);
        await new Promise((resolve) => setTimeout(resolve, pollMs));
      }
    }
  }

  /** Stops the nodes one at a time, so that each can transfer leadership to a running node. */
  async stop(): Promise<void> {
    await this.#transport.close();
    for (const node of this.nodes) await node.end('SIGTERM');
  }

  async kill(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.end('SIGKILL')));
  }

  /** Runs one line of user input. Returns false if the cluster should stop. */
  async handleCommand(line: string): Promise<boolean> {
    const [verb = '', number = ''] = line.trim().split(/\s+/);
    if (verb === '') return true;
    if (verb === 'q') return false;
    if (verb === 't') await this.#tellTopology();
    else if (verb === '?') this.#print(helpText);
    else await this.#toNode(verb, number);
    return true;
  }

  async #toNode(verb: string, number: string): Promise<void> {
    const node = this.nodes.find(({ node: { id } }) => String(id) === number);
    if (!['k', 'r', 's'].includes(verb) || node === undefined) return this.#print(helpText);
    const name = `node ${node.node.id}`;
    if (verb === 'r' && !this.#keepsData) return this.#print(`${name}: ${cannotRestartInMemory}\n`);
    if (verb === 'k') {
      await node.end('SIGKILL');
      this.#print(`${name} is killed\n`);
    } else {
      await node.end('SIGTERM');
      if (verb === 's') this.#print(`${name} is stopped\n`);
      else node.start();
    }
  }

  async #tellTopology(): Promise<void> {
    for (const node of this.nodes) {
      if (!node.isRunning) continue;
      try {
        const response = await node.ask('/api/admin/cluster', 2000);
        return this.#print(topologyTable(JSON.parse(await response.text())));
      } catch {
        // Try the next node.
      }
    }
    this.#print('no node is responding\n');
  }

  #print(text: string): void {
    this.#terminal.stdout.write(text);
  }
}

function notStarted({ node }: NodeProcess, isLate: boolean): Error {
  const why = isLate ? `was not ready within ${readyWithinMs / 1000} s` : 'ended';
  return themisError('CONNECTION_FAILED', {
    message: `node ${node.id} ${why}; see its log output above (${node.configFile})`,
  });
}
