import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { makePassword } from '@themisdb/server';
import { ask } from '../ask.ts';
import { topologyOf } from '../balance/add-node.ts';
import { connect } from '../connection.ts';
import { passphrasesOf } from '../key-passphrases.ts';
import { urlOfPlace } from '../secure/addresses.ts';
import { AuthorityReplacement, type Round } from '../secure/authority-replacement.ts';
import { commandSigner } from '../secure/signer.ts';
import { exitCodes, type Terminal } from '../terminal.ts';
import { whole } from '../whole-number.ts';
import type { Revocations } from './crl.ts';
import type { Setup } from './index.ts';

interface Flags {
  readonly round: Round;
  readonly copy?: string;
  readonly signer?: string;
  readonly signerKey?: string;
}

interface NodeState {
  readonly node: number;
  /** Undefined if the node has finished the round. */
  readonly lack: string | undefined;
}

/** A node looks for new files once a second. */
const reload = { pollMs: 500, polls: 8 };

export const setupReplaceAuthorities: Setup = (command, terminal, fail) => {
  command
    .requiredOption(
      '--round <number>',
      '1: trust the new authorities too; 2: use new certificates; 3: stop trusting the old ones',
      whole(1, 3),
    )
    .option(
      '--copy <command>',
      'shell command that copies the files in $NODE_FOLDER to $NODE_HOST; it runs for each node',
    )
    .option(
      '--signer <command>',
      'in round 1: sign with a root key in an HSM, as for "themisdb secure"',
    )
    .option('--signer-key <file>', 'with --signer: the public half of the root key')
    .addHelpText(
      'after',
      `
The folder is the one that "themisdb secure" has created. Its old passphrase is not needed. A round updates the folders
of all nodes and people, and shows which nodes have finished it. Repeat it until all have; until then, the exit code
is 3, and the next round is refused. Round 2 reads the new passphrase, in a script from standard input.

Example:
  $ npx themisdb replace-authorities shop --round 1 --copy 'scp $NODE_FOLDER/*.crt $NODE_FOLDER/*.key $NODE_HOST:themis'`,
    )
    .action(async (path: string, { round, copy, signer, signerKey }: Flags) => {
      if ((signer === undefined) !== (signerKey === undefined))
        command.error('error: give both --signer and --signer-key');
      const replacement = new AuthorityReplacement(path, passphrasesOf(terminal));
      if (round === 1 && !replacement.hasBegun) {
        const passphrase = makePassword();
        replacement.begin(
          passphrase,
          signer === undefined ? undefined : commandSigner(signer, signerKey!, terminal),
        );
        terminal.stdout.write(`Passphrase of the new authorities, shown once:   ${passphrase}\n`);
      }
      const hasBegun = replacement.hasBegun;
      if (round === 2 && !hasBegun)
        throw themisError('CONFIG_INVALID', {
          message: `${path} has no new authorities; run round 1 first`,
        });
      if (round > 1) await mustHaveFinished(replacement, (round - 1) as Round, terminal);
      if (round === 2) await reissue(replacement, terminal);
      replacement.writeTrust(round);
      if (copy !== undefined) await copyToNodes(replacement, copy, terminal);
      let states = await statesOf(replacement, round, terminal);
      for (let poll = 0; poll < reload.polls && states.some(({ lack }) => lack); poll++) {
        await sleep(reload.pollMs);
        states = await statesOf(replacement, round, terminal);
      }
      for (const { node, lack = `has finished round ${round}` } of states)
        terminal.stdout.write(`  node ${node}   ${lack}\n`);
      for (const { node } of replacement.routers)
        terminal.stdout.write(`  node ${node}   is a router, and cannot be checked\n`);
      if (states.every(({ lack }) => lack === undefined))
        return void terminal.stdout.write(hasBegun ? nextSteps[round] : withoutReplacement);
      terminal.stdout.write(
        `Copy the .crt and .key files of ${path}/nodeN to those nodes, and run this round again.\n`,
      );
      fail(exitCodes.incomplete);
    });
};

const nextSteps: Readonly<Record<Round, string>> = {
  1: 'Give every client its new root.crt. Then run round 2.\n',
  2: 'Give operators and users their new folders. Then run round 3.\n',
  3: 'The old authorities are no longer trusted. Give every client its new root.crt.\n',
};

