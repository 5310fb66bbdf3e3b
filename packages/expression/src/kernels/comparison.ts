import { isArray } from '@themisdb/base';
import {
  Coded,
  Constant,
  Encoded,
  nullNumber,
  Numbers,
  NumberTable,
  Struct,
  truths,
  type Vector,
} from '@themisdb/columnar';
import { doublesOf, isText, sharedValueOf, unknown, type Doubles, type Kernel } from './kernel.ts';

/** The bits 1, 2 and 4 say whether an operator holds for less, equal and greater. */
const outcomes: Readonly<Record<string, number>> = {
  '<': 1,
  '==': 2,
  '=': 2,
  '<=': 3,
  '>': 4,
  '!=': 5,
  '<>': 5,
  '>=': 6,
};

/** @param isStrict Whether a null operand makes the result null, as in SQL. */
export function comparisonKernel(operator: string, isStrict: boolean): Kernel | undefined {
  if (!Object.hasOwn(outcomes, operator)) return undefined;
  const wanted = outcomes[operator]!;
  return (operands) => {
    const [left, right] = tryFlatPairs(operands) ?? operands;
    const codes = new Uint16Array(left!.length);
    const like = [left, right].find((each) => each instanceof Numbers);
    const [a, b] =
      like === undefined
        ? []
        : [left!, right!].map((each) => doublesOf(each, like) ?? betweenKeys(each, like));
    const constant = sharedValueOf(right);
    if (a !== undefined && b !== undefined) compareDoubles(a, b, wanted, isStrict, codes);
    else if (left instanceof Encoded && constant === null && !isStrict)
      for (let i = 0; i < codes.length; i++)
        codes[i] = (wanted >> (left.bounds[2 * i]! < 0 ? 1 : 2)) & 1;
    else {
      const bytes =
        isText(left) && constant !== undefined ? left.codec.encode(constant) : undefined;
      if (bytes === undefined) return undefined;
      compareTexts(left as Encoded, bytes, wanted, isStrict, codes);
    }
    // Most tests for null have one result, which later steps need not look at again.
    if (constant === null && !isStrict && !codes.includes(codes[0]! ^ 1))
      return new Constant(codes[0] === 1, codes.length);
    return new Coded(codes, truths);
  };
}

function compareDoubles(
  { data: a, mask: maskA }: Doubles,
  { data: b, mask: maskB }: Doubles,
  wanted: number,
  isStrict: boolean,
  codes: Uint16Array,
): void {
  const y = b[0]!;
  const { length } = codes;
  // `>=` is the opposite of `<`, and so on.
  const flip = wanted === 6 || wanted === 5 || wanted === 3 ? 1 : 0;
  const single = flip === 1 ? 7 - wanted : wanted;
  if (maskA === 0 || maskB !== 0)
    for (let i = 0; i < length; i++)
      codes[i] =
        (wanted >> (+(a[i & maskA]! >= b[i & maskB]!) + +(a[i & maskA]! > b[i & maskB]!))) & 1;
  else if (single === 1) for (let i = 0; i < length; i++) codes[i] = +(a[i]! < y) ^ flip;
  else if (single === 4) for (let i = 0; i < length; i++) codes[i] = +(a[i]! > y) ^ flip;
  else for (let i = 0; i < length; i++) codes[i] = +(a[i] === y) ^ flip;
  if (isStrict)
    for (let i = 0; i < length; i++)
      if (a[i & maskA] === -Infinity || b[i & maskB] === -Infinity) codes[i] = unknown;
}

/** The sort key of a decimal with many digits starts with its nearest double, which decides unless a row has it too. */
function betweenKeys(vector: Vector, like: Numbers): Doubles | undefined {
  const keys =
    vector instanceof Constant
      ? [vector.value]
      : vector instanceof Coded
        ? vector.dictionary
        : undefined;
  if (keys === undefined || like.kind !== 'decimal key') return undefined;
  const nearest = Float64Array.from(keys, (key) =>
    key === null ? nullNumber : isArray(key) && typeof key[0] === 'number' ? key[0] : Number.NaN,
  );
  const data = new Float64Array(like.length);
  for (let i = 0; i < data.length; i++) {
    const code = vector instanceof Coded ? vector.codes[i]! : 0;
    if (
      Number.isNaN((data[i] = nearest[code]!)) ||
      (data[i] === like.data[i] && like.numberOf(keys[code]!) !== data[i])
    )
      return undefined;
  }
  return { data, mask: -1 };
}

/** Replaces pairs of numbers and a constant pair, such as the sort keys of intervals, by numbers in the same order. */
function tryFlatPairs([pairs, given]: readonly Vector[]): Vector[] | undefined {
  const bound = sharedValueOf(given);
  if (
    !(pairs instanceof Struct) ||
    !isArray(bound) ||
    bound.length !== 2 ||
    pairs.fields.length !== 2
  )
    return undefined;
  const [first, second] = pairs.fields.map((field) => doublesOf(field));
  const [high, low] = bound;
  if (!first || !second || typeof high !== 'number' || typeof low !== 'number') return undefined;
  const signs = new Float64Array(pairs.length);
  for (let i = 0; i < signs.length; i++)
    signs[i] =
      pairs.presence.at(i) === null
        ? nullNumber
        : Math.sign(first.data[i & first.mask]! - high || second.data[i & second.mask]! - low);
  return [new Numbers(signs), new Constant(0, signs.length)];
}

function compareTexts(
  { data, bounds }: Encoded,
  other: Uint8Array,
  wanted: number,
  isStrict: boolean,
  codes: Uint16Array,
): void {
  for (let i = 0; i < codes.length; i++) {
    const start = bounds[2 * i]!;
    const length = bounds[2 * i + 1]! - start;
    let order = 0;
    for (let k = 0; order === 0 && k < length && k < other.length; k++)
      order = data[start + k]! - other[k]!;
    order = start < 0 ? -1 : order || length - other.length;
    codes[i] = isStrict && start < 0 ? unknown : (wanted >> (1 + Math.sign(order))) & 1;
  }
}

const listLengthMax = 1000;

/** `IN` with a short list. The closure indexes a long one. */
export function membershipKernel(operator: 'IN' | 'NOT IN' | 'in'): Kernel {
  return ([values, given]) => {
    const list = sharedValueOf(given);
    if (
      !(values instanceof Numbers) ||
      !isArray(list) ||
      list.length === 0 ||
      list.length > listLengthMax
    )
      return undefined;
    const members = Float64Array.from(list, (each) => values.numberOf(each));
    if (members.includes(Number.NaN) || members.includes(nullNumber)) return undefined;
    const table = new NumberTable(0);
    table.ids([members], true, new Int32Array(members.length));
    const ids = table.ids([values.data], false, new Int32Array(values.length));
    const codes = new Uint16Array(ids.length);
    const [found, isStrict] = [operator === 'NOT IN' ? 0 : 1, operator === 'in'];
    for (let i = 0; i < codes.length; i++)
      codes[i] = isStrict && values.data[i] === -Infinity ? unknown : found ^ (ids[i]! >>> 31);
    return new Coded(codes, truths);
  };
}
