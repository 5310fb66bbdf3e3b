// Runs the same statements on ThemisDB and on PostgreSQL, and compares rows, column names, types, tags and SQLSTATEs.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { assert, Prng } from '@themisdb/base';
import { withDatabase, type TestDatabaseOptions } from '@themisdb/database/testing';
import { PostgresProcess } from '@themisdb/testing/postgres-process';
import { withResults } from '@themisdb/testing/stored-results';
import { postgresServer, sessionNames, type Server } from './concurrent-sessions.ts';
import { randomSelect, randomTables } from './random-sql.ts';
import { ReferenceConnection } from './reference-connection.ts';
import { TestSql, type SqlOutcome } from './sql.ts';

export interface PostgresReference {
  /** Runs the statements in a new database for each setup, and describes each outcome that differs. */
  differences(
    statements: readonly string[],
    setups: readonly TestDatabaseOptions[],
    /** Returns the statement that ThemisDB runs instead, and others that follow it. */
    translate?: (statement: string) => string[],
  ): Promise<string[]>;
  /** Runs the statements in a new database. */
  outcomes(statements: readonly string[]): Promise<SqlOutcome[]>;
  /** Returns the script with PostgreSQL's results. */
  runScript(script: string): Promise<string>;
  /** Connects to a new database, until `end`. */
  connect(): Promise<ReferenceConnection>;
  /** Connects several sessions to a new database, until `end`. */
  sessions(): Promise<Server>;
  end(): Promise<void>;
}

/** Returns undefined if PostgreSQL, or the PostGIS that was asked for, is not installed. */
export async function startReference({
  hasPostgis = false,
}: { readonly hasPostgis?: boolean } = {}): Promise<PostgresReference | undefined> {
  const folder = mkdtempSync(join(tmpdir(), 'themis-sql-'));
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  const postgres = hasPostgis
    ? await PostgresProcess.withPostgis(folder)
    : await PostgresProcess.create(folder, [
        'fsync=off',
        'jit=off',
        'timezone=UTC',
        'wal_level=logical',
      ]);
  if (postgres === undefined) {
    remove();
    return undefined;
  }
  return referenceOn(postgres, async () => {
    await postgres.end('SIGQUIT');
    remove();
  });
}

/** A server that speaks PostgreSQL's protocol. Its URL ends with the name of a database. */
interface WireServer {
  readonly url: string;
}

/** The server can also be a running ThemisDB, whose results are then compared with the stored ones. */
export function referenceOn(postgres: WireServer, end: () => Promise<void>): PostgresReference {
  let databases = 0;
  const clients: pg.Client[] = [];
  return {
    differences: async (statements, setups, translate) =>
      differences(
        await onPostgres(postgres, `test_${++databases}`, statements),
        statements,
        setups,
        translate,
      ),
    outcomes: (statements) => onPostgres(postgres, `test_${++databases}`, statements),
    async runScript(script) {
      const outcomes = await onPostgres(postgres, `test_${++databases}`, statementsOf(script));
      return withResults(script, ';', (entry) => resultLines(outcomes.shift()!, entry));
    },
    async connect() {
      const client = await createDatabase(postgres, `test_${++databases}`);
      clients.push(client);
      return new ReferenceConnection(client);
    },
    async sessions() {
      const name = `test_${++databases}`;
      const own = [await createDatabase(postgres, name)];
      while (own.length <= sessionNames.length) own.push(await connectTo(postgres, name));
      clients.push(...own);
      return postgresServer(own.map((client) => new ReferenceConnection(client)));
    },
    async end() {
      for (const client of clients) await client.end();
      await end();
    },
  };
}

const testdata = join(import.meta.dirname, '../../src/testdata');
export const scripts: readonly { name: string; path: string; text: string }[] = readdirSync(
  testdata,
).map((name) => {
  const path = join(testdata, name);
  return { name, path, text: readFileSync(path, 'utf8') };
});

/** Every operator spills every row, and `IN`, `ANY` and `ALL` join their subqueries. */
export const spilling: readonly TestDatabaseOptions[] = [1, 3].map((shards) => ({
  shards,
  queryLimits: { spillThresholdBytes: 1 },
}));

