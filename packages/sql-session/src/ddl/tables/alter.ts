import { equalValues, hasCode, isObject, throwIfAborted, objectFrom } from '@themisdb/base';
import {
  collectionNameOf,
  isAudited,
  isTemporary,
  referrersOf,
  sqlKindOf,
  sqlSchemaOf,
  type CollectionInfo,
  type IndexSpec,
  type SqlTuning,
  dependentsOfIndex,
} from '@themisdb/catalog';
import { dependedOn } from '../dependencies.ts';
import {
  compileGinIndex,
  findRelation,
  hasAttributes,
  indexedExpression,
  type RelationName,
  sqlTree,
  tableColumns,
  textField,
} from '@themisdb/planner';
import {
  isSpatial,
  sqlError,
  toSqlError,
  types,
  unsupported,
  type pg,
  isVector,
} from '@themisdb/sql';
import { belongsToCollection, indexOfSql } from '@themisdb/storage';
import { Analyzers } from '@themisdb/database';
import type { Index } from '../../system-catalog/names/relations.ts';
import {
  anyRelation,
  isOn,
  objectNameOf,
  optionsOf,
  qualifiedNameOf,
  type Ddl,
} from '../ddl-context.ts';
import { addIndex } from './draft-indexes.ts';
import { checkedOptions, mustBeDefaultStorage, tuningOf, type OptionOwner } from './options.ts';
import { failBuild } from './failed-build.ts';
import { giveTo } from '../access/owners.ts';
import { inheritedNames } from './partition-draft.ts';
import {
  alterPartition,
  mustAllowOnly,
  mustKeepPartitioning,
  switchInheritedKeys,
} from './partitions.ts';
import { switchRowSecurity } from '../access/policies.ts';
import { TableChange } from './table-change.ts';
import { hasNoEffect } from './table-properties.ts';
import {
  invertedClassOf,
  isInverted,
  vectorClassesOf,
} from '../../system-catalog/tables/operator-classes.ts';
import { enableTriggers } from '../routines/trigger-statements.ts';
import { tuningAfter } from './tuning.ts';
import { secondsOf, tryAddProperties, tryAlterModel } from './models.ts';
import { definitionOption, type IndexDefinition } from './json-options.ts';
import { compileFields } from './draft-compiler.ts';

const { namesOf, nodeAs, nodesAs } = sqlTree;

export async function alterTable(statement: pg.AlterTableStmt, ddl: Ddl): Promise<void> {
  await alterDefinition(statement, ddl);
  for (const command of nodesAs(statement.cmds, 'AlterTableCmd')) {
    await ddl.pause();
    const table = findRelation(statement.relation!, ddl.schema);
    if (table === undefined) return;
    if (command.newowner === undefined) await switchRowSecurity(table, command, ddl);
    else await giveTo(command.newowner, table, ddl);
  }
}

/** A foreign key also protects the other table, so owning one of the two is not enough. @throws 42501 */
function hasKeysToDisable(table: CollectionInfo | undefined, ddl: Ddl): boolean {
  if (
    table === undefined ||
    (table.foreignKeys?.length ?? 0) + referrersOf(ddl.session.schema.catalog(), table).length === 0
  )
    return false;
  ddl.mustManageAll();
  return true;
}

/** PostgreSQL runs the commands of one statement in this order, and all others after them. */
const passes: readonly RegExp[] = [
  /^AT_Drop(?!Cluster)/,
  /^AT_AlterColumnType$/,
  /^AT_AddColumn$/,
  /^AT_(SetNotNull|AddConstraint)$/,
  /^AT_(ColumnDefault|AddIdentity)$/,
];

function passOf({ subtype, def }: pg.AlterTableCmd): number {
  const dropsDefault = subtype === 'AT_ColumnDefault' && def === undefined;
  const pass = dropsDefault ? 0 : passes.findIndex((pattern) => pattern.test(subtype!));
  return pass < 0 ? passes.length : pass;
}

