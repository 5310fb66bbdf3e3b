import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { authorityNames, decryptKey, nodeFiles, type Authorities } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import { loadConfig } from '@themisdb/server';
import { profileOf } from '../secure/node-profile.ts';
import { writeFiles } from '@themisdb/server/env';
import type { Setup } from './index.ts';

interface Flags {
  readonly config: string;
  readonly ca: string;
}

export const setupIssueCertificate: Setup = (command, terminal) => {
  command
    .requiredOption('--config <file>', 'configuration file of the node')
    .requiredOption(
      '--ca <folder>',
      'folder that contains the four CA certificates and nodes.key, as created by themisdb secure, and the passphrase of that key in a file named passphrase',
    )
    .addHelpText(
      'after',
      `
Writes a key and a certificate to the folder in the setting certs. The certificate is valid for one year, for the
node's own address, for the names in the setting hosts, and for localhost. The Helm chart runs this command in an
init container, so that the server itself never sees the key of the certificate authority. If the setting
roles is router, the certificate is restricted to that role, with the capabilities read and write.`,
    )
    .action(({ config: file, ca }: Flags) => {
      const { config } = loadConfig({ file, variables: terminal.variables });
      const { certs, cluster, hosts, roles } = config;
      const isRouter = roles.every((role) => role === 'router');
      const own = cluster.peers.find(({ id }) => id === cluster.node);
      if (certs === '' || (own === undefined && !isRouter))
        throw refused(
          `${file} must set certs, and either cluster.hostPattern or cluster.peers with this node`,
        );
      const host = own ? new URL(own.url).hostname.replaceAll(/[[\]]/g, '') : hostname();
      const files = nodeFiles(readAuthorities(ca, cluster.id), {
        cluster: cluster.id,
        node: cluster.node,
        hosts: [...new Set([host, ...hosts, 'localhost', '127.0.0.1', '::1'])],
        profile: isRouter ? profileOf({ role: 'router' }) : undefined,
        nowMs: Date.now(),
      });
      writeFiles(certs, files);
      terminal.stdout.write(`${certs} holds the certificate of node ${cluster.node} (${host}).\n`);
    });
};

function readAuthorities(folder: string, cluster: string): Parameters<typeof nodeFiles>[0] {
  const read = <Value>(name: string, parse: (text: string) => Value): Value => {
    try {
      return parse(readFileSync(join(folder, name), 'utf8'));
    } catch (error) {
      throw refused(`--ca: ${join(folder, name)} cannot be used: ${(error as Error).message}`);
    }
  };
  const of = (kind: keyof Authorities): { readonly certificate: X509Certificate } => ({
    certificate: read(`${authorityNames[kind]}.crt`, (text) => new X509Certificate(text)),
  });
  const passphrase = read('passphrase', (text) => text.trim());
  const key = read('nodes.key', (text) => decryptKey(text, passphrase));
  if (key === undefined) throw refused(`--ca: the passphrase does not open ${folder}/nodes.key`);
  const node = { ...of('node'), key };
  // With another name, the node would start and then reject the certificate of every operator.
  const [, made = cluster] = /^CN=(.+) nodes$/m.exec(node.certificate.subject) ?? [];
  if (made !== cluster)
    throw refused(`--ca: ${folder} belongs to the cluster ${made}, but cluster.id is ${cluster}`);
  return { root: of('root'), node, operator: of('operator'), user: of('user') };
}

function refused(message: string): Error {
  return themisError('CONFIG_INVALID', { message });
}
