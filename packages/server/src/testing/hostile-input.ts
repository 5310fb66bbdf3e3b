import { functionTable } from '@themisdb/query';
import { z } from 'zod';
import type { Route } from '../http/routing/route.ts';

/** A request that is meant to exhaust the memory, the call stack or the event loop of a server. */
export interface HostileRequest {
  readonly name: string;
  readonly method: string;
  readonly path: string;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

const list = (item: string, count: number): string => `[${`${item},`.repeat(count)}${item}]`;

/** JSON that is much larger once parsed or validated, or that is nested to and beyond the limit. */
const hostileJson: Readonly<Record<string, string>> = {
  'numbered attributes': list('{"1000":0}', 25_000),
  'many wrong elements': list('""', 150_000),
  'a long string': `"${'ab '.repeat(300_000)}"`,
  'the deepest nesting': `${'{"a":['.repeat(61)}${']}'.repeat(61)}`,
  'deeper nesting': '['.repeat(100_000),
};

/** The whole body, each of its fields and each part of the URL, replaced in turn by hostile input. */
export function* hostileRequestsOf(route: Route): Generator<HostileRequest> {
  const { method, body: spec } = route;
  const pathWith = (value: string): string => route.path.replaceAll(/\{\w+\}/g, value);
  const path = pathWith('victim');
  const at = `${method} ${route.path}`;
  const long = '9'.repeat(7000);
  if (path !== route.path) yield { name: `${at}: a long path`, method, path: pathWith(long) };
  for (const field of Object.keys(route.query?.shape ?? {}))
    yield { name: `${at}: a long ${field}`, method, path: `${path}?${field}=${long}` };
  if (spec === undefined) return;
  const headers = { 'content-type': spec.mediaTypes?.[0] ?? 'application/json' };
  const fields: Fields = spec.schema instanceof z.ZodObject ? spec.schema.shape : { a: z.any() };
  for (const [kind, json] of Object.entries(hostileJson)) {
    yield { name: `${at}: ${kind}`, method, path, headers, body: json };
    // These two never get past the parser, so the field does not matter.
    if (kind === 'numbered attributes' || kind === 'deeper nesting') continue;
    for (const field of Object.keys(fields)) {
      const body = `{${requiredFields(fields, field)}"${field}":${json}}`;
      yield { name: `${at}: ${kind} in ${field}`, method, path, headers, body };
    }
  }
}

type Fields = Readonly<Record<string, z.ZodType>>;

/** Plausible values for the required fields, so that the hostile one may reach the handler. */
function requiredFields(fields: Fields, except: string): string {
  const candidates = [undefined, 'victim', 1, ['victim'], [1], {}];
  return Object.entries(fields)
    .map(([name, schema]) => [name, candidates.find((one) => schema.safeParse(one).success)])
    .filter(([name, value]) => name !== except && value !== undefined)
    .map(([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)},`)
    .join('');
}

function levels(count: number, first: string, wrap: (inner: string) => string): string {
  const lets = Array.from({ length: count }, (_, i) => `LET v${i + 1} = NOOPT(${wrap(`v${i}`)})`);
  return `LET v0 = ${first} ${lets.join(' ')} LET x = v${count}`;
}

/** Cheap ways for a query to bind `x` to a value that is expensive to process. */
export const hostileValues: Readonly<Record<string, string>> = {
  'a long text': 'LET x = NOOPT(REPEAT("a ä", 1000000))',
  'a long run of digits': 'LET x = NOOPT(CONCAT(REPEAT("1", 300000), "x"))',
  'a long list': 'LET x = NOOPT(RANGE(1, 200000))',
  'a list of one long text':
    'LET t = NOOPT(REPEAT("ä€", 500000)) LET x = NOOPT(1..400)[* RETURN t]',
  'a list that multiplies': levels(5, '[1, 2]', (inner) => `(1..300)[* RETURN ${inner}]`),
  'an object that multiplies': levels(
    12,
    '{}',
    (inner) => `ZIP((1..9)[* RETURN CONCAT("k", CURRENT)], (1..9)[* RETURN ${inner}])`,
  ),
  'deep nesting': levels(120, '1', (inner) => `${'['.repeat(100)}${inner}${']'.repeat(100)}`),
  'a large number': 'LET x = NOOPT(2000000000)',
};

export function hostileQuery(name: string, query: string, maxRuntime = 0.05): HostileRequest {
  const body = JSON.stringify({ query, options: { maxRuntime } });
  return { name, method: 'POST', path: '/query/aql', body };
}

/** Calls of every AQL function with a hostile value as each argument, or as all but the first. */
export function* hostileCalls(): Generator<HostileRequest> {
  for (const { name, argumentsMin, argumentsMax, summary } of functionTable.values()) {
    if (argumentsMax === 0 || summary.startsWith('Alias')) continue;
    const count = Math.max(argumentsMin, Math.min(argumentsMax, 2));
    for (const [kind, setup] of Object.entries(hostileValues)) {
      const first = kind === 'a large number' && count > 1 ? '"ab"' : 'x';
      const call = `${name}(${first}${', x'.repeat(count - 1)})`;
      yield hostileQuery(`${call} with ${kind}`, `${setup} RETURN IS_NULL(NOOPT(${call}))`);
    }
  }
}

/** Operators and clauses that walk, compare, hash or store `x`. */
const hostileUses: readonly string[] = [
  'RETURN x',
  'RETURN [x, 1] == [x, 2]',
  'RETURN [x] IN [[x, 1], [x, 2]]',
  'RETURN LENGTH(x[**********])',
  'RETURN x LIKE x || x =~ x',
  'RETURN LENGTH({[x]: 1}) + x',
  'FOR i IN 1..500 SORT [x, -i] RETURN i',
  'FOR i IN 1..500 COLLECT k = [x, i] RETURN 1',
  'FOR i IN 1..500 COLLECT AGGREGATE u = UNIQUE([x, i]), m = MAX([x, i]) RETURN 1',
  'FOR i IN 1..500 RETURN DISTINCT [x, i]',
  'FOR i IN 1..500 RETURN [x, i]',
  'FOR d IN victim FILTER d.a == x || d._key IN x RETURN 1',
  'FOR i IN 1..500 INSERT {a: x} INTO victim',
  'UPSERT {a: x} INSERT {a: x} UPDATE {b: x} IN victim',
];

export function* hostileClauses(): Generator<HostileRequest> {
  for (const [kind, setup] of Object.entries(hostileValues))
    for (const use of hostileUses) yield hostileQuery(`${use} with ${kind}`, `${setup} ${use}`);
}
