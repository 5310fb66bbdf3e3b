// The rows of the views in `information_schema`. A view that is not listed here is empty.

import { isTemporary } from '@themisdb/models';
import type { TableColumn } from '@themisdb/query';
import { enumOf, typeByName, types, type SqlType } from '@themisdb/sql';
import { columnPairsOf } from '@themisdb/storage';
import { defaultText, expressionDefinition, viewDefinition } from './definitions.ts';
import type { Constraint, Relation } from './relations.ts';
import type { SessionCatalog } from './session-catalog.ts';
import type { QualifiedName } from './stored-text.ts';
import type { RowSource, SystemRow } from './system-row.ts';

const yesOrNo = (value: boolean): string => (value ? 'YES' : 'NO');

/** The three columns that name an object, such as `table_catalog`, `table_schema` and `table_name`. */
function named(
  prefix: string,
  { session }: SessionCatalog,
  { schema, name }: Partial<QualifiedName> = {},
): SystemRow {
  return {
    [`${prefix}_catalog`]: session.namespace,
    [`${prefix}_schema`]: schema,
    [`${prefix}_name`]: name,
  };
}

function numericFacts(type: SqlType, typmod: number): SystemRow {
  if (type === types.numeric)
    return {
      numeric_precision_radix: 10,
      ...(typmod >= 0 && {
        numeric_precision: (typmod - 4) >> 16,
        numeric_scale: (typmod - 4) & 0x7ff,
      }),
    };
  if (type === types.float4 || type === types.float8)
    return { numeric_precision_radix: 2, numeric_precision: type === types.float4 ? 24 : 53 };
  return /^int\d$/.test(type.name)
    ? { numeric_precision_radix: 2, numeric_precision: 8 * type.length, numeric_scale: 0 }
    : {};
}

function columnFacts(column: TableColumn, schema: string, catalog: SessionCatalog): SystemRow {
  const { name, type, typmod, isNotNull, spec } = column;
  const identity = spec?.sql?.identity;
  const owned = identity && catalog.relations.named({ schema, name: spec.sql!.sequence! });
  const sequence = owned && 'collection' in owned ? owned.collection.sql?.sequence : undefined;
  const expression = defaultText(column);
  const length = type.category === 'S' && typmod >= 0 ? typmod - 4 : undefined;
  return {
    column_name: name,
    is_nullable: yesOrNo(!isNotNull),
    data_type: type.category === 'A' ? 'ARRAY' : type.enum ? 'USER-DEFINED' : type.displayName,
    [spec?.generated === undefined ? 'column_default' : 'generation_expression']:
      expression && expressionDefinition(expression, false, catalog),
    character_maximum_length: length,
    character_octet_length: type.category === 'S' ? 4 * (length ?? 2 ** 28) : null,
    ...numericFacts(type, typmod),
    datetime_precision:
      type === types.date ? 0 : 'DT'.includes(type.category) ? Math.min(6, typmod & 0xffff) : null,
    udt_catalog: catalog.session.namespace,
    udt_schema: enumOf(type)?.schema ?? 'pg_catalog',
    udt_name: type.name,
    is_self_referencing: 'NO',
    is_identity: yesOrNo(identity !== undefined),
    identity_generation: identity?.toUpperCase(),
    identity_start: sequence?.start,
    identity_increment: sequence?.increment,
    identity_maximum: sequence?.max,
    identity_minimum: sequence?.min,
    identity_cycle: yesOrNo(sequence?.cycles === true),
    is_generated: spec?.generated === undefined ? 'NEVER' : 'ALWAYS',
  };
}

function perConstraint(
  rowsOf: (
    constraint: Constraint,
    table: Relation,
    catalog: SessionCatalog,
  ) => readonly SystemRow[],
): RowSource {
  return (catalog) =>
    catalog.relations.all.flatMap((table) =>
      table.constraints.flatMap((each) =>
        rowsOf(each, table, catalog).map((row) => ({
          ...named('constraint', catalog, { schema: table.schema, name: each.name }),
          ...row,
        })),
      ),
    );
}

const constraintTypes = { p: 'PRIMARY KEY', u: 'UNIQUE', c: 'CHECK', f: 'FOREIGN KEY' } as const;

