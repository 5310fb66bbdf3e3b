// Domains and composite types. Both are defined like tables, a domain with the one column `value`. A column of such a
// type has a copy of the definition, so that every writer can check and convert its values.
import { domainOf, sqlColumnType } from '@themisdb/models';
import {
  sqlNameOf,
  sqlSchemaOf,
  byOid,
  columnIdsOf,
  copiersOf,
  entryWithOid,
  isDeepEqual,
  isCompositeOrDomain,
  isSameColumnType,
  storesRows,
  type CollectionInfo,
  type ColumnSpec,
  type Catalog,
} from '@themisdb/catalog';
import {
  defaultOfColumn,
  sqlTree,
  typeDefinedBy,
  typeEntryNamed,
  type RelationName,
} from '@themisdb/planner';
import {
  qualifiedName,
  quoteIdentifier,
  sqlError,
  changesIntervalUnits,
  formatType,
  unsupported,
  type DomainDefinition,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import { columnOfAttribute } from '@themisdb/protocol';
import { relationNameOf, type Ddl } from '../ddl-context.ts';
import { queryLockedTable } from '../tables/row-checks.ts';
import { mustBeNewType, targetType } from './enum-statements.ts';
import { TableChange } from '../tables/table-change.ts';
import { columnOfType, TableDraft } from '../tables/table-draft.ts';
import { recompile, recompileBodiesNaming, recompileUsers } from '../recompile.ts';
import { isNameOf } from '../dependencies.ts';

const { namesOf, nodeAs, nodesAs } = sqlTree;

export function targetOfKind(
  name: RelationName,
  kind: 'composite' | 'domain',
  ddl: Ddl,
): CollectionInfo {
  const found = targetType(name, ddl)!;
  if (found.sql!.kind !== kind)
    throw sqlError(
      '42809',
      `${name.relname} is not a ${kind === 'domain' ? kind : 'composite type'}`,
    );
  return found;
}

async function createType(
  written: pg.RangeVar,
  kind: 'composite' | 'domain',
  ddl: Ddl,
  fill: (draft: TableDraft) => Promise<unknown>,
): Promise<void> {
  const name = ddl.place(written);
  mustBeNewType(name, ddl);
  const draft = new TableDraft(ddl, name);
  draft.properties = { kind };
  await fill(draft);
  if (draft.sequences.size > 0) throw sqlError('42704', 'type "serial" does not exist');
  const { columns, sql } = await draft.finish();
  await ddl.create(name, { model: 'relational', columns, sql });
}

export function createComposite(
  { typevar, coldeflist }: pg.CompositeTypeStmt,
  ddl: Ddl,
): Promise<void> {
  return createType(typevar!, 'composite', ddl, (draft) =>
    ddl.map(nodesAs(coldeflist, 'ColumnDef'), (column) => draft.addColumn(column)),
  );
}

export async function alterComposite(
  { relation, cmds }: pg.AlterTableStmt,
  ddl: Ddl,
): Promise<void> {
  const change = new TableChange(targetOfKind(relation!, 'composite', ddl), ddl);
  for (const command of nodesAs(cmds, 'AlterTableCmd')) {
    await ddl.pause();
    // There are no rows to convert.
    const def = command.subtype === 'AT_AlterColumnType' && {
      ColumnDef: {
        ...nodeAs(command.def, 'ColumnDef'),
        raw_default: { A_Const: { isnull: true } },
      },
    };
    change.apply({ ...command, ...(def && { def }) });
  }
  await change.commit();
}

function addCheck(draft: TableDraft, constraint: pg.Constraint): void {
  if (constraint.contype !== 'CONSTR_CHECK')
    throw sqlError('42601', 'a domain can have only CHECK and NOT NULL constraints', {
      location: constraint.location,
    });
  draft.addConstraint({ ...constraint, conname: draft.constraintName(constraint, [], 'check') });
}

export function createDomain(
  { domainname, ...column }: pg.CreateDomainStmt,
  ddl: Ddl,
): Promise<void> {
  return createType(relationNameOf(namesOf(domainname)), 'domain', ddl, async (draft) => {
    for (const constraint of draft.addColumn({ ...column, colname: 'value' })) {
      await ddl.pause();
      addCheck(draft, constraint);
    }
    // A domain copies the default of its base, and does not follow later changes of it.
    draft.change('value', {}, { expression: defaultOfColumn(draft.column('value')) });
    // PostgreSQL reads a parameter with the modifier of its domain, whereas ours has only the base type.
    const { type, typmod } = sqlColumnType(draft.column('value'));
    if (changesIntervalUnits(type, typmod))
      throw unsupported(
        `a domain over ${formatType(type, typmod)}`,
        'Define the domain over interval without fields, or use this type directly for the column.',
      );
  });
}

const domainCommands: Readonly<Record<string, pg.AlterTableType>> = {
  T: 'AT_ColumnDefault',
  N: 'AT_DropNotNull',
  O: 'AT_SetNotNull',
  X: 'AT_DropConstraint',
  V: 'AT_ValidateConstraint',
};

export async function alterDomain(
  { subtype, typeName, ...command }: pg.AlterDomainStmt,
  ddl: Ddl,
): Promise<void> {
  const before = ddl.session.schema.catalog();
  const old = targetOfKind(relationNameOf(namesOf(typeName)), 'domain', ddl);
  const constraint = nodeAs(command.def, 'Constraint');
  const change = new TableChange(old, ddl);
  if (constraint !== undefined) addCheck(change.draft, constraint);
  else change.apply({ name: 'value', ...command, subtype: domainCommands[subtype!]! });
  await change.commit();
  if (!'COV'.includes(subtype!) || constraint?.skip_validation === true) return;
  await refreshTypes(before, ddl);
  const check = constraint
    ? change.draft.checks.at(-1)
    : change.draft.checks.find(({ name }) => name === command.name);
  const isIt = (domain: DomainDefinition | undefined): boolean =>
    domain !== undefined && (isNameOf(domain, old) || isIt(domain.base));
  const isInArray = (domain: DomainDefinition | undefined): boolean =>
    domain !== undefined && (domain.isArray === true ? isIt(domain) : isInArray(domain.base));
  const isInRow = (type: SqlType): boolean =>
    (type.element ?? type).fields?.some((field) => isIt(field.domain) || isInRow(field.type)) ===
    true;
  for (const table of ddl.everyCollection.filter(storesRows))
    for (const column of table.columns ?? []) {
      if (isInArray(domainOf(column)) || isInRow(sqlColumnType(column).type))
        throw inUse(sqlNameOf(old), table, column, ddl);
      if (!isIt(domainOf(column))) continue;
      const { caller, privileges } = ddl.session;
      if (!(await ddl.scope.roles.unforced(() => privileges.readsAllOf(caller.principal, table))))
        throw sqlError('42501', `permission denied to validate all rows of ${ddl.shown(table)}`, {
          hint: 'Run the statement as the owner of that table or of the database.',
        });
      const values = `SELECT ${quoteIdentifier(columnOfAttribute(column.name))} AS value FROM ${qualifiedName(sqlNameOf(table), sqlSchemaOf(table))}`;
      if (
        (await queryLockedTable(
          `SELECT FROM (${values}) stored WHERE NOT (${ddl.names.print(check?.text ?? 'value IS NOT NULL')}) LIMIT 1`,
          ddl,
        )) > 0
      )
        throw sqlError(
          check ? '23514' : '23502',
          `column "${column.name}" of table "${sqlNameOf(table)}" contains ${check ? 'values that violate the new constraint' : 'null values'}`,
        );
    }
}

function inUse(type: string, table: CollectionInfo, { name }: ColumnSpec, ddl: Ddl): Error {
  return sqlError(
    '0A000',
    `cannot alter type "${type}" because column "${name}" of ${ddl.shown(table)} uses it`,
    { hint: 'Convert the column to another type first.' },
  );
}

/** Whether every stored value of a type keeps its meaning in a later version of that type. */
function isExtendedBy(before: SqlType, after: SqlType): boolean {
  if (before.element !== undefined)
    return after.element !== undefined && isExtendedBy(before.element, after.element);
  if (before.enum !== undefined)
    return before.enum.labels.every((label) => after.enum?.labels.includes(label));
  return (
    before.fields?.every(
      ({ name, type }, i) =>
        after.fields?.[i]?.name === name && isExtendedBy(type, after.fields[i].type),
    ) ?? before === after
  );
}

function contains(type: SqlType, entry: CollectionInfo): boolean {
  const { composite, fields } = type.element ?? type;
  return (
    composite !== undefined &&
    (isNameOf(composite, entry) || fields!.some((field) => contains(field.type, entry)))
  );
}

/** Stored values have their fields by name, so a name must keep its column and its declaration. @throws 0A000 */
function mustKeepStoredFields(old: CollectionInfo, now: CollectionInfo, ddl: Ddl): void {
  if (copiersOf(now, ddl.session.schema.catalog()).length === 0) return;
  const oldIds = columnIdsOf(old.layout);
  const ids = columnIdsOf(now.layout);
  const isKept = (before: ColumnSpec): boolean => {
    const after = now.columns?.find(({ name }) => name === before.name);
    return (
      after !== undefined &&
      ids.get(after.name) === oldIds.get(before.name) &&
      isSameColumnType(before, after)
    );
  };
  if ((old.columns ?? []).every(isKept)) return;
  for (const table of ddl.everyCollection.filter(storesRows))
    for (const column of table.columns ?? [])
      if (contains(sqlColumnType(column).type, now))
        throw inUse(sqlNameOf(now), table, column, ddl);
}

const copyKey = ({ sql }: ColumnSpec): string => JSON.stringify([sql!.composite, sql!.domain]);

function refreshed(column: ColumnSpec, owner: CollectionInfo, ddl: Ddl): ColumnSpec {
  const name = column.sql?.domain ?? column.sql?.composite;
  const entry = name && typeEntryNamed(name, ddl.names.whole, owner.namespace);
  if (entry === undefined) return column;
  const [before, element] = [sqlColumnType(column).type, typeDefinedBy(entry)];
  const after = (domainOf(column) ? domainOf(column)!.isArray : before.element)
    ? sqlTree.arrayOfType(element)
    : element;
  if (contains(after.type, owner))
    throw sqlError('42P16', `composite type ${sqlNameOf(owner)} cannot be made a member of itself`);
  const result = {
    ...column,
    sql: {
      ...column.sql,
      ...columnOfType(columnOfAttribute(column.name), {
        ...after,
        collation: column.sql!.collation,
      }).sql!,
    },
  };
  if (copyKey(result) === copyKey(column)) return column;
  if (storesRows(owner) && !isExtendedBy(before, after.type))
    throw inUse(name!.name, owner, column, ddl);
  return result;
}

/** Brings the copies of the domains and composite types up to date that have changed since a catalog. */
async function refreshTypes(since: Catalog, ddl: Ddl): Promise<void> {
  const { schema, namespace } = ddl.session;
  for (let isChanged = true; isChanged;) {
    isChanged = false;
    const concerned = schema
      .catalog()
      .changesSince(since)
      .flatMap(({ after }) =>
        after?.namespace === namespace ? [after, ...copiersOf(after, schema.catalog())] : [],
      );
    for (const oid of new Set(concerned.map((each) => each.oid))) {
      const [entry] = ddl.lookup(byOid, oid);
      if (entry === undefined) continue;
      const columns = entry.columns?.map((column) => refreshed(column, entry, ddl));
      if (columns === undefined || columns.every((column, i) => column === entry.columns![i]))
        continue;
      isChanged = true;
      await recompile({ ...entry, columns }, ddl);
    }
  }
}

/** The parts of a table or a type that the compiled expressions of its users contain. */
function compiledPartsOf(entry: CollectionInfo): unknown {
  return [entry.columns, isCompositeOrDomain(entry) && entry.sql!.checks];
}

export async function withTypesRefreshed<Result>(
  ddl: Ddl,
  change: () => Promise<Result>,
): Promise<Result> {
  const before = ddl.session.schema.catalog();
  const result = await change();
  if (ddl.session.schemaTransaction === undefined) return result;
  await refreshTypes(before, ddl);
  const { schema, namespace } = ddl.session;
  const redefined: CollectionInfo[] = [];
  const named: CollectionInfo[] = [];
  const catalog = schema.catalog();
  for (const change of catalog.changesSince(before)) {
    const { id, oid, namespace: own } = (change.after ?? change.before)!;
    if (own !== namespace || !ddl.session.schemaTransaction.schema!.hasChanged(id)) continue;
    const old = entryWithOid(before, namespace, oid);
    const now = entryWithOid(catalog, namespace, oid);
    if (old !== undefined && now !== undefined && 'AlterTableStmt' in ddl.statement.tree)
      mustKeepStoredFields(old, now, ddl);
    if (old === undefined || old.name !== now?.name || now.sql?.kind === 'enum')
      named.push(...[old ?? [], now ?? []].flat());
    else if (!isDeepEqual(compiledPartsOf(old), compiledPartsOf(now))) redefined.push(now);
  }
  await recompileUsers(redefined, ddl);
  await recompileBodiesNaming(named, ddl);
  return result;
}
