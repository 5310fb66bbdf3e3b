// The rows of the tables in `pg_catalog`. A table that is not listed here is empty.

import type { Value } from '@themisdb/base';
import { isTemporary } from '@themisdb/models';
import { allTypes, builtInRoutines, typeByName, types, type SqlType } from '@themisdb/sql';
import { columnPairsOf, type ReferentialAction, type SqlSequence } from '@themisdb/storage';
import { defaultText, indexDefinition, viewDefinition } from './definitions.ts';
import { availableExtensions, installedExtensions } from './extensions.ts';
import { databaseOid, oidOfName, oidOfSchema, ownerOid, rowTypeAt } from './oids.ts';
import { dependencyRows } from './pg-depend.ts';
import { activityRows, statementRows } from './pg-stat.ts';
import { collationOf, layoutOf, typeRows } from './pg-type.ts';
import type { Relation, Relations } from './relations.ts';
import { asInteger } from './sequences.ts';
import type { SessionCatalog } from './session-catalog.ts';
import type { RowSource, SystemRow } from './system-row.ts';
import { systemTables } from './system-tables.ts';
import { amountOf } from '../settings/setting-definitions.ts';
import { methodOids } from './operator-classes.ts';

const tablespaceOid = 1663;
const firstOperatorClassOid = 1_000_000_000;
const actionCodes: Readonly<Record<ReferentialAction, string>> = {
  restrict: 'r',
  cascade: 'c',
  'set null': 'n',
  'set default': 'd',
};

function attribute(
  attrelid: number,
  position: number,
  attname: string,
  type: SqlType,
  more?: SystemRow,
): SystemRow {
  const { byValue, align, storage } = layoutOf(type);
  return {
    attrelid,
    attname,
    atttypid: type.oid,
    attlen: type.length,
    attnum: position + 1,
    attndims: Number(type.category === 'A'),
    attstattarget: -1,
    attcacheoff: -1,
    atttypmod: -1,
    attbyval: byValue,
    attalign: align,
    attstorage: storage,
    attislocal: true,
    attcollation: collationOf(type),
    ...more,
  };
}

function numberOf({ columns }: Relation, name: string | undefined): number {
  return columns.findIndex((column) => column.name === name) + 1;
}

function keyTypes(table: Relation, keys: Relation['indexes'][number]['keys']): SqlType[] {
  return keys.map(({ column }) => table.columns[numberOf(table, column) - 1]?.type ?? types.text);
}

function sequencesIn({ all }: Relations): (Relation & { readonly sequence: SqlSequence })[] {
  return all.flatMap((each) =>
    each.collection.sql?.sequence ? [{ ...each, sequence: each.collection.sql.sequence }] : [],
  );
}

function integer(text: string): Value {
  return asInteger(BigInt(text));
}

function classRows({ relations, session }: SessionCatalog): SystemRow[] {
  const common = {
    relowner: ownerOid,
    relpersistence: 'p',
    relispopulated: true,
    relreplident: 'n',
    reltuples: -1,
  };
  const own = (schema: string): SystemRow => ({
    ...common,
    relnamespace: oidOfSchema(schema),
    relpersistence: isTemporary(schema) ? 't' : 'p',
  });
  return [
    ...[...systemTables().values()].map(({ oid, name, schema, isView, columns }) => ({
      ...common,
      oid,
      relname: name,
      relnamespace: oidOfSchema(schema),
      relkind: isView ? 'v' : 'r',
      relnatts: columns.length,
    })),
    ...relations.all.flatMap(
      ({ oid, schema, name, kind, collection, columns, indexes, constraints }) => [
        {
          ...own(schema),
          oid,
          relname: name,
          relkind: kind,
          // Tools take a row type as the sign of a table or view. The type itself does not exist here.
          reltype: kind === 'S' ? 0 : oid + rowTypeAt,
          relnatts: columns.length,
          relhasindex: indexes.length > 0,
          relhasrules: kind === 'v',
          relchecks: constraints.filter((each) => each.kind === 'c').length,
          // psql looks for foreign keys only in tables with triggers, by which PostgreSQL implements them.
          relhastriggers: relations.all.some((other) =>
            other.collection.foreignKeys?.some(
              (key) => other.oid === oid || key.references.collection === collection.name,
            ),
          ),
          reloptions:
            collection.shardKey === undefined ? null : [`shard_key=${collection.shardKey}`],
          ...(kind === 'r' && {
            relam: methodOids['heap'],
            relreplident: 'd',
            reltuples: Math.fround(session.database.store.approximateCount(collection)),
          }),
        },
        ...indexes.map((index) => ({
          ...own(schema),
          oid: index.oid,
          relname: index.name,
          relkind: 'i',
          relam: methodOids[index.method],
          relnatts: index.keys.length,
        })),
      ],
    ),
  ];
}

