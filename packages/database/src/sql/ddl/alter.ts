import { isThemisError, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { collectionNameOf, sqlColumnType, sqlNameOf } from '@themisdb/models';
import {
  bindStatement,
  nextvalText,
  rowExpressionCompiler,
  sqlTree,
  tableColumns,
} from '@themisdb/query';
import { formatType, sqlError, types, unsupported, type pg } from '@themisdb/sql';
import {
  columnPairsOf,
  indexOfSql,
  isUniqueOn,
  type Catalog,
  type CollectionInfo,
  type ColumnSpec,
  type IndexSpec,
} from '@themisdb/storage';
import { foreignKeyName, type Index } from '../catalog/relations.ts';
import { withSequences } from './create.ts';
import { isOn, kindOf, optionsOf, relationNameOf, type Ddl } from './ddl-context.ts';
import {
  dependedOn,
  dropAll,
  dropForeignKeys,
  dropOrphans,
  ownedSequences,
  refuseRenameWithViews,
  relationKinds,
  viewsOn,
} from './drop.ts';
import { columnOfType, draftOf, type TableDraft } from './table-draft.ts';

const { itemsOf, namesOf, nodeAs, nodesAs } = sqlTree;

/** Computes the new value of a column from the old row. */
type Conversion = (row: ValueObject) => Value | Promise<Value>;

/** One atomic change of a table, which the store carries out as a migration. */
class TableChange {
  readonly draft: TableDraft;
  readonly #old: CollectionInfo;
  readonly #conversions = new Map<string, Conversion>();
  /** The old columns whose values may change or go. */
  readonly #changed = new Set<string>();
  readonly #dropped: string[] = [];
  renamed: Record<string, string> = {};
  cascades = false;

  constructor(old: CollectionInfo, ddl: Ddl) {
    this.#old = old;
    this.draft = draftOf(old, ddl);
  }

  apply(command: pg.AlterTableCmd): void {
    const { draft } = this;
    const { subtype, def, missing_ok, behavior } = command;
    const name = command.name!;
    this.cascades ||= behavior === 'DROP_CASCADE';
    switch (subtype) {
      case 'AT_AddColumn':
        return this.#addColumn(nodeAs(def, 'ColumnDef')!, missing_ok === true);
      case 'AT_DropColumn':
        if (missing_ok === true && !draft.columns.some((column) => column.name === name))
          return draft.ddl.notice(
            `column "${name}" of relation "${draft.name}" does not exist, skipping`,
          );
        if (this.#old.columns!.some((column) => column.name === name)) this.#dropped.push(name);
        return draft.dropColumn(name);
      case 'AT_ColumnDefault':
        return draft.setDefault(name, def);
      case 'AT_SetNotNull':
        return draft.change(name, { notNull: true });
      case 'AT_DropNotNull':
        if (draft.primaryKey?.columns.includes(name))
          throw sqlError('42P16', `column "${name}" is in a primary key`);
        if (draft.column(name).sql?.identity !== undefined)
          throw sqlError(
            '42601',
            `column "${name}" of relation "${draft.name}" is an identity column`,
          );
        return draft.change(name, { notNull: undefined });
      case 'AT_AlterColumnType':
        return this.#setType(name, nodeAs(def, 'ColumnDef')!);
      case 'AT_AddConstraint':
        return draft.addConstraint(nodeAs(def, 'Constraint')!);
      case 'AT_DropConstraint':
        return this.#dropConstraint(name, missing_ok === true);
      case 'AT_AddIdentity':
        if (
          draft.column(name).notNull !== true ||
          (draft.column(name).sql?.expression ?? draft.column(name).sql?.identity) !== undefined
        )
          throw sqlError(
            '55000',
            `column "${name}" of relation "${draft.name}" must be declared NOT NULL, and have no default, before identity can be added`,
          );
        return draft.addIdentity(name, nodeAs(def, 'Constraint')!);
      case 'AT_DropIdentity':
        if (draft.column(name).sql?.identity !== undefined)
          return draft.change(name, {}, { identity: undefined, sequence: undefined });
        if (missing_ok !== true)
          throw sqlError(
            '55000',
            `column "${name}" of relation "${draft.name}" is not an identity column`,
          );
        return;
      default:
        if (!hasNoEffect(command))
          throw unsupported(
            `ALTER TABLE … ${subtype!.slice(3)}`,
            'Create a new table, and copy the rows with INSERT … SELECT.',
          );
    }
  }

  #addColumn(definition: pg.ColumnDef, mayExist: boolean): void {
    const { draft } = this;
    const { ddl } = draft;
    const name = definition.colname!;
    if (mayExist && draft.columns.some((column) => column.name === name))
      return ddl.notice(
        `column "${name}" of relation "${draft.name}" already exists, skipping`,
        '42701',
      );
    for (const constraint of draft.addColumn(definition)) draft.addConstraint(constraint, name);
    const column = draft.column(name);
    const { sequence, expression } = column.sql!;
    if (column.generated !== undefined || (sequence ?? expression) === undefined) return;
    if (
      sequence === undefined &&
      draft.compile(expression!, { kind: 'DEFAULT expression', column }).text !== undefined
    )
      return;
    // Only a session can compute this default.
    const { type, typmod, store } = sqlColumnType(column);
    const query = ddl.parse(
      `SELECT (${sequence === undefined ? expression : nextvalText(sequence)})::${formatType(type, typmod)}`,
    );
    this.#conversions.set(name, async () => {
      const value = (await ddl.run(query)).rows[0]![0]!;
      return value === null || store === undefined ? value : store(value);
    });
  }

  #setType(name: string, { typeName, raw_default: using }: pg.ColumnDef): void {
    const { draft } = this;
    const before = draft.column(name);
    const { precision, scale, type, sql } = columnOfType(name, sqlTree.resolveTypeName(typeName!));
    draft.change(name, { type, precision, scale }, sql);
    if (
      before.sql?.identity !== undefined &&
      !/^int\d$/.test(sqlColumnType(draft.column(name)).type.name)
    )
      throw sqlError('22023', 'identity column type must be smallint, integer, or bigint');
    if (before.sql === undefined && before.default !== undefined)
      draft.change(name, { default: undefined });
    if (before.generated !== undefined) return void this.#changed.add(name);
    const old = this.#old.columns!;
    const value = using ?? { ColumnRef: { fields: [{ String: { sval: name } }] } };
    const { text } = draft.compile(
      value,
      { kind: 'transform expression', column: draft.column(name) },
      old,
    );
    if (text === undefined)
      throw unsupported(
        'a function of the session in USING',
        'Change the type first, and then update the rows.',
      );
    const evaluate = rowExpressionCompiler(draft.ddl.session.database.env)(text, old);
    this.#conversions.set(name, (row) => evaluate(row, { units: 0, bytes: 0 }));
    if (using !== undefined) this.#changed.add(name);
  }

  #dropConstraint(name: string, mayBeMissing: boolean): void {
    const { draft } = this;
    const count = (): number =>
      draft.checks.length + draft.indexes.length + draft.foreignKeys.length;
    const before = count();
    draft.checks = draft.checks.filter((each) => each.name !== name);
    draft.indexes = draft.indexes.filter(
      (each) => each.name !== name || each.constraint === undefined,
    );
    draft.foreignKeys = draft.foreignKeys.filter((key) => foreignKeyName(draft.name, key) !== name);
    if (count() < before) return;
    const message = `constraint "${name}" of relation "${draft.name}" does not exist`;
    if (!mayBeMissing) throw sqlError('42704', message);
    draft.ddl.notice(`${message}, skipping`);
  }

  async commit(): Promise<void> {
    const { draft } = this;
    const { ddl } = draft;
    const old = this.#old;
    const sequences = ownedSequences(old, ddl);
    await withSequences(draft, async () => {
      const { columns, foreignKeys, sql } = draft.finish();
      await this.#releaseDependents({ ...old, columns, sql });
      const keyOf = ({ primaryKey }: CollectionInfo['sql'] = {}): string | undefined =>
        primaryKey?.columns.map((name) => this.renamed[name] ?? name).join();
      const isRekeyed = sql.primaryKey !== undefined && keyOf(sql) !== keyOf(old.sql);
      const conversions = [...this.#conversions].filter(([name]) =>
        columns.some((column) => column.name === name),
      );
      await ddl.collections.alter(old.name, {
        name: collectionNameOf(draft.name),
        dropColumns: this.#dropped,
        renameColumns: this.renamed,
        columns,
        foreignKeys,
        sql: {
          definition: sql,
          changedColumns: [...this.#changed, ...(isRekeyed ? ['_key'] : [])],
          conversions: new Map(conversions),
        },
      });
    });
    await dropOrphans(sequences, ddl);
  }

  /** Checks the views and foreign keys that depend on the table, and with CASCADE drops those that the change breaks. */
  async #releaseDependents(after: CollectionInfo): Promise<void> {
    const { ddl, name } = this.draft;
    const old = this.#old;
    if (name !== sqlNameOf(old)) return refuseRenameWithViews(old, ddl);
    const what =
      this.#dropped.length > 0
        ? `column ${this.#dropped[0]} of table ${name}`
        : `a constraint of table ${name}`;
    const views = viewsOn(old, ddl).filter((view) => !survives(view, after, ddl));
    if (views.length > 0 && this.#dropped.length === 0) refuseRenameWithViews(old, ddl);
    const kept = (index: CollectionInfo['indexes'][number]): boolean =>
      !old.sql?.indexes?.some(({ fields }) => fields.join() === index.fields.join()) ||
      after.sql!.indexes!.some(
        ({ fields, isEnforcing }) => isEnforcing && fields.join() === index.fields.join(),
      );
    const isBroken = (key: NonNullable<CollectionInfo['foreignKeys']>[number]): boolean => {
      const columns = columnPairsOf(key).map(({ references }) => references);
      if (
        key.references.collection !== old.name ||
        columns[0] === '_key' ||
        Object.keys(this.renamed).length > 0
      )
        return false;
      return !isUniqueOn(
        { sql: after.sql, indexes: old.indexes.filter(kept) },
        columns,
        old.shardKey,
      );
    };
    const tables = ddl.everyCollection.filter(
      (other) => other.id !== old.id && other.foreignKeys?.some(isBroken),
    );
    const [dependent] = [...views, ...tables];
    if (dependent !== undefined && !this.cascades) throw dependedOn(what, dependent, ddl);
    await dropAll(views, true, ddl);
    for (const table of tables) await dropForeignKeys(table, isBroken, ddl);
  }
}

