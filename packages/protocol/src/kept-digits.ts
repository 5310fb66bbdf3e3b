/**
 * Numbers of JSON whose digits a double does not reproduce, such as 19.90. A parser with the option `keepsDigits` returns each
 * as an object whose attribute "\0" holds its text.
 */
import { isObject, objectFrom, type Value } from '@themisdb/base';
import { stringifyJson } from './json-writer.ts';

const number = String.raw`-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?`;
const wholeNumber = new RegExp(`^${number}$`);
const written = new RegExp(String.raw`\{"\\u0000":"(${number})"\}`, 'g');

export function keepDigits(literal: string): Value {
  return objectFrom({ '\0': literal });
}

/** The text of a result of `keepDigits`, or undefined for any other value. */
export function keptDigitsOf(value: Value): string | undefined {
  const text = isObject(value) ? value['\0'] : undefined;
  return typeof text === 'string' && wholeNumber.test(text) ? text : undefined;
}

/** Like `stringifyJson`, but writes the results of `keepDigits` as numbers. */
export function stringifyWithKeptDigits(value: Value): string {
  // Quotes within a string are escaped, so the pattern cannot match there.
  return stringifyJson(value).replaceAll(written, '$1');
}
