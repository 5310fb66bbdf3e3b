// The dependencies between the entries of a catalog. DROP, ALTER, the locks of a schema change and `pg_depend` all read them here.
import {
  CatalogIndex,
  type Catalog,
  type CollectionInfo,
  type ColumnSpec,
  type RowLayout,
} from './catalog.ts';
import { byOid } from './indexes.ts';
import { oidOfCollection } from './oids.ts';
import type { SqlName, CollationRef, SqlDefinition, SqlRoutine } from './sql-definition.ts';
import { sqlNameOf, sqlSchemaOf } from './sql-names.ts';
import {
  bindingsOf,
  oidsIn,
  rangesOf,
  type ColumnId,
  type StoredRange,
  type StoredSql,
} from './stored-sql.ts';
import { collationDefinedBy, isSameCollation } from './collations.ts';

export type Definition = Pick<CollectionInfo, 'columns' | 'sql' | 'access'>;

/** A part of a definition that can be dropped on its own. The `object` is all the rest. */
export interface DefinitionPart {
  readonly kind: 'object' | 'column' | 'default' | 'constraint' | 'index' | 'trigger' | 'policy';
  /** For a column or a default, the name of the attribute. */
  readonly name: string;
  readonly texts: readonly StoredSql[];
  /** The copies that it has of the names of types and trigger functions, as `nameKey` spells them, and of collations. */
  readonly copies: readonly string[];
}

export interface Dependent {
  readonly entry: CollectionInfo;
  readonly part: DefinitionPart;
}

function nameKey(kind: 'type' | 'function', { schema, name }: SqlName): string {
  return `${kind}\0${schema}\0${name}`;
}

function collationKeys(collation: CollationRef | undefined): string[] {
  return typeof collation === 'object' ? [`collation\0${collation.oid}\0${collation.builtIn}`] : [];
}

/** A trigger function has no parameters, so its name identifies it. */
function nameKeyOf(entry: CollectionInfo): string {
  const [collation] = collationKeys(collationDefinedBy(entry));
  if (collation !== undefined) return collation;
  const routine = entry.sql?.routine;
  const schema = sqlSchemaOf(entry);
  return routine?.parameters.length === 0
    ? nameKey('function', { schema, name: routine.name })
    : nameKey('type', { schema, name: sqlNameOf(entry) });
}

/** Lists the parts that can use other objects. */
export function dependentPartsOf({
  columns = [],
  sql = {},
  access = {},
}: Definition): DefinitionPart[] {
  const parts: DefinitionPart[] = [];
  const add = (
    kind: DefinitionPart['kind'],
    name: string,
    given: readonly (StoredSql | undefined)[],
    names: readonly (SqlName | undefined)[] = [],
    collations: readonly (CollationRef | undefined)[] = [],
  ): void => {
    const texts = given.filter((each) => typeof each === 'object');
    const copies = names.flatMap((each) =>
      each === undefined || each.schema === 'pg_catalog'
        ? []
        : nameKey(kind === 'trigger' ? 'function' : 'type', each),
    );
    copies.push(...collations.flatMap(collationKeys));
    if (texts.length + copies.length > 0) parts.push({ kind, name, texts, copies });
  };
  const { view, routine, partitioning } = sql;
  const keys = partitioning?.keys ?? [];
  for (const { name, generated, sql: column } of columns) {
    const isEssential =
      view !== undefined || sql.kind === 'domain' || keys.some((key) => key.column === name);
    add(
      isEssential ? 'object' : 'column',
      name,
      [],
      [column?.domain, column?.composite, column?.enum],
      [column?.collation],
    );
    add(generated === undefined ? 'default' : 'column', name, [column?.expression]);
  }
  add('object', '', [view?.text, ...keys.map(({ text }) => text)]);
  if (routine !== undefined) {
    const { statements = [], parameters, result, aggregate } = routine;
    add(
      'object',
      '',
      [...statements, ...parameters.map((each) => each.default), aggregate?.step, aggregate?.final],
      [result, ...parameters.map(({ type }) => type), aggregate?.state],
    );
  }
  for (const { name, text, isBound } of sql.checks ?? [])
    add(isBound ? 'object' : 'constraint', name, [text]);
  for (const index of sql.indexes ?? [])
    add(
      'index',
      index.name,
      [...index.keys.map(({ text }) => text), index.predicate],
      [],
      index.keys.map(({ collation }) => collation),
    );
  for (const each of sql.triggers ?? [])
    add('trigger', each.name, [each.condition], [each.function]);
  for (const { name, using, check } of access.policies ?? []) add('policy', name, [using, check]);
  return parts;
}

