/** The operators, functions and aggregates of json and jsonb (manual, section 9.16), without jsonpath. */
import { isArray, isObject, type Value, type ValueObject } from '@themisdb/base';
import {
  callUnitsMax,
  decimalUnits,
  elementUnits,
  itemUnits,
  measureOf,
  spend,
  type Budget,
} from '../budget.ts';
import { type SqlContext, type SqlType } from '../contract.ts';
import {
  concatenatedLists,
  concatenatedObjects,
  merged,
  spliced,
  without,
  writable,
} from '../drafts.ts';
import { sqlError, sqlstateOf } from '../errors.ts';
import {
  edits,
  editsEither,
  shallow,
  shaped,
  stable,
  takesNulls,
  total,
  type Library,
} from '../routines/definition.ts';
import type { List } from '../types/containers.ts';
import { compareDecimals } from '../types/decimal.ts';
import { invalidParameter, quoted } from '../types/define.ts';
import { toDocument, toJsonText } from '../types/json-forms.ts';
import {
  decimalOf,
  documentText,
  documentType,
  fromJsonb,
  isJsonObject,
  objectOf,
  toJsonb,
} from '../types/json.ts';
import { types } from '../types/registry.ts';
import { Collect, joinedItems, mappedItems } from './accumulators.ts';
import { jsonAccess, jsonbAccess, type JsonAccess } from './json-access.ts';
import { joined } from './strings.ts';

type Path = readonly (string | null)[];
const isIndex = (step: string): boolean => /^\s*[+-]?\d{1,9}$/.test(step);

function defineAccessors(library: Library, type: 'json' | 'jsonb', access: JsonAccess): void {
  // The parts of jsonb are found without reading the rest.
  const flags = type === 'jsonb' ? shallow : total;
  const element = (value: Value, index: number, context: SqlContext): Value => {
    const kind = access.typeOf(value);
    if (kind === 'array') return access.element(value, index, context);
    // PostgreSQL stores a jsonb scalar as an array of one element.
    return type === 'jsonb' && kind !== 'object' && (index === 0 || index === -1) ? value : null;
  };
  const follow = (start: Value, path: Path, context: SqlContext): Value => {
    let value = start;
    for (const step of path) {
      if (value === null || step === null) return null;
      spend(context, step.length);
      value =
        isIndex(step) && access.typeOf(value) === 'array'
          ? element(value, Number(step), context)
          : access.member(value, step, context);
    }
    return value;
  };
  const expect = (value: Value, wanted: string, name: string): Value => {
    if (access.typeOf(value) === wanted) return value;
    throw invalidParameter(`cannot call ${type}_${name} on a non-${wanted}`);
  };
  const asText = (value: Value, context: SqlContext): Value =>
    value === null ? null : access.text(value, context);
  for (const [arrow, suffix, result, finish] of [
    ['>', '', type, (value: Value) => value],
    ['>>', '_text', 'text', asText],
  ] as const) {
    library.define<[Value, string]>(
      `-${arrow} ${type}_object_field${suffix}(${type}, text) → ${result}`,
      (args, context) => finish(access.member(args[0], args[1], context), context),
      flags,
    );
    library.define<[Value, number]>(
      `-${arrow} ${type}_array_element${suffix}(${type}, int4) → ${result}`,
      ([value, index], context) => finish(element(value, index, context), context),
      flags,
    );
    library.define<[Value, Path]>(
      `#${arrow}(${type}, text[]) → ${result}`,
      ([value, path], context) => finish(follow(value, path, context), context),
      flags,
    );
    library.define<[Value, ...Path]>(
      `${type}_extract_path${suffix}(${type}, variadic text) → ${result}`,
      ([value, ...path], context) => finish(follow(value, path, context), context),
      flags,
    );
    library.define<[Value]>(
      `${type}_array_elements${suffix}(${type}) → setof (value ${result})`,
      ([value], context) =>
        access
          .elements(expect(value, 'array', 'array_elements'), context)
          .map((item) => finish(item, context)),
      flags,
    );
    library.define<[Value]>(
      `${type}_each${suffix}(${type}) → setof (key text, value ${result})`,
      ([value], context) =>
        access
          .entries(expect(value, 'object', 'each'), context)
          .map(([key, member]) => [key, finish(member, context)]),
    );
  }
  library.define<[Value]>(`${type}_object_keys(${type}) → setof text`, ([value], context) =>
    access.entries(expect(value, 'object', 'object_keys'), context).map(([key]) => key),
  );
  library.define<[Value]>(
    `${type}_array_length(${type}) → int4`,
    ([value], context) => {
      const array = expect(value, 'array', 'array_length');
      return (isArray(array) ? array : access.elements(array, context)).length;
    },
    flags,
  );
  library.define<[Value]>(
    `${type}_typeof(${type}) → text`,
    ([value]) => access.typeOf(value),
    flags,
  );
}

