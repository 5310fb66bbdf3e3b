import { expect, test } from 'vitest';
import { FieldCipher } from './field-cipher.ts';
import { RootKeys } from './root-keys.ts';
import { decrypt, encrypt } from './xaes.ts';

const location = { collection: 'shop/users', entity: 'a', field: 'email' };
const text = Buffer.from('anna@example.org');
const keys = [1, 2].map((n) => Buffer.alloc(32, n).toString('base64'));

function cipherOf(...lines: readonly string[]): FieldCipher {
  return new FieldCipher(lines.map((line) => Buffer.from(line, 'base64')));
}

test('XAES-256-GCM matches the C2SP test vectors', () => {
  const nonce = Buffer.from('ABCDEFGHIJKLMNOPQRSTUVWX');
  const vectors = [
    [1, '', 'ce546ef63c9cc60765923609b33a9a1974e96e52daf2fcf7075e2271'],
    [3, 'c2sp.org/XAES-256-GCM', '986ec1832593df5443a179437fd083bf3fdb41abd740a21f71eb769d'],
  ] as const;
  for (const [byte, aad, expected] of vectors) {
    const key = Buffer.alloc(32, byte);
    const context = Buffer.from(aad);
    const sealed = encrypt(key, nonce, { text: Buffer.from('XAES-256-GCM'), context });
    expect(Buffer.from(sealed).toString('hex')).toBe(expected);
    expect(Buffer.from(decrypt(key, nonce, { sealed, context })).toString()).toBe('XAES-256-GCM');
  }
});

test('a value decrypts only unchanged and at its original location', () => {
  const cipher = cipherOf(keys[0]!);
  const encrypted = cipher.encrypt(location, text);
  expect(cipher.encrypt(location, text)).not.toBe(encrypted);
  expect(Buffer.from(cipher.decrypt(location, encrypted)!).toString()).toBe('anna@example.org');
  for (const elsewhere of [{ collection: 'shop/cards' }, { entity: 'b' }, { field: 'name' }]) {
    expect(cipher.decrypt({ ...location, ...elsewhere }, encrypted)).toBeUndefined();
  }
  const changed = (encrypted[40] === 'A' ? 'B' : 'A') + encrypted.slice(41);
  expect(cipher.decrypt(location, encrypted.slice(0, 40) + changed)).toBeUndefined();
  for (const cut of ['', 'AQ', encrypted.slice(0, 20), encrypted.slice(0, -2)]) {
    expect(cipher.decrypt(location, cut)).toBeUndefined();
  }
});

test('a new key encrypts, and the old one still decrypts; each has its own tokens', () => {
  const [old, both] = [cipherOf(keys[0]!), cipherOf(...keys)];
  expect(both.decrypt(location, old.encrypt(location, text))).toEqual(text);
  expect(old.decrypt(location, both.encrypt(location, text))).toBeUndefined();
  expect(both.token(location, text, 2)).not.toBe(old.token(location, text));
  expect(both.token(location, text)).toBe(old.token(location, text));
  expect(both.token({ ...location, field: 'name' }, text)).not.toBe(old.token(location, text));
});

test('an invalid key is reported with its line number', () => {
  expect(RootKeys.parse(' \n')).toMatch(/holds no key/);
  expect(RootKeys.parse(`${keys[0]}\n\nsecret\n`)).toMatch(/line 3 is not a key/);
  expect(RootKeys.parse(Buffer.alloc(16).toString('base64'))).toMatch(/line 1 is not a key/);
});

test('no nonce is used twice', () => {
  const cipher = cipherOf(keys[0]!);
  const nonces = Array.from({ length: 1000 }, () =>
    Buffer.from(cipher.encrypt(location, text), 'base64url').toString('hex', 1, 25),
  );
  expect(new Set(nonces).size).toBe(1000);
});
