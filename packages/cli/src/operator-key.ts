import { createPrivateKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Command } from 'commander';
import type { ClientTls, OperatorKey } from '@themisdb/client';
import { keyText, readCertificates } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import type { Terminal } from './terminal.ts';
import { passphrasesOf } from './key-passphrases.ts';
import { mustBePrivate } from './private-key-file.ts';

/** The operator key from the running command's flags. All of the command's connections sign with it. */
const given = new WeakMap<Terminal, OperatorKey>();

/** Adds the flags of a command that changes the cluster. */
export function withOperator(command: Command, terminal: Terminal): Command {
  return command
    .option(
      '--operator-cert <file>',
      'certificate of the operator who signs the request (default: from THEMIS_CERTS)',
    )
    .option('--operator-key <file>', "the operator's private key")
    .hook('preAction', () => {
      const { operatorCert: cert, operatorKey: key } = command.opts<Record<string, string>>();
      if (cert === undefined && key === undefined) return void given.delete(terminal);
      if (cert === undefined || key === undefined) {
        return command.error('error: give both --operator-cert and --operator-key');
      }
      const texts = { cert: read('--operator-cert', cert), key: read('--operator-key', key) };
      mustBePrivate('--operator-key', key);
      const [certificate] = readCertificates(texts.cert) ?? [];
      const unlocked = certificate && passphrasesOf(terminal).unlock(texts.key, certificate);
      given.set(terminal, { ...texts, key: unlocked ?? texts.key });
    });
}

/** Returns the operator key from the flags, falling back to the client certificate. */
export function operatorOf(terminal: Terminal, tls: ClientTls = {}): OperatorKey | undefined {
  const { cert, key } = given.get(terminal) ?? tls;
  if (cert === undefined || key === undefined) return undefined;
  try {
    // Normalize the key, because external certificate authorities use formats that WebCrypto cannot read.
    return { cert, key: keyText(createPrivateKey(key)) };
  } catch (cause) {
    const source = given.has(terminal) ? '--operator-key' : 'client.key in THEMIS_CERTS';
    const message = `${source} is not a private key in PEM form`;
    throw themisError('CONFIG_INVALID', { message, cause });
  }
}

function read(flag: string, path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (cause) {
    const message = `${flag}: ${path} cannot be read (${(cause as NodeJS.ErrnoException).code})`;
    throw themisError('CONFIG_INVALID', { message, cause });
  }
}