/** Whether a view has the same columns once a table has its new definition. */
function survives(view: CollectionInfo, table: CollectionInfo, ddl: Ddl): boolean {
  const whole = ddl.session.database.store.catalog();
  const find: Catalog['find'] = (namespace, name) =>
    name === table.name ? table : whole.find(namespace, name);
  const catalog = {
    find,
    collections: (namespace: string) => whole.collections(namespace),
  } as Catalog;
  const query: pg.Node = {
    SelectStmt: {
      targetList: [{ ResTarget: { val: { ColumnRef: { fields: [{ A_Star: {} }] } } } }],
      fromClause: [{ RangeVar: { relname: sqlNameOf(view) } }],
    },
  };
  try {
    const { columns } = bindStatement(query, { ...ddl.schema, catalog }, []);
    return tableColumns(view).every(({ type }, i) => columns![i]!.type === type);
  } catch (error) {
    if (isThemisError(error)) return false;
    throw error;
  }
}

/** The commands that concern only PostgreSQL's storage, planner or roles. */
function hasNoEffect({ subtype, def }: pg.AlterTableCmd): boolean {
  if (subtype === 'AT_SetRelOptions') return !optionsOf(itemsOf(def)).has('shard_key');
  return /^AT_(ChangeOwner|ResetRelOptions|SetStatistics|SetStorage|SetOptions|ResetOptions|SetCompression|ClusterOn|DropCluster|SetLogged|ValidateConstraint|ReplicaIdentity|DisableRowSecurity)$/.test(
    subtype!,
  );
}

