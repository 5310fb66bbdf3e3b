/**
 * SCRAM-SHA-256 (RFC 5802 and RFC 7677), with the channel binding `tls-server-end-point` (RFC 5929).
 *
 * 1. The client sends a nonce. The server extends it, and adds the salt and iterations of the user's verifier.
 * 2. The client proves that it knows the password, with a signature of all messages so far.
 * 3. The server proves that it knows the verifier.
 *
 * For a user without a verifier the exchange looks the same, and fails at step 2.
 */
import { normalizeText } from '@themisdb/base';
import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { themisError } from '@themisdb/protocol';
import { pbkdf2Key } from './key-derivation.ts';

export const scramMechanism = 'SCRAM-SHA-256';
export const boundScramMechanism = 'SCRAM-SHA-256-PLUS';

const hmac = (key: Uint8Array | string, text: string): Buffer =>
  createHmac('sha256', key).update(text).digest();
const sha256 = (bytes: Uint8Array): Buffer => createHash('sha256').update(bytes).digest();

/** 100,000 is the most that node-postgres accepts. A reduced password cost gives the minimum of RFC 7677. */
function iterationsFor(passwordCost: number): number {
  return passwordCost >= 15 ? 100_000 : 4_096;
}

function verifierText(
  iterations: number,
  salt: Buffer,
  storedKey: Buffer,
  serverKey: Buffer,
): string {
  return `${scramMechanism}$${iterations}:${salt.toString('base64')}$${storedKey.toString('base64')}:${serverKey.toString('base64')}`;
}

/** Derives the verifier of a password, in PostgreSQL's format. */
export async function makeVerifier(password: string, passwordCost: number): Promise<string> {
  const [salt, iterations] = [randomBytes(16), iterationsFor(passwordCost)];
  // The mapping and the normalization of SASLprep (RFC 4013).
  const prepared = normalizeText(
    password.replace(/\p{Zs}/gu, ' ').replace(/\u00ad|\u200b|\u200c|\u200d|\u2060|\ufeff/g, ''),
    'NFKC',
  );
  const salted = await pbkdf2Key(prepared, salt, iterations);
  return verifierText(
    iterations,
    salt,
    sha256(hmac(salted, 'Client Key')),
    hmac(salted, 'Server Key'),
  );
}

/** A verifier that no password matches. Its salt depends only on the user's name and the secret. */
export function mockVerifier(user: string, secret: string, passwordCost: number): string {
  return verifierText(
    iterationsFor(passwordCost),
    hmac(secret, `scram salt ${user}`).subarray(0, 16),
    randomBytes(32),
    randomBytes(32),
  );
}

function malformed(reason: string): Error {
  return themisError('BAD_REQUEST', { message: `malformed SCRAM message: ${reason}` });
}

export interface ScramStart {
  readonly mechanism: string;
  readonly clientFirst: string;
  /** The hash of the server's certificate, if the server has offered channel binding. */
  readonly channelBinding: Uint8Array | undefined;
}

export class ScramExchange {
  /** The server's first message. */
  readonly challenge: string;
  readonly #keys: readonly Buffer[];
  /** The start of the client's final message, which the first messages determine. */
  readonly #expected: string;
  readonly #transcript: string;

  /** @throws BAD_REQUEST if the message is malformed, or does not fit the mechanism. */
  constructor(verifier: string, { mechanism, clientFirst, channelBinding }: ScramStart) {
    const match = /^((n|y|p=tls-server-end-point),,)(n=[^,]*,r=([!-+\--~]+)(?:,.*)?)$/.exec(
      clientFirst,
    );
    if (match === null) throw malformed('the first message has unsupported attributes');
    const [, header, flag, bare, clientNonce] = match;
    const isBound = flag!.startsWith('p');
    if (
      mechanism !== (isBound ? boundScramMechanism : scramMechanism) ||
      (isBound && channelBinding === undefined)
    )
      throw malformed('the mechanism does not match the channel binding');
    // The client supports channel binding but has seen no offer, so an attacker may have removed the offer.
    if (flag === 'y' && channelBinding !== undefined)
      throw malformed('the server does support channel binding');
    const [, iterations, salt, ...keys] = verifier.split(/[$:]/);
    const nonce = clientNonce + randomBytes(18).toString('base64');
    const binding = Buffer.concat([Buffer.from(header!), ...(isBound ? [channelBinding!] : [])]);
    this.challenge = `r=${nonce},s=${salt},i=${iterations}`;
    this.#keys = keys.map((key) => Buffer.from(key, 'base64'));
    this.#expected = `c=${binding.toString('base64')},r=${nonce},`;
    this.#transcript = `${bare},${this.challenge}`;
  }

  /** Returns the server's final message, or undefined if the proof or the channel binding is wrong. */
  verify(clientFinal: string): string | undefined {
    const [, signed, proof] = /^(.*),p=([\w+/]{43}=)$/.exec(clientFinal) ?? [];
    if (proof === undefined || !clientFinal.startsWith(this.#expected)) return undefined;
    const [storedKey, serverKey] = this.#keys as [Buffer, Buffer];
    const transcript = `${this.#transcript},${signed}`;
    const signature = hmac(storedKey, transcript);
    const clientKey = Buffer.from(proof, 'base64').map((byte, i) => byte ^ signature[i]!);
    return timingSafeEqual(sha256(clientKey), storedKey)
      ? `v=${hmac(serverKey, transcript).toString('base64')}`
      : undefined;
  }
}
