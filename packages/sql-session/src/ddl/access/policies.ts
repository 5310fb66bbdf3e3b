// CREATE, ALTER and DROP POLICY. The conditions are stored texts, which follow the objects that they name.

import { isThemisError } from '@themisdb/base';
import {
  sqlKindOf,
  sqlNameOf,
  encryptionOf,
  type CollectionInfo,
  type ObjectAccess,
  type Policy,
} from '@themisdb/catalog';
import { sqlTree, type SqlSchema } from '@themisdb/planner';
import {
  qualifiedName,
  quoteIdentifier,
  quoteLiteral,
  sqlError,
  sqlTokens,
  toSqlError,
  unsupported,
  type pg,
} from '@themisdb/sql';
import { unlessInvalid } from '../../system-catalog/names/bound-text.ts';
import { bindPolicy, policyPrefix } from '../../system-catalog/names/policy-text.ts';
import {
  edited,
  inExpression,
  referencesIn,
  storedName,
  type Edit,
  type QualifiedName,
} from '../../system-catalog/names/stored-text.ts';
import { qualifiedNameOf, relationNameOf, type Ddl } from '../ddl-context.ts';
import { means } from '../dependencies.ts';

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
const textsOf = ({ using, check }: Policy): string[] =>
  [using, check].filter((each) => each !== undefined);

/** A policy can name objects that the caller may not see. */
const wholeSchema = (ddl: Ddl): SqlSchema => ({
  ...ddl.schema,
  catalog: ddl.session.schema.catalog(),
});

