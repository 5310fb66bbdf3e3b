import { expect, test } from 'vitest';
import { FieldCipher } from './field-cipher.ts';
import { RootKeys } from './root-keys.ts';
import { decrypt, encrypt } from './xaes.ts';

const place = { collection: 'shop/users', entity: 'a', field: 'email' };
const text = Buffer.from('anna@example.org');
const keys = [1, 2].map((n) => Buffer.alloc(32, n).toString('base64'));

function cipherOf(...lines: readonly string[]): FieldCipher {
  return new FieldCipher(lines.map((line) => Buffer.from(line, 'base64')));
}

test('XAES-256-GCM gives what C2SP says', () => {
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

test('a value is read only where it was written, and only whole', () => {
  const cipher = cipherOf(keys[0]!);
  const encrypted = cipher.encrypt(place, text);
  expect(cipher.encrypt(place, text)).not.toBe(encrypted);
  expect(Buffer.from(cipher.decrypt(place, encrypted)!).toString()).toBe('anna@example.org');
  for (const elsewhere of [{ collection: 'shop/cards' }, { entity: 'b' }, { field: 'name' }]) {
    expect(cipher.decrypt({ ...place, ...elsewhere }, encrypted)).toBeUndefined();
  }
  const changed = (encrypted[40] === 'A' ? 'B' : 'A') + encrypted.slice(41);
  expect(cipher.decrypt(place, encrypted.slice(0, 40) + changed)).toBeUndefined();
  for (const cut of ['', 'AQ', encrypted.slice(0, 20), encrypted.slice(0, -2)]) {
    expect(cipher.decrypt(place, cut)).toBeUndefined();
  }
});

test('a new key encrypts, and the old one still decrypts; each has its own tokens', () => {
  const [old, both] = [cipherOf(keys[0]!), cipherOf(...keys)];
  expect(both.decrypt(place, old.encrypt(place, text))).toEqual(text);
  expect(old.decrypt(place, both.encrypt(place, text))).toBeUndefined();
  expect(both.token(place, text, 2)).not.toBe(old.token(place, text));
  expect(both.token(place, text)).toBe(old.token(place, text));
  expect(both.token({ ...place, field: 'name' }, text)).not.toBe(old.token(place, text));
});

test('what is no key is named by its line', () => {
  expect(RootKeys.parse(' \n')).toMatch(/holds no key/);
  expect(RootKeys.parse(`${keys[0]}\n\nsecret\n`)).toMatch(/line 3 is no key/);
  expect(RootKeys.parse(Buffer.alloc(16).toString('base64'))).toMatch(/line 1 is no key/);
});
