// PostgreSQL's hash of values (Bob Jenkins' lookup3, with a seed). Both systems must have the same results, because a dump
// loads rows directly into their hash partitions, and applications store them.

import { fromInteger, utf8Encode, type Numeric } from '@themisdb/base';
import type { Library } from '../routines/definition.ts';

const partitionSeed = 0x7a5b22367996dcfdn;
const combining = 0x49a0f4dd15e5a8e3n;

const rotated = (x: number, bits: number): number => (x << bits) | (x >>> (32 - bits));

function mix(state: Uint32Array): void {
  for (const [i, bits] of [4, 6, 8, 16, 19, 4].entries()) {
    const [x, y, z] = [i % 3, (i + 1) % 3, (i + 2) % 3];
    state[x] = (state[x]! - state[z]!) ^ rotated(state[z]!, bits);
    state[z]! += state[y]!;
  }
}

function hashOf(bytes: Uint8Array, seed: bigint): bigint {
  const state = new Uint32Array(3).fill(0x9e3779b9 + bytes.length + 3_923_095);
  const whole = bytes.length - (bytes.length % 12);
  if (seed !== 0n) {
    state[0]! += Number(seed >> 32n);
    state[1]! += Number(BigInt.asUintN(32, seed));
    mix(state);
  }
  for (let i = 0; i < bytes.length; i++) {
    // In the last block, the lowest byte of the third word stays free.
    const at = (i % 12) + (i >= whole + 8 ? 1 : 0);
    state[at >> 2]! += bytes[i]! << (8 * (at & 3));
    if (i % 12 === 11) mix(state);
  }
  for (const [i, bits] of [14, 11, 25, 16, 4, 14, 24].entries()) {
    const [x, y] = [(i + 2) % 3, (i + 1) % 3];
    state[x] = (state[x]! ^ state[y]!) - rotated(state[y]!, bits);
  }
  return (BigInt(state[1]!) << 32n) + BigInt(state[2]!);
}

/** Equal integers have the same hash, whatever their width. */
function integerBytes(given: Numeric): Uint8Array {
  const value = BigInt(given);
  const folded = Number(BigInt.asUintN(32, value ^ ((value < 0n ? ~value : value) >> 32n)));
  return Uint8Array.of(folded, folded >> 8, folded >> 16, folded >> 24);
}

export function defineHashes(library: Library): void {
  function define<Input>(
    type: string,
    bytesOf: (value: Input) => Uint8Array,
    plain = `hash${type}`,
    extended = `${plain}extended`,
  ): void {
    const flags = { passes: 16 };
    library.define<[Input]>(
      `${plain}(${type}) → int4`,
      ([value]) => Number(BigInt.asIntN(32, hashOf(bytesOf(value), 0n))),
      flags,
    );
    library.define<[Input, Numeric]>(
      `${extended}(${type}, int8) → int8`,
      ([value, seed]) => fromInteger(BigInt.asIntN(64, hashOf(bytesOf(value), BigInt(seed)))),
      flags,
    );
    library.define<[Input, number]>(
      `partition_remainder(${type}, int4) → int4`,
      ([value, modulus]) =>
        modulus > 0
          ? Number(
              BigInt.asUintN(64, hashOf(bytesOf(value), partitionSeed) + combining) %
                BigInt(modulus),
            )
          : null,
      flags,
    );
  }
  for (const type of ['int2', 'int4', 'int8']) define(type, integerBytes);
  define('text', utf8Encode);
  define<string>(
    'uuid',
    (uuid) => Uint8Array.from(uuid.match(/\w\w/g)!, (pair) => parseInt(pair, 16)),
    'uuid_hash',
    'uuid_hash_extended',
  );
}
