// Backup files are encrypted with AES-256-CTR and then authenticated with HMAC-SHA-256. scrypt derives a
// master key from the passphrase and the salt of a chain, and HKDF derives the keys of each file from the
// master key and the file's name. A name is random and written once, so it is safe to start the CTR counter
// at zero. GCM is not used, because it limits one message to 64 GiB.

import { createCipheriv, createHash, createHmac, hkdfSync, type Hash } from 'node:crypto';
import { scryptKey } from '@themisdb/auth/key-derivation';
import { LRUCache } from 'lru-cache';

/** How one file of a backup is protected. */
export interface FileProtection {
  /** Returns a function that encrypts or decrypts consecutive chunks. In counter mode, both are the same. */
  cipher(): (chunk: Uint8Array) => Uint8Array;
  /** Returns a hash for the bytes of the file. For an encrypted file, the hash is an HMAC. */
  checksum(): Pick<Hash, 'digest'> & { update(bytes: Uint8Array): unknown };
}

export const unencrypted: FileProtection = {
  cipher: () => (chunk) => chunk,
  checksum: () => createHash('sha256'),
};

const scryptWork = { cost: 17, blockSize: 8, parallel: 1 };
/** A derivation takes 128 MiB and a noticeable time, and every incremental backup needs the same key again. */
const derived = new LRUCache<string, Promise<Buffer>>({ max: 8 });

/** The master key of a chain of backups. */
export class BackupKeys {
  readonly salt: string;
  readonly #master: Buffer;

  private constructor(salt: string, master: Buffer) {
    this.salt = salt;
    this.#master = master;
  }

  static async derive(passphrase: string, salt: string): Promise<BackupKeys> {
    const id = createHmac('sha256', salt).update(passphrase).digest('hex');
    const master = derived.get(id) ?? scryptKey(passphrase, salt, 64, scryptWork);
    derived.set(id, master);
    return new BackupKeys(salt, await master);
  }

  /** A public value that distinguishes a wrong passphrase from a damaged file. */
  get check(): string {
    return this.#expand('check').toString('hex', 0, 16);
  }

  /** Returns the authentication code of a manifest. */
  sign(text: string): string {
    return createHmac('sha256', this.#expand('manifest')).update(text).digest('hex');
  }

  forFile(name: string): FileProtection {
    return protectionWith(this.#expand(`file ${name}`));
  }

  #expand(purpose: string): Buffer {
    return Buffer.from(hkdfSync('sha256', this.#master, '', purpose, 64));
  }
}

function protectionWith(keys: Buffer): FileProtection {
  return {
    cipher() {
      const cipher = createCipheriv('aes-256-ctr', keys.subarray(0, 32), Buffer.alloc(16));
      return (chunk) => cipher.update(chunk);
    },
    checksum: () => createHmac('sha256', keys.subarray(32)),
  };
}
