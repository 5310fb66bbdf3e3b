/**
 * The restriction of a signed token to given queries. The token has only a digest of each, so it stays short and reveals no
 * parameter. The digests are among its claims, so tokens with different restrictions share no cursor, response or live run.
 */
import { isArray, isObject, type Value } from '@themisdb/base';
import { isLiveSql, type QueryGrant } from '@themisdb/database';
import { parseJson, themisError } from '@themisdb/protocol';
import { hashToken } from './token.ts';

/** A query as a request has it. Its numbers must have been parsed with all their digits, as SQL is going to read them. */
export interface SentQuery {
  readonly query: string;
  /** By default, the first words of the query decide. */
  readonly language?: 'aql' | 'sql' | undefined;
  readonly params?: Value | undefined;
  readonly types?: Value | undefined;
}

const queriesMax = 30;
const fields = new Set(['query', 'language', 'params', 'types', 'free']);

export function isGranted(grants: readonly QueryGrant[], sent: SentQuery): boolean {
  const digests = new Map<string, string>();
  return grants.some(({ digest, free }) => {
    const key = JSON.stringify(free);
    if (!digests.has(key)) digests.set(key, digestOf(sent, free));
    return digests.get(key) === digest;
  });
}

/** See `TokenRequest.queries`. @throws INVALID_FIELD */
export function grantsOf(json: string): QueryGrant[] {
  const all = parseJson(json, { keepsDigits: true });
  if (!isArray(all) || all.length > queriesMax)
    throw invalid(`the queries of a token must be an array of at most ${queriesMax}`);
  return all.map((given, i) => {
    if (
      !isObject(given) ||
      typeof given['query'] !== 'string' ||
      Object.keys(given).some((name) => !fields.has(name))
    )
      throw invalid(
        `query ${i + 1} of the token must have a text "query", and may have only ${[...fields].slice(1).join(', ')} besides`,
      );
    const { params = null } = given;
    // These are the types that the TypeScript client sends for all values but bytes.
    const usual = isArray(params) && { types: params.map(() => 'unknown') };
    const sent = { ...usual, ...given } as unknown as SentQuery;
    const { free = [] } = given;
    const known = parametersOf(sent).map(([name]) => name);
    const names = isArray(free)
      ? free.map((name) => (typeof name === 'string' ? name : JSON.stringify(name)))
      : undefined;
    if (names?.every((name) => known.includes(name)) !== true)
      throw invalid(
        `"free" of query ${i + 1} of the token must be an array of the numbers or names of its parameters, which are: ${known.join(', ') || 'none'}`,
      );
    return { digest: digestOf(sent, names), free: names };
  });
}

function digestOf(sent: SentQuery, free: readonly string[]): string {
  const parameters = parametersOf(sent).map(([name, value]) =>
    free.includes(name) ? [name] : [name, canonical(value)],
  );
  // Without parameters, a client may or may not send the empty list of types.
  const types = parameters.length === 0 ? null : (sent.types ?? null);
  return hashToken(JSON.stringify([isLiveSql(sent), sent.query, canonical(types), parameters]));
}

/** Those of SQL are named by their numbers, from 1. */
function parametersOf({ params = null }: SentQuery): [name: string, value: Value][] {
  if (isArray(params)) return params.map((value, i) => [String(i + 1), value]);
  return isObject(params) ? Object.entries(params).sort(byName) : [];
}

/** Returns a text that is equal for equal values, whatever the order of their attributes. */
function canonical(value: Value): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (isArray(value)) return `[${value.map(canonical).join()}]`;
  if (!isObject(value)) return String(value);
  const members = Object.entries(value).sort(byName);
  return `{${members.map(([name, member]) => `${JSON.stringify(name)}:${canonical(member)}`).join()}}`;
}

const byName = ([a]: [string, Value], [b]: [string, Value]): number => (a < b ? -1 : 1);

const invalid = (message: string): Error =>
  themisError('INVALID_FIELD', { message, details: { sqlstate: '22023' } });