async function alterDefinition(
  { relation, cmds, missing_ok, objtype }: pg.AlterTableStmt,
  ddl: Ddl,
): Promise<void> {
  const given = nodesAs(cmds, 'AlterTableCmd');
  const isOnly = relation!.inh !== true;
  if (given.some(({ subtype }) => subtype!.includes('Trig')))
    await enableTriggers(ddl.target(relation!, ['table'], missing_ok), given, isOnly, ddl);
  const commands = given.filter(
    (command) =>
      !hasNoEffect(command) &&
      (command.subtype !== 'AT_DisableTrigAll' ||
        hasKeysToDisable(findRelation(relation!, ddl.schema), ddl)),
  );
  const tuned = (before: SqlTuning | undefined, owner: OptionOwner): SqlTuning | undefined =>
    commands.reduce((tuning, command) => {
      const after = tuningAfter(tuning, command, owner);
      if (after === undefined) throw sqlError('42809', `"${relation!.relname}" is not a table`);
      return after;
    }, before);
  if (objtype === 'OBJECT_INDEX') {
    const index = targetIndex(relation!, ddl, missing_ok);
    // The index of a partition belongs to an equal one of its parent.
    if (index === undefined || commands.every(({ subtype }) => subtype === 'AT_AttachPartition'))
      return;
    if (index.stored !== undefined)
      throw unsupported('ALTER INDEX for this index', 'Drop the index, and create it again.');
    const { collection } = index.table;
    const indexes = collection.sql?.indexes?.map((each) =>
      each.name === index.name
        ? { ...each, tuning: tuned(each.tuning, index.method as OptionOwner) }
        : each,
    );
    return void (await ddl.redefine(collection, { sql: { indexes } }));
  }
  const table = ddl.target(relation!, anyRelation, missing_ok);
  if (table === undefined || commands.length === 0) return;
  if (commands.some((command) => changesAudit(command, table, ddl))) ddl.mustChangeAudit();
  const kind = sqlKindOf(table);
  if (kind !== 'table')
    return void (await ddl.redefine(table, {
      sql: { tuning: tuned(table.sql!.tuning, kind === 'view' ? kind : 'table') },
    }));
  const partition = nodeAs(commands[0]!.def, 'PartitionCmd');
  if (partition !== undefined) return await alterPartition(table, partition, ddl);
  const lastSwitch = commands.findLast(({ subtype }) => subtype!.endsWith('TrigAll'));
  const skipsForeignKeys = lastSwitch?.subtype === 'AT_DisableTrigAll' || undefined;
  if (lastSwitch !== undefined && !isOnly) await switchInheritedKeys(table, skipsForeignKeys, ddl);
  // Frameworks do this to all tables for each set of fixtures, so it bypasses the checks of a migration.
  if (commands.every(({ subtype }) => subtype!.endsWith('TrigAll'))) {
    if (table.columns === undefined) return;
    if (table.sql !== undefined)
      return void (await ddl.session.schema.alterCollection(table, {
        sql: { ...table.sql, skipsForeignKeys },
      }));
  }
  if (await tryAddProperties(table, commands, ddl)) return;
  if (commands.length === 1 && (await tryAlterModel(table, commands[0]!, ddl))) return;
  const change = new TableChange(table, ddl);
  change.isOnly = isOnly;
  change.isValidation = commands.every(({ subtype }) => subtype === 'AT_ValidateConstraint');
  for (const command of commands) {
    mustKeepPartitioning(change.draft, command);
    if (isOnly) mustAllowOnly(change.draft, command);
  }
  for (const command of commands.toSorted((a, b) => passOf(a) - passOf(b))) {
    await ddl.pause();
    change.apply(command);
  }
  await change.commit();
}

/** A detached partition no longer follows its parent. */
function changesAudit(
  { subtype, def }: pg.AlterTableCmd,
  table: CollectionInfo,
  ddl: Ddl,
): boolean {
  return subtype!.endsWith('RelOptions')
    ? optionsOf(sqlTree.itemsOf(def)).has('audit')
    : subtype === 'AT_DetachPartition' && isAudited(table, ddl.session.schema.catalog());
}

/** Finds an index that the statement changes. Returns undefined, with a notice, if it may be missing and is. */
export function targetIndex(
  { schemaname: schema, relname }: RelationName,
  ddl: Ddl,
  mayBeMissing: boolean = false,
): Index | undefined {
  const found = ddl.names.findRelation({ schema, name: relname! });
  if (found === undefined && mayBeMissing) {
    ddl.notice(`index "${relname}" does not exist, skipping`);
    return undefined;
  }
  if (found === undefined) throw sqlError('42704', `index "${relname}" does not exist`);
  if (!('table' in found)) throw sqlError('42809', `"${relname}" is not an index`);
  ddl.mustManage(found.table.collection.name);
  return found;
}

