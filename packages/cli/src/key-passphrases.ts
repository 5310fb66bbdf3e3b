import { KeyPassphrases } from '@themisdb/server/env';
import type { Terminal } from './terminal.ts';

const known = new WeakMap<Terminal['variables'], KeyPassphrases>();

/** The passphrases of private keys, from the same variables that a server reads. */
export function passphrasesOf({ variables }: Pick<Terminal, 'variables'>): KeyPassphrases {
  if (!known.has(variables))
    known.set(
      variables,
      new KeyPassphrases({
        keyPassphrase: variables['THEMIS_KEY_PASSPHRASE'] ?? '',
        keyPassphraseCommand: variables['THEMIS_KEY_PASSPHRASE_COMMAND'] ?? '',
      }),
    );
  return known.get(variables)!;
}
