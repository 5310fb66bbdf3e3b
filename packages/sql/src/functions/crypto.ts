/** The hashes, passwords and random bytes of the extension pgcrypto, and the UUIDs of uuid-ossp. */
import { hmac } from '@noble/hashes/hmac.js';
import { md5, sha1 } from '@noble/hashes/legacy.js';
import { sha224, sha256, sha384, sha512 } from '@noble/hashes/sha2.js';
import type { CHash } from '@noble/hashes/utils.js';
import { concatBytes, toHex, utf8Encode, type Steps } from '@themisdb/base';
import { uuidBytes, uuidFromBytes, type Uuid } from '@themisdb/protocol';
import { spend } from '../budget.ts';
import type { SqlContext } from '../contract.ts';
import { sqlError, unsupported } from '../errors.ts';
import { newer, type Library } from '../routines/definition.ts';
import { total, volatile } from '../routines/definition.ts';
import { invalidParameter, quoted } from '../types/define.ts';
import { types } from '../types/registry.ts';
import { bytesOf } from '../types/strings.ts';
import { bcrypt, bcryptBase64 } from './bcrypt.ts';
import { dayTime, fromMillis, timestampValue } from '../types/calendar.ts';

const hashes = new Map<string, CHash>(
  Object.entries({ md5, sha1, sha224, sha256, sha384, sha512 }),
);
const alphabet = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
/** Each step doubles the work, which must fit the budget of one call. */
const blowfishCostMax = 12;

function hashNamed(name: string): CHash {
  const hash = hashes.get(name.toLowerCase());
  if (hash === undefined)
    throw invalidParameter(`Cannot use ${quoted(name)}: No such hash algorithm`);
  return hash;
}

function checkCost(cost: number): number {
  if (cost < 4 || cost > 31) throw invalidParameter('Incorrect number of rounds');
  if (cost <= blowfishCostMax) return cost;
  throw sqlError(
    '54000',
    `the cost of a Blowfish hash can be at most ${blowfishCostMax}, not ${cost}`,
    { hint: 'Compute such hashes in the application.' },
  );
}

const noDes = (): Error =>
  unsupported('a password hash that is based on DES', "Use gen_salt('bf').");

/** The scheme `$1$` of crypt(3). */
function md5Crypt(password: Uint8Array, saltText: string): string {
  const [salt, none] = [utf8Encode(saltText), new Uint8Array(0)];
  const hash = (...parts: Uint8Array[]): Uint8Array => md5(concatBytes(...parts));
  const mixed = hash(password, salt, password);
  const marks: number[] = [];
  for (let rest = password.length; rest > 0; rest >>= 1) marks.push(rest & 1 ? 0 : password[0]!);
  let sum = hash(
    password,
    utf8Encode('$1$'),
    salt,
    password.map((_, i) => mixed[i % 16]!),
    Uint8Array.from(marks),
  );
  for (let i = 0; i < 1_000; i++)
    sum = hash(
      i & 1 ? password : sum,
      i % 3 ? salt : none,
      i % 7 ? password : none,
      i & 1 ? sum : password,
    );
  const bits = [11, 4, 10, 5, 3, 9, 15, 2, 8, 14, 1, 7, 13, 0, 6, 12].reduce(
    (all, at) => (all << 8n) | BigInt(sum[at]!),
    0n,
  );
  return `$1$${saltText}$${Array.from({ length: 22 }, (_, i) => alphabet[Number((bits >> BigInt(6 * i)) & 63n)]).join('')}`;
}

function* crypt([password, salt]: readonly [string, string], context: SqlContext): Steps<string> {
  if (salt.startsWith('$1$')) {
    spend(context, 2_000 * (100 + password.length));
    return md5Crypt(utf8Encode(password), salt.slice(3, 11).split('$')[0]!);
  }
  const [setting, cost] = /^\$2[aby]\$(\d\d)\$[./A-Za-z0-9]{22}/.exec(salt) ?? [];
  if (setting === undefined)
    throw salt.length < 2 || salt.startsWith('$') ? invalidParameter('invalid salt') : noDes();
  return (
    setting.slice(0, 7) +
    (yield* bcrypt(password, setting.slice(7), checkCost(Number(cost)), context))
  );
}

export function uuidOf(bytes: Uint8Array, version: number): string {
  return uuidFromBytes(
    bytes.with(6, (bytes[6]! & 0x0f) | (version << 4)).with(8, (bytes[8]! & 0x3f) | 0x80),
  );
}