/** A value with its type. */
type Typed = readonly [SqlType, Value];

/** Builds values of json or jsonb. The text of json has the spaces that PostgreSQL writes. */
interface JsonBuilder {
  value(item: Typed, context: SqlContext): Value;
  array(items: readonly Typed[], context: SqlContext): Value;
  object(members: readonly (readonly [string, Typed])[], context: SqlContext): Value;
}

function memberText(key: string, item: Typed, context: SqlContext): string {
  return `${JSON.stringify(key)} : ${toJsonText(...item, context)}`;
}

const jsonBuilder: JsonBuilder = {
  value: (item, context) => toJsonText(...item, context),
  array: (items, context) =>
    `[${joined(
      items.map((item) => toJsonText(...item, context)),
      ', ',
      context,
    )}]`,
  object: (members, context) =>
    `{${joined(
      members.map(([key, item]) => memberText(key, item, context)),
      ', ',
      context,
    )}}`,
};

const jsonbBuilder: JsonBuilder = {
  value: (item, context) => toJsonb(toDocument(...item, context)),
  array: (items, context) => items.map((item) => toDocument(...item, context)),
  object: (members, context) =>
    objectOf(members.map(([key, item]) => [key, toDocument(...item, context)])),
};

function keyOf([type, value]: Typed, context: SqlContext): string {
  if (value === null) throw invalidParameter('the key of a JSON object must not be null');
  if (
    type.element !== undefined ||
    type.fields !== undefined ||
    type === types.json ||
    type === types.jsonb
  )
    throw invalidParameter('key value must be scalar, not array, composite, or json');
  const text = toJsonText(type, value, context);
  return text.startsWith('"') ? (JSON.parse(text) as string) : text;
}

function pairs(items: readonly Typed[], context: SqlContext): [string, Typed][] {
  if (items.length % 2 !== 0)
    throw invalidParameter('argument list must have even number of elements');
  spend(context, 6 * elementUnits * items.length);
  return Array.from({ length: items.length / 2 }, (_, i) => [
    keyOf(items[2 * i]!, context),
    items[2 * i + 1]!,
  ]);
}

/** Prepares the spending for one input of an aggregate. */
function spending(type: SqlType): (value: Value, budget: Budget) => Typed {
  const measure = measureOf(type);
  return (value, budget) => {
    budget.spend(itemUnits(type) + (measure?.(value, callUnitsMax) ?? 0));
    return [type, value];
  };
}

