// The hash of PostgreSQL's hash partitions (Bob Jenkins' lookup3, with a seed). A dump loads rows directly into their
// partitions, so both systems must choose the same ones.

import { utf8Encode, type Numeric } from '@themisdb/base';
import type { Library } from '../routines/definition.ts';

const seed = [0x7a5b2236, 0x7996dcfd] as const;
const combining = 0x49a0f4dd15e5a8e3n;

const rotated = (x: number, bits: number): number => (x << bits) | (x >>> (32 - bits));

function mix(state: Uint32Array): void {
  for (const [i, bits] of [4, 6, 8, 16, 19, 4].entries()) {
    const [x, y, z] = [i % 3, (i + 1) % 3, (i + 2) % 3];
    state[x] = (state[x]! - state[z]!) ^ rotated(state[z]!, bits);
    state[z]! += state[y]!;
  }
}

function remainderOf(bytes: Uint8Array, modulus: number): number | null {
  const state = new Uint32Array(3).fill(0x9e3779b9 + bytes.length + 3_923_095);
  const whole = bytes.length - (bytes.length % 12);
  state[0]! += seed[0];
  state[1]! += seed[1];
  mix(state);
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
  const hash = BigInt.asUintN(64, (BigInt(state[1]!) << 32n) + BigInt(state[2]!) + combining);
  return modulus > 0 ? Number(hash % BigInt(modulus)) : null;
}

export function definePartitionHash(library: Library): void {
  library.define<[Numeric, number]>(
    'partition_remainder(int8, int4) → int4',
    ([given, modulus]) => {
      const value = BigInt(given);
      const folded = Number(BigInt.asUintN(32, value ^ ((value < 0n ? ~value : value) >> 32n)));
      return remainderOf(Uint8Array.of(folded, folded >> 8, folded >> 16, folded >> 24), modulus);
    },
  );
  library.define<[string, number]>(
    'partition_remainder(text, int4) → int4',
    ([text, modulus]) => remainderOf(utf8Encode(text), modulus),
    { passes: 16 },
  );
  library.define<[string, number]>('partition_remainder(uuid, int4) → int4', ([uuid, modulus]) =>
    remainderOf(
      Uint8Array.from(uuid.match(/\w\w/g)!, (pair) => parseInt(pair, 16)),
      modulus,
    ),
  );
}