export async function createIndex(create: pg.IndexStmt, ddl: Ddl): Promise<void> {
  const { relation, idxname, accessMethod, if_not_exists, concurrent } = create;
  const table = ddl.target(relation!, ['table', 'materialized view'])!;
  mustBeDefaultStorage(create.tableSpace);
  ddl.session.database.diskLimits.mustHaveRoom(ddl.session.caller);
  if (create.indexParams!.length > 32)
    throw sqlError('54011', 'cannot use more than 32 columns in an index');
  if (
    !['btree', 'hash', 'brin', 'hnsw', 'ivfflat', 'gin', 'gist', 'spgist', 'ttl'].includes(
      accessMethod!,
    )
  )
    throw unsupported(
      `the index method "${accessMethod}"`,
      'Use hnsw for vectors, gin for texts, gist for locations, and ttl to let rows expire.',
    );
  checkedOptions(create.options, accessMethod as OptionOwner);
  // A dump repeats the indexes that are created with their table.
  const fields = attributePaths(create, table).map((path) => path?.join('.'));
  if (
    create.unique !== true &&
    table.indexes.some(
      (own) =>
        belongsToCollection(table, own) &&
        idxname === `${relation!.relname}_${own.name}` &&
        own.fields.join() === fields.join(),
    )
  )
    return;
  if (
    idxname !== undefined &&
    !ddl.isNew({ schema: sqlSchemaOf(table), name: idxname }, if_not_exists)
  )
    return;
  const defined = definitionOption(optionsOf(create.options));
  if (defined !== undefined) {
    const unique = create.unique ?? defined.unique;
    return buildIndex(
      table,
      { ...defined, unique, name: idxname && collectionNameOf(idxname) },
      ddl,
      () => nameAnalyzer(defined, ddl),
    );
  }
  if (accessMethod === 'hnsw' || accessMethod === 'ivfflat') {
    const tuning = tuningOf(create.options);
    const isCast = nodesAs(create.indexParams, 'IndexElem')[0]!.expr !== undefined;
    return buildTunedIndex(
      table,
      hnswIndex(create, table, ddl),
      isCast ? { ...tuning, castsToHalf: true } : tuning,
      ddl,
    );
  }
  const special = accessMethod === 'ttl' ? ttlIndex(create, table) : geoIndex(create, table);
  if (special !== undefined) {
    if (create.unique === true || (create.whereClause ?? create.indexIncludingParams) !== undefined)
      throw unsupported(
        `UNIQUE, INCLUDE or WHERE in a ${special.type} index`,
        'Leave the clause out.',
      );
    const name = collectionNameOf(
      idxname ??
        ddl.freeName(
          qualifiedNameOf(table),
          special.fields.map((field) => field.replaceAll('.', '_')),
          'idx',
        ),
    );
    return buildIndex(table, { ...special, name }, ddl);
  }
  const isCollection = table.sql === undefined || table.columns === undefined;
  if (isInverted(accessMethod) && isCollection)
    return buildIndex(table, ginIndex(create, table, ddl), ddl);
  // A collection that was declared over HTTP stays that way if it can.
  const plain = isCollection ? plainIndex(create, table, ddl) : undefined;
  if (plain !== undefined) return buildIndex(table, plain, ddl);
  const change = new TableChange(table, ddl);
  change.isOnly = relation!.inh !== true;
  addIndex(change.draft, create);
  if (concurrent !== true || isTemporary(table.name)) return change.commit();
  // The online build lets writers continue, and the migration then finds the index ready.
  const { sql } = await change.draft.finish();
  const built = sql.indexes!.at(-1)!;
  await buildIndex(table, indexOfSql(compileFields(change.draft, built)), ddl, () => {
    const rest = new TableChange(ddl.collections.get(table.name), ddl);
    rest.draft.indexes.push(built);
    return rest.commit();
  }).catch((error: unknown) => failBuild(error, { ...table, sql }));
}

