// A statement means the same through every entry point. The expected results are those that PostgreSQL has given to a connection.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { isThemisError } from '@themisdb/base';
import { withDatabase } from '@themisdb/database/testing';
import { toSqlError } from '@themisdb/sql';
import { sampleByEffort } from '@themisdb/testing/effort';
import { withResults } from '@themisdb/testing/stored-results';
import { SqlSession } from './session/session.ts';
import { withAccounts } from './testing/accounts.ts';
import { entryPoints, type EntryPoint } from './testing/entry-points.ts';
import { resultLines, scripts, withParams } from './testing/postgres-reference.ts';
import { TestConnection } from './testing/sql-connection.ts';
import { TestSql, type SqlOutcome } from './testing/sql.ts';

const ways = Object.entries(entryPoints);

afterEach(() => void vi.restoreAllMocks());

/** The statements that are about their session, or that must not share a transaction. The procedure `batches` commits, and `changing` creates a temporary table. */
const needsConnection =
  /^(BEGIN|START|COMMIT|END|ROLLBACK|ABORT|SAVEPOINT|RELEASE|SET|RESET|SHOW|DISCARD|PREPARE|EXECUTE|DEALLOCATE|DECLARE|FETCH|MOVE|CLOSE|LISTEN|LOCK)\b|\b(TEMP|TEMPORARY|pg_temp|CONCURRENTLY|currval|(cur|changing)(?=\()|lastval|set_config|current_setting|pg_backend_pid|\w+_current_snapshot|COMMIT|CALL batches|pg_\w*advisory\w*)\b/i;

/** Whether a new session would be in the same state. */
function isLikeNew(session: SqlSession): boolean {
  return (
    session.status === 'I' &&
    [...session.parameters.values.session.keys()].every((key) => key === 'session_authorization') &&
    session.catalog.usedTemporarySchema === undefined
  );
}

/** Runs a statement through an entry point, and returns the text that its session would have sent on a connection. */
async function outcomeThrough(
  enter: EntryPoint,
  connection: SqlSession,
  [text, params]: ReturnType<typeof withParams>,
): Promise<SqlOutcome | undefined> {
  let [columns, rows]: [string[], (string | null)[][]] = [[], []];
  const { execute } = SqlSession.prototype;
  const spy = vi.spyOn(SqlSession.prototype, 'execute');
  let hasEnded = false;
  spy.mockImplementation(async function (this: SqlSession, portal, rowsMax, isLast, sink) {
    // A replay may start the statement again.
    if (hasEnded) return await execute.call(this, portal, rowsMax, isLast, sink);
    rows = [];
    const tag = await execute.call(this, portal, rowsMax, isLast, {
      rows: (batch) => {
        const output = (value: (typeof batch)[0][0], i: number): string | null =>
          value === null ? null : portal.columns![i]!.type.output(value, this.context);
        rows.push(...batch.map((row) => row.map(output)));
        return sink.rows(batch, portal);
      },
    });
    columns = (portal.columns ?? []).map(({ name, type }) => `${name} ${type.oid}`);
    // A later `currval` runs on the connection.
    const { byOid, lastOid } = this.sequences.drawn;
    for (const [oid, value] of byOid) connection.sequences.drawn.byOid.set(oid, value);
    if (lastOid !== undefined) connection.sequences.drawn.lastOid = lastOid;
    hasEnded = isLast;
    return tag;
  });
  try {
    const result = await enter(connection, { text, params });
    return result && { columns, rows, tag: result.command_tag };
  } catch (error) {
    if (!isThemisError(error)) throw new Error(text, { cause: error });
    return toSqlError(error);
  } finally {
    spy.mockRestore();
    connection.fail();
  }
}

// In this order, a sample has every script and every entry point.
const pairs = scripts.flatMap((script, i) =>
  ways.map((_, j) => [script.name, ...ways[(i + j) % ways.length]!, script.text] as const),
);

test.each(sampleByEffort(pairs, 1, scripts.length))(
  '%s has the results of PostgreSQL through %s',
  (_name, _way, enter, script) =>
    withDatabase({}, async ({ open }) => {
      const sql = new TestSql(open);
      expect(isLikeNew(sql.session)).toBe(true);
      const results = await withResults(script, ';', async (entry) => {
        const statement = withParams(entry);
        const mayEnter = isLikeNew(sql.session) && !needsConnection.test(entry);
        const outcome = mayEnter ? await outcomeThrough(enter, sql.session, statement) : undefined;
        return resultLines(outcome ?? (await sql.outcome(...statement)), entry);
      });
      expect(results).toBe(script);
    }),
);

describe.each(['a connection', ...Object.keys(entryPoints)])('through %s', (way) => {
  /** Returns the outcome of a statement in a new session, as `TestConnection.query` describes it. */
  async function outcome({ session }: TestConnection, text: string): Promise<string> {
    const connection = new TestConnection(session.engine.database);
    try {
      const result = await entryPoints[way]?.(connection.session, { text });
      if (result === undefined) return await connection.query(text);
      const { rows, command_tag: tag } = result;
      return rows.length === 0 ? tag : rows.map((row) => row.map(String).join('|')).join(', ');
    } catch (error) {
      return `ERROR ${toSqlError(error).sqlstate}`;
    } finally {
      connection.session.close();
    }
  }
  const take = (clause: string): string =>
    `UPDATE t SET n = 9 WHERE id = (SELECT id FROM t ORDER BY id FOR UPDATE ${clause} LIMIT 1) RETURNING id`;

  test('a statement obeys the locks of others, and the settings of its database', () =>
    withAccounts({}, async ({ a, b }) => {
      await a.must('BEGIN; SELECT FROM t WHERE id = 1 FOR UPDATE');
      expect(await outcome(b, take('SKIP LOCKED'))).toBe('2');
      expect(await outcome(b, take('NOWAIT'))).toBe('ERROR 55P03');
      await b.must(`ALTER DATABASE postgres SET lock_timeout = '100ms'`);
      expect(await outcome(b, 'DELETE FROM t WHERE id = 1')).toBe('ERROR 55P03');
      await a.must('COMMIT; ALTER DATABASE postgres SET default_transaction_read_only = on');
      expect(await outcome(b, 'DELETE FROM t')).toBe('ERROR 25006');
      expect(await outcome(b, 'SELECT count(*) FROM t')).toBe('20');
    }));

  test('stored code runs once, and can change its transaction', () =>
    withAccounts({}, async ({ a }) => {
      await a.must(`CREATE SEQUENCE s;
        CREATE TABLE child (parent int REFERENCES t DEFERRABLE);
        CREATE FUNCTION make() RETURNS bigint LANGUAGE plpgsql AS $$
          DECLARE n bigint := nextval('s'); BEGIN CREATE TABLE made (); RETURN n; END $$`);
      expect(await outcome(a, 'SELECT make()')).toBe('1');
      const deferring = `DO $$ BEGIN SET CONSTRAINTS ALL DEFERRED;
        INSERT INTO child VALUES (21); INSERT INTO t VALUES (21, 0); END $$`;
      expect(await outcome(a, deferring)).toBe('DO');
      const replicating = `DO $$ BEGIN SET LOCAL session_replication_role = replica;
        INSERT INTO child VALUES (99); END $$`;
      expect(await outcome(a, replicating)).toBe('DO');
      expect(await a.must('SELECT nextval($$s$$), count(*) FROM child')).toBe('2|2');
    }));
});
