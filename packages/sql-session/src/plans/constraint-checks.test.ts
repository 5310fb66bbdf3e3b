// The check of a constraint is not part of a plan, so these tests count what the storage engine reads.
import { withThresholds } from '@themisdb/testing';
import { expect, test, vi } from 'vitest';
import { withCountingSql, type CountingSql } from '../testing/rows-read.ts';

async function keysScannedBy(
  { files: { engine }, sql }: CountingSql,
  text: string,
): Promise<number> {
  let count = 0;
  const scan = engine.scan.bind(engine);
  engine.scan = async function* (range, options) {
    for await (const batch of scan(range, options)) {
      count += batch.length;
      yield batch;
    }
  };
  await sql.rows(text);
  return count;
}

test.each(['int', 'numeric', 'citext', 'interval'])(
  'a foreign key of the type %s finds both of its ends in an index',
  (type) =>
    withCountingSql(1, async (scene) => {
      await scene.sql.rows(
        'CREATE EXTENSION citext',
        `CREATE TABLE p (id ${type} PRIMARY KEY)`,
        `CREATE TABLE c (p ${type} REFERENCES p ON DELETE CASCADE)`,
        `INSERT INTO p SELECT n::text::${type} FROM generate_series(1, 100) n`,
        'INSERT INTO c SELECT id FROM p',
      );
      expect(await keysScannedBy(scene, "INSERT INTO c VALUES ('5'), ('6'), ('7')")).toBeLessThan(
        20,
      );
      expect(await keysScannedBy(scene, "DELETE FROM p WHERE id = '5'")).toBeLessThan(20);
    }),
);

test.each([
  [1, 'int', 'CASCADE', '2|2'],
  [3, 'text', 'SET NULL', '6|2'],
])(
  'a large cascade reads the index of its own referrers once, on %i shards',
  (shards, type, action, left) =>
    withCountingSql(shards, async ({ sql, files: { engine } }) => {
      await sql.rows(
        'CREATE TABLE p (id int PRIMARY KEY)',
        `CREATE TABLE c (id ${type} PRIMARY KEY, p int REFERENCES p ON DELETE CASCADE)`,
        `CREATE TABLE d (c ${type} REFERENCES c ON DELETE ${action})`,
        `CREATE TABLE r (c ${type} REFERENCES c)`,
        'INSERT INTO p VALUES (1), (2)',
        'INSERT INTO c SELECT g, 1 + g / 400 FROM generate_series(1, 401) g',
        'INSERT INTO d VALUES (7), (7), (200), (399), (400), (401)',
        'INSERT INTO r VALUES (300), (401)',
      );
      const scans = vi.spyOn(engine, 'scan').mock;
      await withThresholds({ stagedRowsMin: 100, lookedUpRowsMin: 5 }, async () => {
        expect((await sql.outcome('DELETE FROM p WHERE id = 1')).sqlstate).toBe('23503');
        await sql.rows("DELETE FROM r WHERE c = '300'");
        const before = scans.calls.length;
        await sql.rows('DELETE FROM p WHERE id = 1');
        expect(scans.calls.length - before).toBeLessThan(40 * shards);
      });
      expect(await sql.rows('SELECT count(*), count(c) FROM d')).toEqual([left]);
    }),
);
