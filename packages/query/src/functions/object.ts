import {
  compareStrings,
  isArray,
  isNumber,
  isObject,
  makeObject,
  type MutableObject,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';
import { toInteger, toText, truthy } from '../runtime/convert.ts';
import { equal } from '../runtime/large-value.ts';
import { settle, type Steps } from '../runtime/steps.ts';
import type { AqlFunction } from './contract.ts';
import { alias, define, define1, define2, defineSteps, wrongType } from './define.ts';

type Context = EvaluationContext;
type List = readonly Value[];

function flag(value: Value | undefined): boolean {
  return truthy(value ?? null);
}

/** Defines a function of an object. Other values raise a warning and return null. */
function ofObject(
  signature: string,
  summary: string,
  calculate: (object: ValueObject, values: List, context: Context) => Value,
): AqlFunction {
  const name = signature.slice(0, signature.indexOf('('));
  return define(signature, summary, (values, context) =>
    isObject(values[0]) ? calculate(values[0], values, context) : wrongType(context, name),
  );
}

/** Collects attribute names from strings and arrays of strings. Other arguments contribute no names. */
function namesFrom(values: List, context: Context, name: string): ReadonlySet<string> {
  const names = new Set<string>();
  for (const value of values) {
    if (typeof value === 'string' || isNumber(value)) names.add(toText(value));
    else if (isArray(value)) addNames(names, value, context, name);
  }
  return names;
}

function addNames(names: Set<string>, list: List, context: Context, name: string): void {
  for (const item of list) {
    if (typeof item === 'string') names.add(item);
    else wrongType(context, name, 'attribute names must be strings.');
  }
}

interface Selection {
  readonly names: ReadonlySet<string>;
  readonly keep: boolean;
  readonly recursive: boolean;
}

function* selected(
  object: ValueObject,
  selection: Selection,
  context: Context,
): Steps<ValueObject> {
  const out = makeObject();
  for (const name of Object.keys(object)) {
    if (context.work(attributeUnits)) yield;
    if (selection.names.has(name) !== selection.keep) continue;
    const value = object[name]!;
    const isNested = selection.recursive && isObject(value);
    out[name] = isNested ? yield* selected(value, selection, context) : value;
  }
  return out;
}

const attributeUnits = 5;

function selecting(
  name: string,
  summary: string,
  how: { readonly keep: boolean; readonly recursive: boolean },
): AqlFunction {
  return ofObject(`${name}(object, name, more*) → object`, summary, (object, values, context) =>
    settle(
      selected(object, { ...how, names: namesFrom(values.slice(1), context, name) }, context),
      context,
    ),
  );
}

function merging(name: string, summary: string, recursive: boolean): AqlFunction {
  return defineSteps(`${name}(object, more*) → object`, summary, function* (values, context) {
    const parts: List = values.length === 1 && isArray(values[0]) ? values[0] : values;
    if (!parts.every(isObject)) return wrongType(context, name);
    const out = makeObject();
    for (const part of parts as readonly ValueObject[]) {
      yield* mergeInto(out, part, recursive, context);
    }
    return out;
  });
}

function* mergeInto(
  target: MutableObject,
  source: ValueObject,
  recursive: boolean,
  context: Context,
): Steps<void> {
  for (const name of Object.keys(source)) {
    if (context.work(attributeUnits)) yield;
    const value = source[name]!;
    const before = target[name];
    if (!recursive || !isObject(value) || !isObject(before)) {
      target[name] = value;
      continue;
    }
    const merged = makeObject();
    yield* mergeInto(merged, before, true, context);
    yield* mergeInto(merged, value, true, context);
    target[name] = merged;
  }
}

/** System attributes are those that start with `_`. */
function namesOf(object: ValueObject, removeSystem: boolean): string[] {
  const names = Object.keys(object);
  return removeSystem ? names.filter((name) => !name.startsWith('_')) : names;
}

function attributes(object: ValueObject, values: List): Value {
  const names = namesOf(object, flag(values[1]));
  return flag(values[2]) ? names.sort(compareStrings) : names;
}

/** Whether the object has every attribute of an example with an equal value; null matches absent. */
function matchesExample(object: ValueObject, example: ValueObject, context: Context): boolean {
  context.work(attributeUnits);
  return Object.keys(example).every((name) => {
    const wanted = example[name]!;
    const value = object[name];
    return value === undefined ? wanted === null : equal(value, wanted, context);
  });
}

function matches(values: List, context: Context): Value {
  const [object, examplesValue, returnIndex] = values;
  if (!isObject(object)) return false;
  const examples = isArray(examplesValue) ? examplesValue : [examplesValue!];
  const index = examples.findIndex((example) =>
    isObject(example)
      ? matchesExample(object, example, context)
      : wrongType(context, 'MATCHES') !== null,
  );
  return flag(returnIndex) ? index : index >= 0;
}

function translate(values: List, context: Context): Value {
  const [value, lookup, fallback] = values;
  if (!isObject(lookup)) return wrongType(context, 'TRANSLATE');
  const found = lookup[toText(value!)];
  if (found !== undefined) return found;
  return values.length > 2 ? fallback! : value!;
}

/** For a duplicate key, the first value wins. */
function* zip([keys, values]: List, context: Context): Steps {
  if (!isArray(keys) || !isArray(values) || keys.length !== values.length) {
    return wrongType(context, 'ZIP', 'two arrays of equal length were expected.');
  }
  const out = makeObject();
  for (let i = 0; i < keys.length; i++) {
    if (context.work(attributeUnits)) yield;
    const name = toText(keys[i]!);
    if (out[name] === undefined) out[name] = values[i]!;
  }
  return out;
}

/** The value at a path of names and positions, or null. */
function valueAt(object: ValueObject, values: List, context: Context): Value {
  const path = values[1];
  if (!isArray(path)) return wrongType(context, 'VALUE');
  if (path.length === 0) return null;
  let value: Value = object;
  for (const step of path) {
    if (typeof step === 'string' && isObject(value)) value = value[step] ?? null;
    else if (typeof step === 'number' && isArray(value)) value = value[toInteger(step)] ?? null;
    else return null;
  }
  return value;
}

const attributesFunction = ofObject(
  'ATTRIBUTES(object, removeSystem?, sort?) → array',
  'The attribute names.',
  attributes,
);

export const objectFunctions: readonly AqlFunction[] = [
  attributesFunction,
  alias('KEYS', attributesFunction),
  ofObject('VALUES(object, removeSystem?) → array', 'The attribute values.', (object, values) =>
    namesOf(object, flag(values[1])).map((name) => object[name]!),
  ),
  ofObject('ENTRIES(object) → array', 'The pairs of attribute name and value.', (object) =>
    Object.keys(object).map((name) => [name, object[name]!]),
  ),
  ofObject('VALUE(object, path) → any', 'The value at a path of names and positions.', valueAt),
  define2(
    'HAS(object, name) → bool',
    'Whether the object has the attribute, even if it is null.',
    (object, name) => isObject(object) && object[toText(name)] !== undefined,
  ),
  selecting('KEEP', 'Keeps only the named attributes.', { keep: true, recursive: false }),
  selecting('KEEP_RECURSIVE', 'Like KEEP(), but also in nested objects.', {
    keep: true,
    recursive: true,
  }),
  selecting('UNSET', 'Removes the named attributes.', { keep: false, recursive: false }),
  selecting('UNSET_RECURSIVE', 'Like UNSET(), but also in nested objects.', {
    keep: false,
    recursive: true,
  }),
  merging('MERGE', 'Merges objects. For duplicate attribute names, the last value wins.', false),
  merging('MERGE_RECURSIVE', 'Like MERGE(), but also merges nested objects.', true),
  define(
    'MATCHES(object, examples, returnIndex?) → bool',
    'Whether the object matches one of the examples. With returnIndex, the position of that example or -1.',
    matches,
  ),
  define(
    'TRANSLATE(value, lookup, default?) → any',
    'Looks up a value in an object. If it is absent, returns the default or the value itself.',
    translate,
  ),
  defineSteps(
    'ZIP(names, values) → object',
    'Builds an object from an array of names and an array of values.',
    zip,
  ),
  define1(
    'CHECK_DOCUMENT(value) → bool',
    'Whether the value is an object without duplicate attribute names.',
    (value) => isObject(value),
  ),
];
