/** `to_char` for numbers and `to_number` (manual, section 9.8) in the C locale, and `pg_size_pretty`. */
import { sqlError, unsupported } from '../errors.ts';
import { stable, verySlow, type Library } from '../routines/definition.ts';
import {
  decimalFromNumber,
  decimalText,
  decimalToNumber,
  divide,
  isSpecial,
  multiply,
  pack,
  parseDecimal,
  round,
  signOf,
  unpack,
  type Decimal,
} from '../types/decimal.ts';
import type { Float } from '../types/floats.ts';

const numerals = Object.entries({
  M: 1_000,
  CM: 900,
  D: 500,
  CD: 400,
  C: 100,
  XC: 90,
  L: 50,
  XL: 40,
  X: 10,
  IX: 9,
  V: 5,
  IV: 4,
  I: 1,
});

export function romanNumeral(value: number): string {
  let text = '';
  for (const [letters, worth] of numerals) for (; value >= worth; value -= worth) text += letters;
  return text;
}

/** The English ordinal suffix of digits, in the case of `pattern`. */
export function ordinalSuffix(digits: string, pattern: string): string {
  const suffix =
    digits.at(-2) === '1' ? 'th' : (['th', 'st', 'nd', 'rd'][Number(digits.at(-1))] ?? 'th');
  return pattern === 'TH' ? suffix.toUpperCase() : suffix;
}

/** A template. Literal text starts with a double quote, and all other tokens except TH and RN are in capitals. */
function tokensOf(template: string): string[] {
  const parts =
    /(TH|th|RN|rn)|(FM|fm|MI|mi|PL|pl|PR|pr|SG|sg|EEEE|eeee|[09.,DdGgSsLlVv])|"((?:\\[^]|[^"\\])*)"?|(\\"|[^])/g;
  const tokens = Array.from(
    template.matchAll(parts),
    ([, cased, keyword, literal, other]) =>
      cased ?? keyword?.toUpperCase() ?? `"${(literal ?? other!).replace(/\\([^])/g, '$1')}`,
  );
  if (tokens.filter(isPoint).length > 1) throw sqlError('42601', 'multiple decimal points');
  return tokens;
}

const isDigit = (token: string): boolean => token === '9' || token === '0';
const isPoint = (token: string): boolean => token === '.' || token === 'D';

/** As in PostgreSQL, 9.99 rounds to `1.0e+01` if it is a float, and otherwise to `10.0e+00`. */
function scientific(value: Decimal, fractionDigits: number, isFloat: boolean): string {
  const { units, scale } = unpack(value);
  const all = String(units).replace('-', '');
  const magnitude = units === 0n ? 0 : all.length - 1 - scale;
  const kept = all.slice(0, fractionDigits + 1).padEnd(fractionDigits + 1, '0');
  const roundsUp = (all[fractionDigits + 1] ?? '0') >= '5';
  const digits = roundsUp ? String(BigInt(kept) + 1n) : kept;
  const carry = digits.length - kept.length;
  const [exponent, point] = isFloat ? [magnitude + carry, 1] : [magnitude, 1 + carry];
  const fraction = fractionDigits > 0 ? `.${digits.slice(point, point + fractionDigits)}` : '';
  const power = `${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`;
  return `${signOf(value) < 0 ? '-' : ' '}${digits.slice(0, point)}${fraction}e${power}`;
}

