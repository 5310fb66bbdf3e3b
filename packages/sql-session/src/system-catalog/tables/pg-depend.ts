import { domainOf } from '@themisdb/models';
import {
  sqlSchemaOf,
  oidOfCollection,
  dependentPartsOf,
  bindingsOf,
  usedBy,
  ownColumnsIn,
  dependentsOf,
  oidOffsets,
  sequenceNamesOf,
  traitsOf,
  addressOf,
  type Definition,
  type StoredSql,
  type DefinitionPart,
  type CollationRef,
} from '@themisdb/catalog';
import { userTypeOf } from '@themisdb/sql';
import type { Value } from '@themisdb/base';
import { columnNumber, type Relation, defaultOid } from '../names/relations.ts';
import { triggersOf } from '../stored-code.ts';
import { indexed, perRelation, type RowSource, type SystemRow } from './system-row.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import { classOid } from './system-tables.ts';
import {
  constrainedColumns,
  indexColumns,
  referencedBy,
  sourcesOf,
} from '../functions/definitions.ts';
import { descriptionsOf } from './descriptions.ts';
import { extensionOid, installedExtensions } from '../extensions.ts';
import { BoundText } from '../names/bound-text.ts';

// The rows of the system tables that describe other objects: their dependencies, their comments, and the rules of views.

/** The system table that lists an object, its oid, and the number of a column. */
type Address = readonly [table: string, oid: number, column?: number];

/** PostgreSQL stores the query of a view as a rule. */
function ruleOid(view: Relation): number {
  return view.oid + oidOffsets.rule;
}

function dependencies(
  [table, objid, objsubid]: Address,
  deptype: string,
  ...others: readonly Address[]
): SystemRow[] {
  return [...new Map(others.map((each) => [each.join(), each])).values()].map(
    ([other, refobjid, refobjsubid]) => ({
      classid: classOid(table),
      objid,
      objsubid,
      refclassid: classOid(other),
      refobjid,
      refobjsubid,
      deptype,
    }),
  );
}

/** Without any column, the dependency is on the whole relation. */
function columnsOf(table: Relation, names: readonly string[]): Address[] {
  return names.length === 0
    ? [['pg_class', table.oid]]
    : names.map((name) => ['pg_class', table.oid, columnNumber(table, name)]);
}

function typeDependencies(oid: number): SystemRow[] {
  return dependencies(['pg_type', oid + 1], 'i', ['pg_type', oid]);
}

/** The objects, columns and keys on which the parts of a definition depend. */
function addressesIn(definition: Definition, catalog: SessionCatalog): Address[] {
  return addressesOf(dependentPartsOf(definition), catalog);
}

function namedIn(texts: readonly (StoredSql | undefined)[], catalog: SessionCatalog): Address[] {
  return addressesOf([{ texts: texts.filter((each) => each !== undefined), copies: [] }], catalog);
}

function addressesOf(
  parts: readonly Pick<DefinitionPart, 'texts' | 'copies'>[],
  catalog: SessionCatalog,
): Address[] {
  const texts = parts.flatMap((part) => part.texts);
  const sources = sourcesOf(texts, catalog);
  const bindings = texts.flatMap(bindingsOf);
  const literals = bindings.flatMap((each) => (each.kind === 'object literal' ? each.oid : []));
  const namedParts = bindings.flatMap((each): Address[] => {
    if (!('offset' in each) || (each.offset >= 0 && each.offset < oidOffsets.end)) return [];
    return [[each.kind === 'constraint' ? 'pg_constraint' : 'pg_class', each.oid + each.offset]];
  });
  const entries = usedBy(parts, catalog.whole, catalog.session.namespace).flatMap(
    (entry): Address[] => {
      const oid = oidOfCollection(entry);
      if (traitsOf(entry).systemTable !== 'pg_class') return [addressOf(entry)];
      const source = sources.find(({ table }) => table.oid === oid);
      if (source !== undefined) {
        const keys = source.table.constraints.filter((each) => source.usesKey && each.kind === 'p');
        return [
          ...columnsOf(source.table, source.columns),
          ...keys.map((key): Address => ['pg_constraint', key.oid]),
        ];
      }
      return [literals.includes(oid) ? ['pg_class', oid] : ['pg_type', oid + oidOffsets.type]];
    },
  );
  return [...entries, ...namedParts];
}