/** Named analyzers are not transactional, so only a statement that runs alone can create them. */
async function nameAnalyzer(
  { analyzerNames = [], params }: IndexDefinition,
  ddl: Ddl,
): Promise<void> {
  const { session } = ddl;
  for (const name of analyzerNames) {
    const definition = params?.['analyzer'];
    if (!isObject(definition))
      throw sqlError('22023', '"analyzerNames" needs the definition of an analyzer in "params"');
    if (
      equalValues(
        session.catalog.findAnalyzer(session.namespace, name)?.definition ?? null,
        definition,
      )
    )
      continue;
    ddl.mustManageAll();
    if (session.schemaTransaction === undefined)
      await new Analyzers(session).create(name, definition);
    else
      ddl.scope.notice(
        'WARNING',
        '01000',
        `the index has its analyzer, but the name "${name}" cannot be created in a transaction; use POST /analyzers`,
      );
  }
}

function buildTunedIndex(
  table: CollectionInfo,
  spec: IndexSpec,
  own: SqlTuning | undefined,
  ddl: Ddl,
): Promise<void> {
  return buildIndex(table, spec, ddl, async () => {
    const built = ddl.collections.get(table.name);
    const tuning = built.sql?.tuning;
    if (built.sql === undefined || (own ?? tuning?.ofIndexes) === undefined) return;
    const others =
      tuning?.ofIndexes?.filter(({ name }) => table.indexes.some((index) => index.name === name)) ??
      [];
    await ddl.redefine(built, {
      sql: { tuning: { ...tuning, ofIndexes: [...others, { ...own, name: spec.name! }] } },
    });
  });
}

/** Builds an index and runs `finish`. Even outside a transaction, a cancellation or a failure leaves no index behind. */
async function buildIndex(
  table: CollectionInfo,
  spec: IndexSpec,
  ddl: Ddl,
  finish?: () => Promise<void>,
): Promise<void> {
  if (table.sql?.partitioning !== undefined)
    throw unsupported(
      'a concurrent, vector, spatial or TTL index on a partitioned table',
      'Create the index on each partition.',
    );
  const { signal, transaction } = ddl.names.statement!;
  // A failed transaction may have left the table locked.
  if (table.state === 'locked') await ddl.session.database.store.recoverSchema();
  const { index, isNew } = await ddl.collections.createIndex(table.name, spec, () => {
    if (signal?.aborted === true) throw sqlError('57014', toSqlError(signal.reason).message);
  });
  try {
    throwIfAborted(signal);
    await finish?.();
  } catch (error) {
    // After an unknown outcome, the table's definition may name the index.
    if (isNew && transaction === undefined && !hasCode(error, 'UNKNOWN_OUTCOME'))
      await ddl.session.schema.dropIndex(table, index);
    throw error;
  }
}

/** Translates pgvector's `USING hnsw (embedding vector_cosine_ops)`. Like other storage parameters, `m` has no effect. */
function hnswIndex(
  { idxname, indexParams, unique, whereClause, accessMethod }: pg.IndexStmt,
  table: CollectionInfo,
  ddl: Ddl,
): IndexSpec {
  const [key, ...others] = nodesAs(indexParams, 'IndexElem');
  const cast = sqlTree.nodeAs(key!.expr, 'TypeCast');
  const columnName = key!.name ?? namesOf(sqlTree.nodeAs(cast?.arg, 'ColumnRef')?.fields).at(-1);
  if (columnName === undefined || others.length > 0 || unique === true)
    throw unsupported(
      'a unique, multicolumn or expression index of the method hnsw',
      'Index one column of type vector(n), or its cast to halfvec(n).',
    );
  const column = tableColumns(table).find(({ name }) => name === columnName);
  if (column === undefined) throw sqlError('42703', `column "${columnName}" does not exist`);
  if (!isVector(column.type) || column.typmod < 0)
    throw sqlError(
      '42804',
      `column "${column.name}" does not have the type vector(n) or halfvec(n)`,
    );
  const { type, typmod } = cast === undefined ? column : sqlTree.resolveTypeName(cast.typeName!);
  if (cast !== undefined && (type !== types.halfvec || typmod !== column.typmod))
    throw unsupported(
      'this cast in an index of the method hnsw',
      `Index the column, or its cast to halfvec(${column.typmod}).`,
    );
  const classes = vectorClassesOf(type);
  const operatorClass =
    namesOf(key!.opclass).at(-1) ?? (accessMethod === 'ivfflat' ? 'vector_l2_ops' : '');
  const metric = classes.get(operatorClass);
  if (metric === undefined)
    throw sqlError(
      '42704',
      `operator class "${operatorClass}" does not exist for access method "hnsw"`,
      { hint: `Write one of ${[...classes.keys()].join(', ')} after the column.` },
    );
  if (whereClause !== undefined)
    ddl.notice(
      'the vector index covers all rows, and applies the conditions of each query while it searches',
    );
  return {
    name: collectionNameOf(idxname ?? ddl.freeName(qualifiedNameOf(table), [column.name], 'idx')),
    type: 'vector',
    fields: [column.attribute],
    params: objectFrom({ dimension: column.typmod, metric }),
  };
}

