// CREATE, ALTER and DROP TRIGGER. The triggers of a table are part of its definition.
import {
  parentOf,
  partitionsOf,
  sqlKindOf,
  sqlNameOf,
  type CollectionInfo,
  type SqlName,
  type SqlTrigger,
  type TriggerEvent,
  partitionTree,
  type StoredSql,
} from '@themisdb/catalog';
import {
  bindStatement,
  rowTypeOf,
  sqlTree,
  tableColumns,
  type RelationName,
} from '@themisdb/planner';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import { returnsPseudoType } from '../../plpgsql/syntax.ts';
import { conditionNames, isBuiltInTrigger } from '../../plpgsql/trigger-functions.ts';
import { eventBits } from '../../system-catalog/stored-code.ts';
import { deferrableOf } from '../tables/constraint-attributes.ts';
import { anyRelation, qualifiedNameOf, relationNameOf, type Ddl } from '../ddl-context.ts';

const { namesOf, nodesAs } = sqlTree;
const triggersMax = 200;
const timingBits = { before: 2, instead: 64 };

/** Partitions have copies of the row triggers of their parent. Each copy keeps its state, unless it is `replaced`. */
export async function setTriggers(
  table: CollectionInfo,
  all: readonly SqlTrigger[],
  ddl: Ddl,
  replaced?: string,
): Promise<void> {
  await storeTriggers(table, all, ddl);
  for (const { table: partition } of partitionsOf(table, ddl.session.catalog)) {
    await ddl.pause();
    const kept = partition.sql!.triggers?.filter(({ name }) => name !== replaced);
    const copies = all
      .filter(({ level }) => level === 'row')
      .map((each) => kept?.find(({ name }) => name === each.name) ?? each);
    await setTriggers(partition, [...ownTriggers(partition, table), ...copies], ddl, replaced);
  }
}

/** Changes the named triggers of a table, and unless `isOnly` is set, their copies. */
async function patchTriggers(
  table: CollectionInfo,
  names: readonly string[],
  patch: Partial<SqlTrigger>,
  isOnly: boolean,
  ddl: Ddl,
): Promise<void> {
  if (names.length === 0) return;
  const triggers = table.sql!.triggers ?? [];
  await storeTriggers(
    table,
    triggers.map((each) => (names.includes(each.name) ? { ...each, ...patch } : each)),
    ddl,
  );
  if (isOnly) return;
  const copied = names.filter((name) => hasRowTrigger(table, name));
  for (const { table: partition } of partitionsOf(table, ddl.session.schema.catalog())) {
    await ddl.pause();
    await patchTriggers(partition, copied, patch, false, ddl);
  }
}

async function storeTriggers(
  table: CollectionInfo,
  all: readonly SqlTrigger[],
  ddl: Ddl,
): Promise<void> {
  const triggers = all.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const twice = triggers.find(({ name }, i) => name === triggers[i + 1]?.name);
  if (twice !== undefined)
    throw sqlError(
      '42710',
      `trigger "${twice.name}" for relation "${sqlNameOf(table)}" already exists`,
    );
  if (triggers.length > triggersMax)
    throw sqlError('54000', `a table can have at most ${triggersMax} triggers`);
  await ddl.session.schema.alterCollection(table, {
    sql: { ...table.sql, triggers: triggers.length > 0 ? triggers : undefined },
  });
}

/** The triggers that a partition has not inherited. */
export function ownTriggers({ sql }: CollectionInfo, parent: CollectionInfo): SqlTrigger[] {
  return (sql!.triggers ?? []).filter(({ name }) => !hasRowTrigger(parent, name));
}

function hasRowTrigger(table: CollectionInfo | undefined, name: string): boolean {
  return table?.sql?.triggers?.some((each) => each.name === name && each.level === 'row') === true;
}