/** PostgreSQL records no dependencies on the collations that cannot be dropped. */
function collationsAmong(
  catalog: SessionCatalog,
  all: readonly (CollationRef | undefined)[],
): Address[] {
  return all.flatMap((each = 'default'): Address[] =>
    each === 'default' || each === 'C' || each === 'POSIX'
      ? []
      : [['pg_collation', catalog.collationOid(each)]],
  );
}

function* dependenciesOfParts(table: Relation, catalog: SessionCatalog): Generator<SystemRow> {
  for (const { name, type, spec } of table.columns) {
    const [column] = columnsOf(table, [name]) as [Address];
    const domain = domainOf(spec);
    if ((domain ?? userTypeOf(type)) !== undefined)
      yield* dependencies(column, 'n', ['pg_type', catalog.relations.typeOid({ type, domain })]);
    yield* dependencies(column, 'n', ...collationsAmong(catalog, [spec?.sql?.collation]));
    const text = spec?.sql?.expression;
    if (text === undefined) continue;
    const preset: Address = ['pg_attrdef', defaultOid(table, spec!)];
    yield* dependencies(preset, spec!.generated === undefined ? 'a' : 'i', column);
    yield* dependencies(
      preset,
      'n',
      ...namedIn([text], catalog),
      ...ownColumnsIn(text).flatMap((each) => columnsOf(table, [each])),
    );
  }
  for (const constraint of table.constraints) {
    const { oid, index, check, foreignKey } = constraint;
    const own: Address = ['pg_constraint', oid];
    const columns = columnsOf(table, [
      ...constrainedColumns(constraint),
      ...(index?.included ?? []),
    ]);
    const target = foreignKey && referencedBy(foreignKey, catalog);
    yield* dependencies(own, 'a', ...columns);
    if (check !== undefined)
      yield* dependencies(own, 'n', ...columns, ...namedIn([check], catalog));
    if (index !== undefined) yield* dependencies(['pg_class', index.oid], 'i', own);
    if (target !== undefined)
      yield* dependencies(own, 'n', ...columnsOf(target.table, target.columns));
    if (target?.index !== undefined) yield* dependencies(own, 'n', ['pg_class', target.index.oid]);
  }
  for (const index of table.indexes) {
    const keys = indexColumns(index, catalog).slice(0, index.keys.length);
    yield* dependencies(
      ['pg_class', index.oid],
      'n',
      ...collationsAmong(
        catalog,
        keys.map(({ collation }) => collation),
      ),
    );
  }
  for (const { oid, keys, included = [], predicate } of table.indexes.filter(
    ({ constraint }) => constraint === undefined,
  )) {
    const texts = [...keys.map(({ text }) => text), predicate];
    yield* dependencies(['pg_class', oid], 'n', ...namedIn(texts, catalog));
    const read = texts.flatMap(ownColumnsIn);
    yield* dependencies(
      ['pg_class', oid],
      'a',
      ...columnsOf(table, [...keys.flatMap(({ column }) => column ?? []), ...included]),
      ...columnsOf(table, read),
    );
  }
}

/** pg_dump orders the objects by these rows. */
function* dependenciesOf(relation: Relation, catalog: SessionCatalog): Generator<SystemRow> {
  const { oid, kind, schema } = relation;
  const isType = kind === 'c' || kind === 'd';
  const own: Address = isType ? ['pg_type', oid + oidOffsets.type] : ['pg_class', oid];
  yield* dependencies(own, 'n', ['pg_namespace', catalog.relations.schemaOid(schema)]);
  if (isType) {
    yield* dependencies(own, 'n', ...addressesIn(relation.collection, catalog));
    if (kind === 'c') yield* dependencies(['pg_class', oid], 'i', own);
    return yield* typeDependencies(own[1]);
  }
  for (const trigger of triggersOf(relation)) {
    yield* dependencies(['pg_trigger', trigger.oid], 'a', own);
    yield* dependencies(
      ['pg_trigger', trigger.oid],
      'n',
      ...addressesIn({ sql: { triggers: [trigger] } }, catalog),
    );
  }
  if (kind === 'S') {
    const { table, column } = catalog.relations.ownerOf(relation) ?? {};
    if (column !== undefined)
      yield* dependencies(
        own,
        column.spec!.sql!.identity === undefined ? 'a' : 'i',
        ...columnsOf(table!, [column.name]),
      );
    return;
  }
  yield* dependencies(['pg_type', oid + oidOffsets.type], 'i', own);
  yield* typeDependencies(oid + oidOffsets.type);
  yield* dependenciesOfParts(relation, catalog);
  yield* dependencies(
    own,
    'n',
    ...namedIn(relation.collection.sql?.partitioning?.keys.map(({ text }) => text) ?? [], catalog),
  );
  if (kind === 'r') return;
  const rule: Address = ['pg_rewrite', ruleOid(relation)];
  yield* dependencies(rule, 'i', own);
  yield* dependencies(rule, 'n', own, ...namedIn([relation.collection.sql!.view!.text], catalog));
}

