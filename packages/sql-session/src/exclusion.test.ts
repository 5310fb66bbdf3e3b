// Exclusion constraints under concurrent writers of every kind. testdata/exclusion.sql compares single statements with PostgreSQL.
import { isThemisError, Prng } from '@themisdb/base';
import { restoreBackup, takeBackup } from '@themisdb/backup/testing';
import { withDatabase } from '@themisdb/database/testing';
import { byEffort, effort, seedsByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { withCountingSql } from './testing/rows-read.ts';
import { TestConnection } from './testing/sql-connection.ts';

const table = (options: string): string =>
  `CREATE TABLE b (id int PRIMARY KEY, room int, r int4range, EXCLUDE USING gist (room WITH =, r WITH &&) ${options})`;
const overlaps =
  'SELECT count(*) FROM b x JOIN b y ON x.id < y.id AND x.room = y.room AND x.r && y.r';

// With seed 15, two writers that have waited for locks meet in their commits.
const seeds = effort === 'standard' ? [1, 2, 4, 15] : seedsByEffort(1, 4, 200);

test.each(seeds)('no two rows ever overlap, seed %i', (seed) =>
  withDatabase({ shards: seed % 4 === 0 ? 1 : 3 }, async ({ open, database, env }) => {
    const prng = new Prng(seed);
    const monitor = new TestConnection(open);
    await monitor.must(table(seed % 2 === 0 ? 'INITIALLY DEFERRED' : ''));
    let lastId = 0;
    const pause = (): Promise<void> => env.timers.sleep(prng.between(0, 4));
    const newRow = (room: number): { id: number; room: number; r: string } => {
      const start = prng.between(0, 12);
      return { id: ++lastId, room, r: `[${start},${start + prng.between(1, 8)})` };
    };
    const statement = (room: number): string => {
      const { id, r } = newRow(room);
      return prng.pick([
        `INSERT INTO b VALUES (${id}, ${room}, '${r}')`,
        `INSERT INTO b VALUES (${id}, ${room}, '${r}')`,
        `UPDATE b SET r = '${r}' WHERE id = ${id - prng.between(1, 6)}`,
        `DELETE FROM b WHERE id = ${id - prng.between(1, 6)}`,
      ]);
    };
    const inSql = (isolation?: string) => {
      const sql = new TestConnection(open);
      return async (room: number): Promise<void> => {
        const texts = isolation
          ? [`BEGIN ISOLATION LEVEL ${isolation}`, statement(room), statement(room), 'COMMIT']
          : [statement(room)];
        for (const text of texts) {
          expect(await sql.query(text), text).not.toMatch(/^ERROR (?!23P01|25P02|40001|40P01)/);
          await pause();
        }
      };
    };
    const refused = (error: unknown): void => {
      if (!isThemisError(error) || error.details['sqlstate'] !== '23P01') throw error;
    };
    const writers = [
      ...[undefined, 'READ COMMITTED', 'READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'].map(
        inSql,
      ),
      (room: number) => database.collection('b').insert(newRow(room)).catch(refused),
      (room: number) =>
        database
          .query('INSERT @row INTO b', { row: newRow(room) })
          .all()
          .catch(refused),
    ];
    // Each round begins with an empty room, in which most writes would succeed alone.
    for (let room = 0; room < byEffort(4, 10); room++) {
      await Promise.all(writers.map((write) => pause().then((): Promise<unknown> => write(room))));
      expect(await monitor.must(overlaps)).toBe('0');
    }
    expect(await monitor.must('SELECT count(*) > 2 FROM b')).toBe('t');
  }),
);

test.each(['', 'WHERE (id > 0)'])(
  'DO NOTHING reads one candidate, under a constraint with "%s"',
  (options) =>
    withCountingSql(1, async ({ sql, measure }) => {
      await sql.rows(
        table(options),
        'INSERT INTO b SELECT n, 1, int4range(2 * n, 2 * n + 1) FROM generate_series(1, 300) n',
      );
      const { result, rowsRead } = await measure(
        "INSERT INTO b VALUES (900, 1, '[299,301)') ON CONFLICT DO NOTHING",
      );
      expect(result).toMatch(/^INSERT 0 0/);
      expect(rowsRead).toBeLessThan(20);
    }),
);

test('a restored table keeps its constraint, whose error names both keys', () =>
  withDatabase({}, async (source) => {
    await new TestConnection(source.open).must(
      `${table('')}; INSERT INTO b VALUES (1, 1, '[1,5)')`,
    );
    const { open, database } = await restoreBackup(source.env, await takeBackup(source), {
      shards: 3,
    });
    await expect(
      database.collection('b').insert({ id: 2, room: 1, r: '(3,9]' }),
    ).rejects.toMatchObject({
      code: 'SQL_CONSTRAINT_VIOLATION',
      details: {
        constraint: 'b_room_r_excl',
        detail: 'Key (room, r)=(1, [4,10)) conflicts with existing key (room, r)=(1, [1,5)).',
      },
    });
    await open.close();
  }));

test('a constraint can include columns', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`${table('INCLUDE (id)')}; INSERT INTO b VALUES (1, 1, '[1,5)')`);
    await expect(sql.must("INSERT INTO b VALUES (2, 1, '[4,6)')")).rejects.toThrow('23P01');
    expect(await sql.must('SELECT id, r FROM b WHERE room = 1')).toBe('1|[1,5)');
    expect(
      await sql.must("SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE contype = 'x'"),
    ).toBe('EXCLUDE USING gist (room WITH =, r WITH &&) INCLUDE (id)');
  }));

test('a booking with a relative time is refused outside SQL', () =>
  withDatabase({}, async ({ open, database }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE b (during tstzrange, days daterange[], arrival time)');
    for (const row of [{ during: '[now,)' }, { days: ['[today,tomorrow]'] }, { arrival: 'now' }])
      await expect(database.collection('b').insert(row)).rejects.toThrow('can only be used in SQL');
    await sql.must("INSERT INTO b VALUES ('[now,)', NULL, 'now')");
    expect(await sql.must('SELECT count(*) FROM b')).toBe('1');
  }));
