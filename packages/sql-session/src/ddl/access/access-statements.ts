import type { Awaitable } from '@themisdb/base';
import { sqlTree } from '@themisdb/planner';
import type { pg } from '@themisdb/sql';
import { objectWord, type Ddl } from '../ddl-context.ts';
import { alterDefaultPrivileges, alterOwner, grant } from './grants.ts';
import {
  alterPolicy,
  commentOnPolicy,
  createPolicy,
  dropPolicy,
  renamePolicy,
} from './policies.ts';
import {
  alterRole,
  createRole,
  dropOwned,
  dropRoles,
  grantRole,
  reassignOwned,
  setForRole,
} from './role-statements.ts';
import type { SchemaChange } from '../run-ddl.ts';

function change<Statement>(
  tag: string,
  statement: Statement,
  run: (statement: Statement, ddl: Ddl) => Awaitable<void>,
): SchemaChange {
  return {
    tag,
    async run(ddl) {
      const { roles } = ddl.scope;
      if (tag.endsWith('POLICY')) ddl.mustWriteCode();
      let isUnknown = tag.endsWith('ROLE');
      sqlTree.walk(statement, (node) => {
        const name = sqlTree.nodeAs(node, 'RoleSpec')?.rolename;
        isUnknown ||= name !== undefined && roles.stored(name) === undefined;
      });
      if (isUnknown) await roles.catchUp();
      await run(statement, ddl);
    },
  };
}

/** The statements about roles, owners, privileges and policies. */
export function accessChangeOf(tree: pg.Node): SchemaChange | undefined {
  if ('GrantStmt' in tree)
    return change(tree.GrantStmt.is_grant ? 'GRANT' : 'REVOKE', tree.GrantStmt, grant);
  if ('GrantRoleStmt' in tree)
    return change(
      tree.GrantRoleStmt.is_grant ? 'GRANT ROLE' : 'REVOKE ROLE',
      tree.GrantRoleStmt,
      grantRole,
    );
  if ('AlterOwnerStmt' in tree)
    return change(
      `ALTER ${objectWord(tree.AlterOwnerStmt.objectType)}`,
      tree.AlterOwnerStmt,
      alterOwner,
    );
  if ('AlterDefaultPrivilegesStmt' in tree)
    return change(
      'ALTER DEFAULT PRIVILEGES',
      tree.AlterDefaultPrivilegesStmt,
      alterDefaultPrivileges,
    );
  if ('CreateRoleStmt' in tree) return change('CREATE ROLE', tree.CreateRoleStmt, createRole);
  if ('AlterRoleStmt' in tree) return change('ALTER ROLE', tree.AlterRoleStmt, alterRole);
  if ('AlterRoleSetStmt' in tree) return change('ALTER ROLE', tree.AlterRoleSetStmt, setForRole);
  if ('DropRoleStmt' in tree) return change('DROP ROLE', tree.DropRoleStmt, dropRoles);
  if ('DropOwnedStmt' in tree) return change('DROP OWNED', tree.DropOwnedStmt, dropOwned);
  if ('ReassignOwnedStmt' in tree)
    return change('REASSIGN OWNED', tree.ReassignOwnedStmt, reassignOwned);
  if ('CreatePolicyStmt' in tree)
    return change('CREATE POLICY', tree.CreatePolicyStmt, createPolicy);
  if ('AlterPolicyStmt' in tree) return change('ALTER POLICY', tree.AlterPolicyStmt, alterPolicy);
  if ('RenameStmt' in tree && tree.RenameStmt.renameType === 'OBJECT_POLICY')
    return change('ALTER POLICY', tree.RenameStmt, renamePolicy);
  if ('DropStmt' in tree && tree.DropStmt.removeType === 'OBJECT_POLICY')
    return change('DROP POLICY', tree.DropStmt, dropPolicy);
  if ('CommentStmt' in tree && tree.CommentStmt.objtype === 'OBJECT_POLICY')
    return change('COMMENT', tree.CommentStmt, commentOnPolicy);
  return undefined;
}
