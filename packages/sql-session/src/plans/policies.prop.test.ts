import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { withDatabase } from '@themisdb/database/testing';
import { byEffort, seedsByEffort } from '@themisdb/testing/effort';
import { withThresholds } from '@themisdb/testing';
import { TestSql } from '../testing/sql.ts';

const me = "current_setting('app.me')::int";
const policies = [
  `author = ${me}`,
  `team IN (SELECT team FROM members WHERE person = ${me})`,
  'is_member(team)',
  `author = ${me} OR (is_member(team) AND score > 1)`,
  `id % 23 = ${me}`,
  "score::text = '1.0' AND author < 9",
  'author IS NULL',
  'EXISTS (SELECT FROM members m WHERE m.person + author = 5)',
  `EXISTS (SELECT FROM members m WHERE nullif(m.team, 3) = notes.team AND person <= ${me} AND author > 2)`,
  `author IN (${me}, 3, NULL) AND score > 1`,
  `created < 5 * ${me} OR team NOT IN (SELECT nullif(team, 3) FROM members WHERE person < ${me})`,
  'NOT is_member(team) AND CASE WHEN author > 5 THEN is_member(author / 4) END',
];

/** `$notes` and `$replies` stand for the tables, or for copies of their visible rows. */
const queries: readonly ((n: number) => string)[] = [
  (n) => `SELECT id FROM $notes ORDER BY id LIMIT ${n}`,
  (n) => `SELECT id FROM $notes ORDER BY created DESC, id DESC LIMIT 3 OFFSET ${n}`,
  (n) => `SELECT id, created FROM $notes WHERE created > ${n} ORDER BY created, id`,
  (n) =>
    `SELECT team, created FROM $notes WHERE team = ${n % 5} AND created <= 40 ORDER BY created DESC`,
  (n) => `SELECT count(*) FROM $notes WHERE team IN (${n % 5}, 2)`,
  (n) => `SELECT id, score FROM $notes ORDER BY team, created, id LIMIT 5 OFFSET ${n}`,
  (n) => `SELECT id FROM $notes WHERE id IN (${n}, ${n + 20}, ${n + 40}) ORDER BY id`,
  (n) => `SELECT id, note FROM $replies ORDER BY note, id LIMIT 5 OFFSET ${n}`,
  (n) => `SELECT id, score FROM $notes WHERE id % 3 > 0 ORDER BY score, id LIMIT ${n}`,
  (n) => `SELECT id FROM $replies ORDER BY id DESC LIMIT ${n}`,
  (n) =>
    `SELECT n.id, (SELECT count(*) FROM $replies WHERE note = n.id) FROM $notes n WHERE id > ${n} ORDER BY id`,
  (n) =>
    `SELECT r.id, n.id FROM replies_copy r LEFT JOIN $notes n ON n.id = r.note WHERE r.id > ${n} ORDER BY r.id LIMIT 40`,
  (n) =>
    `SELECT id, score FROM $notes WHERE team IN (1, 3, 5, 7, ${n % 10}) ORDER BY created DESC, id LIMIT ${n % 4}`,
  (n) =>
    `SELECT id FROM $notes WHERE (team = ${n % 5} OR author = 3) AND score > 1 ORDER BY created, id LIMIT 2`,
];

test.each(seedsByEffort(1, 4, 20))(
  'a policy shows what its condition selects (seed %i)',
  (seed) => {
    const prng = new Prng(seed);
    const limits = {
      hiddenRowsMin: prng.pick([1, 8]),
      rememberedResultsMax: prng.pick([3, 1000, 1000]),
      compiledPolicyCostMax: [0.01, 300, 0][seed % 3]!,
      inlinedDefinerLengthMax: seed % 4 === 2 ? 0 : 4000,
      entryTestAttributesMax: seed % 4 === 3 ? 0 : 64,
      skippedRowsMin: 1,
      entriesPerSavedFetch: 1e9,
    };
    return withThresholds(limits, () =>
      withDatabase({ shards: prng.pick([1, 3]) }, async ({ open }) => {
        const sql = new TestSql(open);
        const upTo = (count: number): string =>
          prng.chance(0.05) ? 'NULL' : String(prng.between(0, count));
        const notes = Array.from(
          { length: 150 },
          (_, id) =>
            `(${id}, ${upTo(9)}, ${upTo(30)}, ${upTo(60)}, ${prng.pick(['1.0', '1.00', '2'])})`,
        );
        await sql.rows(
          'CREATE TABLE notes (id int PRIMARY KEY, team int, author int, created int, score numeric)',
          `INSERT INTO notes VALUES ${notes.join()}`,
          'CREATE TABLE replies (id int PRIMARY KEY, note int)',
          'INSERT INTO replies SELECT i, i * 7 % 160 FROM generate_series(1, 200) i',
          'CREATE TABLE replies_copy AS TABLE replies',
          'CREATE TABLE members AS SELECT i AS person, i * 3 % 10 AS team FROM generate_series(0, 9) i',
          ...['notes (author)', 'notes (created)', 'notes (team, created)', 'replies (note)'].map(
            (on) => `CREATE INDEX ON ${on}`,
          ),
          `CREATE FUNCTION is_member(t int) RETURNS bool STABLE SECURITY DEFINER LANGUAGE sql
         AS $$SELECT EXISTS (SELECT FROM members WHERE team = t AND person = ${me})$$`,
          'CREATE ROLE app',
          'GRANT SELECT ON ALL TABLES IN SCHEMA public TO app',
          'ALTER TABLE notes ENABLE ROW LEVEL SECURITY',
          'ALTER TABLE replies ENABLE ROW LEVEL SECURITY',
          'CREATE POLICY own ON notes USING (true)',
          'CREATE POLICY own ON replies USING (EXISTS (SELECT FROM notes WHERE notes.id = note))',
        );
        for (const policy of policies.filter(() => prng.chance(byEffort(0.3, 1)))) {
          await sql.rows(
            `ALTER POLICY own ON notes USING (${policy})`,
            `SET app.me = ${prng.between(0, 9)}`,
          );
          // The policy must also apply to the transaction's own writes.
          if (prng.chance(0.5))
            await sql.rows(
              'BEGIN',
              `UPDATE notes SET author = author + 1, created = 60 - created WHERE id % 4 = 0`,
            );
          const visible = `WITH n AS MATERIALIZED (SELECT * FROM notes WHERE ${policy}),
          r AS MATERIALIZED (SELECT * FROM replies WHERE note IN (SELECT id FROM n))`;
          for (const query of queries) {
            const text = query(prng.between(1, 12));
            const expected = await sql.rows(`${visible} ${text.replaceAll(/\$(\w)\w+/g, '$1')}`);
            const found = await sql.rows('SET ROLE app', text.replaceAll('$', ''));
            expect(found, `${policy}: ${text}`).toEqual(expected);
            await sql.rows('RESET ROLE');
          }
          await sql.rows('COMMIT');
        }
      }),
    );
  },
);
