// The check of a constraint is not part of a plan, so these tests count what the storage engine reads.
import { expect, test } from 'vitest';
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