/** The inverted index of a collection that has no definition in SQL. */
function ginIndex(
  { idxname, indexParams, unique, whereClause, accessMethod }: pg.IndexStmt,
  table: CollectionInfo,
  ddl: Ddl,
): IndexSpec {
  if (unique === true)
    throw sqlError('0A000', `access method "${accessMethod}" does not support unique indexes`);
  if (whereClause !== undefined)
    throw unsupported(
      `a partial ${accessMethod} index on a collection`,
      'Leave out the WHERE clause.',
    );
  const keys = nodesAs(indexParams, 'IndexElem').map(({ name, expr, opclass }) => ({
    node: expr ?? { ColumnRef: { fields: [{ String: { sval: name! } }] } },
    classFor: invertedClassOf.bind(undefined, accessMethod!, namesOf(opclass).at(-1)),
  }));
  const name =
    idxname ??
    ddl.freeName(
      qualifiedNameOf(table),
      keys.map(({ node }) => sqlTree.columnNameOf(node) ?? 'expr'),
      'idx',
    );
  return indexOfSql({
    name: collectionNameOf(name),
    keys: [],
    isUnique: false,
    isEnforcing: false,
    ...compileGinIndex(keys, undefined, table, ddl.schema),
  });
}

/** The attribute that a column or an expression such as `doc->>'city'` reads. */
function pathOf(node: pg.Node | undefined, table: CollectionInfo): string[] | undefined {
  const below = (path: string[] | undefined, keys: readonly string[]): string[] | undefined =>
    path === undefined || /[.[\]()*]/.test(keys.join()) ? undefined : [...path, ...keys];
  if (node === undefined) return undefined;
  if ('ColumnRef' in node) {
    const name = namesOf(node.ColumnRef.fields).at(-1)!;
    const column = tableColumns(table).find((each) => each.name === name);
    if (column !== undefined) return column.rest === undefined ? [column.attribute] : [];
    return hasAttributes(table) ? below([], [name]) : undefined;
  }
  if ('A_Indirection' in node)
    return below(pathOf(node.A_Indirection.arg, table), namesOf(node.A_Indirection.indirection));
  const { name, lexpr, rexpr } = nodeAs(node, 'A_Expr') ?? {};
  const { arg, typeName } = nodeAs(rexpr, 'TypeCast') ?? {};
  const key = nodeAs(namesOf(typeName?.names).at(-1) === 'text' ? arg : rexpr, 'A_Const')?.sval
    ?.sval;
  return /^->>?$/.test(namesOf(name).join()) && key !== undefined
    ? below(pathOf(lexpr, table), [key])
    : undefined;
}

function attributePaths(
  { indexParams }: pg.IndexStmt,
  table: CollectionInfo,
): (string[] | undefined)[] {
  return nodesAs(indexParams, 'IndexElem').map(({ name, expr }) =>
    pathOf(expr ?? { ColumnRef: { fields: [{ String: { sval: name! } }] } }, table),
  );
}