function defineAggregates(library: Library): void {
  const first = (args: List): Value => args[0]!;
  const both = (args: List): List => [...args];
  library.aggregate(
    'json_agg(anyelement) → json',
    ({ parameters: [type] }) =>
      new Collect(first, (items, context) => {
        const typed = spending(type!);
        const separator = (type!.element ?? type!.fields) === undefined ? ', ' : ', \n ';
        const list = joinedItems(
          items,
          context,
          (item, budget, i) =>
            (i === 0 ? '' : separator) + toJsonText(...typed(item, budget), budget),
        );
        return `[${list}]`;
      }),
    stable,
  );
  library.aggregate(
    'jsonb_agg(anyelement) → jsonb',
    ({ parameters: [type] }) =>
      new Collect(first, (items, context) => {
        const typed = spending(type!);
        return mappedItems(items, context, (item, budget) =>
          chargedDocument(typed(item, budget), budget),
        );
      }),
    stable,
  );
  library.aggregate(
    'json_object_agg(any, any) → json',
    ({ parameters }) =>
      new Collect(both, (rows, context) => {
        const [typedKey, typedValue] = parameters.map(spending);
        const list = joinedItems(rows, context, ([key, value], budget, i) => {
          const name = keyOf(typedKey!(key!, budget), budget);
          return (i === 0 ? '' : ', ') + memberText(name, typedValue!(value!, budget), budget);
        });
        return `{ ${list} }`;
      }),
    stable,
  );
  library.aggregate(
    'jsonb_object_agg(any, any) → jsonb',
    ({ parameters }) =>
      new Collect(both, (rows, context) => {
        const [typedKey, typedValue] = parameters.map(spending);
        // The object is built in one step.
        spend(context, 6 * elementUnits * rows.length);
        const members = mappedItems(rows, context, ([key, value], budget) => {
          const name = keyOf(typedKey!(key!, budget), budget);
          return [name, chargedDocument(typedValue!(value!, budget), budget)] as const;
        });
        return objectOf(members);
      }),
    stable,
  );
}

/** Converts an input of an aggregate, whose size the budget has counted. */
function chargedDocument(item: Typed, budget: Budget): Value {
  budget.charge(budget.units);
  return toDocument(...item, budget);
}

function defineBuilders(library: Library, type: 'json' | 'jsonb', builder: JsonBuilder): void {
  const typed = (parameters: readonly SqlType[], values: List): Typed[] =>
    values.map((value, i) => [parameters[i % parameters.length]!, value]);
  const flags = { ...stable, ...takesNulls };
  library.generic<[Value]>(
    `to_${type}(anyelement) → ${type}`,
    ({ parameters }) =>
      ([value], context) =>
        builder.value([parameters[0]!, value], context),
    stable,
  );
  library.generic(
    `${type}_build_array(variadic any?) → ${type}`,
    ({ parameters }) =>
      (args, context) =>
        builder.array(typed(parameters, args), context),
    flags,
  );
  library.generic(
    `${type}_build_object(variadic any?) → ${type}`,
    ({ parameters }) =>
      (args, context) =>
        builder.object(pairs(typed(parameters, args), context), context),
    flags,
  );
  library.define<[List, List?]>(
    `${type}_object(text[], text[]?) → ${type}`,
    ([keys, values], context) => {
      if (values === undefined ? keys.length % 2 !== 0 : values.length !== keys.length)
        throw sqlError('2202E', 'every key needs exactly one value');
      if (keys.some((key, i) => key === null && (values !== undefined || i % 2 === 0)))
        throw sqlError('22004', 'null value not allowed for object key');
      const items = values === undefined ? keys : keys.flatMap((key, i) => [key, values[i]!]);
      return builder.object(pairs(typed([types.text], items), context), context);
    },
  );
}

function contains(outer: Value, inner: Value, context: SqlContext): boolean {
  spend(context, typeof inner === 'string' ? 3 + (inner.length >> 6) : 3);
  if (typeof inner !== 'object' && typeof outer !== 'object') return outer === inner;
  if (isArray(inner))
    return (
      isArray(outer) &&
      inner.every((wanted) => outer.some((item) => contains(item, wanted, context)))
    );
  if (documentType(inner) === 'object') {
    if (!isJsonObject(outer)) return false;
    const members = Object.entries(inner as ValueObject);
    // Listing the members of a wide object takes much longer.
    spend(context, (members.length > 64 ? 8 : 1) * elementUnits * members.length);
    return members.every(
      ([key, wanted]) => Object.hasOwn(outer, key) && contains(outer[key]!, wanted, context),
    );
  }
  if (!isObject(outer) && !isObject(inner)) return outer === inner;
  const [a, b] = [decimalOf(outer), decimalOf(inner)];
  spend(context, 4 * elementUnits + decimalUnits(a ?? 0) + decimalUnits(b ?? 0));
  return a !== undefined && b !== undefined && compareDecimals(a, b) === 0;
}

/** At the top level, an array also contains each of its scalars. */
function documentContains(outer: Value, inner: Value, context: SqlContext): boolean {
  return contains(
    outer,
    isArray(outer) && !isArray(inner) && !isJsonObject(inner) ? [inner] : inner,
    context,
  );
}

