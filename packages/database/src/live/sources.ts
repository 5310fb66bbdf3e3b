import { isArray, isObject, type Value, type ValueObject } from '@themisdb/base';
import {
  jsonUnitsLeft,
  looksLikeSql,
  sqlObjects,
  stringifyJson,
  themisError,
  tooManyLiveRows,
  type LiveRequest,
  type SqlResponse,
} from '@themisdb/protocol';
import { normalizeStatement } from '@themisdb/aql';
import { normalizeSql } from '@themisdb/sql';
import { valueBytes } from '@themisdb/expression';
import { joinedBatches } from '../queries/run-query.ts';
import type { Session } from '../session/session.ts';

/** A read-only query in any language. */
export interface LiveSource {
  /** Equal for sources that compute the same result for the same caller. */
  readonly key: string;
  /** If set, the query may read the clock, and runs again after this time even without a commit. */
  readonly refreshMs?: number | undefined;
  /** Returns the text for monitoring, without literals. */
  describe(): string;
  /** Returns the JSON text of each row. It must read only through the transaction that the session has joined. */
  run(session: Session, limits: LiveLimits): Promise<string[]>;
}

export interface LiveLimits {
  readonly liveQueriesMax: number;
  readonly liveRowsMax: number;
  readonly liveTimeoutMs: number;
}

export const defaultLiveLimits: LiveLimits = {
  liveQueriesMax: 100_000,
  liveRowsMax: 10_000,
  liveTimeoutMs: 10_000,
};

/** The length of the JSON of a result. */
const resultLengthMax = 16 * 1024 * 1024;
/** A result is written and read in one step. This much memory holds about a million arrays and objects. */
const resultBytesMax = 64 * 1024 * 1024;
const refreshMsRange = { min: 100, max: 24 * 60 * 60 * 1000 };

type Settings = Readonly<Record<string, string>>;

export type RunSql = (
  session: Session,
  text: string,
  params: readonly Value[],
  options?: {
    readonly types: readonly string[] | undefined;
    readonly liveRowsMax?: number;
    readonly refusesClock?: boolean;
    readonly notation?: LiveRequest['notation'];
    readonly settings?: Settings | undefined;
  },
) => Promise<SqlResponse>;

export function isLiveSql({ query, language }: Pick<LiveRequest, 'query' | 'language'>): boolean {
  return language === undefined ? looksLikeSql(query) : language === 'sql';
}

/** @throws INVALID_FIELD if the parameters do not suit the language, or the interval is out of range. */
export function querySource(
  request: Omit<LiveRequest, 'id'> & { readonly settings?: Settings | undefined },
  runSql: RunSql,
): LiveSource {
  // AQL's optional keyword is blanked, which keeps the positions of errors.
  const query = request.query.replace(/^(\s*)LIVE(?=\s+FOR\b)/i, '$1    ');
  const isSql = isLiveSql(request);
  const params = (request.params ?? (isSql ? [] : {})) as Value;
  if (!(isSql ? isArray(params) : isObject(params)))
    throw themisError('INVALID_FIELD', {
      message: `params must be ${isSql ? 'an array for an SQL' : 'an object for an AQL'} query`,
      details: { path: ['params'] },
    });
  const types = request.types ?? undefined;
  const { notation, settings, refresh_ms: refreshMs } = request;
  if (notation !== undefined && !isSql)
    throw themisError('INVALID_FIELD', {
      message: 'only an SQL query has a notation',
      details: { path: ['notation'] },
    });
  if (settings !== undefined && !isSql)
    throw themisError('INVALID_FIELD', { message: 'only an SQL query has settings' });
  if (refreshMs !== undefined) mustBeInterval(refreshMs);
  const refusesClock = refreshMs === undefined;
  return {
    key: stringifyJson([
      query,
      params,
      types ?? null,
      notation ?? null,
      refreshMs ?? null,
      settings ?? null,
    ]),
    refreshMs,
    describe: () => (isSql ? normalizeSql : normalizeStatement)(query),
    async run(session, { liveRowsMax }) {
      if (!isArray(params)) {
        const batches = joinedBatches(session, { text: query, params: params as ValueObject });
        return await rowTexts(batches, liveRowsMax);
      }
      const options = { types, liveRowsMax, refusesClock, notation, settings };
      const response = await runSql(session, query, params, options);
      if (notation !== 'text') return await rowTexts([sqlObjects(response)], liveRowsMax);
      return [stringifyJson(response.columns), ...(await rowTexts([response.rows], liveRowsMax))];
    },
  };
}

function mustBeInterval(ms: number): void {
  const { min, max } = refreshMsRange;
  if (Number.isInteger(ms) && ms >= min && ms <= max) return;
  throw themisError('INVALID_FIELD', {
    message: `the interval of a live query must be a whole number of milliseconds from ${min} to ${max}, not ${ms}`,
    details: { path: ['refresh_ms'] },
  });
}

type Rows = readonly (Value | object)[];

/** Serializes the rows of a result. @throws QUERY_ROWS, QUERY_MEMORY */
export async function rowTexts(
  batches: AsyncIterable<Rows> | Iterable<Rows>,
  rowsMax: number,
): Promise<string[]> {
  const texts: string[] = [];
  let length = 0;
  let bytes = 0;
  for await (const batch of batches)
    for (const row of batch) {
      bytes += valueBytes(row as Value);
      // A row that repeats a long name is small in memory, so it is measured before it is written.
      if (bytes > resultBytesMax || jsonUnitsLeft(row as Value, resultLengthMax) < 0)
        throw resultTooLong();
      if (texts.push(stringifyJson(row)) > rowsMax) throw tooManyLiveRows(rowsMax);
      if ((length += texts.at(-1)!.length) > resultLengthMax) throw resultTooLong();
    }
  return texts;
}

function resultTooLong(): Error {
  return themisError('QUERY_MEMORY', {
    message: `the result of a live query may have at most ${resultLengthMax} characters of JSON, and take ${resultBytesMax} bytes of memory; return fewer rows or attributes`,
  });
}
