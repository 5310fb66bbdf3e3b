import {
  compareValues,
  equalValues,
  isArray,
  isNumber,
  isObject,
  suggest,
  type Numeric,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { stringifyJson, themisError } from '@themisdb/protocol';
import { formatChecks } from './formats.ts';
import { tryCompilePattern } from '@themisdb/protocol/pattern';
import { SchemaWork, sizeOf } from './schema-work.ts';

/** A violation of a schema: a JSON Pointer (RFC 6901) to the value, and the rule that it breaks. */
export interface Violation {
  readonly pointer: string;
  readonly keyword: string;
  readonly message: string;
}

/** Returns the first violation, or undefined if the value is valid. */
export type Validate = (value: Value, pointer: string) => Violation | undefined;

const depthMax = 64;
const recursionMax = 500;
/** The maximum nesting of subschemas and references during compilation, which prevents a stack overflow. */
const compileDepthMax = 300;

/**
 * Compiles a JSON Schema (2020-12) to closures, without generating code as text.
 *
 * Supported: type, enum, const, the number, string, array and object keywords, allOf, anyOf, oneOf,
 * not, if/then/else, dependentRequired, dependentSchemas, $ref to `#` and `#/…`, $defs, `format` as an
 * assertion for the formats of `formats.ts`, and annotations. Any other keyword is refused with
 * INVALID_SCHEMA, because a rule that is silently ignored is worse than none. Patterns run in linear
 * time. Compilation and each validation have a budget of steps (`schema-work.ts`).
 *
 * @param work Counts the steps; pass one to read their number.
 * @throws INVALID_SCHEMA if the schema is malformed or too large. The validator throws it too if
 * the schema needs too many steps, or LIMIT_EXCEEDED if the instance is too large for the schema.
 */
export function compileSchema(schema: Value, work: SchemaWork = new SchemaWork()): Validate {
  const validate = work.compiling(schema, () =>
    new SchemaCompiler(schema, work).compile(schema, '#', 0),
  );
  return (value, pointer) => {
    work.begin(value);
    try {
      return validate(value, pointer);
    } finally {
      work.end();
    }
  };
}

class SchemaCompiler {
  readonly #root: Value;
  readonly #references = new Map<string, { validate?: Validate }>();
  /**
   * The number of `$ref`s that are currently being followed. It is limited, because a schema such as
   * `{"$ref": "#"}` would otherwise recurse forever.
   */
  #running = 0;
  #compileDepth = 0;
  readonly #work: SchemaWork;

  constructor(root: Value, work: SchemaWork) {
    this.#work = work;
    this.#root = root;
  }

  compile(schema: Value, at: string, depth: number): Validate {
    if (depth > depthMax) refuse(at, `the schema nests deeper than ${depthMax} levels`);
    if (schema === true) return () => undefined;
    if (schema === false) {
      return (_, pointer) => violation(pointer, 'false', 'nothing is allowed here');
    }
    if (!isObject(schema)) refuse(at, 'a schema must be an object, true or false');
    if (++this.#compileDepth > compileDepthMax)
      refuse(at, `references and subschemas nest deeper than ${compileDepthMax} levels`);
    const checks: Validate[] = [];
    for (const keyword of Object.keys(schema)) {
      this.#work.add(compileSteps + (at.length >> 4));
      const check = this.#keyword(schema, keyword, `${at}/${keyword}`, depth + 1);
      if (check !== undefined) checks.push(check);
    }
    this.#compileDepth--;
    return this.#counted(schema, all(checks));
  }

  /**
   * Wraps a validator so that each call is charged for the size of the subschema, and for the size of
   * the value if a keyword iterates over it.
   */
  #counted(schema: ValueObject, validate: Validate): Validate {
    const work = this.#work;
    let steps = 1;
    let walks = 0;
    for (const keyword of Object.keys(schema)) {
      if (annotations.has(keyword)) continue;
      const value = schema[keyword]!;
      steps += listingKeywords.has(keyword)
        ? sizeOf(value)
        : keyword === 'enum'
          ? 1
          : lengthOf(value);
      if (walkingKeywords.has(keyword)) walks++;
    }
    work.add(steps);
    return (value, pointer) => {
      work.enter(walks === 0 ? steps : steps + walks * lengthOf(value));
      const found = validate(value, pointer);
      work.leave();
      return found;
    };
  }

  #keyword(schema: ValueObject, keyword: string, at: string, depth: number): Validate | undefined {
    if (annotations.has(keyword)) return undefined;
    const value = schema[keyword]!;
    const work = this.#work;
    if (Object.hasOwn(simpleKeywords, keyword)) return simpleKeywords[keyword]!(value, at, work);
    const sub = (part: Value, where: string): Validate => this.compile(part, where, depth);
    if (Object.hasOwn(nestedKeywords, keyword))
      return nestedKeywords[keyword]!({ value, schema, at, sub, work });
    if (keyword === '$ref') return this.#reference(value, at);
    const hint = suggest(keyword, knownKeywords);
    return refuse(
      at,
      `keyword ${JSON.stringify(keyword)} is not supported` +
        (hint ? `; did you mean "${hint}"?` : ''),
    );
  }

  /**
   * Compiles a `$ref`. References may be recursive, so the target is compiled once and looked up at run
   * time.
   */
  #reference(value: Value, at: string): Validate {
    if (typeof value !== 'string' || !value.startsWith('#')) {
      refuse(at, '$ref must point inside the schema: "#" or "#/$defs/name"');
    }
    let entry = this.#references.get(value);
    if (entry === undefined) {
      entry = {};
      this.#references.set(value, entry);
      entry.validate = this.compile(this.#resolve(value, at), value, 0);
    }
    const target = entry;
    return (data, pointer) => {
      if (this.#running >= recursionMax) {
        return violation(
          pointer,
          '$ref',
          `the schema refers to itself more than ${recursionMax} times`,
        );
      }
      this.#running++;
      try {
        return target.validate!(data, pointer);
      } finally {
        this.#running--;
      }
    };
  }

  #resolve(reference: string, at: string): Value {
    let current: Value = this.#root;
    for (const part of reference.slice(1).split('/').slice(1)) {
      const name = part.replaceAll('~1', '/').replaceAll('~0', '~');
      if (isArray(current)) current = current[Number(name)] ?? null;
      else if (isObject(current) && Object.hasOwn(current, name)) current = current[name]!;
      else refuse(at, `$ref ${JSON.stringify(reference)} points to nothing`);
    }
    return current;
  }
}

