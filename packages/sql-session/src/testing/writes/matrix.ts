// Each rule, alone on its table, under each writer.

import { join } from 'node:path';
import { TestConnection } from '../sql-connection.ts';
import type { Rule, Written } from './rules.ts';
import { sqlWriters, type SqlWriter } from './writers.ts';

/** PostgreSQL's results, in one line for each cell. */
export const resultsPath: string = join(import.meta.dirname, 'matrix.txt');

export interface Cell {
  readonly name: string;
  readonly rule: Rule;
  readonly writer: SqlWriter;
  readonly value: Written;
}

/** In these cells, PostgreSQL lets a row break the rule, or only one of the databases has the feature. */
const withoutReference = [
  /^a domain without null \| COPY.* DEFAULT$/,
  /^a deferred unique key .* as a replica \| 'wrong'$/,
  /^a generated column \| ALTER COLUMN/,
  /^an encrypted unique key \| ON (UPDATE|DELETE)/,
];

export function cellsOf(rule: Rule): Cell[] {
  return Object.entries(sqlWriters).flatMap(([name, writer]) => {
    if (writer.isPartitioned && rule.needsPlainTable) return [];
    if (writer.deletes && !rule.concernsDeletes) return [];
    return (rule.values ?? ['new', 'wrong'])
      .filter((value) => writer.accepts?.(value, rule) ?? true)
      .map((value) => ({
        name: `${rule.name} | ${name} | ${literalOf(value)}`,
        rule,
        writer,
        value,
      }))
      .filter((cell) => !withoutReference.some((pattern) => pattern.test(cell.name)));
  });
}

/** Runs a cell in an empty database, and returns its error and the rows of `t` and `log`. `write` replaces the statement. */
export async function runCell(
  sql: Pick<TestConnection, 'query'>,
  { rule, writer, value }: Cell,
  write = (): Promise<string> =>
    sql.query(writer.text(literalOf(value), rule), [writer.input?.(value) ?? '']),
): Promise<string> {
  const partitions =
    'PARTITION BY LIST (id); CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1); CREATE TABLE t2 PARTITION OF t DEFAULT';
  const isOurs = sql instanceof TestConnection;
  const parameters = isOurs && rule.parameters !== undefined ? `WITH (${rule.parameters})` : '';
  const imitation = isOurs ? undefined : rule.imitation;
  for (const text of [
    `CREATE TABLE log (entry text); ${rule.before ?? ''};
    CREATE TABLE t (id int PRIMARY KEY, v ${rule.column ?? 'text'}) ${writer.isPartitioned ? partitions : parameters};
    INSERT INTO t VALUES (1, 'old')`,
    [rule.after, imitation, writer.setup].join(';'),
  ]) {
    const outcome = await sql.query(text);
    if (outcome.startsWith('ERROR')) return `${outcome} in the setup`;
  }
  const outcome = await write();
  const rows = await sql.query(
    "SELECT t::text FROM t UNION ALL SELECT format('[%s]', entry) FROM log",
  );
  return `${outcome.startsWith('ERROR') ? outcome : 'ok'} ${rows}`.trimEnd();
}

function literalOf(value: Written): string {
  if (value === undefined) return 'DEFAULT';
  return value === null ? 'NULL' : `'${value}'`;
}
