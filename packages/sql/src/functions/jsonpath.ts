/** Evaluates SQL/JSON paths: `@?`, `@@` and the functions `jsonb_path_*`. */
import {
  assert,
  compareValues,
  isArray,
  isObject,
  makeObject,
  objectFrom,
  type Value,
  type ValueObject,
  runToCompletion,
} from '@themisdb/base';
import {
  budgetOf,
  decimalUnits,
  elementUnits,
  spend,
  utcContext,
  spendingMeter,
} from '../budget.ts';
import type { SqlContext, SqlType } from '../contract.ts';
import { sqlError, sqlstateOf } from '../errors.ts';
import type { Library } from '../routines/definition.ts';
import { shallow, stable } from '../routines/definition.ts';
import { castsImplicitly, findCast } from '../types/casts.ts';
import type { List } from '../types/containers.ts';
import {
  add,
  compareDecimals,
  decimalFromNumber,
  decimalToNumber,
  divide,
  modulo,
  multiply,
  negate,
  round,
  signOf,
  subtract,
  type Decimal,
} from '../types/decimal.ts';
import { invalidParameter, quoted } from '../types/define.ts';
import { toDocument } from '../types/json-forms.ts';
import {
  decimalOf,
  documentType,
  exactNumber,
  fromJsonb,
  isJsonObject,
  jsonbKeys,
  toJsonb,
} from '../types/json.ts';
import { treeOfPath, type JsonPath, type PathNode, type PathStep } from '../types/jsonpath.ts';
import { types } from '../types/registry.ts';
import { comparatorOf } from './comparison.ts';
import { parseJsonDateTime } from './parse-datetime.ts';
import { regexOf } from './compile-regex.ts';

/** The result of the method `datetime()`. */
class DateTime {
  readonly type: SqlType;
  readonly value: Value;
  /** The offset with which a timestamp was written. */
  readonly timeZone: string;

  constructor({ type, value, timeZone }: Pick<DateTime, 'type' | 'value' | 'timeZone'>) {
    this.type = type;
    this.value = value;
    this.timeZone = timeZone;
  }
}

type Item = Value | DateTime;
/** Receives an item, and returns true to end the evaluation. */
type Sink = (item: Item) => boolean;

interface Place {
  readonly current: Item;
  /** The last subscript of the innermost array. */
  readonly last: number;
  /** Whether a step that does not fit the structure gives no item, instead of an error. */
  readonly isLenient: boolean;
}

const isList = (item: Item): item is List => Array.isArray(item);
const isRecord = (item: Item): item is ValueObject =>
  !(item instanceof DateTime) && isJsonObject(item);
const typeOf = (item: Item): string =>
  item instanceof DateTime ? item.type.displayName : documentType(item);

function membersOf(object: ValueObject, context: SqlContext): Value[] {
  spend(context, 192 * Object.keys(object).length);
  return jsonbKeys(object).map((key) => object[key]!);
}

const operations: Readonly<Record<string, (a: Decimal, b: Decimal) => Decimal>> = {
  '+': add,
  '-': subtract,
  '*': multiply,
  '/': divide,
  '%': modulo,
};

class Evaluation {
  readonly #path: JsonPath;
  readonly #document: Value;
  readonly #variables: ValueObject | undefined;
  readonly #usesTimeZone: boolean;
  readonly #context: SqlContext;
  readonly #objectIds = new Map<Value, number>();

  constructor(
    [target, path, variables]: readonly [Value, string, Value | undefined],
    usesTimeZone: boolean,
    context: SqlContext,
  ) {
    if (variables !== undefined && !isJsonObject(variables))
      throw invalidParameter('"vars" argument is not an object');
    spend(context, 16 * path.length);
    this.#path = treeOfPath(path);
    this.#document = fromJsonb(target);
    this.#variables = variables;
    this.#usesTimeZone = usesTimeZone;
    this.#context = context;
    this.#objectIds.set(this.#document, 0);
  }

  exists(node: PathNode = this.#path.root, place: Place = this.#start): boolean {
    // In strict mode, an error after the first item still counts.
    return this.#path.isLax
      ? this.#run(node, place, () => true)
      : this.#all(node, place, false).length > 0;
  }