export async function alterTable(
  { relation, cmds, missing_ok }: pg.AlterTableStmt,
  ddl: Ddl,
): Promise<void> {
  const commands = nodesAs(cmds, 'AlterTableCmd');
  const hasEffect = !commands.every(hasNoEffect);
  const table = ddl.target(
    relation!,
    hasEffect ? ['table'] : ['table', 'view', 'sequence'],
    missing_ok,
  );
  if (table === undefined || !hasEffect) return;
  const change = new TableChange(table, ddl);
  // As in PostgreSQL, removals come first and constraints last.
  const pass = ({ subtype }: pg.AlterTableCmd): number =>
    subtype!.startsWith('AT_Drop') ? 0 : subtype === 'AT_AddConstraint' ? 2 : 1;
  for (const command of commands.toSorted((a, b) => pass(a) - pass(b))) change.apply(command);
  await change.commit();
}

export async function rename(
  { renameType, relation, subname, newname, missing_ok }: pg.RenameStmt,
  ddl: Ddl,
): Promise<void> {
  const to = newname!;
  if (renameType === 'OBJECT_INDEX')
    return renameIndex(mustIndex(relation!.relname!, ddl), to, ddl);
  if (relation === undefined || !/TABLE|VIEW|SEQUENCE|COLUMN|TABCONSTRAINT/.test(renameType!))
    throw unsupported('renaming this kind of object', 'Create it under the new name.');
  const isPart = renameType === 'OBJECT_COLUMN' || renameType === 'OBJECT_TABCONSTRAINT';
  const old = ddl.target(relation, isPart ? ['table'] : ['table', 'view', 'sequence'], missing_ok);
  if (old === undefined) return;
  if (!isPart) {
    ddl.mustManage(collectionNameOf(to));
    ddl.isNew({ relname: to });
    if (ddl.relations.ownerOf(sqlNameOf(old)) !== undefined)
      throw unsupported(
        'renaming the sequence of a column',
        'The column keeps its sequence under the old name.',
      );
    refuseRenameWithViews(old, ddl);
    const sql = old.sql && { sql: { definition: { ...old.sql, name: to } } };
    if (kindOf(old) !== 'table' || sql === undefined)
      return void (await ddl.collections.alter(old.name, { name: collectionNameOf(to), ...sql }));
  }
  const change = new TableChange(old, ddl);
  const { draft } = change;
  if (renameType === 'OBJECT_TABCONSTRAINT') renameConstraint(draft, subname!, to);
  else if (renameType === 'OBJECT_COLUMN') {
    const column: ColumnSpec = draft.column(subname!);
    if (draft.columns.some(({ name }) => name === to))
      throw sqlError('42701', `column "${to}" of relation "${draft.name}" already exists`);
    columnOfType(to, sqlColumnType(column));
    draft.renameColumn(subname, to);
    if (draft.shardKey === subname) draft.shardKey = to;
    change.renamed = { [subname!]: to };
  } else {
    draft.name = to;
    draft.renameColumn();
  }
  await change.commit();
}

