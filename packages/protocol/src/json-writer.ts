import { fromDouble } from '@themisdb/base';

// JSON.stringify is the fastest serializer, but it throws on a bigint, and the exception costs more
// than serializing the value. One value with a bigint is usually followed by more, so JSON.stringify is
// skipped for this many values afterwards.
const rememberedValues = 100;
let expected = 0;

/**
 * Like JSON.stringify, but also writes bigints, with all their digits. As in JSON.stringify, -0 becomes 0.
 *
 * @throws RangeError if the text would exceed the maximum length of a string.
 */
export function stringifyJson(value: unknown): string {
  if (expected === 0) {
    try {
      return JSON.stringify(value) ?? 'null';
    } catch (error) {
      // Any other TypeError means that the object contains a cycle.
      if (!(error instanceof TypeError && error.message.includes('BigInt'))) throw error;
    }
  } else expected--;
  return stringifyExactly(value);
}

/**
 * Like `stringifyJson`, but also writes every digit of a `number` that is a large integer, instead of
 * its shortest form.
 *
 * @param indent Pretty-prints with this indentation, as in JSON.stringify.
 */
export function stringifyExactly(value: unknown, indent = ''): string {
  return write(value, { indent, line: indent === '' ? '' : '\n' }) ?? 'null';
}

/** Like `stringifyJson`, but keeps the sign of −0. */
export function stringifyLosslessly(value: unknown): string {
  return hasNegativeZero(value)
    ? write(value, { indent: '', line: '', isSigned: true })!
    : stringifyJson(value);
}

function hasNegativeZero(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return Object.is(value, -0);
  return (Array.isArray(value) ? value : Object.values(value)).some(hasNegativeZero);
}

interface Layout {
  readonly isSigned?: boolean;
  readonly indent: string;
  /** The prefix of a line at this depth. Empty for single-line output. */
  readonly line: string;
}

/** Returns undefined for values that JSON omits. */
function write(value: unknown, layout: Layout): string | undefined {
  switch (typeof value) {
    case 'bigint':
      expected = rememberedValues;
      return String(value);
    case 'number':
      if (layout.isSigned === true && Object.is(value, -0)) return '-0.0';
      return Number.isFinite(value) ? String(fromDouble(value)) : 'null';
    case 'object':
      if (value === null) return 'null';
      if (Array.isArray(value)) return writeArray(value, layout);
      if (typeof (value as Serialised).toJSON === 'function')
        return write((value as Serialised).toJSON!(), layout);
      return writeObject(value, layout);
    default:
      return JSON.stringify(value);
  }
}

interface Serialised {
  toJSON?(): unknown;
}

function writeArray(items: readonly unknown[], layout: Layout): string {
  if (items.length === 0) return '[]';
  const inner = deeper(layout);
  let out = '[';
  for (let i = 0; i < items.length; i++)
    out += `${i === 0 ? '' : ','}${inner.line}${write(items[i], inner) ?? 'null'}`;
  return `${out}${layout.line}]`;
}

function writeObject(object: object, layout: Layout): string {
  const inner = deeper(layout);
  const colon = layout.indent === '' ? ':' : ': ';
  let out = '{';
  for (const name of Object.keys(object)) {
    const text = write((object as Record<string, unknown>)[name], inner);
    if (text === undefined) continue;
    out += `${out === '{' ? '' : ','}${inner.line}${JSON.stringify(name)}${colon}${text}`;
  }
  return out === '{' ? '{}' : `${out}${layout.line}}`;
}

function deeper(layout: Layout): Layout {
  const { indent, line } = layout;
  return indent === '' ? layout : { indent, line: line + indent };
}
