// CREATE, ALTER and DROP TYPE. Each column of an enum type has a copy of its definition, so a change of the type is
// also a change of all tables and views that use it.

import { isArray, utf8Encode, type Value } from '@themisdb/base';
import {
  collectionNameOf,
  sqlKindOf,
  sqlNameOf,
  oidOffsets,
  rangesOf,
  oidOfCollection,
  withAllStoredSql,
  mapBindings,
  parentOf,
  isCompositeOrDomain,
  type CollectionInfo,
  type ColumnSpec,
  type ForeignKeySpec,
  type SqlEnum,
  type Definition,
} from '@themisdb/catalog';
import { sqlColumnType } from '@themisdb/models';
import { sqlTree, typeEntryNamed, type RelationName } from '@themisdb/planner';
import {
  enumOf,
  enumType,
  sqlError,
  sqlTokens,
  type pg,
  type SqlType,
  utcContext,
} from '@themisdb/sql';
import { columnPairsOf } from '@themisdb/storage';
import type { QualifiedName } from '../../system-catalog/names/stored-text.ts';
import { objectNameOf, relationNameOf, type Ddl } from '../ddl-context.ts';
import { withNewName, cannotAlter } from '../dependencies.ts';
import { dropObjects } from '../drop-objects.ts';
import { dropForeignKeys } from '../drop.ts';
import { TableChange } from '../tables/table-change.ts';
import { withBoundValues } from '../tables/partition-bounds.ts';

const { namesOf, nodeAs, nodesAs } = sqlTree;

const labelBytesMax = 63;
/** The labels are part of each expression that orders or converts values of the type. */
const labelsMax = 1_000;

/** Finds a type that the statement changes. Returns undefined, with a notice, if it may be missing and is. */
export function targetType(
  { catalogname, schemaname, relname }: RelationName,
  ddl: Ddl,
  mayBeMissing: boolean = false,
): CollectionInfo | undefined {
  ddl.mustBeOwnDatabase(catalogname);
  const name = relname!;
  if (sqlTree.builtInType(name, schemaname) !== undefined)
    throw sqlError('42809', `${name} is not an enum`);
  const isSkipped =
    mayBeMissing && schemaname !== undefined && !ddl.relations.hasSchema(schemaname);
  const schema = isSkipped ? undefined : ddl.names.schemaOf('type', { name, schema: schemaname });
  if (schema !== undefined) ddl.mustManage(collectionNameOf(name, schema));
  const found =
    schema === undefined
      ? undefined
      : typeEntryNamed({ schema, name }, ddl.names.whole, ddl.session.namespace);
  if (found !== undefined && sqlKindOf(found) !== 'type')
    throw sqlError('42809', `${name} is a table's row type`);
  if (found !== undefined) return found;
  if (!mayBeMissing) throw sqlError('42704', `type "${name}" does not exist`);
  ddl.notice(`type "${name}" does not exist, skipping`);
  return undefined;
}

function mustBeLabels(labels: readonly string[]): readonly string[] {
  if (labels.length > labelsMax)
    throw sqlError('54000', `an enum can have at most ${labelsMax} labels`);
  for (const [i, label] of labels.entries()) {
    if (utf8Encode(label).length > labelBytesMax)
      throw sqlError('42602', `invalid enum label "${label.slice(0, 200)}"`, {
        detail: `Labels must be ${labelBytesMax} bytes or less.`,
      });
    if (labels.indexOf(label) !== i)
      throw sqlError('42710', `enum label "${label}" already exists`);
  }
  return labels;
}

export function mustBeNewType(type: QualifiedName, ddl: Ddl): void {
  if ((ddl.relations.typeNamed(type) ?? ddl.relations.named(type)) !== undefined)
    throw sqlError('42710', `type "${type.name}" already exists`);
}

export async function createEnum({ typeName, vals }: pg.CreateEnumStmt, ddl: Ddl): Promise<void> {
  const name = ddl.place(relationNameOf(namesOf(typeName)));
  mustBeNewType(name, ddl);
  const labels = mustBeLabels(nodesAs(vals, 'String').map(({ sval = '' }) => sval));
  const oid = await ddl.takeOids(name, oidOffsets.end + labels.length);
  const labelOids = labels.map((_, i) => oid + oidOffsets.end + i);
  await ddl.create(name, {
    model: 'relational',
    columns: [],
    oid,
    sql: { kind: 'enum', enum: { oid: oid + oidOffsets.type, ...name, labels, labelOids } },
  });
}

