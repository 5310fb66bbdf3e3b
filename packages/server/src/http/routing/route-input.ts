import { andThen, type Awaitable } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { resolvedName } from '@themisdb/catalog';
import type { z } from 'zod';
import { jsonType } from '../transport/media-type.ts';
import type { RequestContext } from './request-context.ts';
import type { BodySpec, Route, RouteInput } from './route.ts';
import { validate, validateLong, validateQuery } from './validate.ts';

/** The names of the parameters in a path, and their values, still percent-encoded. */
export interface PathValues {
  readonly names: readonly string[];
  readonly values: readonly string[];
}

type Input = RouteInput<never, never>;

const nothing: Readonly<Record<string, never>> = {};
const shortBodyMax = 4096;
const elementsMaxDefault = 100_000;
const jsonTypes = [jsonType] as const;

/**
 * Reads and validates the input that the route declares. Returns a promise only if there is a body to
 * wait for.
 */
export function readInput(
  route: Route,
  ctx: RequestContext,
  { names, values }: PathValues,
): Input | Promise<Input> {
  const given = decodeParams(names, values);
  const params = route.path.startsWith('/collections/{name}')
    ? { ...given, name: resolvedName(given['name']!, ctx.session.catalog, ctx.namespace) }
    : given;
  const query =
    route.query === undefined ? refuseQuery(ctx.search) : validateQuery(route.query, ctx.search);
  const { body: spec } = route;
  if (spec === undefined || spec.kind === 'stream') {
    return { params, query, body: undefined } as unknown as Input;
  }
  return andThen(readBody(spec, ctx), (body) => {
    if (spec.heapBytes !== undefined) ctx.memory.charge(spec.heapBytes(body));
    return { params, query, body } as unknown as Input;
  });
}

export function decodeParams(
  names: readonly string[],
  values: readonly string[],
): Readonly<Record<string, string>> {
  if (names.length === 0) return nothing;
  const out: Record<string, string> = {};
  for (let i = 0; i < names.length; i++) out[names[i]!] = decodeSegment(values[i]!);
  return out;
}

function decodeSegment(text: string): string {
  if (!text.includes('%')) return text;
  try {
    return decodeURIComponent(text);
  } catch {
    throw themisError('BAD_UTF8', {
      message: 'a segment of the path is not valid percent-encoded UTF-8',
    });
  }
}

function refuseQuery(search: string): object {
  if (search === '') return nothing;
  const [name] = new URLSearchParams(search).keys();
  throw themisError('UNKNOWN_FIELD', {
    message: `query field ${(name ?? '').slice(0, 100)} is unknown; the route takes none`,
    details: { path: [name ?? ''] },
  });
}

function readBody(spec: BodySpec<z.ZodType>, ctx: RequestContext): Awaitable<unknown> {
  if (spec.isOptional === true && !hasBody(ctx)) return validate(spec.schema, nothing, 'body');
  return andThen(ctx.readBody(spec.mediaTypes ?? jsonTypes), (body) => {
    const parsed = ctx.parse(body);
    if (spec.kind === 'value') return parsed;
    const elementsMax = Math.max(elementsMaxDefault, ctx.services.config.limits.batchItemsMax);
    return andThen(parsed, (value) =>
      body.length <= shortBodyMax
        ? validate(spec.schema, value, 'body')
        : validateLong(spec.schema, value, elementsMax),
    );
  });
}

function hasBody(ctx: RequestContext): boolean {
  const length = ctx.header('content-length');
  return length === undefined ? ctx.header('transfer-encoding') !== undefined : length !== '0';
}
