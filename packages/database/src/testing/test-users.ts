import { embeddedCaller, type Caller } from '../access/caller.ts';
import type { Authorizer, Permission } from '../access/permission.ts';
import { nextRoleOid, type RoleDirectory, type SqlRoles } from '../access/role-directory.ts';
import type { OpenDatabase } from '../session/open-database.ts';
import { Session } from '../session/session.ts';

/**
 * Allows every request, except for the permission that `sessionWithout` has withheld from its principal.
 */
export const testAuthorizer: Authorizer = (principal, { permission, collection }) => {
  const denied = 'token' in principal ? principal.token : undefined;
  if (denied === undefined || collection === undefined) return true;
  return denied !== permission || (collection !== 'secret' && collection !== '*');
};

/**
 * A session of the user `ada`, with an API key that has every permission except `denied` on the
 * collection `secret`. The database must use `testAuthorizer`.
 */
export function sessionWithout(
  open: OpenDatabase,
  denied: Permission | 'nothing',
  caller: Partial<Caller> = {},
): Session {
  const principal = { type: 'user', name: 'ada', token: denied } as const;
  return new Session(open, { ...embeddedCaller('default', principal), ...caller });
}

export function rolesInMemory(): RoleDirectory {
  let roles: SqlRoles = new Map();
  let oidMin = nextRoleOid([]);
  return {
    roles: () => roles,
    oidMin: () => oidMin,
    isWithinLimits: () => true,
    catchUp: () => Promise.resolve(),
    change(_, edit) {
      edit(new Map(roles), oidMin);
      const apply = (): Promise<void> => {
        const next = new Map(roles);
        edit(next, oidMin);
        oidMin = nextRoleOid(next.values(), oidMin);
        roles = next;
        return Promise.resolve();
      };
      return Promise.resolve({ isRevocation: false, apply });
    },
  };
}