function renameConstraint(draft: TableDraft, from: string, to: string): void {
  if (!draft.hasConstraint(from))
    throw sqlError('42704', `constraint "${from}" for table "${draft.name}" does not exist`);
  if (draft.hasConstraint(to))
    throw sqlError('42710', `constraint "${to}" for relation "${draft.name}" already exists`);
  const renamed = <Item extends { readonly name?: string | undefined }>(item: Item): Item =>
    item.name === from ? { ...item, name: to } : item;
  draft.checks = draft.checks.map(renamed);
  draft.indexes = draft.indexes.map(renamed);
  draft.foreignKeys = draft.foreignKeys.map(renamed);
}

function mustIndex(name: string, ddl: Ddl): Index {
  const found = ddl.relations.named(name);
  if (found === undefined) throw sqlError('42704', `index "${name}" does not exist`);
  if (!('table' in found)) throw sqlError('42809', `"${name}" is not an index`);
  ddl.mustManage(found.table.collection.name);
  return found;
}

async function renameIndex(index: Index, to: string, ddl: Ddl): Promise<void> {
  ddl.isNew({ relname: to });
  const change = new TableChange(index.table.collection, ddl);
  renameConstraint(change.draft, index.name, to);
  await change.commit();
}

export async function createIndex(create: pg.IndexStmt, ddl: Ddl): Promise<void> {
  const { relation, idxname, accessMethod, if_not_exists, concurrent } = create;
  const table = ddl.target(relation!, ['table'])!;
  if (!['btree', 'hash', 'hnsw'].includes(accessMethod!))
    throw unsupported(
      `the index method "${accessMethod}"`,
      'Use hnsw for vectors. Create text and geospatial indexes with themisdb index create, and query them with aql().',
    );
  if (idxname !== undefined && !ddl.isNew({ relname: idxname }, if_not_exists)) return;
  if (accessMethod === 'hnsw')
    return void (await ddl.collections.createIndex(table.name, hnswIndex(create, table, ddl)));
  // A collection that was declared over HTTP stays that way if it can.
  const plain = table.sql === undefined ? plainIndex(create, table, ddl) : undefined;
  if (plain !== undefined) return void (await ddl.collections.createIndex(table.name, plain));
  const change = new TableChange(table, ddl);
  change.draft.addIndex(create);
  if (concurrent !== true) return change.commit();
  // The online build lets writers continue, and the migration then finds the index ready.
  const built = change.draft.finish().sql.indexes!.at(-1)!;
  await ddl.collections.createIndex(table.name, indexOfSql(built));
  const rest = new TableChange(ddl.collections.get(table.name), ddl);
  rest.draft.indexes.push(built);
  await rest.commit();
}

