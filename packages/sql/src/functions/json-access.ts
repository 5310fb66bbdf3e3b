/** Reads the parts of json and jsonb values, so that both types share their accessors. */
import { isArray, isObject, type Value } from '@themisdb/base';
import { documentText, documentType, fromJsonb, jsonbKeys, toJsonb } from '../types/json.ts';

/** The parts that these methods return are values of the same SQL type. */
export interface JsonAccess {
  /** As `json_typeof` names it. */
  typeOf(value: Value): string;
  member(value: Value, key: string): Value;
  /** The value must be an array. */
  elements(value: Value): readonly Value[];
  /** The value must be an object. */
  entries(value: Value): readonly (readonly [string, Value])[];
  /** As `->>` returns it. */
  text(value: Value): string | null;
}

export const jsonbAccess: JsonAccess = {
  typeOf: (value) => documentType(fromJsonb(value)),
  member(value, key) {
    const document = fromJsonb(value);
    return isObject(document) && Object.hasOwn(document, key) ? toJsonb(document[key]!) : null;
  },
  elements: (value) => (isArray(value) ? value.map(toJsonb) : []),
  entries: (value) =>
    isObject(value) ? jsonbKeys(value).map((key) => [key, toJsonb(value[key]!)]) : [],
  text(value) {
    const document = fromJsonb(value);
    return document === null || typeof document === 'string' ? document : documentText(document);
  },
};

/** The texts of the elements of a valid array, or of the names and values of a valid object, in turn. */
function splitContainer(text: string): string[] {
  const parts: string[] = [];
  let [depth, start] = [0, 0];
  for (let at = 0; at < text.length; at++) {
    const character = text[at]!;
    if (character === '"') {
      for (at++; text[at] !== '"'; at++) if (text[at] === '\\') at++;
    } else if (character === '[' || character === '{') {
      if (depth++ === 0) start = at + 1;
    } else if (
      character === ']' || character === '}'
        ? --depth === 0
        : depth === 1 && (character === ',' || character === ':')
    ) {
      parts.push(text.slice(start, at).trim());
      start = at + 1;
    }
  }
  return parts[0] === '' ? [] : parts;
}

const typesByFirstCharacter: Readonly<Record<string, string>> = {
  '{': 'object',
  '[': 'array',
  '"': 'string',
  t: 'boolean',
  f: 'boolean',
  n: 'null',
};

export const jsonAccess: JsonAccess = {
  typeOf: (value) => typesByFirstCharacter[(value as string).trimStart()[0]!] ?? 'number',
  member: (value, key) =>
    jsonAccess.typeOf(value) === 'object'
      ? (jsonAccess.entries(value).findLast(([name]) => name === key)?.[1] ?? null)
      : null,
  elements: (value) => splitContainer(value as string),
  entries: (value) =>
    splitContainer(value as string).flatMap((part, i, all) =>
      i % 2 === 0 ? [[JSON.parse(part) as string, all[i + 1]!] as const] : [],
    ),
  text(value) {
    const text = (value as string).trim();
    return text === 'null' ? null : text.startsWith('"') ? (JSON.parse(text) as string) : text;
  },
};
