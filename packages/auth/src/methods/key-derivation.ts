// The only callers of scrypt and PBKDF2, which the linter enforces. A derivation cannot be interrupted, and it occupies a thread
// that the disk also needs. A stored hash names its own cost, and can come from a restored backup.
// eslint-disable-next-line no-restricted-imports
import { pbkdf2, scrypt } from 'node:crypto';
import { promisify } from 'node:util';
import { themisError } from '@themisdb/protocol';

export interface ScryptWork {
  /** The base-2 logarithm of scrypt's parameter N. */
  readonly cost: number;
  readonly blockSize: number;
  readonly parallel: number;
}

/** The product of the three parameters at the highest `limits.passwordCost`. */
const scryptWorkMax = 2 ** 20 * 8 * 3;
const iterationsMax = 1_000_000;

function mustBeAffordable(work: number, max: number): void {
  if (work <= max) return;
  throw themisError('LIMIT_EXCEEDED', {
    message: 'the cost of this password hash is too high; set the password again',
    details: { limit: 'passwordCost', max },
  });
}

/** @throws LIMIT_EXCEEDED */
export async function scryptKey(
  secret: string,
  salt: Uint8Array | string,
  keyBytes: number,
  { cost, blockSize, parallel }: ScryptWork,
): Promise<Buffer> {
  const N = 2 ** cost;
  mustBeAffordable(N * blockSize * parallel, scryptWorkMax);
  const options = { N, r: blockSize, p: parallel, maxmem: 256 * N * blockSize };
  return await new Promise((resolve, reject) =>
    scrypt(secret, salt, keyBytes, options, (error, key) =>
      error === null ? resolve(key) : reject(error),
    ),
  );
}

/** PBKDF2 with HMAC-SHA-256. @throws LIMIT_EXCEEDED */
export async function pbkdf2Key(
  secret: string,
  salt: Uint8Array,
  iterations: number,
): Promise<Buffer> {
  mustBeAffordable(iterations, iterationsMax);
  return await promisify(pbkdf2)(secret, salt, iterations, 32, 'sha256');
}