function attributeRows({ relations }: SessionCatalog): SystemRow[] {
  return [
    ...[...systemTables().values()].flatMap(({ oid, columns }) =>
      columns.map(({ name, type }, i) => attribute(oid, i, name, type)),
    ),
    ...relations.all.flatMap((table) => [
      ...table.columns.map((column, i) => {
        const { name, type, typmod, isNotNull, spec } = column;
        return attribute(table.oid, i, name, type, {
          atttypmod: typmod,
          attnotnull: isNotNull,
          atthasdef: defaultText(column) !== undefined,
          attidentity: { always: 'a', 'by default': 'd', none: '' }[spec?.sql?.identity ?? 'none'],
          attgenerated: spec?.generated === undefined ? '' : 's',
        });
      }),
      ...table.indexes.flatMap(({ oid, keys }) =>
        keyTypes(table, keys).map((type, i) =>
          attribute(oid, i, keys[i]!.column ?? 'expr', type, {
            atttypmod: table.columns.find(({ name }) => name === keys[i]!.column)?.typmod ?? -1,
          }),
        ),
      ),
    ]),
  ];
}

function constraintRows({ relations }: SessionCatalog): SystemRow[] {
  return relations.all.flatMap((table) =>
    table.constraints.map(
      ({ oid, name, kind, columns, index, check, foreignKey: key, deferrable, isNotValid }) => {
        const target = key && relations.ofCollection(key.references.collection)!;
        const referenced = key && columnPairsOf(key).map(({ references }) => references);
        const unique = target?.indexes.find(
          ({ isUnique, keys }) =>
            isUnique &&
            keys.length === columns.length &&
            keys.every(({ column }) => referenced!.includes(column!)),
        );
        const code = (action: ReferentialAction | undefined): string =>
          key === undefined ? ' ' : action === undefined ? 'a' : actionCodes[action];
        return {
          oid,
          conname: name,
          connamespace: oidOfSchema(table.schema),
          contype: kind,
          convalidated: isNotValid !== true,
          condeferrable: deferrable !== undefined,
          condeferred: deferrable === 'deferred',
          conislocal: true,
          connoinherit: kind !== 'c',
          conrelid: table.oid,
          conindid: (index ?? unique)?.oid,
          conkey: columns.map((column) => numberOf(table, column)),
          conbin: check,
          confrelid: target?.oid,
          confkey: referenced?.map((column) => numberOf(target!, column)),
          confupdtype: code(key?.onUpdate),
          confdeltype: code(key?.onDelete),
          confmatchtype: key === undefined ? ' ' : key.isMatchFull === true ? 'f' : 's',
          confdelsetcols: key?.deleteSets?.map((i) => numberOf(table, columns[i]!)),
        };
      },
    ),
  );
}

