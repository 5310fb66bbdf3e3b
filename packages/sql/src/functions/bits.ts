/** The bit string functions and operators (manual, section 9.6). */
import type { Numeric } from '@themisdb/base';
import { sqlError } from '../errors.ts';
import type { Library } from '../routines/definition.ts';
import { slow } from '../routines/definition.ts';
import { invalidParameter } from '../types/define.ts';
import { Reduce } from './accumulators.ts';
import { concatenate, findText, reserve, substringBounds } from './strings.ts';

const numberOf = (bits: string): bigint => BigInt(`0b0${bits}`);
const lastBits = (value: bigint, length: number): string =>
  length === 0 ? '' : BigInt.asUintN(length, value).toString(2).padStart(length, '0');
const substring = (bits: string, start: number, count?: number): string =>
  bits.slice(...substringBounds(start, count));

function checkIndex({ length }: string, index: number): number {
  if (index >= 0 && index < length) return index;
  throw sqlError('2202E', `bit index ${index} out of valid range (0..${length - 1})`);
}

const operators = [
  ['&', 'and', (a: bigint, b: bigint) => a & b],
  ['|', 'or', (a: bigint, b: bigint) => a | b],
  ['#', 'xor', (a: bigint, b: bigint) => a ^ b],
] as const;

export function defineBits(library: Library): void {
  for (const [symbol, name, compute] of operators) {
    const combine = (a: string, b: string): string => {
      if (a.length !== b.length)
        throw sqlError('22026', `cannot ${name.toUpperCase()} bit strings of different sizes`);
      return lastBits(compute(numberOf(a), numberOf(b)), a.length);
    };
    library.define<[string, string]>(`${symbol}(bit, bit) → bit`, (args) => combine(...args));
    library.aggregate(`bit_${name}(bit) → bit`, () => new Reduce({ combine }));
  }
  library.define<[string]>('~(bit) → bit', ([bits]) => lastBits(~numberOf(bits), bits.length));
  for (const [symbol, sign] of [
    ['<<', 1],
    ['>>', -1],
  ] as const)
    library.define<[string, number]>(`${symbol}(bit, int4) → bit`, ([bits, by]) =>
      sign * by >= 0
        ? bits.slice(sign * by).padEnd(bits.length, '0')
        : bits.slice(0, sign * by).padStart(bits.length, '0'),
    );
  library.define<[string, string]>('||(varbit, varbit) → varbit', (args, context) =>
    concatenate(...args, context),
  );
  library.define<[string]>('length bit_length(bit) → int4', ([bits]) => bits.length);
  library.define<[string]>('octet_length(bit) → int4', ([bits]) => Math.ceil(bits.length / 8));
  library.define<[string]>(
    'bit_count(bit) → int8',
    ([bits]) => bits.replaceAll('0', '').length,
    slow,
  );
  library.define<[string, number, number?]>('substring(bit, int4, int4?) → bit', (args) =>
    substring(...args),
  );
  library.define<[string, string, number, number?]>(
    'overlay(bit, bit, int4, int4?) → bit',
    ([bits, insert, start, count = insert.length]) =>
      substring(bits, 1, start - 1) + insert + substring(bits, start + count),
  );
  library.define<[string, string]>('position(bit, bit) → int4', ([bits, wanted], context) =>
    bits === '' ? 0 : findText(bits, wanted, 0, context) + 1,
  );
  library.define<[string, number]>('get_bit(bit, int4) → int4', ([bits, index]) =>
    Number(bits[checkIndex(bits, index)]),
  );
  library.define<[string, number, number]>(
    'set_bit(bit, int4, int4) → bit',
    ([bits, index, digit]) => {
      if (digit !== 0 && digit !== 1) throw invalidParameter('new bit must be 0 or 1');
      return `${bits.slice(0, checkIndex(bits, index))}${digit}${bits.slice(index + 1)}`;
    },
  );
  // The cast of an integer, which keeps its last bits.
  library.define<[Numeric, number]>('bit(int8, int4) → bit', ([value, length], context) => {
    reserve(Math.max(1, length), context);
    return lastBits(BigInt(value), Math.max(1, length));
  });
}
