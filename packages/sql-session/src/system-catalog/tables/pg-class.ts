import { domainOf } from '@themisdb/models';
import {
  isTemporary,
  oidOffsets,
  storesRows,
  type CollectionInfo,
  type ReferentialAction,
} from '@themisdb/catalog';
import { typeByName, types, resolveOperator, type SqlType } from '@themisdb/sql';
import { fromInteger } from '@themisdb/base';
import { aclOf, ownerNameOf, ownerOidOf, columnAclOf } from './access-rows.ts';
import {
  boundDefinition,
  parentConstraint,
  parentIndex,
  parentRelation,
} from './partition-rows.ts';
import {
  attributesOf,
  columnNumber,
  type Constraint,
  type Index,
  type Relation,
  defaultOid,
} from '../names/relations.ts';
import {
  perRelation,
  perSystemTable,
  unionOf,
  type RowSource,
  type SystemRow,
} from './system-row.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import { collationOf, layoutOf } from './pg-type.ts';
import {
  constrainedColumns,
  defaultText,
  indexColumns,
  indexDefinition,
  indexOptions,
  referencedBy,
  viewDefinition,
} from '../functions/definitions.ts';
import {
  defaultOperatorClass,
  methodOids,
  operatorClassOid,
  storedKeyOid,
} from './operator-classes.ts';
import { listedType, systemRowTypes } from './listed-types.ts';
import { ownerOid, fixedSchemaOid } from '../names/oids.ts';
import { tableMethodOf, tableOptions } from '../models.ts';
import { zeros } from './pg-stat.ts';
import { routinesNamed } from './listed-routines.ts';

// The rows of the tables in `pg_catalog` that describe relations and their parts.

const actionCodes: Readonly<Record<ReferentialAction, string>> = {
  restrict: 'r',
  cascade: 'c',
  'set null': 'n',
  'set default': 'd',
};

const sequenceColumns = { last_value: 'int8', log_cnt: 'int8', is_called: 'bool' };
/** Their numbers count down from −1. */
const systemColumns = {
  ctid: 'tid',
  xmin: 'xid',
  cmin: 'cid',
  xmax: 'xid',
  cmax: 'cid',
  tableoid: 'oid',
};

function attributeType(atttypid: number, { relations }: SessionCatalog): SystemRow {
  const listed = listedType(atttypid, relations) ?? listedType(types.record.oid, relations)!;
  const { byValue, align, storage } = layoutOf(listed);
  return {
    atttypid,
    attlen: listed.length,
    attbyval: byValue,
    attalign: align,
    attstorage: storage,
  };
}

function attribute(
  attrelid: number,
  attnum: number,
  attname: string,
  type: SqlType,
  catalog: SessionCatalog,
): SystemRow {
  return {
    attrelid,
    attname,
    ...attributeType(type.oid, catalog),
    attnum,
    attstattarget: attnum < 0 ? 0 : -1,
    attcacheoff: -1,
    atttypmod: -1,
    attislocal: true,
    attcollation: collationOf(type),
  };
}