/** The steps that compiling one keyword takes. */
const compileSteps = 20;
/** Keywords whose whole value is compared with each instance. */
const listingKeywords: ReadonlySet<string> = new Set(['const', 'dependentRequired']);
/** Keywords that visit every character, element or attribute of an instance. */
const walkingKeywords: ReadonlySet<string> = new Set([
  'minLength',
  'maxLength',
  'format',
  'minProperties',
  'maxProperties',
  'patternProperties',
  'additionalProperties',
  'propertyNames',
  'items',
  'contains',
  'const',
]);

/** The steps for one pass over a value, without its descendants. */
function lengthOf(value: Value): number {
  if (typeof value === 'string') return 1 + (value.length >> 4);
  if (isArray(value)) return 1 + value.length;
  return isObject(value) ? 1 + Object.keys(value).length : 1;
}

function all(checks: readonly Validate[]): Validate {
  if (checks.length === 1) return checks[0]!;
  return (value, pointer) => {
    for (const check of checks) {
      const found = check(value, pointer);
      if (found !== undefined) return found;
    }
    return undefined;
  };
}

function violation(pointer: string, keyword: string, message: string): Violation {
  return { pointer: pointer === '' ? '/' : pointer, keyword, message };
}

function refuse(at: string, why: string): never {
  throw themisError('INVALID_SCHEMA', { message: `schema at ${at}: ${why}`, details: { at } });
}

