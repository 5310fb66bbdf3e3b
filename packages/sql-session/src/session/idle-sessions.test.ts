import { actingAs, unrestricted, type Caller, type Principal } from '@themisdb/database';
import { withDatabase } from '@themisdb/database/testing';
import { expect, onTestFinished, test, vi } from 'vitest';
import { sendRequest } from '../testing/entry-points.ts';
import { TestConnection } from '../testing/sql-connection.ts';
import type { SqlRequest } from './request-session.ts';
import { SqlSession } from './session.ts';

test('a session serves another request only if nobody could tell it from a new one', () =>
  withDatabase({ shards: 1 }, async ({ open, env }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN; CREATE TABLE t (id serial); INSERT INTO t DEFAULT VALUES;
      CREATE FUNCTION mark() RETURNS text STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN set_config('app.x', 'code', false); END $$`);
    const resume = vi.spyOn(SqlSession.prototype, 'resume');
    onTestFinished(() => resume.mockRestore());
    /** The first row, and whether the session has served an earlier request. */
    const run = async (
      text: string,
      more?: Partial<SqlRequest>,
      caller?: Partial<Caller>,
    ): Promise<unknown[]> => {
      resume.mockClear();
      const { rows } = (await sendRequest(sql.session, { text, ...more }, caller)).value;
      return [...(rows[0] ?? []), resume.mock.calls.length > 0];
    };
    const { used } = open.queries.memory;
    const setting = "SELECT current_setting('app.x', true)";
    expect([await run(setting), await run(setting)]).toEqual([
      [null, false],
      [null, true],
    ]);
    expect(open.queries.memory.used).toBe(used);

    const now =
      'SELECT extract(epoch FROM now())::int, extract(epoch FROM statement_timestamp())::int';
    const [before] = (await run(now)) as [number];
    await env.timers.sleep(5000);
    expect(await run(now)).toEqual([before + 5, before + 5, true]);

    for (const trace of [
      "SELECT set_config('app.x', 'left', false)",
      'SELECT mark()',
      'SELECT pg_advisory_lock(1)',
      "SELECT nextval('t_id_seq')",
      'INSERT INTO t DEFAULT VALUES',
      'PREPARE p AS SELECT 1; SELECT 1',
      'SELECT 1 / (id - id) FROM t',
    ]) {
      await run(trace).catch(() => undefined);
      expect(await run(setting), trace).toEqual([null, false]);
    }

    const settings = { settings: { 'app.x': 'sent' } };
    expect(await run(setting, settings)).toEqual(['sent', false]);
    expect(await run(setting, settings)).toEqual(['sent', true]);
    expect(await run(setting, { settings: { 'app.x': 'other' } })).toEqual(['other', false]);
    expect(await run(setting)).toEqual([null, true]);

    const as = (name: string, token: string): Promise<unknown[]> =>
      run(
        `${setting}, current_user`,
        {},
        { principal: { ...actingAs(unrestricted, name), token } as Principal },
      );
    expect(await as('ann', 'a')).toEqual([null, 'ann', false]);
    expect(await as('ann', 'a')).toEqual([null, 'ann', true]);
    expect(await as('ann', 'b')).toEqual([null, 'ann', false]);
    expect(await as('bob', 'a')).toEqual([null, 'bob', false]);
    await sql.must("ALTER ROLE ann SET app.x = 'of ann'");
    expect(await as('ann', 'a')).toEqual(['of ann', 'ann', false]);
  }));