export async function createTrigger(create: pg.CreateTrigStmt, ddl: Ddl): Promise<void> {
  ddl.mustWriteCode();
  const {
    trigname,
    relation,
    row = false,
    timing = 0,
    events = 0,
    whenClause,
    isconstraint,
    replace = false,
  } = create;
  const table = ddl.target(relation!, ['table', 'view'], false, 't')!;
  const isView = table.sql?.view !== undefined;
  if (isView ? row && timing !== timingBits.instead : timing === timingBits.instead)
    throw sqlError('42809', `"${relation!.relname}" is a ${sqlKindOf(table)}`, {
      detail: 'It cannot have triggers of this kind.',
    });
  if (isView)
    throw unsupported(
      'a trigger on a view',
      'Views are read-only. Call a function that writes to the tables.',
    );
  if (table.model === 'timeseries' || table.encryption !== undefined)
    throw unsupported(
      'a trigger on a time series or an encrypted collection',
      'Follow the change feed.',
    );
  const transitions = nodesAs(create.transitionRels, 'TriggerTransition');
  if (transitions.length > 0 && row && table.sql?.partitioning !== undefined)
    throw unsupported(
      'a transition table in a row trigger of a partitioned table',
      'Use a statement trigger.',
    );
  const trigger: SqlTrigger = {
    name: trigname!,
    timing: timing === timingBits.before ? 'before' : 'after',
    level: row ? 'row' : 'statement',
    events: (Object.keys(eventBits) as TriggerEvent[]).filter((event) => events & eventBits[event]),
    columns: create.columns && namesOf(create.columns),
    function: mustTriggerFunction(create, ddl),
    args: nodesAs(create.args, 'String').map(({ sval = '' }) => sval),
    enabled: 'O',
    oldTable: transitions.find(({ isNew }) => !isNew)?.name,
    newTable: transitions.find(({ isNew }) => isNew)?.name,
    isConstraint: isconstraint,
    deferrable: deferrableOf(create),
  };
  if (row && trigger.events.includes('truncate'))
    throw sqlError('0A000', 'TRUNCATE FOR EACH ROW triggers are not supported');
  for (const [i, name] of (trigger.columns ?? []).entries()) {
    if (tableColumns(table).every((each) => each.name !== name))
      throw sqlError('42703', `column "${name}" of relation "${relation!.relname}" does not exist`);
    if (trigger.columns!.indexOf(name) < i)
      throw sqlError('42701', `column "${name}" specified more than once`);
  }
  for (const transition of transitions) checkTransition(trigger, transition);
  const condition = whenClause && storedCondition(trigger, whenClause, table, ddl);
  const isInherited = hasRowTrigger(parentOf(table, ddl.session.schema.catalog()), trigger.name);
  await setTriggers(
    table,
    [
      ...(table.sql?.triggers ?? []).filter(
        (each) => !replace || each.name !== trigname || each.isConstraint === true || isInherited,
      ),
      { ...trigger, condition },
    ],
    ddl,
    trigname,
  );
}

function mustTriggerFunction({ funcname }: pg.CreateTrigStmt, ddl: Ddl): SqlName {
  const [name, schema] = namesOf(funcname).reverse() as [string, string?];
  const entry = ddl.names
    .routines(name, schema)
    .find(({ sql }) => sql!.routine!.parameters.length === 0);
  if (
    entry === undefined &&
    isBuiltInTrigger(name) &&
    ddl.names.hasRoutines(schema ?? 'pg_catalog')
  )
    return { schema: 'pg_catalog', name };
  if (entry === undefined)
    throw sqlError('42883', `function ${namesOf(funcname).join('.')}() does not exist`);
  if (!returnsPseudoType(entry.sql!.routine!, 'trigger'))
    throw sqlError('42P17', `function ${name} must return type trigger`);
  const { privileges, caller } = ddl.session;
  if (!privileges.mayUseSchema(caller.principal, entry))
    throw sqlError('42501', `permission denied for schema ${qualifiedNameOf(entry).schema}`);
  if (!privileges.has(caller.principal, entry, 'X'))
    throw sqlError('42501', `permission denied for function ${name}`);
  return qualifiedNameOf(entry);
}

function checkTransition(
  { timing, events, columns, oldTable, newTable }: SqlTrigger,
  { isNew = false, isTable, name }: pg.TriggerTransition,
): void {
  const side = isNew ? 'NEW' : 'OLD';
  if (timing !== 'after')
    throw sqlError('42P17', 'transition table name can only be specified for an AFTER trigger');
  if (isTable !== true || events.length > 1 || columns !== undefined || events[0] === 'truncate')
    throw sqlError(
      '0A000',
      'transition tables need a trigger for one of INSERT, UPDATE and DELETE, without a column list',
    );
  if (events[0] === (isNew ? 'delete' : 'insert'))
    throw sqlError(
      '42P17',
      `${side} TABLE cannot be specified for a trigger on ${events[0].toUpperCase()}`,
    );
  if (oldTable === newTable || name !== (isNew ? newTable : oldTable))
    throw sqlError('42P17', `${side} TABLE needs one name of its own`);
}