  /** Appends the results, so that those before an error remain. */
  collect(results: Value[]): Value[] {
    this.#run(this.#path.root, this.#start, (item) => {
      results.push(
        item instanceof DateTime
          ? toDocument(item.type, item.value, { ...utcContext, timeZone: item.timeZone })
          : item,
      );
      return false;
    });
    return results;
  }

  /** Returns null after an error that the data caused. */
  attempt<T>(compute: () => T): T | null {
    try {
      return compute();
    } catch (error) {
      if (!/^22(?!01B)/.test(sqlstateOf(error))) throw error;
      spend(this.#context, 1_500);
      return null;
    }
  }

  get #start(): Place {
    return { current: this.#document, last: -1, isLenient: this.#path.isLax };
  }

  #all(node: PathNode, place: Place, unwraps: boolean = this.#path.isLax): Item[] {
    const items: Item[] = [];
    this.#run(node, place, (found) => {
      const some = unwraps && isList(found) ? found : [found];
      spend(this.#context, 2 * some.length);
      for (const item of some) items.push(item);
      return false;
    });
    return items;
  }

  #number(items: readonly Item[], sqlstate: string, subject: string): Decimal {
    const number =
      items.length !== 1 || items[0] instanceof DateTime ? undefined : decimalOf(items[0]!);
    if (number === undefined) throw sqlError(sqlstate, `${subject} is not a single numeric value`);
    spend(this.#context, 32 + 4 * decimalUnits(number));
    return number;
  }

  #run(node: PathNode, place: Place, sink: Sink): boolean {
    spend(this.#context, 8);
    switch (node.kind) {
      case '$':
        return sink(this.#document);
      case '@':
        return sink(place.current);
      case 'last':
        return sink(place.last);
      case 'literal':
        return sink(node.value);
      case 'variable':
        if (this.#variables === undefined || Object.hasOwn(this.#variables, node.name))
          return sink(this.#variables?.[node.name] ?? null);
        throw sqlError('42704', `could not find jsonpath variable ${quoted(node.name)}`);
      case 'access': {
        const follow =
          (at: number, here: Place): Sink =>
          (item) => {
            const step = node.steps[at];
            return step === undefined
              ? sink(item)
              : this.#step(
                  step,
                  item,
                  here,
                  follow(at + 1, step.kind === '.**' ? { ...here, isLenient: true } : here),
                );
          };
        return this.#run(node.base, place, follow(0, place));
      }
      case 'arithmetic': {
        const [a, b] = [this.#all(node.left, place), this.#all(node.right, place)].map((items, i) =>
          this.#number(
            items,
            '22038',
            `${i === 0 ? 'left' : 'right'} operand of jsonpath operator ${node.op}`,
          ),
        );
        return sink(exactNumber(operations[node.op]!(a!, b!)));
      }
      case '+':
      case '-':
        return this.#all(node.operand, place).some((item) =>
          sink(
            exactNumber(
              operations[node.kind]!(
                0,
                this.#number([item], '2203B', `operand of unary jsonpath operator ${node.kind}`),
              ),
            ),
          ),
        );
      default:
        return sink(this.#test(node, place));
    }
  }

  #step(
    step: PathStep,
    item: Item,
    place: Place,
    sink: Sink,
    unwraps: boolean = this.#path.isLax,
  ): boolean {
    spend(this.#context, 8);
    const misfit = (sqlstate: string, message: string): false => {
      if (place.isLenient) return false;
      throw sqlError(sqlstate, message);
    };
    if (step.kind === '.**') return this.#descend(item, 0, step, sink);
    if (step.kind === 'method' && step.name === 'type') return sink(typeOf(item));
    if (
      step.kind === '[*]' ||
      step.kind === 'subscripts' ||
      (step.kind === 'method' && step.name === 'size')
    ) {
      if (!isList(item) && !this.#path.isLax)
        return misfit('22039', 'jsonpath array accessor can only be applied to an array');
      const items = isList(item) ? item : [item];
      if (step.kind === 'method') return sink(items.length);
      if (step.kind !== 'subscripts') return this.#each(items, sink);
      return step.ranges.some((range) => {
        const [from, to = from] = range.map((bound) =>
          this.#subscript(bound, { ...place, last: items.length - 1 }),
        ) as [number, number?];
        if (from < 0 || from > to || to >= items.length)
          misfit('22033', 'jsonpath array subscript is out of bounds');
        return this.#each(items.slice(Math.max(0, from), Math.max(0, to + 1)), sink);
      });
    }
    if (unwraps && isList(item))
      return item.some((element) => this.#step(step, element, place, sink, false));
    if (step.kind === 'filter')
      return this.#test(step.test, { ...place, current: item }) === true && sink(item);
    if (step.kind === 'method')
      return this.#each(this.#method(step.name, step.template, item), sink);
    if (!isRecord(item))
      return misfit(
        step.kind === 'key' ? '2203A' : '2203C',
        'jsonpath member accessor can only be applied to an object',
      );
    if (step.kind !== 'key') return this.#each(membersOf(item, this.#context), sink, 64);
    return Object.hasOwn(item, step.name)
      ? sink(item[step.name]!)
      : misfit('2203A', `JSON object does not contain key ${quoted(step.name)}`);
  }

  #each(items: readonly Item[], sink: Sink, units: number = elementUnits): boolean {
    spend(this.#context, units * items.length);
    return items.some(sink);
  }

  #subscript(node: PathNode, place: Place): number {
    const index = Math.trunc(
      decimalToNumber(
        this.#number(this.#all(node, place, false), '22033', 'jsonpath array subscript'),
      ),
    );
    if (index !== (index | 0))
      throw sqlError('22033', 'jsonpath array subscript is out of integer range');
    return index;
  }

  #descend(item: Item, depth: number, range: { from: number; to: number }, sink: Sink): boolean {
    const children = isList(item)
      ? item
      : isRecord(item)
        ? membersOf(item, this.#context)
        : undefined;
    const isWantedLeaf =
      range.from === Infinity && range.to === Infinity && depth > 0 && children === undefined;
    if ((depth >= range.from || isWantedLeaf) && sink(item)) return true;
    return this.#each(
      children ?? [],
      (child) => depth < range.to && this.#descend(child, depth + 1, range, sink),
      64,
    );
  }

  #method(name: string, template: string | undefined, item: Item): Item[] {
    const [method, context] = [`jsonpath item method .${name}()`, this.#context];
    if (typeof item === 'string')
      spend(context, 500 + 64 * (item.length + (template?.length ?? 0)));
    if (name === 'keyvalue') {
      if (!isRecord(item)) throw sqlError('2203C', `${method} can only be applied to an object`);
      const id = this.#objectIds.get(item) ?? this.#objectIds.size;
      this.#objectIds.set(item, id);
      spend(context, 64 * Object.keys(item).length);
      return jsonbKeys(item).map((key) => objectFrom({ id, key, value: item[key]! }));
    }
    if (name === 'datetime') {
      if (typeof item !== 'string')
        throw sqlError('22031', `${method} can only be applied to a string`);
      return [new DateTime(parseJsonDateTime(item, template))];
    }
    const isText = name === 'double' && typeof item === 'string';
    const number = isText
      ? decimalFromNumber(Number(this.attempt(() => types.float8.input(item, context)) ?? NaN), 15)
      : this.#number([item], '22036', `argument of ${method}`);
    if (name === 'double' && !Number.isFinite(decimalToNumber(number)))
      throw sqlError('22036', `argument of ${method} is not a valid double precision number`);
    if (name === 'floor' || name === 'ceiling')
      return [exactNumber(round(number, 0, name === 'floor' ? name : 'ceil'))];
    return [exactNumber(name === 'abs' && signOf(number) < 0 ? negate(number) : number)];
  }

  /** Null stands for unknown. */
  #test(node: PathNode, place: Place): boolean | null {
    switch (node.kind) {
      case 'logic': {
        const [decisive, left] = [node.op === '||', this.#test(node.left, place)];
        const right = left === decisive ? left : this.#test(node.right, place);
        return right === !decisive ? left : right;
      }
      case '!': {
        const result = this.#test(node.operand, place);
        return result === null ? null : !result;
      }
      case 'is unknown':
        return this.#test(node.operand, place) === null;
      case 'exists':
        return this.attempt(() => this.exists(node.operand, place));
      case 'like_regex': {
        const { pattern, flags } = node;
        const lines = flags.includes('s')
          ? flags.includes('m')
            ? 'w'
            : 's'
          : flags.includes('m')
            ? 'n'
            : 'p';
        // A path cannot be interrupted, so its searches get only a part of the budget.
        const budget = budgetOf({ ...utcContext, ...spendingMeter(this.#context, 8) });
        const regex = regexOf(pattern, flags.replace(/[^iq]/g, '') + lines, this.#context);
        return this.#any(
          this.attempt(() => this.#all(node.operand, place)),
          (item) =>
            typeof item === 'string' ? runToCompletion(regex(item).test(item, budget)) : null,
        );
      }
      default: {
        assert(node.kind === 'comparison', 'the parser accepts only predicates here');
        const left = this.attempt(() => this.#all(node.left, place));
        const right =
          left &&
          this.attempt(() =>
            this.#all(node.right, place, this.#path.isLax && node.op !== 'starts with'),
          );
        return this.#any(right && left, (a) =>
          this.#any(right, (b) => this.#compare(node.op, a, b)),
        );
      }
    }
  }

  /** In lax mode a match outweighs an error, and in strict mode an error outweighs a match. */
  #any(items: readonly Item[] | null, test: (item: Item) => boolean | null): boolean | null {
    let outcome: boolean | null = items && false;
    for (const item of items ?? []) {
      spend(this.#context, 8 + (typeof item === 'string' ? item.length >> 2 : 0));
      const result = test(item);
      if (result === (this.#path.isLax || null)) return result;
      if (result !== false) outcome = result;
    }
    return outcome;
  }

  #compare(op: string, a: Item, b: Item): boolean | null {
    if (op === 'starts with')
      return typeof a === 'string' && typeof b === 'string' ? a.startsWith(b) : null;
    if ((a === null) !== (b === null)) return op === '!=';
    const order = this.#order(a, b);
    return order === undefined
      ? null
      : op === '!='
        ? order !== 0
        : op.includes(order < 0 ? '<' : order > 0 ? '>' : '=');
  }

  #order(a: Item, b: Item): number | undefined {
    if (a instanceof DateTime || b instanceof DateTime)
      return a instanceof DateTime && b instanceof DateTime ? this.#orderOfTimes(a, b) : undefined;
    if (typeOf(a) !== typeOf(b) || isList(a) || isJsonObject(a)) return undefined;
    if (typeof a === typeof b && !isObject(a)) return compareValues(a, b);
    return compareDecimals(
      this.#number([a], '22038', 'operand'),
      this.#number([b], '22038', 'operand'),
    );
  }

  #orderOfTimes(a: DateTime, b: DateTime): number | undefined {
    const [narrow, wide] = castsImplicitly(a.type, b.type) ? [a, b] : [b, a];
    const cast = findCast(narrow.type, wide.type, 'implicit');
    if (cast === undefined) return undefined;
    if (cast.volatility === 'stable' && !this.#usesTimeZone)
      throw sqlError(
        '0A000',
        `cannot convert value from ${narrow.type.name} to ${wide.type.name} without time zone usage`,
        { hint: 'Use *_tz() function for time zone support.' },
      );
    spend(this.#context, 200);
    return (
      (narrow === a ? 1 : -1) *
      comparatorOf(wide.type)(
        cast.convert?.(narrow.value, this.#context) ?? narrow.value,
        wide.value,
      )
    );
  }
}

function resultsOf(evaluation: Evaluation, isSilent: boolean): Value[] {
  const results: Value[] = [];
  if (!isSilent) return evaluation.collect(results);
  return evaluation.attempt(() => evaluation.collect(results)) ?? results;
}

function exists(evaluation: Evaluation, isSilent: boolean): Value {
  return isSilent ? evaluation.attempt(() => evaluation.exists()) : evaluation.exists();
}

function match(evaluation: Evaluation, isSilent: boolean): Value {
  const [first, second] = resultsOf(evaluation, isSilent);
  if (second === undefined && (first === null || typeof first === 'boolean')) return first;
  if (isSilent) return null;
  throw sqlError('22038', 'single boolean result is expected');
}

export function defineJsonPath(library: Library): void {
  const functions: readonly (readonly [string, string, typeof match])[] = [
    ['exists', 'bool', exists],
    ['match', 'bool', match],
    ['query_array', 'jsonb', resultsOf],
    ['query', 'setof jsonb', (...args) => resultsOf(...args).map(toJsonb)],
    ['query_first', 'jsonb', (...args) => resultsOf(...args).map(toJsonb)[0] ?? null],
  ];
  for (const [name, result, finish] of functions)
    for (const suffix of ['', '_tz'])
      library.define<[Value, string, Value?, boolean?]>(
        `jsonb_path_${name}${suffix}(jsonb, jsonpath, jsonb?, bool?) → ${result}`,
        ([target, path, variables = makeObject(), isSilent = false], context) => {
          const value = finish(
            new Evaluation([target, path, variables], suffix !== '', context),
            isSilent,
          );
          if (isArray(value) && value.length > 256) context.charge(8 * value.length);
          return value;
        },
        { ...shallow, ...(suffix !== '' && stable) },
      );
  for (const [names, finish] of [
    ['@? jsonb_path_exists_opr', exists],
    ['@@ jsonb_path_match_opr', match],
  ] as const)
    library.define<[Value, string]>(
      `${names}(jsonb, jsonpath) → bool`,
      ([target, path], context) =>
        finish(new Evaluation([target, path, undefined], false, context), true),
      shallow,
    );
}