const annotations: ReadonlySet<string> = new Set([
  '$schema',
  '$id',
  '$comment',
  '$defs',
  'definitions',
  'title',
  'description',
  'default',
  'examples',
  'deprecated',
  'readOnly',
  'writeOnly',
  'then',
  'else',
  'minContains',
  'maxContains',
]);

type SimpleKeyword = (value: Value, at: string, work: SchemaWork) => Validate;

/** A keyword that tests one value against a constant. */
function rule(keyword: string, holds: (value: Value) => boolean, requirement: string): Validate {
  return (value, pointer) => (holds(value) ? undefined : violation(pointer, keyword, requirement));
}

function number(value: Value, at: string): Numeric {
  return isNumber(value) ? value : refuse(at, 'a number is needed');
}

function count(value: Value, at: string): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= 0) return value;
  return refuse(at, 'a whole number of at least 0 is needed');
}

function strings(value: Value, at: string): readonly string[] {
  if (isArray(value) && value.every((v) => typeof v === 'string')) return value as string[];
  return refuse(at, 'an array of strings is needed');
}

function codePoints(text: string): number {
  let length = 0;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code >= 0xd800 && code <= 0xdbff) i++;
    length++;
  }
  return length;
}

const typeTests: Readonly<Record<string, (value: Value) => boolean>> = {
  null: (v) => v === null,
  boolean: (v) => typeof v === 'boolean',
  number: isNumber,
  integer: (v) => typeof v === 'bigint' || Number.isInteger(v),
  string: (v) => typeof v === 'string',
  array: isArray,
  object: isObject,
};

function typeKeyword(value: Value, at: string): Validate {
  const names = typeof value === 'string' ? [value] : strings(value, at);
  const tests = names.map((name) =>
    Object.hasOwn(typeTests, name)
      ? typeTests[name]!
      : refuse(
          at,
          `unknown type ${JSON.stringify(name)}; allowed: ${Object.keys(typeTests).join(', ')}`,
        ),
  );
  const requirement = `must be ${names.join(' or ')}`;
  return rule('type', (v) => tests.some((holds) => holds(v)), requirement);
}

function pattern(value: Value, at: string, work: SchemaWork): (text: string) => boolean {
  if (typeof value !== 'string') return refuse(at, 'a regular expression is needed');
  const compiled = tryCompilePattern(value);
  if (compiled === undefined) {
    const shown = JSON.stringify(value.slice(0, 200));
    return refuse(at, `${shown} is not a regular expression of the RE2 syntax, or is too large`);
  }
  const size = compiled.programSize();
  work.add(compileSteps * (size + value.length));
  return (text) => {
    work.addSearch(Math.floor((text.length * size) / 4));
    return compiled.matcher(text).find();
  };
}

function hasDuplicates(values: readonly Value[], work: SchemaWork): boolean {
  work.add(Math.ceil((sizeOf(values) * Math.log2(values.length + 1)) / 2));
  const sorted = [...values].sort(compareValues);
  return sorted.some((v, i) => i > 0 && equalValues(v, sorted[i - 1]!));
}

const isString = (v: Value): v is string => typeof v === 'string';

/**
 * Whether `value` is a multiple of `of`, allowing for the rounding of one division: 0.3 is a multiple
 * of 0.1.
 */
function isMultiple(value: Numeric, of: Numeric): boolean {
  if (typeof value === 'bigint' && (typeof of === 'bigint' || Number.isSafeInteger(of)))
    return value % BigInt(of) === 0n;
  const quotient = Number(value) / Number(of);
  return Math.abs(quotient - Math.round(quotient)) <= 1e-12 * Math.max(1, Math.abs(quotient));
}