export async function dropTypes(
  { objects, removeType, behavior, missing_ok }: pg.DropStmt,
  ddl: Ddl,
): Promise<void> {
  const given = objects!.flatMap((object) => {
    const type = targetType(objectNameOf(object), ddl, missing_ok);
    if (type === undefined) return [];
    const name = sqlNameOf(type);
    if (removeType === 'OBJECT_DOMAIN' && type.sql!.kind !== 'domain')
      throw sqlError('42809', `"${name}" is not a domain`);
    if (nodeAs(object, 'TypeName')?.arrayBounds !== undefined)
      throw sqlError('2BP01', `cannot drop type ${name}[] because type ${name} requires it`);
    return type;
  });
  await dropObjects(given, behavior === 'DROP_CASCADE', ddl);
}

export function moveType(old: CollectionInfo, to: QualifiedName, ddl: Ddl): Promise<void> {
  mustBeNewType(to, ddl);
  return changeType(old, { ...old.sql!.enum!, ...to }, ddl, (user) => withNewName(user, old, to));
}

/** The syntax tree leaves out an empty label, so only the keywords tell that the statement has one. */
function withEmptyLabels(statement: pg.AlterEnumStmt, text: string): pg.AlterEnumStmt {
  const tokens = [...sqlTokens(text)];
  const first = tokens.findIndex(({ kind }) => kind === 'string');
  if (/^rename$/i.test(tokens[first - 2]!.text)) return { oldVal: '', ...statement };
  const hasNeighbor = tokens.slice(first).some((token) => /^(before|after)$/i.test(token.text));
  return hasNeighbor ? { newValNeighbor: '', ...statement } : statement;
}

export async function alterEnum(statement: pg.AlterEnumStmt, ddl: Ddl): Promise<void> {
  const {
    typeName,
    oldVal,
    newVal = '',
    newValNeighbor,
    newValIsAfter,
    skipIfNewValExists,
  } = withEmptyLabels(statement, ddl.statement.text);
  const old = targetType(relationNameOf(namesOf(typeName)), ddl)!;
  const type = old.sql!.enum;
  if (type === undefined) throw sqlError('42809', `${sqlNameOf(old)} is not an enum`);
  const positionOf = (label: string): number => {
    if (type.labels.includes(label)) return type.labels.indexOf(label);
    throw sqlError('22023', `"${label}" is not an existing enum label`);
  };
  if (oldVal !== undefined) {
    const labels = mustBeLabels(type.labels.with(positionOf(oldVal), newVal));
    const relabel = (value: Value): Value =>
      isArray(value) ? value.map(relabel) : value === oldVal ? newVal : value;
    // The label may stand in the literal of a row.
    const frozen = ddl
      .dependentsOf(old)
      .find(({ part }) =>
        part.texts.flatMap(rangesOf).some(({ oid }) => oid === oidOfCollection(old)),
      );
    if (frozen !== undefined) throw cannotAlter(`the labels of "${type.name}"`, frozen, ddl);
    return changeType(
      old,
      { ...type, labels },
      ddl,
      (user) => withLabels(user, old, relabel, ddl),
      relabel,
    );
  }
  if (skipIfNewValExists === true && type.labels.includes(newVal))
    return ddl.notice(`enum label "${newVal}" already exists, skipping`, '42710');
  const at =
    newValNeighbor === undefined
      ? type.labels.length
      : positionOf(newValNeighbor) + Number(newValIsAfter === true);
  return changeType(
    old,
    {
      ...type,
      labels: mustBeLabels(type.labels.toSpliced(at, 0, newVal)),
      labelOids: type.labelOids!.toSpliced(at, 0, await ddl.takeOids(type, 1)),
    },
    ddl,
    (user) => user,
  );
}

/**
 * Replaces the definition of a type, also in the tables and views that use it.
 *
 * @param rewrite Returns the new definition of a user. It is called while the old definition is in force.
 * @param relabel Converts the stored values.
 */
