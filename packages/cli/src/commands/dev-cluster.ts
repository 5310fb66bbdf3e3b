import { createInterface, type Interface } from 'node:readline';
import { Option } from 'commander';
import { makeConfig } from '@themisdb/server';
import { adminFolder } from '../dev-cluster/config-files.ts';
import { DevCluster, helpText } from '../dev-cluster/dev-cluster.ts';
import { onNpxExit } from '../interrupt.ts';
import { exitCodes, type Terminal } from '../terminal.ts';
import { whole } from '../whole-number.ts';
import type { Setup } from './index.ts';
import { regionList } from '../region-list.ts';
import { roundTripMs } from '../dev-cluster/distant-links.ts';
import { rawStream } from '../clean-output.ts';

interface Flags {
  readonly nodes: number;
  readonly data: string;
  readonly port: number;
  readonly peerPort: number;
  readonly engine: string;
  readonly shards?: number;
  readonly secure: boolean;
  readonly regions?: readonly string[];
}

export const setupDevCluster: Setup = (command, terminal, fail) => {
  command
    .option('--nodes <count>', 'number of nodes, 2 to 9', whole(2, 9), 3)
    .option('--data <folder>', 'folder for data and configuration files', './data/dev-cluster')
    .option(
      '--port <port>',
      'HTTP port of node 1; other nodes use the next ports',
      whole(1, 65_000),
      8081,
    )
    .option(
      '--peer-port <port>',
      'peer port of node 1; other nodes use the next ports',
      whole(1, 65_000),
      7081,
    )
    .addOption(
      new Option('--engine <engine>', 'storage engine')
        .choices(['rocksdb', 'memory'])
        .default('rocksdb'),
    )
    .option('--shards <count>', 'number of shards of a new cluster', whole(1, 1024))
    .option(
      '--regions <names>',
      `divide the nodes among regions that are ${roundTripMs} ms apart; by default, each gets three`,
      regionList,
    )
    .option('--secure', 'enable TLS and require authentication', false)
    .action(async (flags: Flags) => {
      const regions = flags.regions?.length ?? 1;
      const nodes =
        command.getOptionValueSource('nodes') === 'default'
          ? Math.min(9, flags.nodes * regions)
          : flags.nodes;
      if (nodes < regions)
        command.error(
          `error: ${nodes} nodes cannot be in ${regions} regions; raise --nodes, or name fewer regions`,
        );
      fail(await run({ ...flags, nodes }, terminal));
    });
};

async function run(flags: Flags, terminal: Terminal): Promise<number> {
  const { nodes, data: folder, port, peerPort, engine, shards, secure, regions } = flags;
  // Validate here, so that the error is reported once instead of by every node.
  makeConfig({ 'cluster-shards': shards });
  const command = [process.execPath, ...process.execArgv, process.argv[1]!];
  const cluster = new DevCluster(
    { nodes, folder, port, peerPort, engine, shards, secure, regions },
    command,
    terminal,
  );
  const interrupts = new Interrupts(terminal);
  // Ignore output errors, so that the nodes are still stopped if the terminal has been closed.
  for (const stream of [terminal.stdout, terminal.stderr]) rawStream(stream).on('error', () => {});
  try {
    await Promise.race([cluster.start(), interrupts.next()]);
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  if (interrupts.count === 0) {
    const urls = cluster.nodes.map(({ node }) => node.url);
    const toTry = secure ? securedExamples(urls, adminFolder(flags.data)) : examples(urls);
    terminal.stdout.write(welcome(urls, toTry, terminal));
    await untilStopped(cluster, interrupts, terminal);
  }
  terminal.stderr.write('stopping the nodes one by one …\n');
  const isCutShort = await Promise.race([
    cluster.stop().then(() => false),
    interrupts.next().then(() => true),
  ]);
  if (isCutShort) await cluster.kill();
  return isCutShort ? exitCodes.failed : exitCodes.ok;
}

/** Receives Ctrl-C, SIGTERM and terminal hangups, any number of times. */
class Interrupts {
  count = 0;
  #waiting: (() => void)[] = [];

  constructor({ variables }: Terminal) {
    const interrupt = (): void => {
      this.count++;
      for (const wake of this.#waiting.splice(0)) wake();
    };
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, interrupt);
    onNpxExit(variables, () => {
      // Ctrl-C also terminates npx. Count the end of npx as an interrupt only if no signal has arrived, so
      // that one Ctrl-C does not count twice.
      if (this.count === 0) interrupt();
    });
  }

  next(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }
}

/** Waits for a signal or for `q`. Then releases standard input, which would keep the process alive. */
async function untilStopped(
  cluster: DevCluster,
  interrupts: Interrupts,
  terminal: Terminal,
): Promise<void> {
  // Commands are read only from a terminal.
  if (!terminal.isInTerminal) return interrupts.next();
  const lines = createInterface({ input: terminal.stdin });
  try {
    await Promise.race([interrupts.next(), untilQuit(cluster, lines)]);
  } finally {
    lines.close();
  }
}

/** Runs the user's commands until `q` is entered. */
async function untilQuit(cluster: DevCluster, lines: Interface): Promise<void> {
  for await (const line of lines) if (!(await cluster.handleCommand(line))) return;
  // End of input does not stop the cluster.
  return new Promise(() => {});
}

function welcome(urls: readonly string[], toTry: string, { isInTerminal }: Terminal): string {
  return `
  ${urls.length} nodes are ready:  ${urls.join('  ')}

  Try it:
${toTry}
${isInTerminal ? `\n  Type:\n${helpText}` : ''}
  Stop with Ctrl-C.

`;
}

function examples(urls: readonly string[]): string {
  const [first, second = first] = urls;
  const last = urls.at(-1);
  return `    npx themisdb shell --url ${first} -e 'CREATE TABLE films (year int)'
    npx themisdb shell --url ${second} -e 'INSERT INTO films VALUES (1979)'    # write at one node
    npx themisdb shell --url ${last} -e 'TABLE films'                        # read at another
    npx themisdb topology --url ${first}                                    # who leads
    Open ${first}/ui in a browser, or set DATABASE_URL=${first!.replace('http://', 'postgres://postgres@')}/postgres`;
}

function securedExamples([url]: readonly string[], folder: string): string {
  return `    export THEMIS_CERTS=${folder}          # you are administrator with it
    npx themisdb topology                                                # who leads
    npx themisdb user add anna --role owner                              # prints her password
    curl --cacert ${folder}/root.crt -u anna ${url}/collections
    npx themisdb console                                                 # the web console, logged in
    npx themisdb shell`;
}
