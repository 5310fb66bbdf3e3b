import { withDatabase } from '@themisdb/database/testing';
import { longTest } from '@themisdb/testing/effort';
import { expect, test, vi } from 'vitest';
import { TestConnection } from '../../testing/sql-connection.ts';

const lookups = [
  "SELECT attname FROM pg_attribute JOIN pg_class c ON c.oid = attrelid WHERE relname LIKE 't_p_ey'",
  "SELECT relkind FROM pg_class WHERE relname OPERATOR(pg_catalog.~) '^(t)$' COLLATE pg_catalog.default",
  "SELECT attname, pg_get_expr(adbin, adrelid) FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum LEFT JOIN pg_type y ON y.oid = atttypid WHERE attrelid = 't'::regclass",
  "SELECT attname FROM pg_attribute JOIN pg_class c ON c.oid = attrelid JOIN pg_namespace n ON n.oid = relnamespace WHERE relname IN ('t', 'u')",
  "SELECT conname, (SELECT relname FROM pg_class WHERE oid = confrelid) FROM pg_constraint WHERE conrelid = (SELECT oid FROM pg_class WHERE relname = 'u')",
  "SELECT i.relname FROM pg_class t LEFT JOIN pg_index ON indrelid = t.oid LEFT JOIN pg_class i ON i.oid = indexrelid WHERE t.relname = 't'",
  "SELECT conname FROM pg_constraint WHERE confrelid = to_regclass('t')",
  "SELECT relname FROM pg_class s, pg_depend WHERE s.oid = objid AND refobjid = 't'::regclass AND relkind = 'S'",
  "SELECT column_name, column_default FROM information_schema.columns WHERE table_name = 't'",
  "SELECT c.table_name FROM information_schema.table_constraints c JOIN information_schema.constraint_column_usage u USING (constraint_name) WHERE u.table_name = 't'",
];

test(
  'looking up one table finds the rows of a full scan, without touching any other table',
  longTest,
  () =>
    withDatabase({}, async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must(
        'CREATE TABLE t (id serial PRIMARY KEY); CREATE TABLE u (t int REFERENCES t); CREATE TABLE other (id serial PRIMARY KEY)',
      );
      const other = sql.session.catalog.relations.ofCollection('other')!;
      const touched = vi.spyOn(other, 'kind', 'get').mockReturnValue('r');
      for (const text of lookups) {
        touched.mockClear();
        const found = await sql.must(text);
        expect(touched, text).not.toHaveBeenCalled();
        expect(found, text).not.toBe('');
        expect(await sql.must(`${text} OR random() > 1`)).toBe(found);
        expect(touched, text).toHaveBeenCalled();
      }
    }),
);
