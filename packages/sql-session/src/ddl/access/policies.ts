// CREATE, ALTER and DROP POLICY.

import { isThemisError } from '@themisdb/base';
import {
  type CollectionInfo,
  type ObjectAccess,
  parentOf,
  type Policy,
  sqlKindOf,
  sqlNameOf,
  type StoredSql,
} from '@themisdb/catalog';
import { sqlTree, type SqlSchema, storeSql } from '@themisdb/planner';
import { sqlError, toSqlError, unsupported, type pg } from '@themisdb/sql';
import { bindPolicy, policyPrefix } from '../../system-catalog/names/policy-text.ts';
import { relationNameOf, type Ddl } from '../ddl-context.ts';

const { itemsOf, namesOf, nodesAs } = sqlTree;

const commands: Readonly<Record<string, string>> = {
  all: '*',
  select: 'r',
  insert: 'a',
  update: 'w',
  delete: 'd',
};

const switches: Readonly<Partial<Record<pg.AlterTableType, ObjectAccess>>> = {
  AT_EnableRowSecurity: { hasRowSecurity: true },
  AT_DisableRowSecurity: { hasRowSecurity: undefined },
  AT_ForceRowSecurity: { forcesRowSecurity: true },
  AT_NoForceRowSecurity: { forcesRowSecurity: undefined },
};

function mustHaveRows(table: CollectionInfo): CollectionInfo {
  if (sqlKindOf(table) !== 'table') throw sqlError('42809', `"${sqlNameOf(table)}" is not a table`);
  if (table.model === 'timeseries')
    throw unsupported(
      'row-level security on a time series',
      'Grant SELECT on a view that filters its points.',
    );
  return table;
}

export async function switchRowSecurity(
  table: CollectionInfo,
  { subtype }: pg.AlterTableCmd,
  ddl: Ddl,
): Promise<void> {
  const change = switches[subtype!];
  if (change !== undefined) await ddl.changeAccess(mustHaveRows(table), change);
}

const policiesOf = ({ access }: CollectionInfo): readonly Policy[] => access?.policies ?? [];

function conditionOf(
  node: pg.Node | undefined,
  table: CollectionInfo,
  ddl: Ddl,
): StoredSql | undefined {
  if (node === undefined) return undefined;
  const text = ddl.source.of(node);
  const bind = (tree: pg.Node, schema: SqlSchema): void => {
    const { parameterTypes } = bindPolicy(table, tree, schema);
    if (parameterTypes.length > 0) throw sqlError('42P02', 'there is no parameter $1');
  };
  try {
    return storeSql(text, { schema: ddl.schema, prefix: policyPrefix(table), bind });
  } catch (error) {
    if (!isThemisError(error)) throw error;
    const { sqlstate, message, hint } = toSqlError(error);
    throw sqlError(sqlstate, message.replace('WHERE', 'POLICY'), { hint });
  }
}

/** Refuses a table whose own policies, or those of its ancestors, can no longer be evaluated for its rows. */
export function mustKeepPolicies(table: CollectionInfo, ddl: Ddl): void {
  const catalog = ddl.session.schema.catalog();
  for (let owner: CollectionInfo | undefined = table; owner; owner = parentOf(owner, catalog))
    for (const text of policiesOf(owner).flatMap(({ using, check }) =>
      [using ?? [], check ?? []].flat(),
    )) {
      const { tree } = ddl.parseStored(
        policyPrefix(table, sqlNameOf(owner)) + ddl.names.print(text),
      );
      bindPolicy(table, tree, ddl.schema);
    }
}

function withClauses(
  policy: Policy,
  { roles, qual, with_check }: pg.AlterPolicyStmt,
  table: CollectionInfo,
  ddl: Ddl,
): Policy {
  if (with_check !== undefined && 'rd'.includes(policy.command))
    throw sqlError('42601', 'WITH CHECK cannot be applied to SELECT or DELETE');
  if (qual !== undefined && policy.command === 'a')
    throw sqlError('42601', 'only WITH CHECK expression allowed for INSERT');
  const named = nodesAs(roles, 'RoleSpec').map((spec) => ddl.role(spec, true));
  return {
    ...policy,
    roles: roles === undefined ? policy.roles : named.includes('public') ? ['public'] : named,
    using: conditionOf(qual, table, ddl) ?? policy.using,
    check: conditionOf(with_check, table, ddl) ?? policy.check,
  };
}

function mustBeFree(name: string, table: CollectionInfo): string {
  if (policiesOf(table).every((each) => each.name !== name)) return name;
  throw sqlError('42710', `policy "${name}" for table "${sqlNameOf(table)}" already exists`);
}

export function createPolicy(statement: pg.CreatePolicyStmt, ddl: Ddl): Promise<void> {
  const table = mustHaveRows(ddl.target(statement.table!, ['table'])!);
  const policy = {
    name: mustBeFree(statement.policy_name!, table),
    command: commands[statement.cmd_name!]!,
    isPermissive: statement.permissive === true,
    roles: [],
  };
  return ddl.changeAccess(table, {
    policies: [...policiesOf(table), withClauses(policy, statement, table, ddl)],
  });
}

/** Replaces a policy by the result of `change`. */
async function changePolicy(
  [relation, name]: readonly [pg.RangeVar, string],
  ddl: Ddl,
  change: (policy: Policy, table: CollectionInfo) => Policy | [],
  mayBeMissing = false,
): Promise<void> {
  const table = ddl.target(relation, ['table'], mayBeMissing);
  if (table === undefined) return;
  const message = `policy "${name}" for table "${sqlNameOf(table)}" does not exist`;
  if (policiesOf(table).some((each) => each.name === name))
    await ddl.changeAccess(table, {
      policies: policiesOf(table).flatMap((each) =>
        each.name === name ? change(each, table) : each,
      ),
    });
  else if (mayBeMissing) ddl.notice(`${message}, skipping`);
  else throw sqlError('42704', message);
}

function policyNameOf(object: pg.Node): [pg.RangeVar, string] {
  const parts = namesOf(itemsOf(object));
  return [relationNameOf(parts.slice(0, -1)), parts.at(-1)!];
}

export function alterPolicy(statement: pg.AlterPolicyStmt, ddl: Ddl): Promise<void> {
  return changePolicy([statement.table!, statement.policy_name!], ddl, (policy, table) =>
    withClauses(policy, statement, table, ddl),
  );
}

export async function renamePolicy(
  { relation, subname, newname }: pg.RenameStmt,
  ddl: Ddl,
): Promise<void> {
  const old = ddl.target(relation!, ['table'])!;
  await changePolicy([relation!, subname!], ddl, (policy, table) => ({
    ...policy,
    name: mustBeFree(newname!, table),
  }));
  await ddl.keepOid(old, ['policy'], subname!, newname!);
}

export function dropPolicy({ objects, missing_ok }: pg.DropStmt, ddl: Ddl): Promise<void> {
  return changePolicy(policyNameOf(objects![0]!), ddl, () => [], missing_ok);
}

export function commentOnPolicy({ object, comment }: pg.CommentStmt, ddl: Ddl): Promise<void> {
  return changePolicy(policyNameOf(object!), ddl, (policy) => ({
    ...policy,
    comment: comment || undefined,
  }));
}