function ttlIndex(create: pg.IndexStmt, table: CollectionInfo): IndexSpec {
  const [path, ...others] = attributePaths(create, table);
  const after = optionsOf(create.options).get('expire_after');
  const type =
    tableColumns(table).find(({ attribute }) => attribute === path?.[0])?.type ?? types.jsonb;
  if (
    !path?.length ||
    others.length > 0 ||
    after === undefined ||
    !/^(timestamp|date|int[48]|float8|text|jsonb)/.test(type.name)
  )
    throw sqlError(
      '42P17',
      'a TTL index needs one column that holds a time, and the parameter expire_after',
      {
        hint: "For example, CREATE INDEX ON sessions USING ttl (created) WITH (expire_after = '1 day').",
      },
    );
  return {
    type: 'ttl',
    fields: [path.join('.')],
    params: objectFrom({ expireAfter: secondsOf(after) }),
  };
}

/** Translates a GiST index on a shape, an attribute, or a point that is made of two of them. */
function geoIndex(create: pg.IndexStmt, table: CollectionInfo): IndexSpec | undefined {
  const [key, ...others] = nodesAs(create.indexParams, 'IndexElem');
  if (create.accessMethod !== 'gist' || others.length > 0 || key!.opclass !== undefined)
    return undefined;
  const { funcname, args = [] } = nodeAs(key!.expr, 'FuncCall') ?? {};
  const paths =
    namesOf(funcname).at(-1) === 'st_makepoint'
      ? args.map((node) => pathOf(nodeAs(node, 'TypeCast')?.arg ?? node, table)).reverse()
      : attributePaths(create, table);
  const column = tableColumns(table).find(({ name }) => name === key!.name);
  const isShape = column
    ? isSpatial(column.type) || (column.type === types.jsonb && !column.spec?.sql)
    : paths.length === 2 || table.columns === undefined;
  return isShape && paths.every((path) => path?.length)
    ? { type: 'geo', fields: paths.map((path) => path!.join('.')) }
    : undefined;
}

/** Returns the index on attributes that a statement asks for, if its keys are columns, paths such as `doc->>'city'`, or functions of paths. */
function plainIndex(create: pg.IndexStmt, table: CollectionInfo, ddl: Ddl): IndexSpec | undefined {
  const { idxname, indexParams, unique, whereClause, nulls_not_distinct, options } = create;
  const keys = nodesAs(indexParams, 'IndexElem');
  const paths = attributePaths(create, table);
  const fields = paths.map((path, i) => {
    const { expr } = keys[i]!;
    if (!path?.length)
      return expr && table.columns === undefined
        ? indexedExpression(expr, table, ddl.schema)
        : undefined;
    // Different values can have the same text, such as 7 and "7".
    return unique === true && namesOf(nodeAs(expr, 'A_Expr')?.name).join() === '->>'
      ? textField(path)
      : path.join('.');
  });
  // An index without uniqueness may hold more rows than its predicate asks for, but an expression could fail on them.
  if (
    fields.includes(undefined) ||
    (whereClause !== undefined && (unique === true || paths.includes(undefined)))
  )
    return undefined;
  return {
    name: collectionNameOf(
      idxname ??
        ddl.freeName(
          qualifiedNameOf(table),
          paths.map((path) => path?.at(-1) ?? 'expr'),
          'idx',
        ),
    ),
    type: 'persistent',
    fields: fields as string[],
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
    await ddl.pause();
    const index = targetIndex(objectNameOf(object), ddl, missing_ok);
    if (index === undefined) continue;
    const { name, table, stored, constraint } = index;
    if (constraint !== undefined)
      throw sqlError(
        '2BP01',
        `cannot drop index ${name} because constraint ${name} on table ${table.name} requires it`,
        {
          hint: `You can drop constraint ${name} on table ${table.name} instead.`,
        },
      );
    if (inheritedNames(table.collection, ddl).indexes.includes(name))
      throw sqlError('2BP01', `cannot drop index ${name} because it is inherited`, {
        hint: 'You can drop the index of the partitioned table instead.',
      });
    const cascades = behavior === 'DROP_CASCADE';
    if (stored !== undefined) {
      const dependents = dependentsOfIndex(table.collection, name, ddl.session.schema.catalog());
      if (dependents.length > 0 && !cascades)
        throw dependedOn(`index ${name}`, dependents[0]!, ddl);
      await ddl.cascades.dropDependents(dependents, ddl);
      await ddl.collections.dropIndex(table.collection.name, stored.id);
    } else {
      const change = new TableChange(table.collection, ddl);
      change.dropIndex(name, cascades);
      await change.commit();
    }
  }
}
