import { parseBigInt } from '@themisdb/base';
import { decimalUnits, spend } from '../budget.ts';
import type { SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import {
  decimalSortKey,
  decimalText,
  isSpecial,
  pack,
  parseDecimal,
  round,
  scaleOf,
  type Decimal,
} from './decimal.ts';
import { defineType, invalidBinary, viewOf, written } from './define.ts';

/** Decodes the type modifier of `numeric(precision, scale)`. */
export function numericLimits(typmod: number): { precision: number; scale: number } {
  return { precision: (typmod - 4) >> 16, scale: (((typmod - 4) & 0x7ff) ^ 1024) - 1024 };
}

function applyModifier(value: Decimal, typmod: number): Decimal {
  if (value === 'NaN') return value;
  const { precision, scale } = numericLimits(typmod);
  const rounded = round(value, scale);
  const digits =
    typeof rounded === 'object'
      ? String(Math.abs(rounded[0]))
      : decimalText(rounded).replace(/^[-0.]+|\./g, '');
  if (!isSpecial(value) && digits.length <= precision - Math.min(scale, 0)) return rounded;
  const whole = precision - scale;
  const rule = isSpecial(value)
    ? 'cannot hold an infinite value'
    : `must round to an absolute value less than ${whole === 0 ? 1 : `10^${whole}`}`;
  throw sqlError('22003', 'numeric field overflow', {
    detail: `A field with precision ${precision}, scale ${scale} ${rule}.`,
  });
}

const negativeSign = 0x4000;
const specialSigns: Readonly<Record<string, number>> = {
  NaN: 0xc000,
  Infinity: 0xd000,
  '-Infinity': 0xf000,
};

/** The binary form has a header of four 16-bit fields, followed by the digits in base 10,000. */
function send(value: Decimal): Uint8Array {
  const text = isSpecial(value) ? '0' : decimalText(value);
  const [whole = '', fraction = ''] = text.replace('-', '').split('.');
  const wholeGroups = Math.ceil(whole.length / 4);
  const digits =
    whole.padStart(4 * wholeGroups, '0') + fraction.padEnd(4 * Math.ceil(fraction.length / 4), '0');
  const all = digits.match(/.{4}/g)!.map(Number);
  const first = all.findIndex((group) => group !== 0);
  const groups = all.slice(Math.max(first, 0), all.findLastIndex((group) => group !== 0) + 1);
  const sign = isSpecial(value) ? specialSigns[value]! : text.startsWith('-') ? negativeSign : 0;
  const fields = [
    groups.length,
    first < 0 ? 0 : wholeGroups - 1 - first,
    sign,
    scaleOf(value),
    ...groups,
  ];
  return written(2 * fields.length, (view) =>
    fields.forEach((field, i) => view.setUint16(2 * i, field)),
  );
}

function receive(bytes: Uint8Array): Decimal {
  const count = viewOf(bytes.subarray(0, 2), 2).getUint16(0);
  const view = viewOf(bytes, 8 + 2 * count);
  const sign = view.getUint16(4);
  const special = Object.keys(specialSigns).find((name) => specialSigns[name] === sign);
  if (special !== undefined) return special;
  if ((sign & ~negativeSign) !== 0 || view.getUint16(6) > 0x3fff) throw invalidBinary();
  let digits = sign === 0 ? '0' : '-0';
  for (let i = 0; i < count; i++) {
    const group = view.getUint16(8 + 2 * i);
    if (group > 9_999) throw invalidBinary();
    digits += String(group).padStart(4, '0');
  }
  return round(
    pack(parseBigInt(digits), 4 * (count - 1 - view.getInt16(2))),
    view.getUint16(6),
    'down',
  );
}

export const numeric: SqlType = defineType<Decimal>({
  oid: 1700,
  name: 'numeric',
  category: 'N',
  input(text, context) {
    const value = parseDecimal(text);
    // An exponent makes a long number of a short text.
    if (typeof value === 'string') spend(context, decimalUnits(value));
    return value;
  },
  output: decimalText,
  receive,
  send,
  sortKey: decimalSortKey,
  applyModifier,
});
