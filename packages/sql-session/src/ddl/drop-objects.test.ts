import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';

test("a change that would reach another owner's table is refused, without naming a hidden one", () =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE ROLE ann; CREATE TYPE mood AS ENUM ('good'); CREATE TABLE p (id int PRIMARY KEY);
      CREATE TABLE secret (m mood, id int REFERENCES p); ALTER TYPE mood OWNER TO ann; ALTER TABLE p OWNER TO ann`);
    await sql.must('SET ROLE ann');
    for (const change of [
      'DROP TYPE mood CASCADE',
      'DROP TABLE p CASCADE',
      "ALTER TYPE mood ADD VALUE 'bad'",
    ]) {
      await sql.must(
        `DO $$ BEGIN ${change}; EXCEPTION WHEN insufficient_privilege THEN RAISE NOTICE '%', SQLERRM; END $$`,
      );
      expect(sql.notices.splice(0)).toEqual([
        'must be owner of a table, which this statement would change too',
      ]);
    }
  }));