function includes(items: List, key: string, context: SqlContext): boolean {
  spend(context, (items.length * (32 + key.length)) / 64);
  return items.includes(key);
}

function hasKey(document: Value, key: string, context: SqlContext): boolean {
  spend(context, elementUnits + (key.length >> 4));
  if (isArray(document)) return includes(document, key, context);
  return isJsonObject(document) ? Object.hasOwn(document, key) : document === key;
}

function container(document: Value, action: string): List | ValueObject {
  if (isArray(document) || isJsonObject(document)) return document;
  throw invalidParameter(`cannot ${action} scalar`);
}

function withoutKeys(document: Value, keys: Path, context: SqlContext): Value {
  const parts = container(document, 'delete from');
  if (isArray(parts))
    return parts.filter((item) => typeof item !== 'string' || !includes(keys, item, context));
  return without(parts, keys, context);
}

type Edit = 'delete' | 'replace' | 'set' | 'insert before' | 'insert after';

function edit(
  document: Value,
  path: Path,
  kind: Edit,
  value: Value,
  context: SqlContext,
  depth = 0,
): Value {
  const step = path[depth];
  if (step === undefined) return document;
  if (step === null) throw sqlError('22004', `path element at position ${depth + 1} is null`);
  const isLast = depth === path.length - 1;
  const creates = isLast && kind !== 'delete' && kind !== 'replace';
  const changed = (part: Value): Value =>
    isLast ? value : edit(part, path, kind, value, context, depth + 1);
  if (isJsonObject(document)) {
    const exists = Object.hasOwn(document, step);
    if (!exists && !creates) return document;
    if (isLast && kind === 'delete') return without(document, [step], context);
    if (isLast && exists && kind.startsWith('insert'))
      throw invalidParameter('cannot replace existing key');
    return merged(document, [[step, changed(document[step]!)]], context);
  }
  if (!isArray(document)) return document;
  if (!isIndex(step))
    throw sqlError(
      '22P02',
      `path element at position ${depth + 1} is not an integer: ${quoted(step)}`,
    );
  const index = Number(step) + (Number(step) < 0 ? document.length : 0);
  if (index < 0 || index >= document.length)
    return creates ? spliced(document, Math.max(0, index), 0, [value], context) : document;
  if (isLast && kind === 'delete') return spliced(document, index, 1, [], context);
  return isLast && kind.startsWith('insert')
    ? spliced(document, index + (kind === 'insert after' ? 1 : 0), 0, [value], context)
    : spliced(document, index, 1, [changed(document[index]!)], context);
}

/** Unlike `edit`, this creates the missing parts of the path, and fills gaps in arrays with null. */
function assign(
  found: Value | undefined,
  [step, ...rest]: readonly string[],
  value: Value,
  context: SqlContext,
): Value {
  if (step === undefined) return value;
  spend(context, rest.length);
  const document = found === undefined ? (isIndex(step) ? [] : objectOf([])) : found;
  if (isJsonObject(document)) {
    const member = Object.hasOwn(document, step) ? document[step] : undefined;
    return merged(document, [[step, assign(member, rest, value, context)]], context);
  }
  if (!isArray(document)) throw invalidParameter('cannot replace existing key');
  if (!isIndex(step)) throw sqlError('22P02', `path element is not an integer: ${quoted(step)}`);
  const counted = Number(step) + (Number(step) < 0 ? document.length : 0);
  if (counted < 0 && found !== undefined)
    throw invalidParameter(`path element is out of range: ${step}`);
  const index = Math.max(0, counted);
  const padding = Math.max(0, index - document.length);
  spend(context, 4 * padding);
  context.charge(8 * padding);
  const item = assign(document[index], rest, value, context);
  const items = writable(document, context);
  while (items.length < index) items.push(null);
  items[index] = item;
  return items;
}

function stripNulls(document: Value): Value {
  if (!isJsonObject(document)) return isArray(document) ? document.map(stripNulls) : document;
  return objectOf(
    Object.entries(document).flatMap(([key, value]) =>
      value === null ? [] : [[key, stripNulls(value)] as const],
    ),
  );
}

