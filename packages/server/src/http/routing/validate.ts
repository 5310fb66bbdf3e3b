import { suggest } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { z } from 'zod';

// Validators are interpreted, because this process does not allow code generation from strings.
z.config({ jitless: true });

/**
 * Returns the value as parsed by the schema. Throws UNKNOWN_FIELD with a suggestion for a name the schema
 * does not have, and INVALID_FIELD with the path and the allowed values for anything else.
 */
export function validate<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  where: 'body' | 'query',
  isLong = false,
): z.output<Schema> {
  const result = schema.safeParse(value, isLong ? stopAtFirstIssue : undefined);
  if (result.success) return result.data;
  throw fault(schema, deepest(mostHelpful(result.error.issues)), where);
}

const stopAtFirstIssue = { abortEarly: true } as z.core.ParseContext<Issue>;

/**
 * Like `validate`, for a long body. Zod cannot yield to the event loop, and it builds an error object
 * for every invalid element, so the number of list elements is limited first. The contents of documents
 * and bind parameters do not count, because Zod does not inspect them.
 *
 * @throws LIMIT_EXCEEDED if the lists of the body have more than `elementsMax` elements in total.
 */
export function validateLong(schema: z.ZodType, value: unknown, elementsMax: number): unknown {
  const count = countElements(schema, value, elementsMax);
  if (count <= elementsMax) return validate(schema, value, 'body', count > 1000);
  throw themisError('LIMIT_EXCEEDED', {
    message: `the lists of the body have more than ${elementsMax} elements; send it in smaller parts`,
    details: { limit: 'elements', max: elementsMax },
  });
}

/** Counts the array elements and record entries that `schema` describes. Stops beyond `max`. */
function countElements(schema: z.core.$ZodType, value: unknown, max: number): number {
  if (typeof value !== 'object' || value === null) return 0;
  const { def } = (schema as z.core.$ZodTypes)._zod;
  let count = 0;
  if ('innerType' in def) return countElements(def.innerType, value, max);
  if (def.type === 'pipe') return countElements(def.in, value, max);
  if (def.type === 'union')
    return Math.max(...def.options.map((option) => countElements(option, value, max)));
  if (def.type === 'object') {
    for (const [name, inner] of Object.entries(value)) {
      const field = Object.hasOwn(def.shape, name) ? def.shape[name] : undefined;
      count += field === undefined ? 1 : countElements(field, inner, max);
    }
  } else if (def.type === 'array' || def.type === 'record') {
    const element = def.type === 'array' ? def.element : def.valueType;
    for (const item of Array.isArray(value) ? value : Object.values(value)) {
      count += 1 + countElements(element, item, max);
      if (count > max) break;
    }
  }
  return count;
}

/**
 * Picks the issue to report. A misspelled field is both unknown and missing, and "unknown" is the more
 * helpful message.
 */
function mostHelpful(issues: readonly Issue[]): Issue {
  return issues.find(({ code }) => code === 'unrecognized_keys') ?? issues[0]!;
}

/** Validates query parameters, after converting text to the numbers and booleans their schemas expect. */
export function validateQuery<Schema extends z.ZodObject>(
  schema: Schema,
  search: string,
): z.output<Schema> {
  if (search === '') {
    if (!defaults.has(schema)) defaults.set(schema, Object.freeze(validate(schema, {}, 'query')));
    return defaults.get(schema) as z.output<Schema>;
  }
  const given: Record<string, unknown> = Object.create(null) as Record<string, unknown>;
  for (const [name, text] of new URLSearchParams(search)) {
    if (Object.hasOwn(given, name)) {
      throw themisError('INVALID_FIELD', {
        message: `query parameter ${JSON.stringify(name.slice(0, 100))} is given twice`,
        details: { path: [name] },
      });
    }
    given[name] = fromText((schema.shape as Shape)[name], text);
  }
  return validate(schema, given, 'query');
}

/** Caches each schema's result for an empty query string. */
const defaults = new WeakMap<z.ZodObject, unknown>();

type Shape = Readonly<Record<string, z.ZodType | undefined>>;

function fromText(schema: z.ZodType | undefined, text: string): unknown {
  const inner = schema === undefined ? undefined : unwrap(schema);
  if (inner instanceof z.ZodNumber && /^-?\d+(\.\d+)?$/.test(text)) return Number(text);
  if (inner instanceof z.ZodBoolean && (text === 'true' || text === '')) return true;
  if (inner instanceof z.ZodBoolean && text === 'false') return false;
  return text;
}

function unwrap(schema: z.ZodType): z.ZodType {
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodDefault) {
    return unwrap(schema.unwrap() as z.ZodType);
  }
  return schema;
}

type Issue = z.core.$ZodIssue;

/**
 * For a union, returns the issue of the branch that matched most deeply, because its message is the most
 * helpful.
 */
function deepest(issue: Issue): Issue {
  if (issue.code !== 'invalid_union' || issue.errors.length === 0) return issue;
  let best: Issue | undefined;
  for (const branch of issue.errors) {
    const inner = branch[0] === undefined ? undefined : deepest(branch[0]);
    if (inner !== undefined && inner.path.length >= (best?.path.length ?? 1)) best = inner;
  }
  return best === undefined ? issue : { ...best, path: [...issue.path, ...best.path] };
}

function fault(schema: z.ZodType, issue: Issue, where: string): Error {
  const path = issue.path.map((step) => (typeof step === 'number' ? step : String(step)));
  const place = path.length === 0 ? `the ${where}` : `${where} field ${pathText(path)}`;
  if (issue.code === 'unrecognized_keys') {
    const name = issue.keys[0]!;
    const known = namesAt(schema, path);
    const hint = suggest(name, known) ?? known.find((other) => other.startsWith(`${name}_`));
    const full = pathText([...path, name.slice(0, 100)]);
    const allowed = known.length === 0 ? 'none' : known.join(', ');
    return themisError('UNKNOWN_FIELD', {
      message: `${where} field ${full} is unknown${hint === undefined ? '.' : `; did you mean ${hint}?`} Allowed: ${allowed}`,
      details: { path: [...path, name], ...(hint === undefined ? {} : { suggestion: hint }) },
    });
  }
  return themisError('INVALID_FIELD', {
    message: `${place}: ${expectation(issue)}`,
    details: { path },
  });
}

function pathText(path: readonly (string | number)[]): string {
  return path.reduce<string>(
    (text, step) =>
      typeof step === 'number' ? `${text}[${step}]` : text === '' ? step : `${text}.${step}`,
    '',
  );
}

/**
 * Describes what the schema expected. Zod's messages are safe to show, because they name types but never
 * values.
 */
function expectation(issue: Issue): string {
  if (issue.code === 'invalid_value') return `allowed: ${issue.values.map(String).join(', ')}`;
  return issue.message.replace(/^Invalid input: /, '');
}

/** Returns the field names of the object schema at a path. */
function namesAt(schema: z.ZodType, path: readonly (string | number)[]): string[] {
  const inner = unwrap(schema);
  if (inner instanceof z.ZodPipe) return namesAt(inner.in as z.ZodType, path);
  if (inner instanceof z.ZodUnion) {
    return inner.options.flatMap((option) => namesAt(option as z.ZodType, path));
  }
  const [step, ...rest] = path;
  if (step === undefined) return inner instanceof z.ZodObject ? Object.keys(inner.shape) : [];
  if (inner instanceof z.ZodArray) return namesAt(inner.element as z.ZodType, rest);
  const next = inner instanceof z.ZodObject ? (inner.shape as Shape)[step] : undefined;
  return next === undefined ? [] : namesAt(next, rest);
}
