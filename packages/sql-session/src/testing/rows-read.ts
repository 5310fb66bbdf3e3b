// Compares the rows that queries read with those that PostgreSQL reads. A value in «quotes» is sent once as a literal,
// and once as a parameter.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { assert, crc32c, utf8Encode } from '@themisdb/base';
import {
  withDatabase,
  type TestDatabase,
  type TestDatabaseOptions,
} from '@themisdb/database/testing';
import { isRecordKey } from '@themisdb/storage';
import { resultLines, statementsOf, type PostgresReference } from './postgres-reference.ts';
import { TestSql, type SqlOutcome } from './sql.ts';

export interface Workload {
  readonly setup: readonly string[];
  readonly queries: readonly string[];
}

export interface Measured {
  readonly rowsRead: number;
  /** The command tag, and a checksum of the rows. */
  readonly result: string;
}

const folder = join(import.meta.dirname, '../../src/plans');
export const corpusPath: string = join(folder, 'queries.sql');
export const corpusText: string = readFileSync(corpusPath, 'utf8');
export const corpus: Workload = {
  setup: statementsOf(readFileSync(join(folder, 'schema.sql'), 'utf8')),
  queries: statementsOf(corpusText),
};

export function withLiterals(query: string): string {
  return query.replace(/[«»]/g, '');
}

export function withParameters(query: string): [string, string[]] {
  const params: string[] = [];
  return [query.replace(/«'?(.*?)'?»/g, (_, value: string) => `$${params.push(value)}`), params];
}

function resultOf(outcome: SqlOutcome, query: string): string {
  if (outcome.tag === undefined) return `ERROR ${outcome.message}`;
  return `${outcome.tag} ${crc32c(utf8Encode(resultLines(outcome, query).slice(1).join())).toString(16)}`;
}

interface PostgresNode {
  readonly 'Node Type': string;
  readonly 'Actual Rows': number;
  readonly 'Actual Loops': number;
  readonly 'Rows Removed by Filter'?: number;
  readonly Plans?: readonly PostgresNode[];
}

/** As in ThemisDB, an index entry and the row that it leads to count once. */
function rowsReadBy(node: PostgresNode): number {
  const isScan = /^(Seq|Index|Index Only|Bitmap Index) Scan$/.test(node['Node Type']);
  const own = isScan
    ? (node['Actual Rows'] + (node['Rows Removed by Filter'] ?? 0)) * node['Actual Loops']
    : 0;
  return (node.Plans ?? []).reduce((sum, child) => sum + rowsReadBy(child), Math.round(own));
}

export async function measurePostgres(
  postgres: PostgresReference,
  { setup, queries }: Workload,
): Promise<Measured[]> {
  const texts = queries.map(withLiterals);
  const statements = [
    ...setup,
    'VACUUM ANALYZE',
    ...texts.flatMap((text) => [`EXPLAIN (ANALYZE, FORMAT JSON) ${text}`, text]),
  ];
  const all = await postgres.outcomes(statements);
  for (const [i, { message }] of all.entries())
    assert(message === undefined, `${statements[i]}: ${message}`);
  const outcomes = all.slice(setup.length + 1);
  return texts.map((text, i) => {
    const [{ Plan }] = JSON.parse(outcomes[2 * i]!.rows![0]![0]!) as [{ Plan: PostgresNode }];
    return { rowsRead: rowsReadBy(Plan), result: resultOf(outcomes[2 * i + 1]!, text) };
  });
}

export interface CountingSql extends TestDatabase {
  readonly sql: TestSql;
  readonly measure: (
    text: string,
    params?: readonly (string | null)[],
  ) => Promise<Measured & Counts>;
}

interface Counts {
  readonly isPlanCached: boolean;
  /** The part of `rowsRead` that no index has found. */
  readonly rowsScanned: number;
  readonly recordsFetched: number;
}

export function withCountingSql(
  shards: number,
  body: (test: CountingSql) => Promise<void>,
  options: TestDatabaseOptions = {},
): Promise<void> {
  let [rowsRead, isPlanCached] = [0, false];
  let rowsScanned = 0;
  let recordsFetched = 0;
  const onFinish: TestDatabaseOptions['onFinish'] = ({ stats }) => {
    rowsRead += stats.scannedFull + stats.scannedIndex;
    rowsScanned += stats.scannedFull;
    recordsFetched += stats.documentLookups;
    isPlanCached = stats.planCached;
  };
  return withDatabase({ ...options, shards, onFinish }, (test) => {
    const sql = new TestSql(test.open);
    const measure: CountingSql['measure'] = async (text, params) => {
      rowsRead = 0;
      rowsScanned = 0;
      recordsFetched = 0;
      const result = resultOf(await sql.outcome(text, params), text);
      return { result, rowsRead, rowsScanned, recordsFetched, isPlanCached };
    };
    return body({ ...test, sql, measure });
  });
}

/** Counts the records that are read by key, including the hidden ones and those of background work. */
export function countRecordReads({ files: { engine } }: TestDatabase): { count: number } {
  const reads = { count: 0 };
  const multiGet = engine.multiGet.bind(engine);
  engine.multiGet = (keys, options) => {
    reads.count += keys.filter((key) => isRecordKey(key)).length;
    return multiGet(keys, options);
  };
  return reads;
}

/**
 * Describes the queries whose results differ from PostgreSQL's, and those that read more than ten times its rows plus 256
 * for each shard. ThemisDB gets no ANALYZE.
 */
export async function compareRowsRead(
  { setup, queries }: Workload,
  expected: readonly Measured[],
  shards: number,
): Promise<Record<'wrong' | 'slow', string[]>> {
  const [wrong, slow]: [string[], string[]] = [[], []];
  await withCountingSql(shards, async ({ sql, measure }) => {
    await sql.rows(...setup);
    for (const [i, query] of queries.entries()) {
      const theirs = expected[i]!;
      for (const [text, params] of new Map([[withLiterals(query), []], withParameters(query)])) {
        const { result, rowsRead } = await measure(text, params);
        const isRight = result === theirs.result;
        if (isRight && rowsRead <= 10 * theirs.rowsRead + 256 * shards) continue;
        const { rows = [] } = await sql.outcome(`EXPLAIN ANALYZE ${text}`, params);
        const fault = isRight
          ? `${rowsRead} rows read for ${theirs.rowsRead}`
          : `${result} for ${theirs.result}`;
        (isRight ? slow : wrong).push([`${text} ${params.join()}: ${fault}`, ...rows].join('\n'));
        break;
      }
    }
  });
  return { wrong, slow };
}