function stripNullsOfText(value: Value, context: SqlContext): string {
  const type = jsonAccess.typeOf(value);
  if (type === 'array')
    return `[${jsonAccess
      .elements(value, context)
      .map((item) => stripNullsOfText(item, context))
      .join(',')}]`;
  if (type !== 'object') return (value as string).trim();
  const members = jsonAccess.entries(value, context).filter(([, member]) => member !== 'null');
  return `{${members.map(([key, member]) => `${JSON.stringify(key)}:${stripNullsOfText(member, context)}`).join(',')}}`;
}

/** The spaces that `jsonb_pretty` adds, which can be several times the size of a deep document. */
function indentationLength(document: Value, depth = 0): number {
  if (!isArray(document) && !isJsonObject(document)) return 0;
  let length = 4 * depth;
  for (const item of isArray(document) ? document : Object.values(document))
    length += 4 * (depth + 1) + indentationLength(item, depth + 1);
  return length;
}

function defineJsonb(library: Library): void {
  const test = <T extends Value>(
    signature: string,
    holds: (document: Value, second: T, context: SqlContext) => boolean,
  ): void => {
    library.define<[Value, T]>(
      `${signature} → bool`,
      (args, context) => holds(fromJsonb(args[0]), args[1], context),
      signature.includes('[]') ? total : shallow,
    );
  };
  test('@> jsonb_contains(jsonb, jsonb)', (a, b, context) =>
    documentContains(a, fromJsonb(b), context));
  test('<@ jsonb_contained(jsonb, jsonb)', (a, b, context) =>
    documentContains(fromJsonb(b), a, context));
  test('? jsonb_exists(jsonb, text)', hasKey);
  test<Path>('?| jsonb_exists_any(jsonb, text[])', (document, keys, context) =>
    keys.some((key) => key !== null && hasKey(document, key, context)));
  test<Path>('?& jsonb_exists_all(jsonb, text[])', (document, keys, context) =>
    keys.every((key) => key === null || hasKey(document, key, context)));
  library.define<[Value, Value]>(
    '|| jsonb_concat(jsonb, jsonb) → jsonb',
    (args, context) => {
      const [a, b] = [fromJsonb(args[0]), fromJsonb(args[1])];
      if (isJsonObject(a) && isJsonObject(b)) return concatenatedObjects(a, b, context);
      const [first, second] = [a, b].map((part) => (isArray(part) ? part : [part])) as [List, List];
      return concatenatedLists(first, second, context);
    },
    editsEither,
  );
  library.define<[Value, string]>(
    '- jsonb_delete(jsonb, text) → jsonb',
    ([value, key], context) => withoutKeys(fromJsonb(value), [key], context),
    edits,
  );
  library.define<[Value, Path]>(
    '-(jsonb, text[]) → jsonb',
    ([value, keys], context) => withoutKeys(fromJsonb(value), keys, context),
    edits,
  );
  library.define<[Value, number]>(
    '- jsonb_delete(jsonb, int4) → jsonb',
    ([value, index], context) => {
      if (isJsonObject(container(fromJsonb(value), 'delete from')))
        throw invalidParameter('cannot delete from object using integer index');
      return edit(value, [String(index)], 'delete', null, context);
    },
    edits,
  );
  library.define<[Value, Path]>(
    '#- jsonb_delete_path(jsonb, text[]) → jsonb',
    ([value, path], context) =>
      edit(container(fromJsonb(value), 'delete path in'), path, 'delete', null, context),
    edits,
  );
  type Change = readonly [Value, Path, Value, boolean?];
  library.define<Change>(
    'jsonb_set(jsonb, text[], jsonb, bool?) → jsonb',
    ([target, path, value, creates = true], context) =>
      edit(
        container(fromJsonb(target), 'set path in'),
        path,
        creates ? 'set' : 'replace',
        fromJsonb(value),
        context,
      ),
    edits,
  );
  library.define<[Value, Path | null, Value, (boolean | null)?, (string | null)?]>(
    'jsonb_set_lax(jsonb, text[], jsonb, bool?, text?) → jsonb',
    ([target, path, value, creates = true, treatment = 'use_json_null'], context) => {
      if (target === null || path === null || creates === null) return null;
      const document = container(fromJsonb(target), 'set path in');
      if (treatment !== null && (value !== null || treatment === 'use_json_null'))
        return edit(document, path, creates ? 'set' : 'replace', fromJsonb(value), context);
      if (treatment === 'delete_key') return edit(document, path, 'delete', null, context);
      if (treatment === 'return_target') return target;
      if (treatment === 'raise_exception') throw sqlError('22004', 'JSON value must not be null');
      throw invalidParameter(
        'null_value_treatment must be "delete_key", "return_target", "use_json_null", or "raise_exception"',
      );
    },
    { ...takesNulls, ...edits },
  );
  // The syntax `SET j[a][b] = v`. The flag tells whether the first subscript is an integer.
  library.define<[Value, Value, boolean, ...Path]>(
    'jsonb_set_element(jsonb, jsonb, bool, variadic text) → jsonb',
    ([target, value, isIndexed, ...path], context) => {
      if (path.includes(null))
        throw sqlError('22004', 'jsonb subscript in assignment must not be null');
      const document = target === null ? (isIndexed ? [] : objectOf([])) : fromJsonb(target);
      return assign(document, path as string[], fromJsonb(value), context);
    },
    { ...takesNulls, ...edits },
  );
  library.define<Change>(
    'jsonb_insert(jsonb, text[], jsonb, bool?) → jsonb',
    ([target, path, value, isAfter = false], context) =>
      edit(
        container(fromJsonb(target), 'set path in'),
        path,
        isAfter ? 'insert after' : 'insert before',
        fromJsonb(value),
        context,
      ),
    edits,
  );
  library.define<[Value]>(
    'jsonb_strip_nulls(jsonb) → jsonb',
    ([value]) => stripNulls(value),
    total,
  );
  library.define<[Value]>(
    'jsonb_pretty(jsonb) → text',
    ([value], context) => {
      const document = fromJsonb(value);
      spend(context, indentationLength(document));
      return documentText(document, '');
    },
    total,
  );
}