const simpleKeywords: Readonly<Record<string, SimpleKeyword>> = {
  type: typeKeyword,
  enum: (value, at, work) => {
    if (!isArray(value)) return refuse(at, 'an array of values is needed');
    const texts = new Set(value.filter(isString));
    const others = value.filter((allowed) => !isString(allowed));
    const steps = sizeOf(others);
    work.add(sizeOf(value));
    return rule(
      'enum',
      (v) => {
        if (isString(v)) return texts.has(v);
        work.add(steps + others.length * (isObject(v) ? lengthOf(v) : 0));
        return others.some((allowed) => equalValues(v, allowed));
      },
      `must be one of ${stringifyJson(value).slice(0, 200)}`,
    );
  },
  const: (value) =>
    rule('const', (v) => equalValues(v, value), `must be ${stringifyJson(value).slice(0, 200)}`),
  minimum: (value, at) => {
    const bound = number(value, at);
    return rule('minimum', (v) => !isNumber(v) || v >= bound, `must be at least ${bound}`);
  },
  maximum: (value, at) => {
    const bound = number(value, at);
    return rule('maximum', (v) => !isNumber(v) || v <= bound, `must be at most ${bound}`);
  },
  exclusiveMinimum: (value, at) => {
    const bound = number(value, at);
    return rule(
      'exclusiveMinimum',
      (v) => !isNumber(v) || v > bound,
      `must be greater than ${bound}`,
    );
  },
  exclusiveMaximum: (value, at) => {
    const bound = number(value, at);
    return rule('exclusiveMaximum', (v) => !isNumber(v) || v < bound, `must be less than ${bound}`);
  },
  multipleOf: (value, at) => {
    const of = number(value, at);
    if (of <= 0) return refuse(at, 'a number greater than 0 is needed');
    return rule(
      'multipleOf',
      (v) => !isNumber(v) || isMultiple(v, of),
      `must be a multiple of ${of}`,
    );
  },
  minLength: (value, at) => {
    const bound = count(value, at);
    return rule(
      'minLength',
      (v) => !isString(v) || codePoints(v) >= bound,
      `must have at least ${bound} characters`,
    );
  },
  maxLength: (value, at) => {
    const bound = count(value, at);
    return rule(
      'maxLength',
      (v) => !isString(v) || codePoints(v) <= bound,
      `must have at most ${bound} characters`,
    );
  },
  pattern: (value, at, work) => {
    const matches = pattern(value, at, work);
    return rule('pattern', (v) => !isString(v) || matches(v), `must match ${String(value)}`);
  },
  format: (value, at) => {
    if (typeof value !== 'string' || !Object.hasOwn(formatChecks, value)) {
      return refuse(
        at,
        `format ${JSON.stringify(value)} is not supported; supported: ${Object.keys(formatChecks).join(', ')}`,
      );
    }
    const holds = formatChecks[value]!;
    return rule('format', (v) => !isString(v) || holds(v), `must be a ${value}`);
  },
  minItems: (value, at) => {
    const bound = count(value, at);
    return rule(
      'minItems',
      (v) => !isArray(v) || v.length >= bound,
      `must have at least ${bound} items`,
    );
  },
  maxItems: (value, at) => {
    const bound = count(value, at);
    return rule(
      'maxItems',
      (v) => !isArray(v) || v.length <= bound,
      `must have at most ${bound} items`,
    );
  },
  uniqueItems: (value, at, work) => {
    if (typeof value !== 'boolean') return refuse(at, 'true or false is needed');
    return rule(
      'uniqueItems',
      (v) => !value || !isArray(v) || !hasDuplicates(v, work),
      'must not repeat an item',
    );
  },
  minProperties: (value, at) => {
    const bound = count(value, at);
    return rule(
      'minProperties',
      (v) => !isObject(v) || userAttributes(v).length >= bound,
      `must have at least ${bound} attributes`,
    );
  },
  maxProperties: (value, at) => {
    const bound = count(value, at);
    return rule(
      'maxProperties',
      (v) => !isObject(v) || userAttributes(v).length <= bound,
      `must have at most ${bound} attributes`,
    );
  },
  required: (value, at) => {
    const names = strings(value, at);
    return (v, pointer) => {
      const missing = isObject(v) ? names.find((name) => !Object.hasOwn(v, name)) : undefined;
      return missing === undefined
        ? undefined
        : violation(pointer, 'required', `attribute ${JSON.stringify(missing)} is required`);
    };
  },
  dependentRequired: (value, at) => {
    if (!isObject(value)) return refuse(at, 'an object of string arrays is needed');
    const pairs = Object.keys(value).map(
      (name) => [name, strings(value[name]!, `${at}/${name}`)] as const,
    );
    return (v, pointer) => {
      if (!isObject(v)) return undefined;
      for (const [name, needs] of pairs) {
        const missing = Object.hasOwn(v, name)
          ? needs.find((n) => !Object.hasOwn(v, n))
          : undefined;
        if (missing !== undefined) {
          return violation(
            pointer,
            'dependentRequired',
            `attribute ${JSON.stringify(missing)} is required beside ${JSON.stringify(name)}`,
          );
        }
      }
      return undefined;
    };
  },
};

