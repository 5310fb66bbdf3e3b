import { utf8Encode, type Value } from '@themisdb/base';
import type { SqlType } from '../contract.ts';
import { decodeText, defineType } from './define.ts';
import { documentText } from './json.ts';

function textOf(value: Value): string {
  return typeof value === 'string' ? value : documentText(value);
}

/**
 * The type of an attribute that no column declares. Its values are those of the documents, in the order of AQL. Like a
 * string literal, it is converted to the type that its use asks for. Clients see it as text, and SQL cannot name it.
 */
export const untyped: SqlType = defineType<Value>({
  oid: 25,
  name: 'text',
  category: 'U',
  input: (text) => text,
  output: textOf,
  receive: (bytes) => decodeText(bytes),
  send: (value) => utf8Encode(textOf(value)),
});