/** The time of a UUID of version 1 begins this long before 1970. */
const gregorianEpochMs = 12_219_292_800_000;

/** Only the variant of RFC 9562 has versions. */
function versionOf(uuid: string): number | null {
  return '89ab'.includes(uuid[19]!) ? Number.parseInt(uuid[14]!, 16) : null;
}

function timeOf(uuid: string): string | null {
  const [low, middle, high] = uuid.split('-') as [string, string, string];
  if (versionOf(uuid) === 7) return timestampValue(fromMillis(Number.parseInt(low + middle, 16)));
  if (versionOf(uuid) !== 1) return null;
  const micros = BigInt(`0x${high.slice(1)}${middle}${low}`) / 10n;
  const start = fromMillis(Number(micros / 1_000n) - gregorianEpochMs);
  return timestampValue(dayTime(start.days, start.micros + Number(micros % 1_000n)));
}

function defineUuids(library: Library): void {
  library.define(
    'gen_random_uuid uuid_generate_v4() → uuid',
    (_, context) => uuidOf(context.randomBytes(16), 4),
    { ...volatile, ...total },
  );
  library.define('uuidv4() → uuid', (_, context) => uuidOf(context.randomBytes(16), 4), {
    ...volatile,
    ...total,
    ...newer,
  });
  library.define<[string]>('uuid_extract_version(uuid) → int2', ([uuid]) => versionOf(uuid), {
    ...total,
    ...newer,
  });
  library.define<[string]>(
    'uuid_extract_timestamp(uuid) → timestamptz',
    ([uuid]) => timeOf(uuid),
    newer,
  );
  library.define(
    'uuid_generate_v1 uuid_generate_v1mc() → uuid',
    (_, context) => {
      // The time counts 100 ns since 1582. A random multicast address stands for the node.
      const ticks = (BigInt(Math.floor(context.clockMs()) + gregorianEpochMs) * 10_000n)
        .toString(16)
        .padStart(16, '0');
      const bytes = concatBytes(
        bytesOf(ticks.slice(8) + ticks.slice(4, 8) + ticks.slice(0, 4)),
        context.randomBytes(8),
      );
      return uuidOf(bytes.with(10, bytes[10]! | 3), 1);
    },
    volatile,
  );
  for (const [version, hash] of [
    [3, md5],
    [5, sha1],
  ] as const)
    library.define<[Uuid, string]>(
      `uuid_generate_v${version}(uuid, text) → uuid`,
      ([space, name]) =>
        uuidOf(hash(concatBytes(uuidBytes(space), utf8Encode(name))).slice(0, 16), version),
    );
  library.define('uuid_nil() → uuid', () => uuidFromBytes(new Uint8Array(16)));
  for (const [name, digit] of Object.entries({ dns: 0, url: 1, oid: 2, x500: 4 }))
    library.define(`uuid_ns_${name}() → uuid`, () => `6ba7b81${digit}-9dad-11d1-80b4-00c04fd430c8`);
}

export function defineCrypto(library: Library): void {
  defineUuids(library);
  for (const type of [types.text, types.bytea]) {
    library.define<[string, string]>(`digest(${type.name}, text) → bytea`, ([data, name]) =>
      toHex(hashNamed(name)(type.send(data))),
    );
    library.define<[string, string, string]>(
      `hmac(${type.name}, ${type.name}, text) → bytea`,
      ([data, key, name]) => toHex(hmac(hashNamed(name), type.send(key), type.send(data))),
    );
  }
  library.define<[number]>(
    'gen_random_bytes(int4) → bytea',
    ([count], context) => {
      if (count < 1 || count > 1_024) throw sqlError('39000', 'Length not in range');
      return toHex(context.randomBytes(count));
    },
    volatile,
  );
  library.interruptible('crypt(text, text) → text', crypt);
  library.define<[string, number?]>(
    'gen_salt(text, int4?) → text',
    ([name, cost = 0], context) => {
      if (/^bf$/i.test(name))
        return `$2a$${String(checkCost(cost || 6)).padStart(2, '0')}$${bcryptBase64(context.randomBytes(16))}`;
      if (/^md5$/i.test(name))
        return `$1$${Array.from(context.randomBytes(8), (byte) => alphabet[byte & 63]).join('')}`;
      throw /^x?des$/i.test(name) ? noDes() : invalidParameter('gen_salt: Unknown salt algorithm');
    },
    volatile,
  );
}