function attributeRows(table: Relation, catalog: SessionCatalog): SystemRow[] {
  const { oid, kind, columns, indexes } = table;
  const fixed = (all: Record<string, string>, sign: number): SystemRow[] =>
    Object.entries(all).map(([name, type], i) => ({
      ...attribute(oid, sign * (i + 1), name, typeByName(type)!, catalog),
      attnotnull: true,
    }));
  // An index shares these with the column of its table.
  const declared = (name: string, type: SqlType): SystemRow => {
    const { storage, dimensions = 1 } =
      columns.find((each) => each.name === name)?.spec?.sql?.tuning ?? {};
    return {
      attndims: kind === 'r' && type.category === 'A' ? dimensions : 0,
      ...(storage && { attstorage: storage }),
    };
  };
  const byNumber = new Map(columns.map((column) => [columnNumber(table, column.name), column]));
  const own = Array.from({ length: attributesOf(table).length }, (_, i): SystemRow => {
    const column = byNumber.get(i + 1);
    if (column === undefined)
      return {
        ...attribute(oid, i + 1, `........pg.dropped.${i + 1}........`, types.int4, catalog),
        atttypid: 0,
        attstattarget: 0,
        attisdropped: true,
      };
    const { name, type, typmod, isNotNull, spec } = column;
    const { statistics = -1, compression, options } = spec?.sql?.tuning ?? {};
    return {
      ...attribute(oid, i + 1, name, type, catalog),
      attstattarget: statistics,
      attcompression: compression,
      attoptions: options,
      attacl: columnAclOf(table.collection, name, catalog),
      ...attributeType(catalog.relations.typeOid({ type, domain: domainOf(spec) }), catalog),
      ...declared(name, type),
      atttypmod: domainOf(spec) ? -1 : typmod,
      attcollation: collationOf(type, spec?.sql?.collation, catalog),
      attnotnull: isNotNull,
      atthasdef: defaultText(column) !== undefined,
      attidentity: { always: 'a', 'by default': 'd', none: '' }[spec?.sql?.identity ?? 'none'],
      attgenerated: spec?.generated === undefined ? '' : 's',
    };
  });
  return [
    ...(kind === 'v' || kind === 'c' ? [] : fixed(systemColumns, -1)),
    ...(kind === 'S' ? fixed(sequenceColumns, 1) : own),
    ...indexes.flatMap((index) =>
      indexColumns(index, catalog).map(({ name, type, typmod, collation }, i) => {
        const stored = storedKeyOid(index.method, index.keys[i]?.operatorClass, type);
        return {
          ...attribute(index.oid, i + 1, name, type, catalog),
          ...declared(name, type),
          ...(stored === type.oid ? { atttypmod: typmod } : attributeType(stored, catalog)),
          attcollation: i < index.keys.length ? collationOf(type, collation, catalog) : 0,
        };
      }),
    ),
  ];
}

/** PostgreSQL implements foreign keys and deferrable constraints by triggers, and psql looks for them only in such tables. */
function hasTriggers(table: Relation, { relations }: SessionCatalog): boolean {
  return (
    (table.collection.sql?.triggers?.length ?? 0) > 0 ||
    table.constraints.some(({ kind, deferrable }) => kind === 'f' || deferrable) ||
    relations.referrersOf(table).length > 0
  );
}

export function estimatedRows(
  table: Relation['collection'],
  { session }: SessionCatalog,
): number | undefined {
  return session.privileges.filtered(session.caller.principal, table)
    ? undefined
    : session.database.store.statistics.approximateCount(table);
}

const anyClass = {
  relowner: ownerOid,
  relpersistence: 'p',
  relispopulated: true,
  relreplident: 'n',
  reltuples: -1,
};