function hasUniqueKeys(text: Value, context: SqlContext): boolean {
  const type = jsonAccess.typeOf(text);
  if (type === 'array')
    return jsonAccess.elements(text, context).every((item) => hasUniqueKeys(item, context));
  const entries = type === 'object' ? jsonAccess.entries(text, context) : [];
  return (
    new Map(entries).size === entries.length &&
    entries.every(([, item]) => hasUniqueKeys(item, context))
  );
}

/** The predicate IS JSON. `kind` is `any`, `scalar`, `array` or `object`. */
function isJson(
  [text, kind, needsUniqueKeys]: [string, string, boolean],
  context: SqlContext,
): boolean {
  try {
    types.json.input(text, context);
  } catch (error) {
    if (sqlstateOf(error) === '22P02') return false;
    throw error;
  }
  const type = jsonAccess.typeOf(text);
  const found = type === 'array' || type === 'object' ? type : 'scalar';
  return (kind === 'any' || kind === found) && (!needsUniqueKeys || hasUniqueKeys(text, context));
}

export function defineJson(library: Library): void {
  library.define('json:test(text, text, bool) → bool', isJson, { passes: 2 });
  defineAccessors(library, 'json', jsonAccess);
  defineAccessors(library, 'jsonb', jsonbAccess);
  defineBuilders(library, 'json', jsonBuilder);
  defineBuilders(library, 'jsonb', jsonbBuilder);
  defineAggregates(library);
  defineJsonb(library);
  library.define<[Value]>(
    'json_strip_nulls(json) → json',
    ([value], context) => stripNullsOfText(value, context),
    total,
  );
  for (const signature of ['array_to_json(anyarray, bool?)', 'row_to_json(anyrecord, bool?)'])
    library.generic<[Value, boolean?]>(
      `${signature} → json`,
      ({ parameters }) =>
        ([value, isPretty], context) =>
          toJsonText(parameters[0]!, value, context, isPretty === true ? ',\n ' : ','),
      { ...stable, ...shaped },
    );
}
