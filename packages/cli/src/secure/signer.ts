import { spawnSync } from 'node:child_process';
import { createHash, createPublicKey, verify, type KeyObject } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { derSignature, type ExternalKey } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import type { Terminal } from '../terminal.ts';

/**
 * A private key that only a shell command can use, such as one in an HSM. The command reads a SHA-256
 * digest and writes its ECDSA signature, either as DER or as the 64 bytes of r and s.
 *
 * @throws CONFIG_INVALID if the public key is unusable. Signing throws the same error if the command
 * fails or returns a signature that does not match the public key.
 */
export function commandSigner(
  command: string,
  keyFile: string,
  { variables }: Terminal,
): ExternalKey {
  const publicKey = readPublicKey(keyFile);
  return {
    publicKey,
    sign(body) {
      const input = createHash('sha256').update(body).digest();
      const env = { ...process.env, ...variables };
      const { status, signal, error, stdout, stderr } = spawnSync(command, {
        shell: true,
        input,
        env,
      });
      // The command is not repeated in messages, because it may contain a PIN.
      if (status !== 0) {
        const why = String(stderr ?? error)
          .trim()
          .slice(-500);
        throw invalid(`the --signer command failed (${status ?? signal}): ${why}`);
      }
      const signature = stdout.length === 64 ? derSignature(stdout) : stdout;
      if (verify('sha256', body, publicKey, signature)) return signature;
      throw invalid(
        `the ${stdout.length} bytes that the --signer command wrote are not a signature by the key in ${keyFile}; it must sign its input, a SHA-256 digest, without hashing it again`,
      );
    },
  };
}

function readPublicKey(file: string): KeyObject {
  let key: KeyObject;
  try {
    const bytes = readFileSync(file);
    const isPem = bytes.includes('-----BEGIN');
    key = createPublicKey(isPem ? bytes : { key: bytes, format: 'der', type: 'spki' });
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    throw invalid(
      `--signer-key: ${file} is not a readable public key in PEM or DER form (${code})`,
    );
  }
  if (key.asymmetricKeyDetails?.namedCurve === 'prime256v1') return key;
  throw invalid(`--signer-key: ${file} must be an ECDSA key on the curve P-256 (prime256v1)`);
}

function invalid(message: string): Error {
  return themisError('CONFIG_INVALID', { message });
}