function classRows(table: Relation, catalog: SessionCatalog): SystemRow[] {
  const { oid, schema, name, kind, collection, indexes, constraints } = table;
  const { tuning, view, partitioning } = collection.sql ?? {};
  const persistent = (kind === 'S' ? catalog.relations.ownerOf(table)?.table : undefined) ?? table;
  const common = {
    ...anyClass,
    relowner: ownerOidOf(collection, catalog),
    relnamespace: catalog.relations.schemaOid(schema),
    relpersistence: isTemporary(schema)
      ? 't'
      : persistent.collection.sql?.tuning?.isUnlogged
        ? 'u'
        : 'p',
  };
  return [
    {
      ...common,
      oid,
      relname: name,
      relkind: partitioning ? 'p' : kind,
      relhassubclass: Boolean(partitioning?.partitions.length),
      relispartition: parentRelation(table, catalog) !== undefined,
      relpartbound: boundDefinition(table, catalog),
      reltype: kind === 'S' ? 0 : oid + oidOffsets.type,
      relfilenode: kind === 'v' ? 0 : collection.id,
      relnatts: kind === 'S' ? 3 : attributesOf(table).length,
      relhasindex: indexes.length > 0,
      relacl: aclOf(collection, catalog),
      relrowsecurity: collection.access?.hasRowSecurity,
      relforcerowsecurity: collection.access?.forcesRowSecurity,
      relhasrules: view !== undefined,
      relispopulated: view?.isUnpopulated !== true,
      relchecks: constraints.filter((each) => each.kind === 'c').length,
      relhastriggers: hasTriggers(table, catalog),
      reloptions: shownOptions(collection, catalog),
      ...(storesRows(collection) && {
        relam: partitioning ? 0 : methodOids[tableMethodOf(collection)],
        relreplident: tuning?.replicaIdentity ?? 'd',
        reltuples: Math.fround(estimatedRows(collection, catalog) ?? -1),
      }),
    },
    ...indexes.map((index) => ({
      ...common,
      oid: index.oid,
      relname: index.name,
      relkind: partitioning ? 'I' : 'i',
      relispartition: parentIndex(index, catalog) !== undefined,
      relam: methodOids[index.method],
      relfilenode: index.oid,
      relnatts: index.keys.length + (index.included?.length ?? 0),
      reloptions: indexOptions(index),
    })),
  ];
}

function exclusionOperators(index: Index, catalog: SessionCatalog): number[] {
  const columns = indexColumns(index, catalog);
  return index.keys.map(({ operator }, i) => {
    const { signature } = resolveOperator(operator!, columns[i]!.type, columns[i]!.type);
    return routinesNamed(operator!).find(({ definition }) => definition?.signature === signature)!
      .oid;
  });
}

function constraintRow(
  constraint: Constraint,
  table: Relation,
  catalog: SessionCatalog,
): SystemRow {
  const {
    oid,
    name,
    kind,
    index,
    check,
    foreignKey: key,
    deferrable,
    isNotValid,
    isNoInherit,
  } = constraint;
  const inherited = parentConstraint(constraint, table, catalog);
  const target = key && referencedBy(key, catalog);
  const numbers = (index?.keys.map(({ column }) => column) ?? constrainedColumns(constraint)).map(
    (column) => columnNumber(table, column),
  );
  const code = (action: ReferentialAction | undefined): string =>
    key === undefined ? ' ' : action === undefined ? 'a' : actionCodes[action];
  return {
    oid,
    conname: name,
    connamespace: catalog.relations.schemaOid(table.schema),
    contype: kind,
    convalidated: isNotValid !== true,
    condeferrable: deferrable !== undefined,
    condeferred: deferrable === 'deferred',
    conislocal: inherited === undefined,
    coninhcount: inherited && 1,
    conparentid: kind === 'c' ? 0 : inherited?.oid,
    connoinherit: kind !== 'c' || isNoInherit,
    conrelid: table.oid,
    conindid: (index ?? target?.index)?.oid,
    conkey: numbers.length === 0 ? null : numbers,
    conexclop: kind === 'x' ? exclusionOperators(index!, catalog) : null,
    conbin: check && catalog.print(check),
    confrelid: target?.table.oid,
    confkey: target?.columns.map((column) => columnNumber(target.table, column)),
    confupdtype: code(key?.onUpdate),
    confdeltype: code(key?.onDelete),
    confmatchtype: key === undefined ? ' ' : key.isMatchFull === true ? 'f' : 's',
    confdelsetcols: key?.deleteSets?.map((i) => numbers[i]!),
    ...(table.kind === 'd' && { conrelid: 0, conkey: null, contypid: table.oid + oidOffsets.type }),
  };
}