/** Changes all texts that `dependentPartsOf` lists. */
export function withStoredSql(
  { columns, sql, access }: Definition,
  change: (text: StoredSql) => StoredSql,
): Definition {
  const optional = (text: StoredSql | undefined): StoredSql | undefined => text && change(text);
  const withText = <Item extends { readonly text: StoredSql }>(item: Item): Item => ({
    ...item,
    text: change(item.text),
  });
  const inRoutine = (routine: SqlRoutine): SqlRoutine => ({
    ...routine,
    statements: routine.statements?.map(change),
    parameters: routine.parameters.map((each) => ({
      ...each,
      default: optional(each.default),
    })),
    aggregate: routine.aggregate && {
      ...routine.aggregate,
      step: change(routine.aggregate.step),
      final: optional(routine.aggregate.final),
    },
  });
  const withOwnTexts = (object: SqlDefinition): SqlDefinition => {
    if (object.kind === 'function') return { ...object, routine: inRoutine(object.routine) };
    return object.view === undefined ? object : { ...object, view: withText(object.view) };
  };
  const { partitioning, checks, indexes, triggers } = sql ?? {};
  return {
    // An unchanged column keeps its identity, which spares it another compilation.
    columns: columns?.map((column) => {
      const expression = optional(column.sql?.expression);
      return expression === column.sql?.expression
        ? column
        : { ...column, sql: { ...column.sql!, expression } };
    }),
    sql: sql && {
      ...withOwnTexts(sql),
      partitioning: partitioning && { ...partitioning, keys: partitioning.keys.map(withText) },
      checks: checks?.map(withText),
      indexes: indexes?.map((each) => ({
        ...each,
        keys: each.keys.map(withText),
        predicate: optional(each.predicate),
      })),
      triggers: triggers?.map((each) => ({ ...each, condition: optional(each.condition) })),
    },
    access:
      access?.policies === undefined
        ? access
        : {
            ...access,
            policies: access.policies.map((each) => ({
              ...each,
              using: optional(each.using),
              check: optional(each.check),
            })),
          },
  };
}

/** Like `withStoredSql`, and also changes the texts in the columns' copies of domains. */
export function withAllStoredSql(
  definition: Definition,
  change: (text: StoredSql) => StoredSql,
): Definition {
  const inCopy = <Copy>(copy: Copy): Copy => {
    if (typeof copy !== 'object' || copy === null) return copy;
    if (Array.isArray(copy)) return copy.map(inCopy) as Copy;
    if ('parts' in copy) return change(copy as StoredSql) as Copy;
    return Object.fromEntries(
      Object.entries(copy).map(([key, each]) => [key, inCopy(each)]),
    ) as Copy;
  };
  const changed = withStoredSql(definition, change);
  return {
    ...changed,
    columns: changed.columns?.map(({ sql, ...column }) =>
      sql === undefined
        ? column
        : {
            ...column,
            sql: { ...sql, domain: inCopy(sql.domain), composite: inCopy(sql.composite) },
          },
    ),
  };
}

function keysUsedBy({
  texts,
  copies,
}: Pick<DefinitionPart, 'texts' | 'copies'>): (number | string)[] {
  return [...texts.flatMap(oidsIn), ...copies];
}

const byDependency = new CatalogIndex((entry) => [
  ...new Set(dependentPartsOf(entry).flatMap(keysUsedBy)),
]);
const byNameKey = new CatalogIndex((entry) => [nameKeyOf(entry)]);

/** Finds an entry, whether or not the reader may see it. */
export function entryWithOid(
  catalog: Catalog,
  namespace: string,
  oid: number,
): CollectionInfo | undefined {
  return (catalog.reader?.whole ?? catalog).lookup(namespace, byOid, oid)[0];
}

/** Lists what a query reads now. See `SqlView.sources`. */
export function sourcesOf(text: StoredSql, catalog: Catalog, namespace: string): number[] {
  const whole = catalog.reader?.whole ?? catalog;
  const oids = new Set(oidsIn(text));
  for (const oid of oids) {
    const { view, partitioning } = entryWithOid(whole, namespace, oid)?.sql ?? {};
    for (const each of view === undefined ? [] : (view.sources ?? oidsIn(view.text)))
      oids.add(each);
    for (const { name } of partitioning?.partitions ?? [])
      oids.add(whole.find(namespace, name)!.oid);
  }
  return [...oids];
}

/** The entries on which some parts depend. */
export function usedBy(
  parts: readonly Pick<DefinitionPart, 'texts' | 'copies'>[],
  catalog: Catalog,
  namespace: string,
): CollectionInfo[] {
  const found = parts
    .flatMap(keysUsedBy)
    .flatMap((key) => catalog.lookup(namespace, typeof key === 'number' ? byOid : byNameKey, key));
  return [...new Set(found)];
}

/** The parts that depend on an object, possibly including its own. */
export function dependentsOf(object: CollectionInfo, catalog: Catalog): Dependent[] {
  const keys = [oidOfCollection(object), nameKeyOf(object)];
  const entries = new Set(
    keys.flatMap((key) => catalog.lookup(object.namespace, byDependency, key)),
  );
  return [...entries].flatMap((entry) =>
    dependentPartsOf(entry)
      .filter((part) => keysUsedBy(part).some((key) => keys.includes(key)))
      .map((part) => ({ entry, part })),
  );
}