/** The relations with an object that can depend on one with the given oid. */
function possibleDependents(oid: Value, { relations, whole }: SessionCatalog): readonly Relation[] {
  const found = relations.having(oid);
  if (found.length === 0)
    return relations.type(oid as number) ||
      relations.routine(oid as number) ||
      relations.others.some((each) => each.sql!.collation && oidOfCollection(each) === oid) ||
      relations.schemaName(oid) !== undefined
      ? relations.all
      : [];
  return found.flatMap((each) => [
    each,
    ...relations.referrersOf(each),
    ...dependentsOf(each.collection, whole).flatMap(
      ({ entry }) => relations.ofCollection(entry.name) ?? [],
    ),
    ...sequenceNamesOf(each.collection).flatMap((name) => relations.ofCollection(name) ?? []),
  ]);
}

export const dependencyRows: Readonly<Record<string, RowSource>> = {
  *pg_depend(catalog, { key }) {
    const { relations } = catalog;
    const concerned =
      key &&
      [...key.values].flatMap((oid) =>
        key.column === 'refobjid'
          ? possibleDependents(oid, catalog)
          : (relations.containing(oid as number) ?? []),
      );
    for (const each of new Set(concerned ?? relations.all))
      yield* relations.memo(each, () => [...dependenciesOf(each, catalog)]);
    for (const entry of relations.others.filter(({ sql }) => sql!.routine ?? sql!.collation))
      yield* relations.memo(entry, () =>
        dependencies(
          addressOf(entry),
          'n',
          ['pg_namespace', catalog.relations.schemaOid(sqlSchemaOf(entry))],
          ...addressesIn(entry, catalog),
        ),
      );
    for (const { oid, enum: definition } of relations.types) {
      yield* dependencies(['pg_type', oid], 'n', [
        'pg_namespace',
        catalog.relations.schemaOid(definition!.schema),
      ]);
      yield* typeDependencies(oid);
    }
    for (const { name, schema } of installedExtensions(catalog))
      if (schema !== 'pg_catalog')
        yield* dependencies(['pg_extension', extensionOid(name, catalog)], 'n', [
          'pg_namespace',
          catalog.relations.schemaOid(schema),
        ]);
  },
  pg_rewrite: perRelation('vm', (view, catalog) => ({
    oid: ruleOid(view),
    rulename: '_RETURN',
    ev_class: view.oid,
    ev_type: '1',
    ev_enabled: 'O',
    is_instead: true,
    ev_qual: '<>',
    ev_action: actionOf(view, catalog),
  })),
  pg_description: indexed(({ relations }) =>
    [...descriptionsOf(relations)].flatMap(([objoid, all]) =>
      all.map(({ table, position, text }) => ({
        objoid,
        classoid: classOid(table),
        objsubid: position,
        description: text,
      })),
    ),
  ),
};

/** The part of PostgreSQL's tree of a view that programs such as PostgREST read: the origin of each column. */
function actionOf(view: Relation, catalog: SessionCatalog): string {
  const { relations } = catalog;
  const results = BoundText.of(view.collection.sql!.view!.text, catalog)?.statement.columns;
  const entries = view.columns.map((_, i) => {
    const { tableOid = 0, columnNumber: position = 0 } = results?.[i] ?? {};
    const table = relations.relation(tableOid);
    const column = table?.columns[position - 1];
    return `{TARGETENTRY :resno ${i + 1} :resorigtbl ${tableOid} :resorigcol ${column ? columnNumber(table, column.name) : 0} :resjunk false}`;
  });
  return `({QUERY :commandType 1 :targetList (${entries.join(' ')})})`;
}
