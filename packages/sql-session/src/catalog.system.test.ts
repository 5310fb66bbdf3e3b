import { withDatabase } from '@themisdb/database/testing';
import { seedsByEffort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { Prng } from '@themisdb/base';
import { afterAll, describe, expect, test } from 'vitest';
import { systemTables } from './system-catalog/tables/system-tables.ts';
import { startReference } from './testing/postgres-reference.ts';
import { randomDdl } from './testing/random-ddl.ts';
import { TestSql, type SqlOutcome } from './testing/sql.ts';

const postgres = await startReference();
afterAll(() => postgres?.end());

/** The columns that differ by design. docs/reference/sql.md lists them too. */
const exceptions = new RegExp(
  `^(${[
    // The names of the database and its user, which differ between the two servers of this test.
    '.*_catalog|.*owner|grant(or|ee)',
    // PostgreSQL's files, and its internal forms of values and operators.
    'oid|relfilenode|relpages|reltuples|reltoastrelid|relfrozenxid|relminmxid|atthasmissing|attmissingval|con..eqop|castfunc|ev_action',
    // PostgreSQL clears these flags only in VACUUM.
    '(rel)?hastriggers',
    // Views cannot be written.
    'is_updatable|is_insertable_into',
  ].join('|')})$`,
);

const inSchemas = "IN ('public'::regnamespace, 'app'::regnamespace)";
const inRelations = `IN (SELECT oid FROM pg_class WHERE relnamespace ${inSchemas})`;
const described = (prefix: string): string =>
  `pg_describe_object(${prefix}classid, ${prefix}objid, ${prefix}objsubid)`;
/** The objects of extensions are built in, so they have no dependencies or comments. */
const outsideExtensions = (oid: string): string =>
  `${oid} NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'e')`;

/** For each table of `pg_catalog`, the rows to compare, and further values. */
const compared: Readonly<Record<string, readonly string[]>> = {
  pg_class: [`relnamespace ${inSchemas}`, 'pg_get_viewdef(oid, true)'],
  pg_attribute: [
    `attrelid ${inRelations} AND NOT attisdropped`,
    'format_type(atttypid, atttypmod)',
  ],
  pg_attrdef: ['true', 'pg_get_expr(adbin, adrelid, true) AS pretty'],
  pg_constraint: [
    `connamespace ${inSchemas}`,
    'pg_get_constraintdef(oid)',
    'pg_get_constraintdef(oid, true) AS pretty',
  ],
  pg_index: [`indrelid ${inRelations}`, 'pg_get_indexdef(indexrelid, 0, true)'],
  pg_type: [
    `typnamespace ${inSchemas} AND typname !~ 'citext|hstore|gtrgm' OR oid < 9000 AND typtype <> 'c' AND typname !~ '^_pg_' AND typname !~ 'bit$|timetz$|inet$'`,
  ],
  pg_cast: [
    "castsource IN (16, 20, 21, 23, 700, 701, 1082, 1114, 1700, 3802) AND casttarget::regtype::text !~ 'money|bit|regconfig|citext'",
  ],
  pg_enum: ['true'],
  pg_sequence: ['true'],
  pg_rewrite: [`ev_class ${inRelations}`],
  pg_description: [`objoid >= 16384 AND ${outsideExtensions('objoid')}`],
  pg_depend: [
    `objid >= 16384 AND ${described('')} !~ '^trigger|pg_toast|^(operator|function) ' AND ${outsideExtensions('objid')} AND ${outsideExtensions('refobjid')} AND refclassid <> 'pg_ts_config'::regclass`,
  ],
};

/** Oids are compared by the names of their objects. */
function shown(table: string, column: string): string {
  const relation = { pg_attrdef: 'adrelid', pg_constraint: 'conrelid' }[table] ?? 'indrelid';
  if (/^(adbin|conbin|indexprs|indpred)$/.test(column))
    return `pg_get_expr(${column}, ${relation})`;
  if (column === 'indclass')
    return 'ARRAY(SELECT opcname FROM unnest(indclass) k JOIN pg_opclass c ON c.oid = k ORDER BY 1)';
  if (column === 'attcollation')
    return '(SELECT collname FROM pg_collation c WHERE c.oid = attcollation)';
  if (column === 'indcollation')
    return 'ARRAY(SELECT collname FROM unnest(indcollation) WITH ORDINALITY k (id, n) LEFT JOIN pg_collation c ON c.oid = id ORDER BY n)';
  if (column === 'objoid') return 'pg_describe_object(classoid, objoid, objsubid)';
  if (column.endsWith('objid')) return described(column.slice(0, -5));
  if (column === 'constraint_name')
    return String.raw`regexp_replace(constraint_name, '^\d+_\d+', '')`;
  if (/relid$|conindid|ev_class/.test(column)) return `${column}::regclass`;
  if (/typid$|^(reltype|typelem|typarray)$/.test(column)) return `${column}::regtype`;
  return column.endsWith('namespace') ? `${column}::regnamespace` : `"${column}"`;
}

const queries = [...systemTables()].flatMap(([qualified, { name, columns }]) => {
  const names = columns.map((column) => column.name);
  const schema = names.find((each) =>
    /^((table|constraint|sequence|object)_schema|schemaname)$/.test(each),
  );
  // The functions of extensions are in `pg_catalog`.
  const kinds = names.includes('object_type') ? " AND object_type <> 'ROUTINE'" : '';
  const [condition, ...more] =
    compared[name] ??
    (schema && !name.startsWith('pg_stat') ? [`${schema} IN ('public', 'app')${kinds}`] : []);
  const list = names
    .filter((each) => !exceptions.test(each))
    .map((each) => `${shown(name, each)} AS "${each}"`);
  return condition === undefined
    ? []
    : `SELECT ${[...list, ...more].join(', ')} FROM ${qualified} WHERE ${condition}`;
});

function linesOf({ columns, rows, sqlstate }: SqlOutcome): string[] {
  return (
    rows?.map((row) =>
      row
        .flatMap((value, i) => (value === null ? [] : `${columns![i]!.split(' ')[0]}=${value}`))
        .join(' | '),
    ) ?? [sqlstate!]
  );
}

describe('the system tables', needs('PostgreSQL', postgres !== undefined), () => {
  test.each(seedsByEffort(1, 1, 12))(
    'equal those of PostgreSQL after random DDL, seed %i',
    async (seed) => {
      const statements = [...randomDdl(new Prng(seed), 100), ...queries];
      const expected = await postgres!.outcomes(statements);
      expect(expected.slice(-queries.length).flatMap(({ message }) => message ?? [])).toEqual([]);
      const differences: object[] = [];
      const options = { shards: seed % 2 === 0 ? 1 : 3, wholeBytesMax: Infinity };
      await withDatabase(options, async ({ open }) => {
        const sql = new TestSql(open);
        for (const [i, statement] of statements.entries()) {
          const outcome = await sql.outcome(statement);
          const [ours, theirs] = [linesOf(outcome), linesOf(expected[i]!)];
          const [surplus, missing] = [
            ours.filter((line) => !theirs.includes(line)),
            theirs.filter((line) => !ours.includes(line)),
          ];
          if (surplus.length + missing.length > 0)
            differences.push({ statement, message: outcome.message, surplus, missing });
        }
      });
      expect(differences).toEqual([]);
    },
  );
});