export const informationSchemaRows: Readonly<Record<string, RowSource>> = {
  schemata: ({ session, userName, relations }) =>
    relations.schemas.map((name) => ({
      catalog_name: session.namespace,
      schema_name: name,
      schema_owner: userName,
    })),
  tables: (catalog) =>
    catalog.relations.all
      .filter(({ kind }) => kind !== 'S')
      .map(({ schema, name, kind }) => ({
        ...named('table', catalog, { schema, name }),
        table_type: isTemporary(schema) ? 'LOCAL TEMPORARY' : kind === 'v' ? 'VIEW' : 'BASE TABLE',
        is_insertable_into: yesOrNo(kind === 'r'),
        is_typed: 'NO',
      })),
  columns: (catalog) =>
    catalog.relations.all.flatMap(({ schema, name, kind, columns }) =>
      columns.map((column, i) => ({
        ...named('table', catalog, { schema, name }),
        ...columnFacts(column, schema, catalog),
        ordinal_position: i + 1,
        dtd_identifier: String(i + 1),
        is_updatable: yesOrNo(kind === 'r' && column.isReadOnly !== true),
      })),
    ),
  views: (catalog) =>
    catalog.relations.all
      .filter(({ kind }) => kind === 'v')
      .map((view) => ({
        ...named('table', catalog, view),
        view_definition: viewDefinition(view, catalog),
        check_option: 'NONE',
        is_updatable: 'NO',
        is_insertable_into: 'NO',
        is_trigger_updatable: 'NO',
        is_trigger_deletable: 'NO',
        is_trigger_insertable_into: 'NO',
      })),
  sequences: (catalog) =>
    catalog.relations.all
      .filter(({ kind }) => kind === 'S')
      .map(({ schema, name, collection }) => {
        const { type, start, min, max, increment, cycles } = collection.sql!.sequence!;
        return {
          ...named('sequence', catalog, { schema, name }),
          ...numericFacts(typeByName(type)!, -1),
          data_type: typeByName(type)!.displayName,
          start_value: start,
          minimum_value: min,
          maximum_value: max,
          increment,
          cycle_option: yesOrNo(cycles),
        };
      }),
  table_constraints: perConstraint(({ kind, index }, table, catalog) => [
    {
      ...named('table', catalog, table),
      constraint_type: constraintTypes[kind],
      is_deferrable: 'NO',
      initially_deferred: 'NO',
      enforced: 'YES',
      nulls_distinct: kind === 'u' ? yesOrNo(index!.nullsNotDistinct !== true) : null,
    },
  ]),
  check_constraints: perConstraint(({ check }, _, catalog) =>
    check === undefined ? [] : [{ check_clause: `((${catalog.shownExpression(check)}))` }],
  ),
  key_column_usage: perConstraint(({ kind, columns }, table, catalog) =>
    (kind === 'c' ? [] : columns).map((column, i) => ({
      ...named('table', catalog, table),
      column_name: column,
      ordinal_position: i + 1,
      position_in_unique_constraint: kind === 'f' ? i + 1 : null,
    })),
  ),
  constraint_column_usage: perConstraint(({ columns, foreignKey: key }, table, catalog) => {
    const owner = key ? catalog.relations.ofCollection(key.references.collection)! : table;
    const used = key ? columnPairsOf(key).map(({ references }) => references) : columns;
    return used.map((column) => ({ ...named('table', catalog, owner), column_name: column }));
  }),
  referential_constraints: perConstraint(({ foreignKey: key }, _, catalog) => {
    if (key === undefined) return [];
    const referenced = columnPairsOf(key)
      .map(({ references }) => references)
      .sort()
      .join();
    const unique = catalog.relations
      .ofCollection(key.references.collection)!
      .constraints.find(({ index, columns }) => index && columns.toSorted().join() === referenced);
    const [update_rule, delete_rule] = [key.onUpdate, key.onDelete].map(
      (action) => action?.toUpperCase() ?? 'NO ACTION',
    );
    return [
      {
        ...named('unique_constraint', catalog, unique?.index),
        match_option: key.isMatchFull === true ? 'FULL' : 'NONE',
        update_rule,
        delete_rule,
      },
    ];
  }),
};
