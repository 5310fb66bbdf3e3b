// bcrypt (Provos and Mazières, 1999). The libraries for it cannot pause within a time slice, and a hash is slow by design.
import { utf8Encode, type Steps } from '@themisdb/base';
import { spend } from '../budget.ts';
import type { SqlContext } from '../contract.ts';

const alphabet = './ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
/** The state of Blowfish consists of the round keys, followed by four boxes of 256 words. */
const [roundKeys, stateWords] = [18, 18 + 4 * 256];
const roundUnits = 4_000;

let initialState: Int32Array | undefined;

/** The first words of the fraction of π, by Machin's formula. */
function* fractionOfPi(context: SqlContext): Steps<Int32Array> {
  const bits = 32 * (stateWords + 1);
  let pi = 0n;
  for (const [factor, x] of [
    [16n, 5n],
    [-4n, 239n],
  ] as const)
    for (let power = (factor << BigInt(bits)) / x, n = 1n; power !== 0n; power /= -x * x, n += 2n) {
      pi += power / n;
      spend(context, 100);
      yield;
    }
  return Int32Array.from({ length: stateWords }, (_, i) =>
    Number(BigInt.asIntN(32, pi >> BigInt(bits - 32 * (i + 1)))),
  );
}

function encipher(state: Int32Array, block: Int32Array): void {
  let left = block[0]! ^ state[0]!;
  let right = block[1]!;
  for (let i = 1; i <= 16; i++) {
    const high =
      state[roundKeys + (left >>> 24)]! + state[roundKeys + 256 + ((left >>> 16) & 255)]!;
    const mixed =
      (high ^ state[roundKeys + 512 + ((left >>> 8) & 255)]!) +
      state[roundKeys + 768 + (left & 255)]!;
    const next = right ^ mixed ^ state[i]!;
    right = left;
    left = next;
  }
  block[0] = right ^ state[17]!;
  block[1] = left;
}

function expandKey(state: Int32Array, key: Int32Array, salt?: Int32Array): void {
  for (let i = 0; i < roundKeys; i++) state[i]! ^= key[i]!;
  const block = new Int32Array(2);
  for (let i = 0; i < stateWords; i += 2) {
    if (salt !== undefined) {
      block[0]! ^= salt[i & 2]!;
      block[1]! ^= salt[(i & 2) + 1]!;
    }
    encipher(state, block);
    state[i] = block[0]!;
    state[i + 1] = block[1]!;
  }
}

/** Repeats or cuts the bytes to one word for each round key. */
function wordsOf(bytes: ArrayLike<number>): Int32Array {
  return Int32Array.from({ length: roundKeys }, (_, i) =>
    [0, 1, 2, 3].reduce((word, j) => (word << 8) | bytes[(4 * i + j) % bytes.length]!, 0),
  );
}

/** Converts digits of `from` bits to digits of `to` bits, and fills the last one with zeros. */
function regrouped(digits: Iterable<number>, from: number, to: number): number[] {
  const bits = Array.from(digits, (digit) => (digit >>> 0).toString(2).padStart(from, '0')).join(
    '',
  );
  return Array.from({ length: Math.ceil(bits.length / to) }, (_, i) =>
    parseInt(bits.slice(i * to, (i + 1) * to).padEnd(to, '0'), 2),
  );
}

export function bcryptBase64(bytes: Iterable<number>): string {
  return regrouped(bytes, 8, 6)
    .map((digit) => alphabet[digit])
    .join('');
}

/** Returns the salt in its canonical form, followed by the hash. */
export function* bcrypt(
  password: string,
  saltText: string,
  cost: number,
  context: SqlContext,
): Steps<string> {
  const saltBytes = regrouped(
    Array.from(saltText, (each) => alphabet.indexOf(each)),
    6,
    8,
  ).slice(0, 16);
  const [key, salt] = [wordsOf(utf8Encode(`${password.slice(0, 73)}\0`)), wordsOf(saltBytes)];
  const state = (initialState ??= yield* fractionOfPi(context)).slice();
  expandKey(state, key, salt);
  for (let round = 0; round < 2 ** cost; round++) {
    expandKey(state, key);
    expandKey(state, salt);
    spend(context, roundUnits);
    yield;
  }
  const text = wordsOf(utf8Encode('OrpheanBeholderScryDoubt'));
  for (const at of [0, 2, 4]) for (let i = 0; i < 64; i++) encipher(state, text.subarray(at));
  return bcryptBase64(saltBytes) + bcryptBase64(regrouped(text, 32, 8).slice(0, 23));
}