function indexRow(index: Index, table: Relation, catalog: SessionCatalog): SystemRow {
  const {
    oid,
    keys,
    included = [],
    isUnique,
    nullsNotDistinct,
    constraint,
    predicate,
    stored,
    deferrable,
    tuning,
    method,
  } = index;
  const columns = indexColumns(index, catalog);
  return {
    indexrelid: oid,
    indrelid: table.oid,
    indnatts: columns.length,
    indnkeyatts: keys.length,
    indisunique: isUnique,
    indnullsnotdistinct: nullsNotDistinct,
    indisprimary: constraint === 'primary',
    indisexclusion: constraint === 'exclusion',
    indimmediate: deferrable === undefined,
    indisclustered: tuning?.isClustered,
    indisreplident: tuning?.replicaIdentity !== undefined,
    indisvalid: stored?.state !== 'building',
    indisready: true,
    indislive: true,
    indkey: [...keys.map(({ column }) => column), ...included].map((column) =>
      columnNumber(table, column),
    ),
    indcollation: keys.map((_, i) => collationOf(columns[i]!.type, columns[i]!.collation, catalog)),
    indclass: keys.map(({ operatorClass }, i) =>
      operatorClassOid(operatorClass ?? defaultOperatorClass(columns[i]!.type, method), method),
    ),
    indoption: keys.map(
      ({ isDescending = false, nullsFirst = isDescending }) =>
        Number(isDescending) + 2 * Number(nullsFirst),
    ),
    indexprs:
      keys
        .filter(({ column }) => column === undefined)
        .map(({ text }) => catalog.print(text))
        .join(', ') || null,
    indpred: predicate && catalog.print(predicate),
  };
}

/** Has the columns of both `pg_sequence` and `pg_sequences`. */
const sequenceRows = perRelation('S', ({ oid, schema, name, collection }, { roles, statement }) => {
  const { type, cycles, cache: cached = '1', ...own } = collection.sql!.sequence!;
  const [start, increment, min, max, cache, last] = [
    own.start,
    own.increment,
    own.min,
    own.max,
    cached,
    statement!.statistics?.sequences?.get(oid),
  ].map((each) => (each === undefined ? null : fromInteger(BigInt(each))));
  return {
    seqrelid: oid,
    seqtypid: typeByName(type)!.oid,
    seqstart: start,
    seqincrement: increment,
    seqmax: max,
    seqmin: min,
    seqcache: cache,
    seqcycle: cycles,
    schemaname: schema,
    sequencename: name,
    sequenceowner: roles.shown(roles.ownerOf(collection)),
    data_type: typeByName(type)!.oid,
    start_value: start,
    min_value: min,
    max_value: max,
    increment_by: increment,
    cycle: cycles,
    cache_size: cache,
    last_value: last,
  };
});

// Tools find tables and indexes in the views of statistics. Their counters are null.
const withoutVacuumOrBlocks =
  zeros(`n_dead_tup n_tup_hot_upd vacuum_count autovacuum_count heap_blks_read heap_blks_hit
  idx_blks_read idx_blks_hit`);
const tableStatistics = perRelation('rm', ({ oid, schema, name, collection }, catalog) => ({
  relid: oid,
  schemaname: schema,
  relname: name,
  ...withoutVacuumOrBlocks,
  n_live_tup: estimatedRows(collection, catalog),
}));
const indexStatistics = perRelation('rm', ({ oid, schema, name, indexes }) =>
  indexes.map((index) => ({
    relid: oid,
    indexrelid: index.oid,
    schemaname: schema,
    relname: name,
    indexrelname: index.name,
    ...withoutVacuumOrBlocks,
  })),
);