async function changeType(
  old: CollectionInfo,
  type: SqlEnum,
  ddl: Ddl,
  rewrite: (user: CollectionInfo) => Definition,
  relabel?: (value: Value) => Value,
): Promise<void> {
  const hasType = ({ sql }: ColumnSpec): boolean => sql?.enum?.oid === type.oid;
  const retyped = (column: ColumnSpec): ColumnSpec => {
    if (!hasType(column)) return column;
    const { name } = sqlColumnType(column).type.enum ? enumType(type) : enumType(type).array!;
    return { ...column, sql: { ...column.sql, type: name, enum: type } };
  };
  const users = usersOf(old, ddl);
  for (const user of users) ddl.mustManageDependent(user);
  const definitions = users.map(rewrite);
  // The tables are converted one at a time, so a foreign key on the labels does not hold in between.
  const isOnLabels = ({ columns }: CollectionInfo, key: ForeignKeySpec): boolean =>
    relabel !== undefined &&
    columnPairsOf(key).some(({ column }) =>
      columns!.some((each) => each.name === column && hasType(each)),
    );
  const referring = users.filter((user) => user.foreignKeys?.some((key) => isOnLabels(user, key)));
  for (const table of referring) await dropForeignKeys(table, (key) => isOnLabels(table, key), ddl);
  await ddl.redefine(old, { sql: { kind: 'enum', enum: type } }, type);
  // Tables come last, because their expressions can inline the functions and the checks of the domains.
  const rank = (user: CollectionInfo): number =>
    ['type', 'view', 'function'].indexOf(sqlKindOf(user));
  for (const [i, user] of [...users.entries()].sort(
    ([, a], [, b]) => rank(b) - rank(a) || a.oid - b.oid,
  )) {
    const { sql, access } = definitions[i]!;
    const columns = definitions[i]!.columns?.map(retyped);
    if (access?.policies !== undefined) await ddl.changeAccess(user, access);
    if (sql === undefined) continue;
    if (columns === undefined || sql.kind === 'view' || sql.kind === 'function') {
      await ddl.redefine(user, { columns, sql });
      continue;
    }
    const change = new TableChange(ddl.collections.get(user.name), ddl);
    change.draft.adopt({ columns, sql });
    for (const { name } of relabel === undefined ? [] : columns.filter(hasType))
      change.convert(name, { reads: [name], compute: (row) => relabel!(row[name] ?? null) });
    await change.commit(false);
  }
  for (const { name, foreignKeys } of referring) {
    const change = new TableChange(ddl.collections.get(name), ddl);
    change.draft.foreignKeys = [...foreignKeys!];
    await change.commit(false);
  }
}

/** Returns a definition whose literals and partition bounds have the new label. */
function withLabels(
  user: CollectionInfo,
  old: CollectionInfo,
  relabel: (value: Value) => Value,
  ddl: Ddl,
): Definition {
  const definition = old.sql!.enum!;
  const type = enumType(definition);
  const inText = (text: string, of: SqlType): string =>
    enumOf(of)?.oid === definition.oid
      ? of.output(relabel(of.input(text, utcContext)), utcContext)
      : text;
  const changed = withAllStoredSql(user, (text) =>
    mapBindings(text, (each) =>
      each.kind === 'enum literal' && each.oid === oidOfCollection(old)
        ? { ...each, text: inText(each.text, each.isArray ? type.array! : type) }
        : each,
    ),
  );
  const partitioning = changed.sql?.partitioning;
  if (partitioning === undefined) return changed;
  return {
    ...changed,
    sql: {
      ...changed.sql,
      partitioning: { ...partitioning, partitions: withBoundValues(user, inText, ddl) },
    },
  };
}

/** The entries that use a type, also through other types and through functions, and the parents of the partitions among them. */
function usersOf(type: CollectionInfo, ddl: Ddl): CollectionInfo[] {
  const users = new Set(ddl.dependentsOf(type).map(({ entry }) => entry));
  const catalog = ddl.session.schema.catalog();
  for (const user of users) {
    users.add(parentOf(user, catalog) ?? user);
    if (isCompositeOrDomain(user) || user.sql?.routine?.statements !== undefined)
      for (const { entry } of ddl.dependentsOf(user)) users.add(entry);
  }
  return [...users];
}
