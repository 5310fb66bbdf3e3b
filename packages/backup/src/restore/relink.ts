// A table that is restored on its own refers to the objects that have the names which its references had in the backup.
import {
  columnIdsOf,
  mapBindings,
  withAllStoredSql,
  type Catalog,
  type CollectionInfo,
  type CollectionSpec,
  type ColumnId,
  type SqlDefinition,
  type StoredRange,
  bySchema,
  sqlSchemaOf,
  oidOffsets,
  type CollationRef,
} from '@themisdb/catalog';
import type { BackedUpCollection } from '../format/format.ts';

/** No object has this oid, so a definition that names it fails instead of finding another. */
const missing = 0;

/** Overloads are numbered in the order of their creation, so a function is found by its signature. */
function counterpartOf(
  { namespace, spec }: BackedUpCollection,
  catalog: Catalog,
): CollectionInfo | undefined {
  const routine = spec.sql?.routine;
  if (routine === undefined) return catalog.find(namespace, spec.name);
  return catalog.lookup(namespace, bySchema, sqlSchemaOf(spec)).find(
    ({ sql }) =>
      sql?.routine?.name === routine.name &&
      sql.routine.parameters.length === routine.parameters.length &&
      sql.routine.parameters.every(({ type }, i) => {
        const { schema, name, isArray } = routine.parameters[i]!.type;
        return type.schema === schema && type.name === name && type.isArray === isArray;
      }),
  );
}

/**
 * @param restored The new oids of the collections that are restored together, which keep the ids of their columns.
 * @param backedUp All collections of the namespace in the backup.
 */
export function relinked(
  spec: CollectionSpec,
  restored: ReadonlyMap<number, number>,
  backedUp: readonly BackedUpCollection[],
  catalog: Catalog,
): CollectionSpec {
  const pairOf = (
    oid: number,
  ): { old?: BackedUpCollection | undefined; present?: CollectionInfo | undefined } => {
    const old = backedUp.find((each) => each.spec.oid === oid);
    return { old, present: old && counterpartOf(old, catalog) };
  };
  const newOid = (oid: number): number => restored.get(oid) ?? pairOf(oid).present?.oid ?? missing;
  const newId = ({ oid }: StoredRange, id: ColumnId): ColumnId => {
    if (restored.has(oid) || typeof id === 'string') return id;
    const { old, present } = pairOf(oid);
    const [name = ''] = [...columnIdsOf(old?.layout)].find(([, each]) => each === id) ?? [];
    return columnIdsOf(present?.layout).get(name) ?? missing;
  };
  const changed = withAllStoredSql(spec, (text) => {
    if (typeof text === 'string') return text;
    const ranges = text.ranges?.map((range) => ({
      ...range,
      oid: newOid(range.oid),
      uses: range.uses.map((id) => newId(range, id)),
      columnAliases: range.columnAliases?.map(([id, alias]) => [newId(range, id), alias] as const),
    }));
    return mapBindings({ ...text, ranges }, (each) => {
      if (each.kind === 'column') return { ...each, id: newId(text.ranges![each.range]!, each.id) };
      // Indexes and other parts get oids of their own.
      if (
        each.kind === 'object literal' &&
        each.offset >= oidOffsets.end &&
        newOid(each.oid) !== each.oid
      )
        return { ...each, oid: missing };
      return 'oid' in each ? { ...each, oid: newOid(each.oid) } : each;
    });
  });
  const inUser = <User extends { readonly collation?: CollationRef | undefined }>(
    user: User,
  ): User =>
    typeof user.collation === 'object'
      ? { ...user, collation: { ...user.collation, oid: newOid(user.collation.oid) } }
      : user;
  const { columns, sql } = changed;
  const inView = (definition: SqlDefinition): SqlDefinition =>
    definition.kind === 'materialized view'
      ? {
          ...definition,
          view: { ...definition.view, sources: definition.view.sources?.map(newOid) },
        }
      : definition;
  return {
    ...spec,
    ...changed,
    columns: columns?.map((column) =>
      column.sql ? { ...column, sql: inUser(column.sql) } : column,
    ),
    sql: sql && {
      ...inView(sql),
      indexes: sql.indexes?.map((index) => ({ ...index, keys: index.keys.map(inUser) })),
    },
  };
}