export const relationRows: Readonly<Record<string, RowSource>> = {
  pg_class: unionOf(
    perSystemTable(({ oid, name, schema, isView, columns }) => ({
      ...anyClass,
      oid,
      relname: name,
      relnamespace: fixedSchemaOid(schema),
      relkind: isView ? 'v' : 'r',
      reltype: systemRowTypes().get(oid)!.oid,
      relnatts: columns.length,
    })),
    perRelation('rvmSc', classRows),
  ),
  pg_attribute: unionOf(
    perSystemTable(({ oid, columns }, catalog) =>
      columns.map(({ name, type }, i) => attribute(oid, i + 1, name, type, catalog)),
    ),
    perRelation('rvmSc', attributeRows),
  ),
  pg_constraint: perRelation('rd', (table, catalog) =>
    table.constraints.map((each) => constraintRow(each, table, catalog)),
  ),
  pg_attrdef: perRelation('r', (table, catalog) =>
    table.columns.flatMap((column) => {
      const [adbin, adnum] = [defaultText(column), columnNumber(table, column.name)];
      return adbin === undefined
        ? []
        : {
            oid: defaultOid(table, column.spec!),
            adrelid: table.oid,
            adnum,
            adbin: catalog.print(adbin),
          };
    }),
  ),
  pg_index: perRelation('rm', (table, catalog) =>
    table.indexes.map((index) => indexRow(index, table, catalog)),
  ),
  pg_sequence: sequenceRows,
  pg_sequences: sequenceRows,
  ...Object.fromEntries(
    ['stat_user', 'stat_all', 'statio_user', 'statio_all'].flatMap((kind) => [
      [`pg_${kind}_tables`, tableStatistics] as const,
      [`pg_${kind}_indexes`, indexStatistics] as const,
    ]),
  ),
  pg_tables: unionOf(
    perRelation('r', (table, catalog) => ({
      schemaname: table.schema,
      tablename: table.name,
      tableowner: ownerNameOf(table.collection, catalog),
      hasindexes: table.indexes.length > 0,
      hasrules: false,
      hastriggers: hasTriggers(table, catalog),
      rowsecurity: table.collection.access?.hasRowSecurity === true,
    })),
    perSystemTable(({ schema, name, isView }, { userName }) =>
      !isView
        ? {
            schemaname: schema,
            tablename: name,
            tableowner: userName,
            hasindexes: false,
            hasrules: false,
            hastriggers: false,
            rowsecurity: false,
          }
        : [],
    ),
  ),
  pg_views: unionOf(
    perRelation('v', (view, catalog) => ({
      schemaname: view.schema,
      viewname: view.name,
      viewowner: ownerNameOf(view.collection, catalog),
      definition: viewDefinition(view, false, catalog),
    })),
    perSystemTable(({ schema, name, isView }, { userName }) =>
      isView ? { schemaname: schema, viewname: name, viewowner: userName } : [],
    ),
  ),
  pg_matviews: perRelation('m', (view, catalog) => ({
    schemaname: view.schema,
    matviewname: view.name,
    matviewowner: ownerNameOf(view.collection, catalog),
    hasindexes: view.indexes.length > 0,
    ispopulated: view.collection.sql!.view!.isUnpopulated !== true,
    definition: viewDefinition(view, false, catalog),
  })),
  pg_indexes: perRelation('rm', ({ schema, name, indexes }, catalog) =>
    indexes.map((index) => ({
      schemaname: schema,
      tablename: name,
      indexname: index.name,
      indexdef: indexDefinition(index, false, catalog),
    })),
  ),
};

/**
 * In a cluster, psql also learns where each table lies, because its `\d+` has no other place for that. Other programs would
 * take this for a declared parameter, and copy it into their dumps and migrations.
 */
function shownOptions(collection: CollectionInfo, catalog: SessionCatalog): string[] | undefined {
  const options = tableOptions(collection, catalog.session.catalog);
  const { store } = catalog.session.database;
  const isShown = store.fragments.shards > 1 && catalog.applicationName === 'psql';
  if (!isShown || !storesRows(collection) || collection.shardKey !== undefined) return options;
  const { type, shard } = store.placementOf(collection);
  const others = (options ?? []).filter((each) => !each.startsWith('placement='));
  return [...others, `placement=${type}`, ...(shard === undefined ? [] : [`shard=${shard}`])];
}
