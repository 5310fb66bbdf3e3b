import {
  compareStrings,
  isArray,
  isNumber,
  isObject,
  makeObject,
  type MutableObject,
  type Value,
  type ValueObject,
  type Steps,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { EvaluationContext } from '../runtime/contract.ts';
import { countedText, toInteger, toText, truthy } from '../runtime/convert.ts';
import {
  compareInSteps,
  isContainer,
  limitFor,
  sortInSteps,
  textUnits,
} from '../runtime/large-value.ts';
import { settle } from '../runtime/steps.ts';
import type { AqlFunction } from './contract.ts';
import {
  alias,
  chargeElements,
  countedNames,
  define,
  define1,
  define2,
  defineSteps,
  wrongType,
} from './define.ts';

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
  context.work(attributeUnits * list.length);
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
  for (const name of countedNames(object, context)) {
    if (context.work(attributeUnits)) yield;
    if (selection.names.has(name) !== selection.keep) continue;
    const value = object[name]!;
    context.charge(attributeBytes);
    const isNested = selection.recursive && isObject(value);
    out[name] = isNested ? yield* selected(value, selection, context) : value;
  }
  return out;
}

const attributeUnits = 5;
const attributeBytes = 40;

/** V8 lists the names of an object in one step, which takes half a second for a million. */
export const objectAttributesMax = 100_000;

/** An object under construction. */
class ObjectBuilder {
  readonly object: MutableObject = makeObject();
  #count = 0;

  /** Adds an attribute that the object does not have yet. @throws LIMIT_EXCEEDED */
  add(name: string, value: Value, context: Context): void {
    const max = limitFor(objectAttributesMax, context);
    if (++this.#count > max)
      throw themisError('LIMIT_EXCEEDED', {
        message: `An object would have more than the ${max} attributes allowed: use an array of pairs, or a join.`,
        details: { limit: 'attributes', max },
      });
    context.charge(attributeBytes);
    this.object[name] = value;
  }
}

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
    const out = new ObjectBuilder();
    for (const part of parts as readonly ValueObject[]) {
      yield* mergeInto(out, part, recursive, context);
    }
    return out.object;
  });
}

function* mergeInto(
  target: ObjectBuilder,
  source: ValueObject,
  recursive: boolean,
  context: Context,
): Steps<void> {
  for (const name of countedNames(source, context)) {
    if (context.work(attributeUnits)) yield;
    const value = source[name]!;
    const before = target.object[name];
    if (before === undefined) target.add(name, value, context);
    else if (recursive && isObject(value) && isObject(before)) {
      const merged = new ObjectBuilder();
      yield* mergeInto(merged, before, true, context);
      yield* mergeInto(merged, value, true, context);
      target.object[name] = merged.object;
    } else target.object[name] = value;
  }
}

/** Returns the attribute names. With `removeSystem`, names that start with `_` are omitted. */
function namesOf(object: ValueObject, removeSystem: boolean, context: Context): string[] {
  const names = countedNames(object, context);
  chargeElements(names.length, context);
  return removeSystem ? names.filter((name) => !name.startsWith('_')) : names;
}

function attributes(object: ValueObject, values: List, context: Context): Value {
  const names = namesOf(object, flag(values[1]), context);
  return flag(values[2]) ? settle(sortInSteps(names, compareStrings, context), context) : names;
}

/**
 * Whether an object has the same value for every attribute of the example. A missing attribute equals
 * null.
 */
function* matchesExample(
  object: ValueObject,
  example: ValueObject,
  context: Context,
): Steps<boolean> {
  for (const name of countedNames(example, context)) {
    const [value, wanted] = [object[name] ?? null, example[name]!];
    if (context.work(1 + textUnits(value))) yield;
    if (value === wanted) continue;
    if (!isContainer(value) || (yield* compareInSteps(value, wanted, context)) !== 0) return false;
  }
  return true;
}

function* matches([object, given, returnIndex]: List, context: Context): Steps {
  if (!isObject(object)) return false;
  for (const [index, example] of (isArray(given) ? given : [given!]).entries()) {
    if (context.work(attributeUnits)) yield;
    if (!isObject(example)) wrongType(context, 'MATCHES');
    else if (yield* matchesExample(object, example, context))
      return flag(returnIndex) ? index : true;
  }
  return flag(returnIndex) ? -1 : false;
}

function translate(values: List, context: Context): Value {
  const [value, lookup, fallback] = values;
  if (!isObject(lookup)) return wrongType(context, 'TRANSLATE');
  const found = lookup[countedText(value!, context)];
  if (found !== undefined) return found;
  return values.length > 2 ? fallback! : value!;
}

/** Implements ZIP(). For a duplicate key, the first value wins. */
function* zip([keys, values]: List, context: Context): Steps {
  if (!isArray(keys) || !isArray(values) || keys.length !== values.length) {
    return wrongType(context, 'ZIP', 'two arrays of equal length were expected.');
  }
  const out = new ObjectBuilder();
  for (let i = 0; i < keys.length; i++) {
    if (context.work(attributeUnits)) yield;
    const name = countedText(keys[i]!, context);
    context.work(name.length >> 4);
    if (out.object[name] === undefined) out.add(name, values[i]!, context);
  }
  return out.object;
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
  ofObject(
    'VALUES(object, removeSystem?) → array',
    'The attribute values.',
    (object, values, context) =>
      namesOf(object, flag(values[1]), context).map((name) => object[name]!),
  ),
  ofObject(
    'ENTRIES(object) → array',
    'The pairs of attribute name and value.',
    (object, _, context) => {
      const names = countedNames(object, context);
      context.charge(72 * names.length);
      return names.map((name) => [name, object[name]!]);
    },
  ),
  ofObject('VALUE(object, path) → any', 'The value at a path of names and positions.', valueAt),
  define2(
    'HAS(object, name) → bool',
    'Whether the object has the attribute, even if it is null.',
    (object, name, context) => isObject(object) && object[countedText(name, context)] !== undefined,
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
  defineSteps(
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