const metricOfOperatorClass: Readonly<Record<string, string>> = {
  vector_cosine_ops: 'cosine',
  vector_l2_ops: 'l2',
  vector_ip_ops: 'innerProduct',
};

/** Translates pgvector's `USING hnsw (embedding vector_cosine_ops)`. Like other storage parameters, `m` has no effect. */
function hnswIndex(
  { idxname, indexParams, unique, whereClause }: pg.IndexStmt,
  table: CollectionInfo,
  ddl: Ddl,
): IndexSpec {
  const [key, ...others] = nodesAs(indexParams, 'IndexElem');
  if (key!.name === undefined || others.length > 0 || unique === true || whereClause !== undefined)
    throw unsupported(
      'a unique, partial, multicolumn or expression index of the method hnsw',
      'Index one column of type vector(n).',
    );
  const column = tableColumns(table).find(({ name }) => name === key!.name);
  if (column === undefined) throw sqlError('42703', `column "${key!.name}" does not exist`);
  if (column.type !== types.vector || column.typmod < 0)
    throw sqlError('42804', `column "${column.name}" does not have the type vector(n)`);
  const operatorClass = namesOf(key!.opclass).at(-1) ?? '';
  if (!Object.hasOwn(metricOfOperatorClass, operatorClass))
    throw sqlError(
      '42704',
      `operator class "${operatorClass}" does not exist for access method "hnsw"`,
      {
        hint: `Write one of ${Object.keys(metricOfOperatorClass).join(', ')} after the column.`,
      },
    );
  return {
    name: collectionNameOf(
      idxname ?? ddl.freeName([sqlNameOf(table), column.name], 'idx', () => false),
    ),
    type: 'vector',
    fields: [column.name],
    params: objectFrom({ dimension: column.typmod, metric: metricOfOperatorClass[operatorClass]! }),
  };
}

