// The rows of the views in `information_schema`. A view that is not listed here is empty.

import { everyRole, schemaEntryOf } from '@themisdb/database';
import { domainOf } from '@themisdb/models';
import { isTemporary, ownColumnsIn } from '@themisdb/catalog';
import { type TableColumn, nameOfCollation } from '@themisdb/planner';
import { formatType, typeByName, types, userTypeOf, type SqlType } from '@themisdb/sql';
import { allGrantsOf, columnGrantsOf } from './access-rows.ts';
import {
  constrainedColumns,
  constraintDefinition,
  defaultText,
  expressionDefinition,
  referencedBy,
  sourcesOf,
  viewDefinition,
} from '../functions/definitions.ts';
import { columnNumber, notNullName, type Constraint, type Relation } from '../names/relations.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import type { QualifiedName } from '../names/stored-text.ts';
import {
  perRelation,
  perSystemTable,
  unionOf,
  type RowSource,
  type SystemRow,
} from './system-row.ts';
import { extensionOf } from '../extensions.ts';
import { hasPrivilege, privilegeNames } from '../functions/privileges.ts';

const yesOrNo = (value: boolean): string => (value ? 'YES' : 'NO');

/** The three columns that name an object, such as `table_catalog`, `table_schema` and `table_name`. */
function named(
  prefix: string,
  { databaseName }: SessionCatalog,
  { schema, name }: Partial<QualifiedName> = {},
): SystemRow {
  return {
    [`${prefix}_catalog`]: name && databaseName,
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

function dataTypeOf(type: SqlType): string {
  return type.category === 'A'
    ? 'ARRAY'
    : userTypeOf(type) || extensionOf(type.name)
      ? 'USER-DEFINED'
      : type.displayName;
}

function udtOf(type: SqlType, catalog: SessionCatalog): SystemRow {
  return named('udt', catalog, {
    schema: userTypeOf(type)?.schema ?? catalog.schemaOfExtension(extensionOf(type.name)),
    name: type.name,
  });
}

/** The columns that describe a type with its modifier. */
export function typeFacts(type: SqlType, typmod: number): SystemRow {
  const isText = [types.text, types.varchar, types.bpchar].includes(type);
  const length =
    typmod < 0
      ? undefined
      : isText
        ? typmod - 4
        : /^(var)?bit$/.test(type.name)
          ? typmod
          : undefined;
  return {
    data_type: dataTypeOf(type),
    character_maximum_length: length,
    character_octet_length: isText ? 4 * (length ?? 2 ** 28) : null,
    ...numericFacts(type, typmod),
    datetime_precision:
      type === types.date ? 0 : 'DT'.includes(type.category) ? Math.min(6, typmod & 0xffff) : null,
    interval_type:
      type === types.interval
        ? /^interval (.*)/.exec(formatType(type, typmod))?.[1]!.toUpperCase()
        : null,
  };
}

function columnRow(
  table: QualifiedName,
  { name, type, typmod, isNotNull, spec }: TableColumn,
  number: number,
  catalog: SessionCatalog,
): SystemRow {
  return {
    ...named('table', catalog, table),
    ...typeFacts(type, typmod),
    ...udtOf(type, catalog),
    ...(domainOf(spec) && !domainOf(spec)!.isArray && named('domain', catalog, domainOf(spec)!)),
    column_name: name,
    ordinal_position: number,
    dtd_identifier: String(number),
    ...(spec?.sql?.collation !== undefined &&
      named('collation', catalog, nameOfCollation(spec.sql.collation, catalog.collationNames))),
    is_nullable: yesOrNo(!isNotNull),
    is_self_referencing: 'NO',
    is_identity: 'NO',
    identity_cycle: 'NO',
    is_generated: 'NEVER',
    is_updatable: 'NO',
  };
}

const columnRows = perRelation('rv', (table, catalog) =>
  table.columns.map((column) => {
    const { name, spec, isReadOnly } = column;
    const identity = spec?.sql?.identity;
    const owned =
      identity && catalog.relations.named({ schema: table.schema, name: spec.sql!.sequence! });
    const sequence = owned && 'collection' in owned ? owned.collection.sql?.sequence : undefined;
    const expression = defaultText(column);
    return {
      ...columnRow(table, column, columnNumber(table, name), catalog),
      [spec?.generated === undefined ? 'column_default' : 'generation_expression']:
        expression && expressionDefinition(expression, table, false, catalog),
      is_identity: yesOrNo(identity !== undefined),
      identity_generation: identity?.toUpperCase(),
      identity_start: sequence?.start,
      identity_increment: sequence?.increment,
      identity_maximum: sequence?.max,
      identity_minimum: sequence?.min,
      identity_cycle: yesOrNo(sequence?.cycles === true),
      is_generated: spec?.generated === undefined ? 'NEVER' : 'ALWAYS',
      is_updatable: yesOrNo(table.kind === 'r' && isReadOnly !== true),
    };
  }),
);

/** `kinds` has the letters of `pg_constraint.contype`. */
function perConstraint(
  kinds: string,
  rowsOf: (
    constraint: Constraint,
    table: Relation,
    catalog: SessionCatalog,
  ) => SystemRow | readonly SystemRow[],
): RowSource {
  return perRelation('r', (table, catalog) =>
    table.constraints
      .filter(({ kind }) => kinds.includes(kind))
      .flatMap((each) =>
        [rowsOf(each, table, catalog)].flat().map((row) => ({
          ...named('constraint', catalog, { schema: table.schema, name: each.name }),
          ...named('table', catalog, table),
          ...row,
        })),
      ),
  );
}

const notNullRows = perRelation('r', (table, catalog) =>
  table.columns
    .filter(({ isNotNull }) => isNotNull)
    .map(({ name }) => ({
      ...named('constraint', catalog, {
        schema: table.schema,
        name: notNullName(table, name, catalog.relations),
      }),
      ...named('table', catalog, table),
      constraint_type: 'CHECK',
      is_deferrable: 'NO',
      initially_deferred: 'NO',
      enforced: 'YES',
      check_clause: `${name} IS NOT NULL`,
    })),
);

function privilegeRows(
  relation: Relation,
  privileges: string,
  catalog: SessionCatalog,
  column?: string,
): SystemRow[] {
  const { roles, session } = catalog;
  const owner = roles.ownerOf(relation.collection);
  const own = [everyRole, ...session.privileges.rolesOf(roles.current)];
  const granted = [
    ...allGrantsOf(relation.collection, catalog),
    ...(column === undefined ? [] : columnGrantsOf(relation.collection, column)),
  ].filter(
    ({ role, grantor = owner }) =>
      own.includes(role) ||
      own.includes(grantor) ||
      session.privileges.ownsDatabase(session.caller),
  );
  // A permission on the namespace is listed like a grant to the user.
  const held = Array.from('arwdDxt')
    .filter((each) => hasPrivilege(catalog, privilegeNames[each]!, relation.collection))
    .join('');
  return (
    granted.length > 0 ? granted : [{ role: catalog.userName, privileges: held, grantable: '' }]
  ).flatMap(({ role, privileges: letters, grantable, grantor = owner }) =>
    Array.from(letters)
      .filter((each) => privileges.includes(privilegeNames[each]!))
      .map((each) => ({
        ...named('table', catalog, relation),
        grantor: roles.shown(grantor),
        grantee: role === everyRole ? 'PUBLIC' : roles.shown(role),
        privilege_type: privilegeNames[each],
        is_grantable: yesOrNo(role === owner || grantable.includes(each)),
        with_hierarchy: yesOrNo(each === 'r'),
      })),
  );
}

const tablePrivileges = perRelation('rv', (table, catalog) =>
  privilegeRows(table, 'INSERT SELECT UPDATE DELETE TRUNCATE REFERENCES TRIGGER', catalog),
);
const columnPrivileges = perRelation('rv', (table, catalog) =>
  table.columns.flatMap(({ name }) =>
    privilegeRows(table, 'INSERT SELECT UPDATE REFERENCES', catalog, name).map((row) => ({
      ...row,
      column_name: name,
    })),
  ),
);
function typedObjects(
  rowOf: (type: SqlType, number: number, catalog: SessionCatalog) => SystemRow | undefined,
): RowSource {
  return perRelation('rv', (table, catalog) =>
    table.columns.flatMap(({ name, type }) => {
      const row = rowOf(type, columnNumber(table, name), catalog);
      return row ? { ...named('object', catalog, table), object_type: 'TABLE', ...row } : [];
    }),
  );
}

const collationRows: RowSource = (catalog) =>
  [...catalog.collations.values()].map((each) => ({
    ...named('collation', catalog, nameOfCollation(each, catalog.collationNames)),
    pad_attribute: 'NO PAD',
    character_set_name: 'UTF8',
  }));

const constraintTypes = {
  p: 'PRIMARY KEY',
  u: 'UNIQUE',
  c: 'CHECK',
  f: 'FOREIGN KEY',
  x: null,
} as const;

export const informationSchemaRows: Readonly<Record<string, RowSource>> = {
  domains: perRelation('d', (domain, catalog) => {
    const preset = defaultText(domain.columns[0]!);
    return {
      ...columnRow(domain, domain.columns[0]!, 1, catalog),
      ...named('domain', catalog, domain),
      domain_default: preset && expressionDefinition(preset, undefined, false, catalog),
    };
  }),
  attributes: perRelation('c', (type, catalog) =>
    type.columns.map((column) => ({
      ...columnRow(type, column, columnNumber(type, column.name), catalog),
      ...named('udt', catalog, type),
      attribute_name: column.name,
      attribute_udt_name: column.type.name,
    })),
  ),
  information_schema_catalog_name: ({ databaseName }) => [{ catalog_name: databaseName }],
  character_sets: ({ databaseName }) => [
    {
      character_set_name: 'UTF8',
      character_repertoire: 'UCS',
      form_of_use: 'UTF8',
      default_collate_catalog: databaseName,
      default_collate_schema: 'pg_catalog',
      default_collate_name: 'C',
    },
  ],
  collations: collationRows,
  collation_character_set_applicability: collationRows,
  schemata: ({ databaseName, roles, whole, session, relations }) =>
    relations.schemas.map((name) => ({
      catalog_name: databaseName,
      schema_name: name,
      schema_owner: roles.shown(roles.ownerOf(schemaEntryOf(whole, session.namespace, name))),
    })),
  tables: unionOf(
    perRelation('rv', (table, catalog) => ({
      ...named('table', catalog, table),
      table_type: isTemporary(table.schema)
        ? 'LOCAL TEMPORARY'
        : table.kind === 'v'
          ? 'VIEW'
          : 'BASE TABLE',
      is_insertable_into: yesOrNo(table.kind === 'r'),
      is_typed: 'NO',
    })),
    perSystemTable((table, catalog) => ({
      ...named('table', catalog, table),
      table_type: table.isView ? 'VIEW' : 'BASE TABLE',
      is_insertable_into: 'NO',
      is_typed: 'NO',
    })),
  ),
  columns: unionOf(
    columnRows,
    perSystemTable((table, catalog) =>
      table.columns.map((column, i) =>
        columnRow(
          table,
          {
            ...column,
            attribute: column.name,
            typmod: -1,
            isNotNull: !table.isView && column.type.length > 0,
          },
          i + 1,
          catalog,
        ),
      ),
    ),
  ),
  column_udt_usage: columnRows,
  column_column_usage: perRelation('r', (table, catalog) =>
    table.columns.flatMap(({ name, spec }) =>
      (spec?.sql?.expression ? ownColumnsIn(spec.sql.expression) : []).map((column) => ({
        ...named('table', catalog, table),
        column_name: column,
        dependent_column: name,
      })),
    ),
  ),
  data_type_privileges: typedObjects((_, number) => ({ dtd_identifier: String(number) })),
  element_types: typedObjects(
    ({ element }, number, catalog) =>
      element && {
        collection_type_identifier: String(number),
        data_type: dataTypeOf(element),
        ...udtOf(element, catalog),
        dtd_identifier: `a${number}`,
      },
  ),
  views: perRelation('v', (view, catalog) => ({
    ...named('table', catalog, view),
    view_definition: viewDefinition(view, false, catalog),
    check_option: 'NONE',
    is_updatable: 'NO',
    is_insertable_into: 'NO',
    is_trigger_updatable: 'NO',
    is_trigger_deletable: 'NO',
    is_trigger_insertable_into: 'NO',
  })),
  view_table_usage: perRelation('v', (view, catalog) =>
    sourcesOf([view.collection.sql!.view!.text], catalog).map(({ table }) => ({
      ...named('view', catalog, view),
      ...named('table', catalog, table),
    })),
  ),
  view_column_usage: perRelation('v', (view, catalog) =>
    sourcesOf([view.collection.sql!.view!.text], catalog).flatMap(({ table, columns }) =>
      columns.map((name) => ({
        ...named('view', catalog, view),
        ...named('table', catalog, table),
        column_name: name,
      })),
    ),
  ),
  sequences: perRelation('S', (sequence, catalog) => {
    if (catalog.relations.ownerOf(sequence)?.column.spec!.sql!.identity !== undefined) return [];
    const { type, start, min, max, increment, cycles } = sequence.collection.sql!.sequence!;
    return {
      ...named('sequence', catalog, sequence),
      ...typeFacts(typeByName(type)!, -1),
      start_value: start,
      minimum_value: min,
      maximum_value: max,
      increment,
      cycle_option: yesOrNo(cycles),
    };
  }),
  table_privileges: tablePrivileges,
  role_table_grants: tablePrivileges,
  column_privileges: columnPrivileges,
  role_column_grants: columnPrivileges,
  table_constraints: unionOf(
    perConstraint('pucf', ({ kind, index, deferrable }) => ({
      constraint_type: constraintTypes[kind],
      is_deferrable: yesOrNo(deferrable !== undefined),
      initially_deferred: yesOrNo(deferrable === 'deferred'),
      enforced: 'YES',
      nulls_distinct: kind === 'u' ? yesOrNo(index!.nullsNotDistinct !== true) : null,
    })),
    notNullRows,
  ),
  check_constraints: unionOf(
    perConstraint('c', (check, _, catalog) => ({
      check_clause: constraintDefinition(check, false, catalog).slice('CHECK '.length),
    })),
    notNullRows,
  ),
  key_column_usage: perConstraint('puf', ({ columns, foreignKey }, _, catalog) => {
    const target = foreignKey && referencedBy(foreignKey, catalog);
    return columns.map((name, i) => ({
      column_name: name,
      ordinal_position: i + 1,
      position_in_unique_constraint:
        target &&
        1 + (target.index?.keys.findIndex(({ column }) => column === target.columns[i]) ?? i),
    }));
  }),
  constraint_table_usage: perConstraint('puf', ({ foreignKey }, table, catalog) =>
    named('table', catalog, foreignKey ? referencedBy(foreignKey, catalog).table : table),
  ),
  constraint_column_usage: perConstraint('pucf', (constraint, own, catalog) => {
    const { table, columns } = constraint.foreignKey
      ? referencedBy(constraint.foreignKey, catalog)
      : { table: own, columns: constrainedColumns(constraint) };
    return columns.map((column) => ({ ...named('table', catalog, table), column_name: column }));
  }),
  referential_constraints: perConstraint('f', ({ foreignKey: key }, _, catalog) => {
    const { index } = referencedBy(key!, catalog);
    const [update_rule, delete_rule] = [key!.onUpdate, key!.onDelete].map(
      (action) => action?.toUpperCase() ?? 'NO ACTION',
    );
    return {
      ...named('unique_constraint', catalog, index?.constraint && index),
      match_option: key!.isMatchFull === true ? 'FULL' : 'NONE',
      update_rule,
      delete_rule,
    };
  }),
};