export const pgCatalogRows: Readonly<Record<string, RowSource>> = {
  ...typeRows,
  ...dependencyRows,
  pg_class: classRows,
  pg_extension: (catalog) =>
    installedExtensions(catalog).map(({ name, schema }) => ({
      oid: name === 'plpgsql' ? 13_561 : oidOfName(name),
      extname: name,
      extversion: availableExtensions.get(name)!.version,
      extowner: ownerOid,
      extnamespace: oidOfSchema(schema),
      extrelocatable: name !== 'plpgsql',
    })),
  pg_attribute: attributeRows,
  pg_constraint: constraintRows,
  pg_namespace: ({ relations }) =>
    relations.schemas.map((nspname) => ({
      oid: oidOfSchema(nspname),
      nspname,
      nspowner: ownerOid,
    })),
  pg_attrdef: ({ relations }) =>
    relations.all.flatMap(({ oid, columns }) =>
      columns
        .map((column, i) => ({
          oid: oid + i,
          adrelid: oid,
          adnum: i + 1,
          adbin: defaultText(column),
        }))
        .filter(({ adbin }) => adbin !== undefined),
    ),
  pg_index: ({ relations }) =>
    relations.all.flatMap((table) =>
      table.indexes.map(
        ({ oid, keys, isUnique, nullsNotDistinct, constraint, predicate, stored }) => ({
          indexrelid: oid,
          indrelid: table.oid,
          indnatts: keys.length,
          indnkeyatts: keys.length,
          indisunique: isUnique,
          indnullsnotdistinct: nullsNotDistinct,
          indisprimary: constraint === 'primary',
          indimmediate: true,
          indisvalid: stored?.state !== 'building',
          indisready: true,
          indislive: true,
          indkey: keys.map(({ column }) => numberOf(table, column)),
          indcollation: keyTypes(table, keys).map(collationOf),
          indclass: keyTypes(table, keys).map((type) => firstOperatorClassOid + type.oid),
          indoption: keys.map(
            ({ isDescending = false, nullsFirst = isDescending }) =>
              Number(isDescending) + 2 * Number(nullsFirst),
          ),
          indexprs:
            keys
              .filter(({ column }) => column === undefined)
              .map(({ text }) => text)
              .join(', ') || null,
          indpred: predicate,
        }),
      ),
    ),
  pg_sequence: ({ relations }) =>
    sequencesIn(relations).map(
      ({ oid, sequence: { type, start, increment, min, max, cycles } }) => ({
        seqrelid: oid,
        seqtypid: typeByName(type)!.oid,
        seqstart: integer(start),
        seqincrement: integer(increment),
        seqmax: integer(max),
        seqmin: integer(min),
        seqcache: 1,
        seqcycle: cycles,
      }),
    ),
  pg_sequences: ({ relations, userName }) =>
    sequencesIn(relations).map(
      ({ schema, name, sequence: { type, start, increment, min, max, cycles } }) => ({
        schemaname: schema,
        sequencename: name,
        sequenceowner: userName,
        data_type: typeByName(type)!.oid,
        start_value: integer(start),
        min_value: integer(min),
        max_value: integer(max),
        increment_by: integer(increment),
        cycle: cycles,
        cache_size: 1,
      }),
    ),
  pg_am: () =>
    Object.entries(methodOids).map(([amname, oid]) => ({
      oid,
      amname,
      amtype: amname === 'heap' ? 't' : 'i',
    })),
  pg_opclass: () =>
    allTypes
      .filter(({ isComparable }) => isComparable)
      .map(({ oid, name }) => ({
        oid: firstOperatorClassOid + oid,
        opcmethod: methodOids['btree'],
        opcname: `${name}_ops`,
        opcnamespace: oidOfSchema('pg_catalog'),
        opcowner: ownerOid,
        opcintype: oid,
        opcdefault: true,
      })),
  pg_collation: () =>
    (
      [
        [100, 'default'],
        [950, 'C'],
        [951, 'POSIX'],
      ] as const
    ).map(([oid, collname]) => ({
      oid,
      collname,
      collnamespace: oidOfSchema('pg_catalog'),
      collowner: ownerOid,
      collprovider: oid === 100 ? 'd' : 'c',
      collisdeterministic: true,
      collencoding: -1,
    })),
  pg_tablespace: () => [{ oid: tablespaceOid, spcname: 'pg_default', spcowner: ownerOid }],
  pg_database({ session }) {
    const { database, caller, namespace: own } = session;
    const maySee = (namespace: string): boolean =>
      !namespace.startsWith('_') &&
      database.isAllowed(caller.principal, { permission: 'collection:read', namespace });
    return [...new Set([own, ...database.store.catalog().namespaces().filter(maySee)])].map(
      (datname) => ({
        oid: databaseOid(datname),
        datname,
        datdba: ownerOid,
        encoding: 6,
        datlocprovider: 'c',
        datallowconn: true,
        datconnlimit: -1,
        dattablespace: tablespaceOid,
        datcollate: 'C',
        datctype: 'C',
      }),
    );
  },
  pg_roles: ({ userName }) => [
    {
      oid: ownerOid,
      rolname: userName,
      rolsuper: false,
      rolinherit: true,
      rolcreaterole: false,
      rolcreatedb: false,
      rolcanlogin: true,
      rolreplication: false,
      rolconnlimit: -1,
      rolpassword: '********',
      rolbypassrls: false,
    },
  ],
  pg_user: ({ userName }) => [
    {
      usename: userName,
      usesysid: ownerOid,
      usecreatedb: false,
      usesuper: false,
      userepl: false,
      usebypassrls: false,
      passwd: '********',
    },
  ],
  pg_proc: () =>
    [...builtInRoutines()]
      .filter(({ name }) => !/_(variadic|set_element)$/.test(name))
      .filter(({ name }) => /^\w/.test(name))
      .map(({ name, kind, parameters, result, isStrict, volatility }, i) => {
        const oidOf = (type: typeof result): number =>
          (typeof type === 'string' ? types.unknown : type).oid;
        return {
          oid: 7000 + i,
          proname: name,
          pronamespace: oidOfSchema('pg_catalog'),
          proowner: ownerOid,
          prolang: 12,
          prokind: kind === 'aggregate' ? 'a' : 'f',
          proisstrict: isStrict,
          proretset: kind === 'set',
          provolatile: volatility[0],
          proparallel: 's',
          pronargs: parameters.length,
          prorettype: oidOf(result),
          proargtypes: parameters.map(oidOf),
          prosrc: name,
        };
      }),
  pg_settings: ({ statement }) =>
    statement!.scope
      .settings()
      .map(
        ({
          name,
          value,
          resetValue,
          initial,
          unit,
          category,
          context,
          type,
          min,
          max,
          choices,
        }) => {
          const [setting, reset_val, boot_val] = [value, resetValue, initial].map((text) =>
            unit === undefined ? text : String(amountOf(text, unit)),
          );
          const source =
            value !== resetValue ? 'session' : value === initial ? 'default' : 'client';
          return {
            name,
            setting,
            unit,
            category,
            short_desc: '',
            context,
            vartype: type,
            source,
            min_val: min,
            max_val: max,
            enumvals: choices,
            boot_val,
            reset_val,
            pending_restart: false,
          };
        },
      ),
  pg_locks: ({ statement, relations }) =>
    (statement!.figures?.locks ?? []).filter(
      ({ relation }) =>
        relation === undefined || relations.relation(relation as number) !== undefined,
    ),
  pg_stat_activity: activityRows,
  pg_stat_statements: statementRows,
  // Drizzle finds the indexes of a table here. The counters are null.
  pg_stat_user_indexes: ({ relations }) =>
    relations.all.flatMap(({ oid, schema, name, indexes }) =>
      indexes.map((index) => ({
        relid: oid,
        indexrelid: index.oid,
        schemaname: schema,
        relname: name,
        indexrelname: index.name,
      })),
    ),
  pg_tables: ({ relations, userName }) =>
    relations.all
      .filter(({ kind }) => kind === 'r')
      .map(({ schema, name, indexes }) => ({
        schemaname: schema,
        tablename: name,
        tableowner: userName,
        hasindexes: indexes.length > 0,
        hasrules: false,
        hastriggers: false,
        rowsecurity: false,
      })),
  pg_views: (catalog) =>
    catalog.relations.all
      .filter(({ kind }) => kind === 'v')
      .map((view) => ({
        schemaname: view.schema,
        viewname: view.name,
        viewowner: catalog.userName,
        definition: viewDefinition(view, catalog),
      })),
  pg_indexes: (catalog) =>
    catalog.relations.all.flatMap(({ schema, name, indexes }) =>
      indexes.map((index) => ({
        schemaname: schema,
        tablename: name,
        indexname: index.name,
        indexdef: indexDefinition(index, true, catalog),
      })),
    ),
};
