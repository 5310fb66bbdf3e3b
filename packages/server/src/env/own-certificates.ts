import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { clientFiles, makeAuthorities, nodeFiles } from '@themisdb/pki';
import type { ServerConfig } from '../config/server-config.ts';
import { makeNodeEnv } from './index.ts';
import { writeFiles } from './write-files.ts';

/** The keys of the authorities are discarded, so nothing can be renewed. */
const days = 3650;

/**
 * Returns the certificate folder of a server that has the setting `password`. The certificates are created at the first start,
 * and again when `hosts` changes.
 */
export function ownCertificates(config: ServerConfig): string {
  const folder = makeNodeEnv({ dataRoot: config.data }).disk.nativePath('certs');
  const bound = ['0.0.0.0', '::'].includes(config.host) ? [] : [config.host];
  const hosts = [...new Set(['localhost', '127.0.0.1', '::1', ...bound, ...config.hosts])];
  const names = `${hosts.join('\n')}\n`;
  // This file is written last, so an interrupted start begins again.
  const marker = join(folder, 'hosts');
  if (existsSync(marker) && readFileSync(marker, 'utf8') === names) return folder;
  rmSync(marker, { force: true });

  const cluster = config.cluster.id;
  const nowMs = Date.now();
  const authorities = makeAuthorities(cluster, nowMs);
  const admin = { kind: 'operator', cluster, name: 'admin', capabilities: ['admin'] } as const;
  writeFiles(join(folder, 'admin'), {
    ...clientFiles(authorities, admin, nowMs, days),
    url: `https://localhost:${config.port}\n`,
  });
  writeFiles(folder, {
    ...nodeFiles(authorities, { cluster, node: 1, hosts, nowMs, days }),
    hosts: names,
  });
  return folder;
}