function conditionOf(
  node: pg.Node | undefined,
  table: CollectionInfo,
  ddl: Ddl,
): string | undefined {
  if (node === undefined) return undefined;
  const text = ddl.source.of(node);
  try {
    const { parameterTypes, plan } = bindPolicy(table, text, ddl.schema);
    if (parameterTypes.length > 0) throw sqlError('42P02', 'there is no parameter $1');
    for (const token of sqlTokens(text))
      if (
        plan.reads.some((each) => encryptionOf(each, token.text.replace(/["']/g, '')) !== undefined)
      )
        throw unsupported(
          `the encrypted attribute ${token.text} in a policy`,
          'Use an attribute that is not encrypted.',
        );
  } catch (error) {
    if (!isThemisError(error)) throw error;
    // The position would refer to the policy's query.
    const { sqlstate, message, hint } = toSqlError(error);
    throw sqlError(sqlstate, message.replace('WHERE', 'POLICY'), { hint });
  }
  return text;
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

const mayName = (text: string, name: string): boolean =>
  text.toLowerCase().includes(name.toLowerCase().split(/["'\\]/)[0]!);

/** Rewrites the conditions that may contain a name. */
async function rewrite(
  name: string,
  ddl: Ddl,
  change: (text: string, table: CollectionInfo) => string,
): Promise<void> {
  for (const table of ddl.everyCollection.filter((each) => policiesOf(each).length > 0)) {
    const changed = (text: string | undefined): string | undefined =>
      text !== undefined && mayName(text, name) ? change(text, table) : text;
    await ddl.changeAccess(table, {
      policies: policiesOf(table).map((each) => ({
        ...each,
        using: changed(each.using),
        check: changed(each.check),
      })),
    });
  }
}

/** Replaces the references to the columns of a table in a condition. */
function withColumns(
  text: string,
  table: CollectionInfo,
  of: CollectionInfo,
  ddl: Ddl,
  change: (parts: string[]) => string[],
): string {
  const [prefix, found, edits] = [policyPrefix(table), new Set<number | undefined>(), [] as Edit[]];
  bindPolicy(table, text, {
    ...wholeSchema(ddl),
    onColumn: ({ column }, location) =>
      void (column.get().origin?.tableOid === ddl.schema.oidOf(of) && found.add(location)),
  });
  sqlTree.walk(
    sqlTree.nodeAs(ddl.names.parse(prefix + text), 'SelectStmt')!.whereClause,
    (node) => {
      if (!('ColumnRef' in node) || !found.has(node.ColumnRef.location)) return;
      const parts = namesOf(node.ColumnRef.fields);
      edits.push({
        location: node.ColumnRef.location!,
        tokens: 2 * parts.length - 1,
        text: change(parts.slice(-2)).map(quoteIdentifier).join('.'),
      });
    },
  );
  return edited(prefix + text, edits).slice(prefix.length);
}

/** Call this before a column is renamed. */
export function renameColumnInPolicies(
  of: CollectionInfo,
  from: string,
  to: string,
  ddl: Ddl,
): Promise<void> {
  return rewrite(from, ddl, (text, table) =>
    withColumns(text, table, of, ddl, (parts) =>
      parts.at(-1) === from ? parts.with(-1, to) : parts,
    ),
  );
}

/** Call this before an object gets another name or schema. */
export function renameInPolicies(
  object: CollectionInfo,
  to: QualifiedName,
  ddl: Ddl,
): Promise<void> {
  const from = qualifiedNameOf(object);
  const spelled = qualifiedName(to.name, storedName(to).schema);
  return rewrite(from.name, ddl, (text, table) =>
    inExpression(text, (statement) => {
      // The name can also be that of another overload, or of a table in another schema.
      if (
        object.sql?.type === undefined &&
        table.id !== object.id &&
        bindPolicy(table, text, wholeSchema(ddl)).plan.definitions!.every(
          ({ id }) => id !== object.id,
        )
      )
        return statement;
      const tree = ddl.names.parse(statement);
      const edits: Edit[] = referencesIn(tree)
        .filter((use) => means(use, object))
        .map((each) => ({ ...each, text: each.isLiteral ? quoteLiteral(spelled) : spelled }));
      sqlTree.walk(object.sql?.routine === undefined && tree, (node) => {
        const { fields = [], location } = sqlTree.nodeAs(node, 'ColumnRef') ?? {};
        if (sqlTree.nodeAs(fields.at(-2), 'String')?.sval === from.name)
          edits.push({
            location: location!,
            tokens: 2 * fields.length - 3,
            text: quoteIdentifier(to.name),
          });
      });
      return edited(statement, edits);
    }),
  );
}

/** Runs a schema change, and refuses it if it breaks a policy. With CASCADE, that policy is dropped instead. */
export async function keepingPoliciesValid<Result>(
  ddl: Ddl,
  change: () => Promise<Result>,
): Promise<Result> {
  const { tree } = ddl.statement;
  if (!/^(Drop|DropOwned|AlterTable|Rename|AlterObjectSchema)Stmt$/.test(sqlTree.typeOfNode(tree)))
    return await change();
  const before = ddl.everyCollection;
  const result = await change();
  const after = ddl.session.schema.catalog();
  const changed = before.filter(
    ({ id, schemaVersion }) => after.byId(id)?.schemaVersion !== schemaVersion,
  );
  for (const table of ddl.everyCollection) {
    const isBroken = (text: string): boolean =>
      changed.some(
        (each) => each.name === table.name || mayName(text, qualifiedNameOf(each).name),
      ) && unlessInvalid(() => bindPolicy(table, text, wholeSchema(ddl))) === undefined;
    const broken = policiesOf(table).filter((policy) => textsOf(policy).some(isBroken));
    if (broken.length === 0) continue;
    const dependent = `policy ${broken[0]!.name} on ${ddl.shown(table)}`;
    if (!JSON.stringify(tree).includes('"behavior":"DROP_CASCADE"'))
      throw sqlError(
        '2BP01',
        `cannot make this change because ${dependent} depends on the object`,
        { hint: 'Drop the policy first, or use DROP ... CASCADE.' },
      );
    ddl.mustManage(table.name);
    ddl.notice(`drop cascades to ${dependent}`);
    await ddl.changeAccess(table, {
      policies: policiesOf(table).filter((each) => !broken.includes(each)),
    });
  }
  return result;
}