/** The names of the attributes that schemas apply to. System attributes at the top level are exempt. */
function userAttributes(value: ValueObject): string[] {
  return Object.keys(value);
}

interface NestedContext {
  readonly value: Value;
  readonly schema: ValueObject;
  readonly work: SchemaWork;
  readonly at: string;
  readonly sub: (part: Value, where: string) => Validate;
}

function schemaMap({ value, at, sub }: NestedContext): [string, Validate][] {
  if (!isObject(value)) return refuse(at, 'an object of schemas is needed');
  return Object.keys(value).map((name) => [name, sub(value[name]!, `${at}/${name}`)]);
}

function schemaList({ value, at, sub }: NestedContext): Validate[] {
  if (!isArray(value) || value.length === 0)
    return refuse(at, 'a non-empty array of schemas is needed');
  return value.map((part, i) => sub(part, `${at}/${i}`));
}

function child(pointer: string, name: string): string {
  return `${pointer}/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`;
}

/** The first violation among the items or attributes that `select` yields. */
function firstOf<T>(
  items: Iterable<T>,
  check: (item: T) => Violation | undefined,
): Violation | undefined {
  for (const item of items) {
    const found = check(item);
    if (found !== undefined) return found;
  }
  return undefined;
}

const nestedKeywords: Readonly<Record<string, (context: NestedContext) => Validate>> = {
  properties: (context) => {
    const properties = schemaMap(context);
    return (v, pointer) =>
      isObject(v)
        ? firstOf(properties, ([name, check]) =>
            Object.hasOwn(v, name) ? check(v[name]!, child(pointer, name)) : undefined,
          )
        : undefined;
  },
  patternProperties: (context) => {
    const rules = schemaMap(context).map(
      ([text, check]) => [pattern(text, context.at, context.work), check] as const,
    );
    return (v, pointer) =>
      isObject(v)
        ? firstOf(Object.keys(v), (name) =>
            firstOf(rules, ([matches, check]) =>
              matches(name) ? check(v[name]!, child(pointer, name)) : undefined,
            ),
          )
        : undefined;
  },
  additionalProperties: ({ value, schema, at, sub, work }) => {
    const check = sub(value, at);
    const declared = new Set(
      isObject(schema['properties']) ? Object.keys(schema['properties']) : [],
    );
    const patterns = isObject(schema['patternProperties'])
      ? Object.keys(schema['patternProperties']).map((text) => pattern(text, at, work))
      : [];
    const isExtra = (name: string): boolean =>
      !declared.has(name) && !patterns.some((matches) => matches(name));
    return (v, pointer) =>
      isObject(v)
        ? firstOf(Object.keys(v).filter(isExtra), (name) => {
            const found = check(v[name]!, child(pointer, name));
            if (found?.keyword !== 'false') return found;
            work.add(declared.size * Math.min(name.length, 100));
            const hint = suggest(name, [...declared]);
            return violation(
              child(pointer, name),
              'additionalProperties',
              `attribute ${JSON.stringify(name)} is not declared${hint ? `; did you mean "${hint}"?` : ''}`,
            );
          })
        : undefined;
  },
  propertyNames: ({ value, at, sub }) => {
    const check = sub(value, at);
    return (v, pointer) =>
      isObject(v)
        ? firstOf(Object.keys(v), (name) => check(name, child(pointer, name)))
        : undefined;
  },
  dependentSchemas: (context) => {
    const rules = schemaMap(context);
    return (v, pointer) =>
      isObject(v)
        ? firstOf(rules, ([name, check]) =>
            Object.hasOwn(v, name) ? check(v, pointer) : undefined,
          )
        : undefined;
  },
  prefixItems: (context) => {
    const checks = schemaList(context);
    return (v, pointer) =>
      isArray(v)
        ? firstOf(v.slice(0, checks.length).entries(), ([i, item]) =>
            checks[i]!(item, `${pointer}/${i}`),
          )
        : undefined;
  },
  items: ({ value, schema, at, sub }) => {
    const check = sub(value, at);
    const from = isArray(schema['prefixItems']) ? schema['prefixItems'].length : 0;
    return (v, pointer) =>
      isArray(v)
        ? firstOf(v.entries(), ([i, item]) =>
            i < from ? undefined : check(item, `${pointer}/${i}`),
          )
        : undefined;
  },
  contains: ({ value, schema, at, sub }) => {
    const check = sub(value, at);
    const least = Object.hasOwn(schema, 'minContains') ? count(schema['minContains']!, at) : 1;
    const most = Object.hasOwn(schema, 'maxContains')
      ? count(schema['maxContains']!, at)
      : Infinity;
    return (v, pointer) => {
      if (!isArray(v)) return undefined;
      const hits = v.filter((item, i) => check(item, `${pointer}/${i}`) === undefined).length;
      return hits >= least && hits <= most
        ? undefined
        : violation(
            pointer,
            'contains',
            `must contain ${least}${most === Infinity ? ' or more' : ` to ${most}`} matching items, has ${hits}`,
          );
    };
  },
  allOf: (context) => all(schemaList(context)),
  anyOf: (context) => {
    const checks = schemaList(context);
    return (v, pointer) =>
      checks.some((check) => check(v, pointer) === undefined)
        ? undefined
        : violation(pointer, 'anyOf', 'must follow at least one of the alternatives');
  },
  oneOf: (context) => {
    const checks = schemaList(context);
    return (v, pointer) => {
      const hits = checks.filter((check) => check(v, pointer) === undefined).length;
      return hits === 1
        ? undefined
        : violation(
            pointer,
            'oneOf',
            `must follow exactly one of the alternatives, follows ${hits}`,
          );
    };
  },
  not: ({ value, at, sub }) => {
    const check = sub(value, at);
    return (v, pointer) =>
      check(v, pointer) === undefined
        ? violation(pointer, 'not', 'must not follow the excluded schema')
        : undefined;
  },
  if: ({ value, schema, at, sub }) => {
    const test = sub(value, at);
    const branch = (name: string): Validate | undefined =>
      Object.hasOwn(schema, name) ? sub(schema[name]!, at.replace(/if$/, name)) : undefined;
    const yes = branch('then');
    const no = branch('else');
    return (v, pointer) => (test(v, pointer) === undefined ? yes : no)?.(v, pointer);
  },
};

const knownKeywords: readonly string[] = [
  ...annotations,
  ...Object.keys(simpleKeywords),
  ...Object.keys(nestedKeywords),
  '$ref',
];
