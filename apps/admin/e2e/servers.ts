import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { clientFiles, makeAuthorities, nodeFiles } from '@themisdb/pki';
import { freePortRange, ServerProcess } from '@themisdb/testing/server-process';

/** A set of server processes that run the built code. They are not started yet. */
export interface Servers {
  /** The address of the first node. */
  readonly url: string;
  readonly nodes: readonly ServerProcess[];
  /** A client with full access, in the namespace `demo`. */
  readonly client: ThemisClient;
}

/** The test timeout. It is so long that only a hang exceeds it, even on a busy machine. */
export const timeoutMs = Number(process.env['E2E_TIMEOUT_MS'] ?? 180_000);

export const password = 'correct horse';
const limits = { passwordCost: 10 };
const dayMs = 86_400_000;

/** One node without authentication. The client keeps working after a test creates the user `root`. */
export async function oneNode(folder: string, config: object = {}): Promise<Servers> {
  const port = await freePortRange(1);
  writeFiles(folder, { 'field.keys': randomBytes(32).toString('base64') });
  const variables = { THEMIS_ENCRYPTION_KEYS: join(folder, 'field.keys') };
  const node = new ServerProcess({ folder, port, config: { limits, ...config }, variables });
  const client = new ThemisClient({
    url: node.url,
    namespace: 'demo',
    timeoutMs: timeoutMs,
    protocol: 'http',
    auth: { user: 'root', password },
  });
  return { url: node.url, nodes: [node], client };
}

/**
 * Three nodes with four shards and certificates. Node 3's certificate expires in nine days. The folders
 * `admin`, `watcher`, `mouse` and `keyboard` hold operator certificates.
 */
export async function securedCluster(folder: string): Promise<Servers> {
  const firstPort = await freePortRange(6);
  const cluster = 'skyline';
  const nowMs = Date.now();
  const authorities = makeAuthorities(cluster, nowMs - 400 * dayMs);
  const peers = [1, 2, 3].map((id) => ({
    id,
    address: `127.0.0.1:${firstPort + id + 2}`,
    url: `https://127.0.0.1:${firstPort + id - 1}`,
  }));
  const nodes = peers.map(({ id: node, address: listen }) => {
    const certs = join(folder, `node${node}`);
    const issuedMs = nowMs - [290, 310, 355.5][node - 1]! * dayMs;
    writeFiles(
      certs,
      nodeFiles(authorities, { cluster, node, hosts: ['127.0.0.1'], nowMs: issuedMs }),
    );
    // The election timeout is long enough that a busy machine does not trigger an election.
    const config = {
      certs,
      limits,
      cluster: {
        id: cluster,
        node,
        shards: 4,
        listen,
        peers,
        electionMs: 4000,
        heartbeatMs: 400,
        leaderWaitMs: 20_000,
      },
    };
    return new ServerProcess({ folder: certs, port: firstPort + node - 1, config });
  });
  const operator = (
    name: string,
    capabilities: readonly string[],
  ): { cert: string; key: string } => {
    const files = clientFiles(
      authorities,
      { kind: 'operator', cluster, name, capabilities },
      nowMs,
    );
    writeFiles(join(folder, name), files);
    return { cert: files['client.crt']!, key: files['client.key']! };
  };
  for (const name of ['watcher', 'mouse', 'keyboard']) operator(name, ['view_topology']);
  const { url } = peers[0]!;
  const client = new ThemisClient({
    url,
    namespace: 'demo',
    timeoutMs: timeoutMs,
    operator: operator('admin', ['admin']),
    certs: join(folder, 'admin'),
  });
  return { url, nodes, client };
}

export function writeFiles(folder: string, files: Readonly<Record<string, string>>): void {
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(folder, name), text, { mode: 0o600 });
}
