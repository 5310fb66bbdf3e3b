/** bit and bit varying. A value is a string of the digits 0 and 1. */
import { concatBytes, toHex } from '@themisdb/base';
import { mustFitBudget, spend } from '../budget.ts';
import type { SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { defineType, type TypeSpec } from './define.ts';
import { bigEndian, BinaryReader } from './scanner.ts';
import { bytesOf } from './strings.ts';

function bitsOfHex(hex: string): string {
  mustFitBudget(16 * hex.length);
  return BigInt(`0x1${hex}`).toString(2).slice(1);
}

const bitForms: Pick<TypeSpec<string>, 'category' | 'input' | 'output' | 'receive' | 'send'> = {
  category: 'V',
  input(text, context) {
    const [isHex, digits] = [/^x/i.test(text), text.replace(/^[bx]/i, '')];
    const bad = (isHex ? /[^\da-fA-F]/u : /[^01]/u).exec(digits);
    if (bad !== null)
      throw sqlError(
        '22P02',
        `"${bad[0]}" is not a valid ${isHex ? 'hexadecimal' : 'binary'} digit`,
      );
    spend(context, (isHex ? 4 : 0) * digits.length);
    return isHex ? bitsOfHex(digits) : digits;
  },
  output: (value) => value,
  receive(bytes) {
    const reader = new BinaryReader(bytes);
    const length = reader.integer(4) >>> 0;
    return bitsOfHex(toHex(reader.take(Math.ceil(length / 8)))).slice(0, length);
  },
  send: (value) =>
    concatBytes(
      bigEndian(value.length, 4),
      bytesOf(
        BigInt(`0b1${value.padEnd(8 * Math.ceil(value.length / 8), '0')}`)
          .toString(16)
          .slice(1),
      ),
    ),
};

export const bit: SqlType = defineType<string>({
  ...bitForms,
  oid: 1560,
  name: 'bit',
  applyModifier(value, length, isExplicit) {
    if (isExplicit || value.length === length) return value.slice(0, length).padEnd(length, '0');
    throw sqlError('22026', `bit string length ${value.length} does not match type bit(${length})`);
  },
});

export const varbit: SqlType = defineType<string>({
  ...bitForms,
  oid: 1562,
  name: 'varbit',
  displayName: 'bit varying',
  isPreferred: true,
  applyModifier(value, length, isExplicit) {
    if (isExplicit || value.length <= length) return value.slice(0, length);
    throw sqlError('22001', `bit string too long for type bit varying(${length})`);
  },
});
