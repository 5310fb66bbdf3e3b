import { createPrivateKey, createPublicKey, sign } from 'node:crypto';
import { toHex } from '@themisdb/base';
import { changeErasureRecord, type OpenDatabase } from '@themisdb/database';
import type { ErasureReceipt, SignedReceipt } from '@themisdb/protocol';

/** The PKCS #8 form of an Ed25519 key is this, followed by its seed (RFC 8410). */
const keyPrefix = '302e020100300506032b657004220420';

/** Signs a receipt with the cluster's key, which its first use creates, and stores it. */
export async function issueReceipt(database: OpenDatabase, receipt: ErasureReceipt): Promise<void> {
  const seed = await changeErasureRecord(
    database,
    ['erasure_key', 'seed'],
    (stored) => stored ?? toHex(database.env.random.bytes(32)),
  );
  const key = createPrivateKey({
    key: Buffer.from(keyPrefix + seed, 'hex'),
    format: 'der',
    type: 'pkcs8',
  });
  const text = [{ alg: 'EdDSA' }, receipt]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  const issued: SignedReceipt = {
    receipt,
    signed: `${text}.${sign(null, Buffer.from(text), key).toString('base64url')}`,
    public_key: createPublicKey(key).export({ format: 'jwk' }) as Record<string, string>,
  };
  await changeErasureRecord(
    database,
    ['erasure_receipts', receipt.id],
    (stored) => stored ?? issued,
  );
}