/** The objects that depend on some others, directly or through views and functions. */
export function allDependentsOf(
  objects: readonly CollectionInfo[],
  catalog: Catalog,
): CollectionInfo[] {
  const found = new Set<CollectionInfo>();
  const sources = new Set(objects);
  for (const source of sources)
    for (const { entry } of dependentsOf(source, catalog)) {
      found.add(entry);
      if (entry.sql?.view !== undefined || entry.sql?.routine !== undefined) sources.add(entry);
    }
  return [...found];
}

/** The parts that name an index or a constraint of a table, in a literal or in ON CONFLICT. */
export function dependentsOfIndex(
  table: CollectionInfo,
  name: string,
  catalog: Catalog,
): Dependent[] {
  const oids = (['index', 'stored index', 'constraint'] as const).map(
    (kind) => table.partOids?.[`${kind}:${name}`],
  );
  return dependentsOf(table, catalog).filter(({ part }) =>
    part.texts
      .flatMap(bindingsOf)
      .some((each) => 'offset' in each && oids.includes(each.oid + each.offset)),
  );
}

/** The entries that have to change when an object is renamed. */
export function copiersOf(object: CollectionInfo, catalog: Catalog): readonly CollectionInfo[] {
  return catalog.lookup(object.namespace, byDependency, nameKeyOf(object));
}

/** The ids of a table's columns, by their attributes. They survive renames, rewrites and restores. */
export function columnIdsOf(layout: RowLayout | undefined): Map<string, number> {
  const ids = new Map<string, number>();
  let last = 0;
  for (const { name, id = last + 1 } of layout?.slots ?? []) {
    if (name !== undefined) ids.set(name, id);
    last = id;
  }
  return ids;
}

/** The new shape of a table, view or composite type. */
export interface NewColumns {
  readonly columns: readonly ColumnSpec[];
  /** The new name of an old column, or undefined if it is dropped. */
  nameAfter(name: string): string | undefined;
  readonly dropsKey?: boolean;
}

export interface BrokenDependent extends Dependent {
  readonly reason: 'dropped column' | 'dropped key' | 'changed type' | 'changed shape';
  readonly column?: string;
}

/** Whether two declarations of a column mean the same type in a query. */
export function isSameColumnType(a: ColumnSpec, b: ColumnSpec): boolean {
  if (a.sql === undefined || b.sql === undefined)
    return a.type === b.type && a.precision === b.precision && a.scale === b.scale;
  const [first, second] = [a.sql, b.sql].map((each) => each.domain ?? each.composite ?? each.enum);
  return (
    a.sql.type === b.sql.type &&
    a.sql.typmod === b.sql.typmod &&
    isSameCollation(a.sql.collation, b.sql.collation) &&
    first?.schema === second?.schema &&
    first?.name === second?.name
  );
}

/** Compares the columns of a table with their new form by id, and returns the dependents that would lose their meaning. */
export function brokenBy(
  table: CollectionInfo,
  change: NewColumns,
  catalog: Catalog,
): BrokenDependent[] {
  const dependents = dependentsOf(table, catalog);
  if (dependents.length === 0) return [];
  const ids = columnIdsOf(table.layout);
  const byName = new Map(change.columns.map((column) => [column.name, column]));
  const pairs = (table.columns ?? []).map((before) => {
    const id: ColumnId = ids.get(before.name) ?? before.name;
    return { id, before, after: byName.get(change.nameAfter(before.name) ?? '') };
  });
  const harmTo = ({
    uses,
    usesKey,
    needs,
  }: StoredRange): Pick<BrokenDependent, 'reason' | 'column'> | [] => {
    const used = pairs.filter(({ id }) => uses.includes(id));
    const dropped = used.find(({ after }) => after === undefined);
    if (dropped !== undefined) return { reason: 'dropped column', column: dropped.before.name };
    if (usesKey === true && change.dropsKey === true) return { reason: 'dropped key' };
    const retyped = used.find(({ before, after }) => !isSameColumnType(before, after!));
    if (retyped !== undefined) return { reason: 'changed type', column: retyped.before.name };
    const keepsShape =
      pairs.length === change.columns.length &&
      (needs !== 'names' || pairs.every(({ before, after }) => before.name === after?.name));
    return needs === undefined || keepsShape ? [] : { reason: 'changed shape' };
  };
  return dependents.flatMap((dependent) =>
    dependent.part.texts
      .flatMap(rangesOf)
      .filter(({ oid }) => oid === oidOfCollection(table))
      .flatMap(harmTo)
      .map((harm) => ({ ...dependent, ...harm })),
  );
}
