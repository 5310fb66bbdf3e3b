// Runs the same statements on ThemisDB and on PostgreSQL, and compares rows, column names, types, tags and SQLSTATEs.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { afterAll, describe, expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { PostgresProcess } from '@themisdb/testing/postgres-process';
import { randomSelect, randomTables } from '../testing/random-sql.ts';
import { TestSql, type SqlOutcome } from '../testing/sql.ts';
import { withDatabase } from '../testing/test-database.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-sql-'));
const postgres = await PostgresProcess.create(folder, ['fsync=off', 'jit=off', 'timezone=UTC']);
const [seeds, queriesPerSeed] = [Number(process.env['SQL_SEEDS'] ?? 1), 250];
let databases = 0;

afterAll(async () => {
  await postgres?.end('SIGQUIT');
  rmSync(folder, { recursive: true, force: true });
});

/** A statement, and the parameters that follow it after `\bind`, as JSON. */
function withParams(entry: string): [string, (string | null)[]] {
  const [text, params = '[]'] = entry.split(' \\bind ');
  return [text!, JSON.parse(params) as (string | null)[]];
}

async function onPostgres(statements: readonly string[]): Promise<SqlOutcome[]> {
  const name = `test_${++databases}`;
  await postgres!.execute(`CREATE DATABASE ${name} TEMPLATE template0 LOCALE 'C' ENCODING 'UTF8'`);
  const client = new pg.Client({
    connectionString: postgres!.url.replace(/\w+$/, name),
    types: { getTypeParser: () => String },
  });
  let tag = '';
  await client.connect();
  client.connection.on('commandComplete', (message: { text: string }) => (tag = message.text));
  const outcomes: SqlOutcome[] = [];
  for (const [text, values] of statements.map(withParams))
    outcomes.push(
      await client.query<string[]>({ text, values, rowMode: 'array' }).then(
        ({ fields, rows }) => ({
          columns: fields.map((field) => `${field.name} ${field.dataTypeID}`),
          rows,
          tag,
        }),
        ({ code, message }: pg.DatabaseError) => ({ sqlstate: code!, message }),
      ),
    );
  await client.end();
  return outcomes;
}

/** Messages are compared only for constraints, because applications read those. */
function comparable({ rows, message, ...rest }: SqlOutcome, text: string): string {
  const lines = rows?.map((row) => JSON.stringify(row));
  const isOrdered =
    /ORDER BY/.test(text.replace(/\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)/g, '')) &&
    !text.includes('OVER');
  const isRead = rest.sqlstate?.startsWith('23') === true && !/^(ALTER|CREATE)/.test(text);
  return JSON.stringify({
    ...rest,
    // The oids of enum types differ.
    columns: rest.columns?.map((column) => column.replace(/ \d{5,}$/, ' enum')),
    rows: isOrdered ? lines : lines?.sort(),
    message: isRead ? message : undefined,
  }).replaceAll('\\"', '');
}

async function differences(
  statements: readonly string[],
  shardCounts: readonly number[],
): Promise<string[]> {
  const expected = await onPostgres(statements);
  // Statements that fail on both sides show little.
  expect(expected.filter(({ rows }) => rows !== undefined).length).toBeGreaterThan(
    statements.length / 2,
  );
  const found: string[] = [];
  for (const shards of shardCounts)
    await withDatabase({ shards }, async ({ open }) => {
      const sql = new TestSql(open);
      for (const [i, entry] of statements.entries()) {
        const outcome = await sql
          .outcome(...withParams(entry))
          .catch((error: Error): SqlOutcome => ({
            sqlstate: (error.cause as Error).stack!.slice(0, 500),
          }));
        const [ours, theirs] = [outcome, expected[i]!].map((each) => comparable(each, entry));
        // PostgreSQL refuses some full joins that have an answer.
        if (ours === theirs || expected[i]!.message?.startsWith('FULL JOIN is only') === true)
          continue;
        found.push(
          `${entry}\n  ${shards} shards: ${ours!.slice(0, 700)} ${outcome.message ?? ''}\n  PostgreSQL: ${theirs!.slice(0, 700)} ${expected[i]!.message ?? ''}`,
        );
      }
    });
  return found;
}

describe.skipIf(postgres === undefined)('the same as PostgreSQL', () => {
  const scripts = new URL('testdata/', import.meta.url);
  test.each(readdirSync(scripts))('%s', { timeout: 120_000 }, async (name) => {
    const text = readFileSync(new URL(name, scripts), 'utf8').replace(/^--.*\n/gm, '');
    const statements = text
      .split(';\n')
      .map((each) => each.trim())
      .filter((each) => each !== '');
    expect((await differences(statements, [1, 3])).join('\n')).toBe('');
  });

  test('long lists, which the parser packs', { timeout: 120_000 }, async () => {
    const list = (count: number, item: (i: number) => string, separator = ','): string =>
      Array.from({ length: count }, (_, i) => item(i)).join(separator);
    const mixed = (i: number): string =>
      [`${i}`, `${i}.50`, `'${i}'`, 'NULL', `${i}00000000000`][i % 5]!;
    const bound = (count: number): string =>
      ` \\bind [${list(count, (i) => (i % 7 === 6 ? 'null' : `"${i}"`))}]`;
    const statements = [
      'CREATE TABLE t (id serial PRIMARY KEY, n numeric, s varchar(5), d date, a int[])',
      `INSERT INTO t VALUES ${list(400, (i) => `(${i % 2 ? 'DEFAULT' : -i - 1}, ${mixed(i)}, upper('s${i}'), '${1600 + i}-02-03', ARRAY[${i}, 1])`)}`,
      `INSERT INTO t (s, n) VALUES ${list(1000, (i) => `('${i * 101}', 1)`)}`,
      'SELECT * FROM t',
      `SELECT id, n IN (${list(2000, mixed)}) FROM t WHERE id IN (${list(2000, (i) => `${3 * i}`)})`,
      `SELECT count(*) FROM t WHERE ${list(2000, (i) => `s = 'S${2 * i}'`, ' OR ')}`,
      `SELECT count(*) FROM t WHERE id = ANY (ARRAY[${list(2000, (i) => `$${i + 1}::int`)}])${bound(2000)}`,
      `SELECT count(*) FROM t WHERE id <> $2001 AND n IN (${list(2000, (i) => `$${i + 1}`)})${bound(2001)}`,
      `SELECT sum(a), max(b) FROM (VALUES ${list(1000, (i) => `(${mixed(i)}, $${i + 1})`)}) v (a, b)${bound(1000)}`,
    ];
    expect((await differences(statements, [3])).join('\n')).toBe('');
  });

  test.each(Array.from({ length: seeds }, (_, i) => i + 1))(
    'random queries, seed %i',
    { timeout: 120_000 },
    async (seed) => {
      const prng = new Prng(seed);
      const statements = [
        ...randomTables(prng),
        ...Array.from({ length: queriesPerSeed }, () => randomSelect(prng)),
      ];
      expect((await differences(statements, [seed % 2 === 0 ? 1 : 3])).join('\n')).toBe('');
    },
  );
});