/** Returns the script with the results of ThemisDB. */
export async function runScript(script: string, setup: TestDatabaseOptions): Promise<string> {
  let text = '';
  await withDatabase(setup, async ({ open }) => {
    const sql = new TestSql(open);
    text = await withResults(script, ';', async (entry) =>
      resultLines(await sql.outcome(...withParams(entry)), entry),
    );
  });
  return text;
}

export function statementsOf(script: string): string[] {
  return script
    .replace(/^--.*\n/gm, '')
    .split(';\n')
    .map((each) => each.trim())
    .filter((each) => each !== '');
}

export function randomStatements(seed: number): string[] {
  const prng = new Prng(seed);
  return [...randomTables(prng), ...Array.from({ length: 250 }, () => randomSelect(prng))];
}

/** A statement, and the parameters that follow it after `\bind`, as JSON. */
export function withParams(entry: string): [string, (string | null)[]] {
  const [text, params = '[]'] = entry.split(' \\bind ');
  return [text!, JSON.parse(params) as (string | null)[]];
}

async function createDatabase(postgres: WireServer, name: string): Promise<pg.Client> {
  const creator = await connectTo(postgres, 'postgres');
  await creator.query(`CREATE DATABASE ${name} TEMPLATE template0 LOCALE 'C' ENCODING 'UTF8'`);
  await creator.end();
  return await connectTo(postgres, name);
}

async function connectTo(postgres: WireServer, name: string): Promise<pg.Client> {
  const client = new pg.Client({
    connectionString: postgres.url.replace(/\w+$/, name),
    types: { getTypeParser: () => String },
  });
  await client.connect();
  return client;
}

async function onPostgres(
  postgres: WireServer,
  name: string,
  statements: readonly string[],
): Promise<SqlOutcome[]> {
  const client = await createDatabase(postgres, name);
  let tag = '';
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
export function resultLines(
  { columns = [], rows = [], tag, sqlstate, message }: SqlOutcome,
  text: string,
): string[] {
  if (sqlstate !== undefined) {
    const isRead = sqlstate.startsWith('23') && !/^(ALTER|CREATE)/.test(text);
    return [isRead ? `ERROR ${sqlstate}: ${message}` : `ERROR ${sqlstate}`];
  }
  const lines = rows.map((row) => JSON.stringify(row));
  const isOrdered =
    /ORDER BY/.test(text.replace(/\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)/g, '')) &&
    !text.includes('OVER');
  // The oids of enum types differ.
  const header = columns.map((column) => column.replace(/ \d{5,}$/, ' enum')).join(', ');
  return [header === '' ? `${tag}` : `${tag} (${header})`, ...(isOrdered ? lines : lines.sort())];
}

async function differences(
  expected: readonly SqlOutcome[],
  statements: readonly string[],
  setups: readonly TestDatabaseOptions[],
  translate = (statement: string): string[] => [statement],
): Promise<string[]> {
  // Statements that fail on both sides show little.
  const answered = expected.filter(({ rows }) => rows !== undefined);
  assert(answered.length > statements.length / 2, 'PostgreSQL answers most statements');
  const found: string[] = [];
  for (const setup of setups)
    await withDatabase(setup, async ({ open }) => {
      const sql = new TestSql(open);
      for (const [i, entry] of statements.entries()) {
        const [own, ...more] = translate(entry);
        const outcome = await sql
          .outcome(...withParams(own!))
          .catch((error: Error): SqlOutcome => ({
            sqlstate: (error.cause as Error).stack!.slice(0, 500),
          }));
        for (const each of more) await sql.rows(each);
        const [ours, theirs] = [outcome, expected[i]!].map((each) =>
          resultLines(each, entry).join(' '),
        );
        // PostgreSQL refuses some full joins that have an answer.
        if (ours === theirs || expected[i]!.message?.startsWith('FULL JOIN is only') === true)
          continue;
        found.push(
          `${entry}\n  ${JSON.stringify(setup)}: ${ours!.slice(0, 700)} ${outcome.message ?? ''}\n  PostgreSQL: ${theirs!.slice(0, 700)} ${expected[i]!.message ?? ''}`,
        );
      }
    });
  return found;
}
