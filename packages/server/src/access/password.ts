import { randomBytes, randomInt, scrypt, timingSafeEqual } from 'node:crypto';
import { themisError } from '@themisdb/protocol';

interface Work {
  /** The exponent of two. */
  readonly cost: number;
  readonly blockSize: number;
  readonly parallel: number;
}

/** With a cost of 15 these are the figures that OWASP recommends for scrypt. */
const usual = { blockSize: 8, parallel: 3 };
const hashBytes = 32;

/** More at a time would take the threads on which the disk is written. */
const atOnceMax = 2;
const waitingMax = 200;

/**
 * Makes the text that is stored for a password: `scrypt$15$8$3$<salt>$<hash>`. It names its own
 * parameters, so that the cost (`limits.passwordCost`) can change.
 */
export async function hashPassword(password: string, cost: number): Promise<string> {
  const salt = randomBytes(16);
  return textOf({ cost, ...usual }, salt, await derive(password, salt, { cost, ...usual }));
}

/** Refuses the passwords that are tried first: common ones, and the name of user or product. INVALID_FIELD. */
export async function mustBeUncommon(password: string, user: string): Promise<void> {
  const { dictionary } = await import('@zxcvbn-ts/language-common');
  const lower = password.toLowerCase();
  const isName = [user.toLowerCase(), 'themis', 'themisdb'].some(
    (name) => lower.startsWith(name) && /^[\d!?.]{0,6}$/.test(lower.slice(name.length)),
  );
  if (!isName && !dictionary['passwords-common'].includes(lower)) return;
  throw themisError('INVALID_FIELD', {
    message: 'this password is among the first that others would try; take several unrelated words',
    details: { path: ['password'] },
  });
}

function textOf({ cost, blockSize, parallel }: Work, salt: Buffer, hash: Buffer): string {
  const bytes = [salt, hash].map((part) => part.toString('base64url'));
  return ['scrypt', cost, blockSize, parallel, ...bytes].join('$');
}

/**
 * Whether the password is the stored one. Without a stored one it takes as long as with `cost`, so that
 * time does not tell whether a user exists.
 */
export async function isPassword(
  password: string,
  stored: string | undefined,
  costDefault: number,
): Promise<boolean> {
  const nobodys = textOf(
    { cost: costDefault, ...usual },
    Buffer.alloc(16),
    Buffer.alloc(hashBytes),
  );
  const [, cost, blockSize, parallel, salt, hash] = (stored ?? nobodys).split('$');
  const expected = Buffer.from(hash!, 'base64url');
  const given = await derive(password, Buffer.from(salt!, 'base64url'), {
    cost: Number(cost),
    blockSize: Number(blockSize),
    parallel: Number(parallel),
  });
  return timingSafeEqual(given, expected) && stored !== undefined;
}

/** Without the characters that are easily taken for others. */
const letters = 'abcdefghijkmnpqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789';

/** Makes a password of 139 random bits, in six groups of four characters. */
export function makePassword(): string {
  const group = (): string =>
    Array.from({ length: 4 }, () => letters[randomInt(letters.length)]).join('');
  return Array.from({ length: 6 }, group).join('-');
}

let running = 0;
const waiting: (() => void)[] = [];

async function derive(password: string, salt: Buffer, how: Work): Promise<Buffer> {
  if (running >= atOnceMax) {
    if (waiting.length >= waitingMax) throw tooManyLogins();
    await new Promise<void>((resolve) => waiting.push(resolve));
  }
  running++;
  try {
    return await new Promise((resolve, reject) => {
      const N = 2 ** how.cost;
      const options = { N, r: how.blockSize, p: how.parallel, maxmem: 256 * N * how.blockSize };
      // Two ways to type the same letter make the same password (RFC 8265).
      scrypt(password.normalize('NFC'), salt, hashBytes, options, (error, key) =>
        error === null ? resolve(key) : reject(error),
      );
    });
  } finally {
    running--;
    waiting.shift()?.();
  }
}

function tooManyLogins(): Error {
  return themisError('TOO_MANY_REQUESTS', {
    message: 'too many logins at once',
    details: { limit: 'logins', max: waitingMax },
    retryAfterMs: 2000,
  });
}