/** @param precision The significant digits of a floating-point type, beyond which no fraction is shown. */
function format(given: Decimal, template: string, precision = Infinity): string {
  const tokens = tokensOf(template);
  const has = (...wanted: readonly string[]): boolean =>
    wanted.some((token) => tokens.includes(token));
  const isFill = has('FM');
  if (has('RN', 'rn')) {
    const whole = decimalToNumber(round(given, 0));
    const text = whole >= 1 && whole <= 3_999 ? romanNumeral(whole) : '#'.repeat(15);
    return (has('rn') ? text.toLowerCase() : text).padStart(isFill ? 0 : 15);
  }
  if (isSpecial(given))
    throw unsupported(`formatting ${given} with to_char`, 'Cast the value to text.');
  const digitsAfter = (index: number): number =>
    index < 0 ? 0 : tokens.slice(index).filter(isDigit).length;
  const digitTokens = tokens.filter(isDigit);
  const wanted = digitsAfter(tokens.findIndex(isPoint));
  const before = digitTokens.length - wanted;
  if (has('EEEE')) return scientific(given, wanted, precision < Infinity);
  const shifted = multiply(given, pack(1n, -digitsAfter(tokens.indexOf('V'))));
  const places = Math.max(
    0,
    Math.min(wanted, precision - decimalText(round(shifted, 0)).replace('-', '').length),
  );
  const value = round(shifted, places);
  const isNegative = signOf(value) < 0;
  let [whole = '', fraction = ''] = decimalText(value).replace('-', '').split('.');
  const firstZero = digitTokens.slice(0, before).indexOf('0');
  if (isFill)
    fraction = fraction
      .replace(/0+$/, '')
      .padEnd(Math.min(places, Math.max(0, digitTokens.lastIndexOf('0') + 1 - before)), '0');
  if (whole === '0' && wanted > 0 && (fraction !== '' || before === 0)) whole = '';
  if (whole.length > before) [whole, fraction] = ['#'.repeat(before), '#'.repeat(places)];
  const digits =
    whole.padStart(firstZero < 0 ? 0 : before - firstZero, '0').padStart(before) + fraction;

  const blank = isFill ? '' : ' ';
  const explicitSign = isNegative ? '-' : '+';
  const isSignFirst = has('S') && tokens.indexOf('S') < tokens.findLastIndex(isDigit);
  let leadingSign = isSignFirst
    ? explicitSign
    : has('S', 'MI', 'SG')
      ? ''
      : isNegative
        ? has('PR')
          ? '<'
          : '-'
        : blank;
  let [text, next, hasStarted] = ['', 0, false];
  const write = (character: string): void => {
    text += leadingSign + character;
    leadingSign = '';
    hasStarted = true;
  };
  for (const token of tokens) {
    if (isDigit(token)) {
      const digit = digits[next++];
      if (digit === ' ') text += blank;
      else if (digit !== undefined) write(digit);
      if (next === digitTokens.length && has('S') && !isSignFirst) text += explicitSign;
      if (next === digitTokens.length && has('PR')) text += isNegative ? '>' : blank;
    } else if (isPoint(token)) {
      if (places > 0) write('.');
    } else if (token === ',' || token === 'G') text += hasStarted ? ',' : blank;
    else if (token === 'MI') text += isNegative ? '-' : blank;
    else if (token === 'PL') text += isNegative ? blank : '+';
    else if (token === 'SG') text += explicitSign;
    else if (token === 'L') text += ' ';
    else if (token === 'TH' || token === 'th')
      text += isNegative || wanted > 0 || whole.includes('#') ? '' : ordinalSuffix(whole, token);
    else if (token.startsWith('"')) text += token.slice(1);
  }
  return text;
}

function parse(text: string, template: string): Decimal | null {
  if (template === '') return null;
  let [digits, at] = ['', 0];
  for (const token of tokensOf(template)) {
    if (isDigit(token) || isPoint(token)) {
      if (text[at] === ' ') at++;
      if (digits === '' && /[-+<]/.test(text[at] ?? '')) at++;
      const character = text[at++] ?? '';
      if (
        /\d/.test(character) ||
        (character === '.' && !digits.includes('.') && /[.D]/i.test(template))
      )
        digits += character;
    } else if (token === ',' || token === 'G') at += text[at] === ',' ? 1 : 0;
    else if (token === 'L' || token.startsWith('"'))
      for (
        let left = Math.max(1, token.length - 1);
        left > 0 && /[^\d.,+-]/.test(text[at] ?? '0');
        left--
      )
        at++;
  }
  return parseDecimal(`${/[-<]/.test(text) ? '-' : ''}${digits}`);
}

function prettySize(bytes: Decimal): string {
  if (isSpecial(bytes)) return `${bytes} PB`;
  if (Math.abs(decimalToNumber(bytes)) < 10_240) return `${decimalText(bytes)} bytes`;
  const units = ['kB', 'MB', 'GB', 'TB', 'PB'];
  for (let i = 0; ; i++) {
    const size = divide(bytes, 1_024 ** (i + 1), 0);
    if (Math.abs(decimalToNumber(size)) < 10_240 || i === units.length - 1)
      return `${decimalText(size)} ${units[i]}`;
  }
}

export function defineNumberFormats(library: Library): void {
  for (const type of ['int4', 'int8', 'numeric'])
    library.define<[Decimal, string]>(
      `to_char(${type}, text) → text`,
      ([value, template]) => format(value, template),
      { ...stable, ...verySlow },
    );
  for (const [type, precision] of [
    ['float4', 6],
    ['float8', 15],
  ] as const)
    library.define<[Float, string]>(
      `to_char(${type}, text) → text`,
      ([value, template]) => format(decimalFromNumber(Number(value), 17), template, precision),
      { ...stable, ...verySlow },
    );
  library.define<[string, string]>(
    'to_number(text, text) → numeric',
    ([text, template]) => parse(text, template),
    { ...stable, ...verySlow },
  );
  for (const type of ['int8', 'numeric'])
    library.define<[Decimal]>(`pg_size_pretty(${type}) → text`, ([bytes]) => prettySize(bytes));
}
