import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { isIdentityName, type Profile } from '@themisdb/pki';
import { capabilities, themisError } from '@themisdb/protocol';
import { makePassword } from '@themisdb/server';
import { ask } from '../ask.ts';
import { passphrasesOf } from '../key-passphrases.ts';
import { placeOf, type NodePlace, withPort } from '../secure/addresses.ts';
import { ClusterFolder, nextAuthorities } from '../secure/cluster-folder.ts';
import { profileOf, type LimitFlags } from '../secure/node-profile.ts';
import { noSettings, sharedSettingsOf } from '../secure/shared-settings.ts';
import { commandSigner } from '../secure/signer.ts';
import type { Terminal } from '../terminal.ts';
import { whole } from '../whole-number.ts';
import type { Setup } from './index.ts';

interface Flags extends LimitFlags {
  readonly cluster: string;
  readonly signer?: string;
  readonly signerKey?: string;
  readonly in?: string;
  readonly add?: string;
  readonly user?: string;
  readonly operator?: string;
  readonly peerPort?: number;
  readonly renew: boolean;
  readonly encryptKeys: boolean;
}

export const setupSecure: Setup = (command, terminal) => {
  command
    .option('--cluster <name>', 'name of the cluster and of the folder to create', 'themis')
    .option(
      '--signer <command>',
      'command that signs with a root key in a hardware security module; it reads a SHA-256 digest and writes an ECDSA signature',
    )
    .option(
      '--signer-key <file>',
      'with --signer: the public half of the root key (P-256), as PEM or DER',
    )
    .option('--in <folder>', 'use this existing cluster folder instead of creating one')
    .option('--add <address>', 'with --in: issue a certificate for a new node')
    .option(
      '--peer-port <port>',
      'with --add: the port for other nodes (default: 1000 below that for clients)',
      whole(1, 65_535),
    )
    .option('--role <role>', 'with --add: role of the new node, which is node, router or manager')
    .option(
      '--shards <names>',
      'with --add: restrict the node to these shards, such as shard-002,shard-003',
    )
    .option(
      '--tokens <first:last>',
      'with --add: restrict the node to this token range, such as 0000:7fff',
    )
    .option('--datacenter <name>', "with --add: the node's datacenter")
    .option('--user <name>', 'with --in: issue a certificate for a user')
    .option('--operator <name>', 'with --in: issue a certificate for an operator')
    .option(
      '--capabilities <names>',
      'with --operator or --role router: comma-separated list of what the certificate permits',
      (list) => list.split(',').map((name) => name.trim()),
    )
    .option('--renew', 'with --in: renew all certificates for one year', false)
    .option(
      '--encrypt-keys',
      'for a new cluster, or with --renew: from now on, put the keys of nodes and operators under THEMIS_KEY_PASSPHRASE, or the output of THEMIS_KEY_PASSPHRASE_COMMAND',
      false,
    )
    .addHelpText(
      'after',
      `
An address may include a port, so several nodes can share a machine. Without addresses, certificates are
created for a single server on this machine. --in asks for the passphrase of the authorities; in a script, write
it to standard input. A new node gets the shared settings in node1/themis.yaml, such as backup.

Capabilities of an operator (default: admin, which permits everything):
  ${Object.keys(capabilities).join(', ')}
Capabilities of a router, which limit the rights of its clients (default: read,write):
  read, write, admin

Examples:
  $ npx themisdb secure --cluster shop 10.0.0.1 10.0.0.2 10.0.0.3
  $ npx themisdb secure --cluster try 127.0.0.1:8081 127.0.0.1:8082 127.0.0.1:8083
  $ npx themisdb secure --in shop --add 10.0.0.4
  $ npx themisdb secure --in shop --add 10.0.0.9 --role router --capabilities read
  $ npx themisdb secure --in shop --operator olga --capabilities rebalance,add_shard
  $ npx themisdb secure --in shop --renew`,
    )
    .action(async (addresses: readonly string[], flags: Flags) => {
      const names = [flags.cluster, flags.user ?? 'a', flags.operator ?? 'a'];
      const odd = names.find((name) => !isIdentityName(name));
      if (odd !== undefined) command.error(`error: ${JSON.stringify(odd)} is not a valid name`);
      const { role, shards, tokens, datacenter } = flags;
      if (
        (role ?? shards ?? tokens ?? datacenter) !== undefined &&
        !(flags.in && flags.add && !flags.operator)
      )
        command.error(
          'error: --role, --shards, --tokens and --datacenter need --in and --add, without --operator',
        );
      const profile = profileOf(flags);
      const ofOperator = role === 'router' ? undefined : flags.capabilities;
      const unknown = ofOperator?.find((name) => !Object.hasOwn(capabilities, name));
      if (unknown !== undefined) {
        command.error(
          `error: no such capability: ${unknown}; allowed: ${Object.keys(capabilities).join(', ')}`,
        );
      }
      if (ofOperator && !(flags.in && flags.operator)) {
        command.error('error: --capabilities needs --in, and --operator or --role router');
      }
      if ((flags.signer === undefined) !== (flags.signerKey === undefined))
        command.error('error: give both --signer and --signer-key');
      if (flags.peerPort !== undefined && !(flags.in && flags.add))
        command.error('error: --peer-port needs --in and --add');
      if (flags.in === undefined) return create(addresses, flags, terminal);
      if (flags.signer !== undefined)
        command.error('error: only a new cluster takes --signer; --in does not need the root key');
      if (flags.add === undefined && !flags.user && !flags.operator && !flags.renew) {
        command.error('error: with --in give --add, --user, --operator or --renew');
      }
      if (flags.encryptKeys && !flags.renew)
        command.error('error: with --in, --encrypt-keys needs --renew');
      if (existsSync(join(flags.in, nextAuthorities)))
        throw themisError('CONFIG_INVALID', {
          message: `the authorities of ${flags.in} are being replaced; finish round 3 of themisdb replace-authorities first`,
        });
      const passphrase = await ask(terminal, `Passphrase of ${flags.in}/ca: `, { isSecret: true });
      extend(
        ClusterFolder.open(flags.in, passphrase.trim(), passphrasesOf(terminal)),
        flags,
        profile,
        terminal,
      );
    });
};

