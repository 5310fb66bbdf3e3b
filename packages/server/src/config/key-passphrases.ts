import type { X509Certificate } from 'node:crypto';
import { decryptKey, identityOf, keyText } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import { outputOf } from './command-output.ts';
import type { ServerConfig } from './server-config.ts';

type Settings = Pick<ServerConfig, 'keyPassphrase' | 'keyPassphraseCommand'>;

/** The passphrases of the private keys of nodes and operators. A command runs once for each holder. */
export class KeyPassphrases {
  readonly #settings: Settings;
  readonly #known = new Map<string, string>();

  constructor(settings: Settings = { keyPassphrase: '', keyPassphraseCommand: '' }) {
    this.#settings = settings;
  }

  /** @param holder Such as `node1` or `admin`. @throws CONFIG_INVALID */
  of(holder: string): string {
    const { keyPassphrase, keyPassphraseCommand: command } = this.#settings;
    if ((keyPassphrase === '') === (command === ''))
      throw themisError('CONFIG_INVALID', {
        message: `the key of ${holder} needs a passphrase: set exactly one of THEMIS_KEY_PASSPHRASE and THEMIS_KEY_PASSPHRASE_COMMAND`,
      });
    if (command === '') return keyPassphrase;
    if (!this.#known.has(holder))
      this.#known.set(
        holder,
        outputOf('keyPassphraseCommand', command, { KEY_HOLDER: holder }).replace(/\r?\n$/, ''),
      );
    return this.#known.get(holder)!;
  }

  /** Returns the key of a certificate as unencrypted PEM. @throws CONFIG_INVALID */
  unlock(key: string, certificate: X509Certificate): string {
    if (!key.includes('ENCRYPTED')) return key;
    const identity = identityOf(certificate);
    const holder = identity?.kind === 'node' ? `node${identity.name}` : (identity?.name ?? 'http');
    const opened = decryptKey(key, this.of(holder));
    if (opened !== undefined) return keyText(opened);
    // The next attempt asks the command again.
    this.#known.delete(holder);
    throw themisError('CONFIG_INVALID', {
      message: `the passphrase does not open the key of ${holder}`,
    });
  }
}