/** Returns the index on attributes that a statement asks for, if its keys are columns or paths such as `doc->>'city'`. */
function plainIndex(
  { idxname, indexParams, unique, whereClause, nulls_not_distinct, options }: pg.IndexStmt,
  table: CollectionInfo,
  ddl: Ddl,
): IndexSpec | undefined {
  const pathOf = (node: pg.Node | undefined): string[] | undefined => {
    if (node !== undefined && 'ColumnRef' in node) {
      const column = tableColumns(table).find(
        ({ name }) => name === namesOf(node.ColumnRef.fields).at(-1),
      );
      return column && (column.rest === undefined ? [column.name] : []);
    }
    const { name, lexpr, rexpr } = nodeAs(node, 'A_Expr') ?? {};
    const key = nodeAs(rexpr, 'A_Const')?.sval?.sval;
    const before =
      /^->>?$/.test(namesOf(name).join()) && key !== undefined && !/[.[\]()]/.test(key)
        ? pathOf(lexpr)
        : undefined;
    return before && [...before, key!];
  };
  const paths = nodesAs(indexParams, 'IndexElem').map(({ name, expr }) =>
    pathOf(expr ?? { ColumnRef: { fields: [{ String: { sval: name! } }] } }),
  );
  if (paths.some((path) => !path?.length) || (whereClause !== undefined && unique === true))
    return undefined;
  return {
    name: collectionNameOf(
      idxname ??
        ddl.freeName([sqlNameOf(table), ...paths.map((path) => path!.at(-1)!)], 'idx', () => false),
    ),
    type: 'persistent',
    fields: paths.map((path) => path!.join('.')),
    ...(unique === true
      ? { unique, sparse: nulls_not_distinct !== true }
      : isOn(optionsOf(options).get('global')) && { global: true }),
  };
}

export async function dropIndexes(
  { objects, missing_ok, behavior }: pg.DropStmt,
  ddl: Ddl,
): Promise<void> {
  for (const object of objects!) {
    const name = namesOf(itemsOf(object)).at(-1)!;
    if (missing_ok === true && ddl.relations.named(name) === undefined) {
      ddl.notice(`index "${name}" does not exist, skipping`);
      continue;
    }
    const { table, stored, constraint } = mustIndex(name, ddl);
    if (constraint !== undefined)
      throw sqlError(
        '2BP01',
        `cannot drop index ${name} because constraint ${name} on table ${table.name} requires it`,
        {
          hint: `You can drop constraint ${name} on table ${table.name} instead.`,
        },
      );
    if (stored !== undefined) await ddl.collections.dropIndex(table.collection.name, stored.id);
    else {
      const change = new TableChange(table.collection, ddl);
      change.cascades = behavior === 'DROP_CASCADE';
      change.draft.indexes = change.draft.indexes.filter((index) => index.name !== name);
      await change.commit();
    }
  }
}

export async function comment(
  { objtype, object, comment: text }: pg.CommentStmt,
  ddl: Ddl,
): Promise<void> {
  const kind = relationKinds[objtype!];
  if (kind === undefined && objtype !== 'OBJECT_COLUMN')
    throw unsupported('a comment on this kind of object', 'Comment on the table or on a column.');
  const parts = namesOf(itemsOf(object));
  const column = kind === undefined ? parts.pop() : undefined;
  if (parts.length === 0) throw sqlError('42601', 'column name must be qualified');
  const old = ddl.target(relationNameOf(parts), [kind ?? 'table'])!;
  if (column === undefined && old.sql !== undefined)
    return void (await ddl.collections.alter(old.name, {
      sql: { definition: { ...old.sql, comment: text || undefined } },
    }));
  const change = new TableChange(old, ddl);
  if (column === undefined) change.draft.comment = text || undefined;
  else change.draft.change(column, {}, { comment: text || undefined });
  await change.commit();
}
