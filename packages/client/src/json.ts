import { isArray, type Value } from '@themisdb/base';
import { JsonParser, stringifyExactly } from '@themisdb/protocol';

/**
 * The type of parsed integers beyond Number.MAX_SAFE_INTEGER (2^53 − 1): as `bigint` with all digits,
 * or as `number`, which rounds them as JSON.parse does.
 */
export type LargeIntegers = 'bigint' | 'number';

// Whether the text may contain an integer of 16 or more digits. If not, the faster built-in JSON
// functions are exact. A false positive only costs time.
function maybeLarge(text: string): boolean {
  // It is enough to look at every 16th character, because any sequence of 16 digits includes one of them.
  for (let at = digitsMin - 1; at < text.length; at += digitsMin) {
    if (!isDigit(text, at)) continue;
    let start = at;
    while (start > 0 && isDigit(text, start - 1)) start--;
    while (at < text.length && isDigit(text, at)) at++;
    if (at - start >= digitsMin && beforeNumber.test(text.slice(Math.max(0, start - 2), start)))
      return true;
  }
  return false;
}

const digitsMin = 16;
const beforeNumber = /(?:^|[[:,\s])-?$/;

function isDigit(text: string, at: number): boolean {
  const code = text.charCodeAt(at);
  return code >= 0x30 && code <= 0x39;
}

/**
 * Like JSON.stringify, but accepts bigints and writes all their digits. `indent`, such as two spaces,
 * formats the text on several lines.
 */
export function stringifyJson(value: unknown, indent = ''): string {
  try {
    const text = JSON.stringify(value, undefined, indent);
    return text !== undefined && maybeLarge(text) ? stringifyExactly(value, indent) : text;
  } catch (error) {
    if (!(error instanceof TypeError && error.message.includes('BigInt'))) throw error;
    return stringifyExactly(value, indent);
  }
}

/** Like JSON.parse, but integers beyond Number.MAX_SAFE_INTEGER keep all digits, as `bigint`. */
export function parseJson(text: string, largeIntegers: LargeIntegers = 'bigint'): unknown {
  if (largeIntegers === 'number' || !maybeLarge(text)) return JSON.parse(text);
  parser ??= new JsonParser({ depthMax: 1000, attributesMax: Infinity });
  return plain(parser.parse(text, 0, text.length));
}

let parser: JsonParser | undefined;

/** Converts the parser's objects, which have no prototype, to ordinary ones. */
function plain(value: Value): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (isArray(value)) return value.map(plain);
  const out: Record<string, unknown> = {};
  for (const name of Object.keys(value)) {
    const item = plain(value[name]!);
    // A plain assignment to `__proto__` would set the prototype instead of an attribute.
    if (name === '__proto__') Object.defineProperty(out, name, { ...ownAttribute, value: item });
    else out[name] = item;
  }
  return out;
}

const ownAttribute = { configurable: true, enumerable: true, writable: true };
