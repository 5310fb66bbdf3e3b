import { connect as connectTls } from 'node:tls';
import type { SizesBody } from '@themisdb/protocol';
import { connect, tlsOf, urlOf, withClient } from '../connection.ts';
import {
  leadsOf,
  topologyTable,
  shardsTable,
  type Topology,
} from '../dev-cluster/topology-table.ts';
import { alignColumns } from '../render/columns.ts';
import type { Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';
import { sizesText } from './sizes.ts';

interface Flags {
  readonly url?: string;
  readonly lag: boolean;
  readonly shards: boolean;
  readonly sizes: boolean;
}

const dayMs = 86_400_000;
const timeoutMs = 2000;

export const setupTopology: Setup = (command, terminal) => {
  withUrl(command)
    .option('--lag', "show each node's replication lag instead of its certificate", false)
    .option('--shards', "show each shard's share of the token ring and its replicas", false)
    .option('--sizes', 'show the size of each shard and node, and the free disk space', false)
    .action(async (flags: Flags) => {
      if (flags.sizes)
        return withClient(flags, terminal, async (client) => {
          const sizes = await client.request<SizesBody>('GET', '/api/admin/sizes');
          terminal.stdout.write(sizesText({ ...sizes, collections: [] }));
        });
      const urls = urlOf(flags, terminal).split(',');
      const topology = await topologyFrom(urls, terminal);
      if (flags.shards) return void terminal.stdout.write(shardsTable(topology));
      terminal.stdout.write(
        flags.lag
          ? topologyTable(topology)
          : await nodeCertificateTable(topology, urls[0]!, terminal),
      );
    });
};

/** Tries nodes until one knows a leader, because a partitioned node would report all others as down. */
async function topologyFrom(
  [url, ...others]: readonly string[],
  terminal: Terminal,
): Promise<Topology> {
  const client = connect({ url: [url, ...others].join() }, terminal);
  try {
    const topology = await client.request<Topology>('GET', '/api/admin/cluster');
    const hasLeader = topology.nodes.some(({ role }) => role === 'leader');
    return hasLeader || others.length === 0 ? topology : await topologyFrom(others, terminal);
  } finally {
    await client.close();
  }
}

async function nodeCertificateTable(
  topology: Topology,
  own: string,
  terminal: Terminal,
): Promise<string> {
  const hasShards = (topology.shards?.length ?? 1) > 1;
  const rows = await Promise.all(
    topology.nodes.map(async (node) => {
      const { id, role = '?', is_reachable } = node;
      // A single server knows only the address on its own machine or container.
      const url = topology.nodes.length === 1 ? own : (node.url ?? own);
      const leads = hasShards ? leadsOf(node, topology) : role;
      const isSecured = url.startsWith('https:');
      return [
        String(id),
        is_reachable ? leads : 'not reachable',
        url,
        isSecured ? await validFor(url, terminal) : 'none',
      ];
    }),
  );
  return alignColumns([['node', hasShards ? 'leads' : 'role', 'address', 'certificate'], ...rows]);
}

/** Returns the remaining validity of a server's certificate in hours or days. */
function validFor(url: string, terminal: Terminal): Promise<string> {
  const { hostname, port } = new URL(url);
  const host = hostname.replaceAll(/[[\]]/g, '');
  const socket = connectTls({ ...tlsOf(terminal), host, port: Number(port || 443) });
  return new Promise((resolve) => {
    const tell = (text: string): void => {
      socket.destroy();
      resolve(text);
    };
    socket.setTimeout(timeoutMs, () => tell('no response'));
    socket.on('error', (error) => tell(error.message));
    socket.on('secureConnect', () => {
      const leftMs = Date.parse(socket.getPeerCertificate().valid_to) - Date.now();
      tell(
        leftMs < 2 * dayMs
          ? `${Math.round((24 * leftMs) / dayMs)} h`
          : `${Math.round(leftMs / dayMs)} days`,
      );
    });
  });
}