function create(
  addresses: readonly string[],
  { cluster, signer, signerKey, encryptKeys }: Flags,
  terminal: Terminal,
): void {
  const rootKey = signer === undefined ? undefined : commandSigner(signer, signerKey!, terminal);
  const nodes = (addresses.length === 0 ? ['127.0.0.1'] : addresses).map(placeOf);
  const passphrase = makePassword();
  const keyPassphrases = encryptKeys ? passphrasesOf(terminal) : undefined;
  ClusterFolder.create(cluster, cluster, { nodes, passphrase, rootKey, keyPassphrases });
  const folders = nodes.map((_, n) => `${cluster}/node${n + 1}`);
  const each =
    nodes.length === 1
      ? 'certificate, key, themis.yaml'
      : 'one folder for each machine: certificate, key, themis.yaml';
  const made = [folders.join('  '), `${cluster}/admin`, `${cluster}/ca`];
  const width = Math.max(...made.map(({ length }) => length));
  const [all, admin, ca] = made.map((text) => text.padEnd(width));
  terminal.stdout.write(`  ${all}   ${each}
  ${admin}   your certificate: it grants administrator access
  ${ca}   encrypted certificate authority keys: do not copy them to the nodes
  Passphrase of ${cluster}/ca, shown once:   ${passphrase}
${startLines(cluster, nodes)}
  Then from here:     export THEMIS_CERTS=${cluster}/admin
`);
}

function startLines(cluster: string, nodes: readonly NodePlace[]): string {
  const first = nodes[0]!.host;
  const isHere = nodes.every(({ host }) => host === 'localhost' || host.startsWith('127.'));
  if (!isHere) {
    return `  For each machine:   scp -r ${cluster}/node1 ${first}:themis
                      ssh ${first} 'cd themis && npx themisdb start --config themis.yaml'
                      To keep the data that a machine has, first set "data" in its themis.yaml to that folder.`;
  }
  if (nodes.length === 1 && existsSync('data/log'))
    return `  Start with ./data:  npx themisdb start --config ${cluster}/node1/themis.yaml --certs ${cluster}/node1 --data ./data`;
  const lines = nodes.map(
    (_, n) => `(cd ${cluster}/node${n + 1} && npx themisdb start --config themis.yaml)`,
  );
  return `  Start:              ${lines.join('\n                      ')}`;
}

function extend(folder: ClusterFolder, flags: Flags, profile: Profile, { stdout }: Terminal): void {
  const { path } = folder;
  if (flags.renew) {
    folder.renew({ encryptsKeys: flags.encryptKeys });
    stdout.write(
      `new certificates are in ${path}: copy node.crt and node.key to each machine; no restart is needed\n`,
    );
  }
  if (flags.add !== undefined) {
    const usual = placeOf(flags.add);
    const place = { ...usual, peerPort: flags.peerPort ?? usual.peerPort };
    const first = join(path, 'node1/themis.yaml');
    const shared = profile.role === 'router' ? noSettings : sharedSettingsOf(first);
    const node = folder.addNode(place, profile, shared);
    if (shared.names.length > 0)
      stdout.write(
        `taken from ${first}, without the files that they name: ${shared.names.join(', ')}\n`,
      );
    stdout.write(
      profile.role === 'router'
        ? `${path}/node${node}: start it on ${flags.add}; a router need not be added\n`
        : `${path}/node${node}: start it on ${flags.add}, then run: themisdb node add ${node} --endpoint ${withPort(place.host, place.port)}\n`,
    );
  }
  for (const kind of ['user', 'operator'] as const) {
    const name = flags[kind];
    if (name === undefined) continue;
    const made = relative(process.cwd(), folder.addPerson(kind, name, flags.capabilities));
    stdout.write(`${made}: for ${name}; use it with export THEMIS_CERTS=${made}\n`);
  }
}
