import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { clientFiles, makeAuthorities, nodeFiles } from '@themisdb/pki';
import { writeFiles } from '@themisdb/server/env';

export interface DevNode {
  readonly id: number;
  readonly url: string;
  readonly folder: string;
  readonly configFile: string;
}

export interface DevClusterOptions {
  readonly nodes: number;
  /** Holds a folder and a configuration file for each node. */
  readonly folder: string;
  /** The HTTP port of node 1. Other nodes use the following ports. */
  readonly port: number;
  /** The peer port of node 1. Other nodes use the following ports. */
  readonly peerPort: number;
  readonly engine: string;
  /** The number of shards of a new cluster. Defaults to that of the existing data, or 1. */
  readonly shards?: number | undefined;
  /** Enables TLS. The certificates are regenerated at every start. */
  readonly secure?: boolean | undefined;
  /** Consecutive nodes share a region. Nodes of different regions connect through proxies, on the ports after the peer ports. */
  readonly regions?: readonly string[] | undefined;
}

/** The folder with the administrator's certificate, for THEMIS_CERTS. */
export function adminFolder(folder: string): string {
  return join(folder, 'certs', 'admin');
}

/** Writes a configuration file for each node. The user can also start a node manually with it. */
export function writeConfigFiles(options: DevClusterOptions): DevNode[] {
  const { nodes, port, peerPort, shards, regions } = options;
  const folder = resolve(options.folder);
  mkdirSync(folder, { recursive: true });
  const ids = Array.from({ length: nodes }, (_, n) => n + 1);
  const scheme = options.secure === true ? 'https' : 'http';
  const urlOf = (id: number): string => `${scheme}://127.0.0.1:${port + id - 1}`;
  const certs = join(folder, 'certs');
  if (options.secure === true) writeCertificates(certs, ids, ids.map(urlOf));
  const regionOf = (id: number): string | undefined =>
    regions?.[Math.floor(((id - 1) * regions.length) / nodes)];
  const peersOf = (own: number): string =>
    ids
      .map((id) => {
        const first = regionOf(id) === regionOf(own) ? peerPort : peerPort + nodes;
        const locality = regions
          ? `, region: ${JSON.stringify(regionOf(id))}, datacenter: dc${id}`
          : '';
        return `    - { id: ${id}, address: "127.0.0.1:${first + id - 1}", url: "${urlOf(id)}"${locality} }\n`;
      })
      .join('');
  const shardsLine = shards === undefined ? '' : `  shards: ${shards}\n`;
  return ids.map((id) => {
    const node: DevNode = {
      id,
      url: urlOf(id),
      folder: join(folder, `node${id}`),
      configFile: join(folder, `node${id}.yaml`),
    };
    const text = `# Written by themisdb dev-cluster at every start.
port: ${port + id - 1}
data: ${JSON.stringify(node.folder)}
engine: ${options.engine}
${options.secure === true ? `certs: ${JSON.stringify(join(certs, `node${id}`))}\n` : ''}cluster:
  id: dev
  node: ${id}
${shardsLine}  listen: "127.0.0.1:${peerPort + id - 1}"
  peers:
${peersOf(id)}`;
    writeFileSync(node.configFile, text);
    return node;
  });
}

function writeCertificates(
  folder: string,
  nodes: readonly number[],
  urls: readonly string[],
): void {
  const nowMs = Date.now();
  const cluster = 'dev';
  const authorities = makeAuthorities(cluster, nowMs);
  const hosts = ['localhost', '127.0.0.1', '::1'];
  for (const node of nodes) {
    writeFiles(
      join(folder, `node${node}`),
      nodeFiles(authorities, { cluster, node, hosts, nowMs }),
    );
  }
  const admin = clientFiles(authorities, { kind: 'operator', cluster, name: 'admin' }, nowMs);
  writeFiles(join(folder, 'admin'), { ...admin, url: `${urls.join(',')}\n` });
}
