// The storage parameters whose values are declarations of the HTTP API.

import { isArray, isObject, type Value, type ValueObject } from '@themisdb/base';
import { plainDocument, sqlError, types, utcContext } from '@themisdb/sql';
import type { EncryptionSpec, IndexSpec } from '@themisdb/catalog';

type Options = ReadonlyMap<string, string>;
type Test = (value: Value | undefined) => boolean;

export function objectOption(options: Options, name: string): ValueObject | undefined {
  if (!options.has(name)) return undefined;
  const value = plainDocument(types.jsonb.input(options.get(name)!, utcContext));
  if (isObject(value)) return value;
  throw sqlError('22023', `the parameter "${name}" must be a JSON object`);
}

const optional =
  (test: Test): Test =>
  (value) =>
    value === undefined || test(value);
const listOf =
  (test: Test): Test =>
  (value) =>
    isArray(value) && value.every(test);
const oneOf =
  (...allowed: (Value | undefined)[]): Test =>
  (value) =>
    allowed.includes(value);
const isText: Test = (value) => typeof value === 'string';
const isFlag = oneOf(undefined, true, false);

function checked(
  options: Options,
  name: string,
  members: Readonly<Record<string, Test>>,
  example: string,
): unknown {
  const value = objectOption(options, name);
  const wrong =
    value &&
    Object.keys({ ...value, ...members }).find(
      (key) => !Object.hasOwn(members, key) || !members[key]!(value[key]),
    );
  if (wrong === undefined) return value;
  throw sqlError('22023', `invalid member "${wrong.slice(0, 100)}" in the parameter "${name}"`, {
    hint: `For example, ${name} = '${example}'.`,
  });
}

export function encryptionOption(options: Options): EncryptionSpec | undefined {
  const fields: Test = (value) =>
    isObject(value) && Object.values(value).every(listOf(oneOf('equality', 'prefix', 'range')));
  const members = { fields, keys: oneOf(undefined, 'server', 'client') };
  return checked(options, 'encryption', members, '{"fields": {"email": ["equality"]}}') as
    EncryptionSpec | undefined;
}

export interface IndexDefinition extends IndexSpec {
  /** The names under which queries know the analyzer of a text index. */
  readonly analyzerNames?: readonly string[];
}

export function definitionOption(options: Options): IndexDefinition | undefined {
  const members = {
    type: isText,
    fields: listOf(isText),
    storedValues: optional(listOf(isText)),
    params: optional(isObject),
    analyzerNames: optional(listOf(isText)),
    unique: isFlag,
    sparse: isFlag,
    global: isFlag,
    deduplicate: isFlag,
  };
  return checked(
    options,
    'definition',
    members,
    '{"type": "persistent", "fields": ["tags[*]"]}',
  ) as IndexDefinition | undefined;
}