function storedCondition(
  { level, events }: SqlTrigger,
  clause: pg.Node,
  table: CollectionInfo,
  ddl: Ddl,
): StoredSql {
  sqlTree.walk(clause, (node) => {
    if ('SubLink' in node) throw sqlError('0A000', 'cannot use subquery in trigger WHEN condition');
    if (!('ColumnRef' in node)) return;
    const [side, column] = namesOf(node.ColumnRef.fields);
    const lacking =
      level === 'statement'
        ? level
        : events.find((event) => event === (side === 'old' ? 'insert' : 'delete'))?.toUpperCase();
    if (lacking !== undefined)
      throw sqlError(
        '42P17',
        `${lacking} trigger's WHEN condition cannot reference ${side!.toUpperCase()} values`,
      );
    if (/^(ctid|tableoid)$/.test(column ?? ''))
      throw sqlError('42P17', "a trigger's WHEN condition cannot reference system columns");
  });
  const text = ddl.source.of(clause);
  return ddl.storeExpression(text, { own: 'transition rows' }, (whereClause, schema) => {
    const tree = { SelectStmt: { whereClause } };
    const { names, slots } = conditionNames().link({ tree, text, offset: 0 });
    bindStatement(
      tree,
      { ...schema, variables: { names, conflict: 'error' } },
      slots.map(() => rowTypeOf(table)),
    );
  });
}

function mustHaveTrigger(table: CollectionInfo, name: string): readonly SqlTrigger[] {
  if (table.sql?.triggers?.some((each) => each.name === name)) return table.sql.triggers;
  throw sqlError('42704', `trigger "${name}" for table "${sqlNameOf(table)}" does not exist`);
}

export async function changeTrigger(
  relation: RelationName,
  name: string,
  patch: Partial<SqlTrigger>,
  ddl: Ddl,
): Promise<void> {
  const table = ddl.target(relation, anyRelation)!;
  const before = ddl.session.schema.catalog();
  mustHaveTrigger(table, name);
  const isRenamed = patch.name !== undefined;
  if (isRenamed && hasRowTrigger(parentOf(table, before), name))
    throw unsupported('renaming an inherited trigger', 'Rename it on the partitioned table.');
  await patchTriggers(table, [name], patch, !isRenamed, ddl);
  for (const each of partitionTree(table, before))
    await ddl.keepOid(each, ['trigger'], name, patch.name ?? name);
}

export async function dropTrigger({ objects, missing_ok }: pg.DropStmt, ddl: Ddl): Promise<void> {
  const parts = namesOf(sqlTree.itemsOf(objects![0]));
  const name = parts.pop()!;
  const table = ddl.target(relationNameOf(parts), anyRelation, missing_ok);
  if (table === undefined) return;
  if (missing_ok === true && !table.sql?.triggers?.some((each) => each.name === name))
    return ddl.notice(
      `trigger "${name}" for relation "${parts.join('.')}" does not exist, skipping`,
    );
  const parent = parentOf(table, ddl.session.schema.catalog());
  if (parent !== undefined && hasRowTrigger(parent, name))
    throw sqlError(
      '2BP01',
      `cannot drop trigger ${name} because it is inherited from table ${sqlNameOf(parent)}`,
    );
  await setTriggers(
    table,
    mustHaveTrigger(table, name).filter((each) => each.name !== name),
    ddl,
  );
}

/** Carries out ENABLE and DISABLE TRIGGER among the commands of ALTER TABLE. */
export async function enableTriggers(
  table: CollectionInfo | undefined,
  commands: readonly pg.AlterTableCmd[],
  isOnly: boolean,
  ddl: Ddl,
): Promise<void> {
  if (table === undefined) return;
  const all = table.sql?.triggers?.map(({ name }) => name) ?? [];
  for (const { subtype, name } of commands.filter((each) => each.subtype!.includes('Trig'))) {
    await ddl.pause();
    const enabled = (/Disable|Always|Replica/.exec(subtype!)?.[0][0] ??
      'O') as SqlTrigger['enabled'];
    if (name !== undefined) mustHaveTrigger(table, name);
    const names = name === undefined ? all : [name];
    await patchTriggers(ddl.current(table)!, names, { enabled }, isOnly, ddl);
  }
}
