// The constructs of SQL that are not routines, because they accept any type or evaluate their operands lazily. They
// follow three-valued logic, and compare sort keys, whose order is that of `compareValues`.

import {
  crc32c,
  fromDouble,
  isArray,
  isNumber,
  isObject,
  localeAttribute,
  makeObject,
  objectFrom,
  Prng,
  tryParseInteger,
  typeRank,
  utf8Encode,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { parseJson, stringifyJson } from '@themisdb/protocol';
import { isJsonObject, sqlError, type KeyQuery } from '@themisdb/sql';
import { keyOfPrimaryKey } from '@themisdb/storage';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { compare, equal } from '../runtime/large-value.ts';
import { includesValue } from '../runtime/list-search.ts';
import { storedIds } from '../runtime/stored-ids.ts';
import { prefixOf, textAfter, type PatternSyntax } from '../runtime/text-prefix.ts';
import { keyOf, type ValueKey } from '../runtime/value-key.ts';
import type { FormName } from '../tree/expression.ts';
import { evaluateAll } from './code.ts';

type CompileForm = (operands: readonly Evaluate[]) => Evaluate;
type List = readonly Value[];

/** AND, whose decisive value is false, and OR. */
function connective(decisive: boolean): CompileForm {
  return (operands) => (row, context) => {
    let result: boolean | null = !decisive;
    for (let i = 0; i < operands.length; i++) {
      const value = operands[i]!(row, context);
      if (value === decisive) return decisive;
      if (value === null) result = null;
    }
    return result;
  };
}

function comparison(
  test: (a: Value, b: Value, context: EvaluationContext) => boolean,
): CompileForm {
  return ([left, right]) =>
    (row, context) => {
      const a = left!(row, context);
      const b = right!(row, context);
      return a === null || b === null ? null : test(a, b, context);
    };
}

/** A form that evaluates all its operands first. */
function eager(compute: (values: List, context: EvaluationContext) => Value): CompileForm {
  return (operands) => (row, context) => compute(evaluateAll(operands, row, context), context);
}

/** The operands alternate between values and their sort keys. Nulls are ignored. */
function extreme(sign: 1 | -1): CompileForm {
  return eager((values, context) => {
    let best = -1;
    for (let i = 0; i < values.length; i += 2)
      if (
        values[i] !== null &&
        (best < 0 || sign * compare(values[i + 1]!, values[best + 1]!, context) > 0)
      )
        best = i;
    return values[best] ?? null;
  });
}

/** Combines an array of truth values as ANY does if `decisive` is true, and otherwise as ALL does. */
function quantifier(decisive: boolean): CompileForm {
  return eager(([list], context) => {
    if (!isArray(list)) return null;
    // The array was built for this row alone, so those of a batch must not add up.
    context.charge(-8 * list.length);
    return list.includes(decisive) ? decisive : list.includes(null) ? null : !decisive;
  });
}

function nonNegative(clause: string, sqlstate: string, otherwise: number): CompileForm {
  return eager(([count]) => {
    if (count === null) return otherwise;
    if ((count as number) >= 0) return Math.min(Number(count), rowsMax);
    throw sqlError(sqlstate, `${clause} must not be negative`);
  });
}

/** Copies an entity without the attributes that have columns of their own. */
function without(...names: readonly string[]): CompileForm {
  return eager(([entity]) => {
    if (!isObject(entity)) return null;
    const rest = makeObject();
    for (const name of Object.keys(entity)) if (!names.includes(name)) rest[name] = entity[name]!;
    return rest;
  });
}

const pointColumns = ['time', 'value'];

/** Checks a value for the column `doc` or `tags`, whose attributes are stored beside the other columns. @throws 22023 */
export function writtenAttributes(value: Value, column: 'document' | 'tags'): ValueObject {
  if (value === null) return makeObject();
  if (!isJsonObject(value))
    throw sqlError('22023', 'the attributes of an entity must be a JSON object');
  const reserved = column === 'tags' && pointColumns.find((name) => value[name] !== undefined);
  if (!reserved) return value;
  throw sqlError('22023', `a tag cannot be named "${reserved}"`, {
    hint: 'The names "time" and "value" belong to the columns of a time series.',
  });
}

const rowsMax: number = 2 ** 50;

/** The stored values for which `->>` gives this text, or one of these texts. */
function valuesWithText(text: Value): List {
  if (isArray(text)) return text.flatMap(valuesWithText);
  if (typeof text !== 'string') return [null];
  try {
    const parsed = /^[-\d[{tf]/.test(text) ? parseJson(text) : null;
    return parsed === null ? [text] : [text, parsed];
  } catch {
    return [text];
  }
}

function inColumn(query: KeyQuery, position: number): KeyQuery {
  if (typeof query !== 'object') return query === true || `${position} ${query}`;
  return query.length === 1
    ? [`${position} ${query[0]}`]
    : [query[0], query[1].map((part) => inColumn(part, position))];
}

function collated(text: Value, locale: Value): Value {
  if (isArray(text)) return text.map((item) => collated(item, locale));
  return typeof text === 'string' ? objectFrom({ [localeAttribute]: locale, text }) : text;
}

/** Compares two lists of sort keys, and returns a number with the sign of their order. */
function compareKeys([a, b, descending]: List, context: EvaluationContext): number {
  for (const [i, isDescending] of (descending as List).entries()) {
    const result = compare((a as List)[i]!, (b as List)[i]!, context);
    if (result !== 0) return isDescending === true ? -result : result;
  }
  return 0;
}

/** Sorts rows that each start with their list of sort keys. Equal rows keep their order. */
function sorted([rows, descending]: List, context: EvaluationContext): List {
  return (rows as readonly List[]).toSorted(([a], [b]) => {
    context.work(2);
    return compareKeys([a!, b!, descending!], context);
  });
}

/** Divides rows into the lists of those that start with the same value. */
function grouped([rows]: List, context: EvaluationContext): List {
  const groups = new Map<ValueKey, List[]>();
  for (const row of rows as readonly List[]) {
    const key = keyOf(row[0]!, context);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)!.push(row);
  }
  return [...groups.values()];
}

export const sqlForms: Readonly<Record<FormName, CompileForm>> = {
  and: connective(false),
  or: connective(true),
  domain: eager(([isViolated, schema, name, constraint]) => {
    if (isViolated !== true) return null;
    const facts = { schema: schema as string, dataType: name as string };
    throw typeof constraint === 'string'
      ? sqlError(
          '23514',
          `value for domain ${facts.dataType} violates check constraint "${constraint}"`,
          { ...facts, constraint },
        )
      : sqlError('23502', `domain ${facts.dataType} does not allow null values`, facts);
  }),
  // Evaluates the later operands only for their errors.
  first: eager(([value]) => value!),
  not:
    ([operand]) =>
    (row, context) => {
      const value = operand!(row, context);
      return value === null ? null : value === false;
    },
  '=': comparison(equal),
  '<>': comparison((a, b, context) => !equal(a, b, context)),
  '<': comparison((a, b, context) => compare(a, b, context) < 0),
  '<=': comparison((a, b, context) => compare(a, b, context) <= 0),
  '>': comparison((a, b, context) => compare(a, b, context) > 0),
  '>=': comparison((a, b, context) => compare(a, b, context) >= 0),
  distinct: eager(([a, b], context) => !equal(a!, b!, context)),
  coalesce: (operands) => (row, context) => {
    for (let i = 0; i < operands.length; i++) {
      const value = operands[i]!(row, context);
      if (value !== null) return value;
    }
    return null;
  },
  // The operands alternate between conditions and results, and end with the ELSE result.
  case: (operands) => (row, context) => {
    for (let i = 0; i + 1 < operands.length; i += 2)
      if (operands[i]!(row, context) === true) return operands[i + 1]!(row, context);
    return operands.at(-1)!(row, context);
  },
  // The key of a partial index. The operands are its predicate and the indexed value.
  where:
    ([predicate, value]) =>
    (row, context) =>
      predicate!(row, context) === true ? value!(row, context) : null,
  // The bounds of the texts that can match a pattern. An array follows all texts.
  prefix: eager(([pattern, syntax]) => prefixOf(pattern as string, syntax as PatternSyntax)),
  'after prefix': eager(([prefix]) => textAfter(prefix as string) ?? []),
  in: eager(([value, list], context) => {
    if (!isArray(list)) return null;
    if (value === null) return list.length === 0 ? false : null;
    if (includesValue(list, value!, context)) return true;
    return includesValue(list, null, context) ? null : false;
  }),
  any: quantifier(true),
  all: quantifier(false),
  greatest: extreme(1),
  least: extreme(-1),
  single: eager(([rows]) => {
    if ((rows as List).length <= 1) return (rows as List)[0] ?? null;
    throw sqlError('21000', 'more than one row returned by a subquery used as an expression');
  }),
  unpack: eager(([chunk], context) => {
    context.work((chunk as string).length);
    return JSON.parse(chunk as string) as Value;
  }),
  // The second operand is the length of the array, for the optimizer.
  sized: ([list]) => list!,
  limit: nonNegative('LIMIT', '2201W', rowsMax),
  offset: nonNegative('OFFSET', '2201X', 0),
  // The operands are the position of the shard key, and the values of the primary key.
  key:
    ([shardKeyAt, ...columns]) =>
    (row, context) =>
      keyOfPrimaryKey(evaluateAll(columns, row, context), shardKeyAt!(row, context) as number),
  keys: eager(([shardKeyAt, list], context) => {
    if (!isArray(list)) return [];
    context.work(10 * list.length);
    return list.map((value) => keyOfPrimaryKey([value], shardKeyAt as number));
  }),
  // The operands are an array, the subscript of its first element, and the wanted subscripts.
  subscript:
    ([array, lowerBound, subscript]) =>
    (row, context) => {
      const list = array!(row, context);
      const first = lowerBound!(row, context) as number;
      const at = subscript!(row, context) as number | null;
      return isArray(list) && at !== null ? (list[at - first] ?? null) : null;
    },
  slice: eager(([list, first, from, to]) => {
    if (!isArray(list) || from === null || to === null) return null;
    const [start, last] = [from, to].map((at) => (at as number) - (first as number)) as [
      number,
      number,
    ];
    return list.slice(Math.max(0, start), Math.max(0, last + 1));
  }),

  // The operands are a call of `@@` or `<->`, and the search by which an index finds its matches or its order.
  searched: ([test]) => test!,
  // An expression, the variable `SearchAccess.settled`, and the value that the expression has for a settled hit.
  settled:
    ([computed, variable, known]) =>
    (row, context) =>
      variable!(row, context) === null ? computed!(row, context) : known!(row, context),
  // The keys of a GIN index. Each starts with the position of its column.
  gin: eager((lists) =>
    lists.flatMap((keys, i) => ((keys ?? []) as string[]).map((key) => `${i} ${key}`)),
  ),
  'gin query': eager(([query, position]) =>
    inColumn((query ?? [1, []]) as KeyQuery, position as number),
  ),
  collated: eager(([text, locale]) => collated(text!, locale!)),
  'compare keys': eager(compareKeys),
  sorted: eager(sorted),
  grouped: eager(grouped),
  // A number from 0 to 1 that depends only on a seed and a key.
  'repeatable draw': eager(([seed, key]) => {
    if (seed === null) throw sqlError('2202G', 'TABLESAMPLE REPEATABLE parameter cannot be null');
    return new Prng(crc32c(utf8Encode(stringifyJson([seed!, key!])))).float();
  }),
  sampled: eager(([percentage, draw]) => {
    if (percentage === null) throw sqlError('2202H', 'TABLESAMPLE parameter cannot be null');
    if (Number(percentage) >= 0 && Number(percentage) <= 100)
      return 100 * (draw as number) < Number(percentage);
    throw sqlError('2202H', 'sample percentage must be between 0 and 100');
  }),
  'of same type': eager(([value, other]) =>
    typeRank(value!) === typeRank(other!) ? value! : null,
  ),
  // Reads a text as a value of the same JSON type as the second operand.
  'read like': eager(([text, other]) => {
    if (typeof text !== 'string' || typeof other === 'string') return text!;
    if (!isNumber(other) || text.trim() === '' || !Number.isFinite(Number(text))) return null;
    return (/^-?\d+$/.test(text) ? tryParseInteger(text) : undefined) ?? fromDouble(Number(text));
  }),
  finite: eager(([float]) =>
    typeof float !== 'string'
      ? float!
      : float === '-Infinity'
        ? -Number.MAX_VALUE
        : Number.MAX_VALUE,
  ),
  'without nulls': eager(([object]) =>
    objectFrom(
      Object.fromEntries(
        Object.entries(object as ValueObject).filter(([, value]) => value !== null),
      ),
    ),
  ),
  // The geo functions of AQL return null for an invalid shape.
  'valid shapes': eager(([result, name, hasOperands]) => {
    if (result !== null || hasOperands === false) return result!;
    throw sqlError('22023', `an argument of ${name as string}() is not valid`, {
      hint: 'A shape is GeoJSON with longitudes and latitudes, and the rings of a polygon must not cross.',
    });
  }),
  scaled: eager(([size, factor]) => (size === null ? null : Number(size) * Number(factor))),
  tags: without(...pointColumns),
  attributes: eager(([value]) => writtenAttributes(value!, 'document')),
  'written tags': eager(([value]) => writtenAttributes(value!, 'tags')),
  'values with text': eager(([text]) => valuesWithText(text!)),
  document: without('_key', '_id', '_rev', '_urn', '_from', '_to'),
  'stored id': eager(([value, tables], context) =>
    storedIds(value!, tables as ValueObject, context),
  ),
  // Converts a value of a document to a column type that its JSON Schema promises, but that it may not have.
  typed: eager(([value, type]) => {
    if (type === 'string')
      return value === null || typeof value === 'string' ? value : stringifyJson(value!);
    if (type === 'integer')
      return typeof value === 'bigint' || Number.isSafeInteger(value) ? value! : null;
    if (type === 'number' && typeof value === 'bigint') return Number(value);
    return typeof value === type ? value! : null;
  }),
};