/** The folder does not tell a repeated third round from one that nothing has preceded. */
const withoutReplacement =
  'All nodes trust only the authorities that the folder has now. To replace those, begin with round 1.\n';

async function reissue(replacement: AuthorityReplacement, terminal: Terminal): Promise<void> {
  const any = connect({}, asOperator(replacement, terminal));
  const { revocations } = await any
    .request<Revocations>('GET', '/api/admin/revocations')
    .finally(() => void any.close());
  const revoked = replacement.holdersOf(revocations.map(({ serial_number }) => serial_number));
  for (const holder of revoked)
    terminal.stdout.write(`  ${holder}   was revoked, and gets no new certificate\n`);
  if (!replacement.needsCertificates(revoked)) return;
  const passphrase = await ask(terminal, 'Passphrase of the new authorities: ', { isSecret: true });
  replacement.reissue(passphrase.trim(), revoked);
}

async function mustHaveFinished(
  replacement: AuthorityReplacement,
  round: Round,
  terminal: Terminal,
): Promise<void> {
  const late = (await statesOf(replacement, round, terminal)).find(({ lack }) => lack);
  if (late === undefined) return;
  throw themisError('CONFIG_INVALID', {
    message: `node ${late.node} has not finished round ${round}: it ${late.lack}`,
  });
}

/**
 * A node for which the command fails is reported as late. One that has left the cluster gets nothing, because its machine may
 * be in other hands.
 */
async function copyToNodes(
  replacement: AuthorityReplacement,
  copy: string,
  terminal: Terminal,
): Promise<void> {
  const { path, nodes, routers } = replacement;
  const { variables, stderr } = terminal;
  const receivers = [
    ...(await membersOf(replacement, terminal)),
    ...routers.map(({ node }) => node),
  ];
  for (const { node, host } of nodes.filter((each) => receivers.includes(each.node))) {
    const env = {
      ...variables,
      NODE: String(node),
      NODE_HOST: host,
      NODE_FOLDER: resolve(path, `node${node}`),
    };
    const { status } = spawnSync(copy, { shell: true, env, stdio: 'inherit' });
    if (status !== 0) stderr.write(`the command of --copy has failed for node ${node}\n`);
  }
}

interface Listed {
  readonly certificates: readonly {
    readonly kind: string;
    readonly name: string;
    readonly pem: string;
  }[];
}

function asOperator({ path }: AuthorityReplacement, terminal: Terminal): Terminal {
  return { ...terminal, variables: { THEMIS_CERTS: join(path, 'admin'), ...terminal.variables } };
}

async function membersOf(replacement: AuthorityReplacement, terminal: Terminal): Promise<number[]> {
  const any = connect({}, asOperator(replacement, terminal));
  const { nodes } = await topologyOf(any).finally(() => void any.close());
  return nodes.map(({ id }) => id);
}

/** Asks each node of the cluster for the certificates that it has loaded. */
async function statesOf(
  replacement: AuthorityReplacement,
  round: Round,
  given: Terminal,
): Promise<NodeState[]> {
  const terminal = asOperator(replacement, given);
  return await Promise.all(
    (await membersOf(replacement, given)).map(async (node) => {
      const place = replacement.nodes.find((each) => each.node === node);
      if (place === undefined)
        return {
          node,
          lack: `is missing from ${replacement.path}; use the folder that has added it`,
        };
      const client = connect({ url: urlOfPlace(place) }, terminal);
      try {
        const { certificates } = await client.request<Listed>('GET', '/api/admin/pki/certificates');
        const loaded = (
          test: (listed: Listed['certificates'][number]) => boolean,
        ): X509Certificate[] =>
          certificates.filter(test).map(({ pem }) => new X509Certificate(pem));
        const authorities = loaded(({ kind }) => kind === 'root' || kind === 'authority');
        const [own] = loaded(({ kind, name }) => kind === 'node' && name === String(node));
        return { node, lack: replacement.lackOf(round, authorities, own!) };
      } catch (error) {
        if (!isThemisError(error)) throw error;
        return { node, lack: `cannot be asked: ${error.message}` };
      } finally {
        await client.close();
      }
    }),
  );
}
