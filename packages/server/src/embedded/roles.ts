import { AuthState, Users } from '@themisdb/auth';
import { backgroundWorker, type OpenDatabase, type Principal } from '@themisdb/database';
import { unsupported } from '@themisdb/sql';
import { configKeys } from '../config/keys.ts';
import type { NodeData } from '../contract/node-data.ts';
import { embedded, embeddedLimits } from '../node/storage/open.ts';

/** The program owns the folder, so it keeps every permission after a server has created users there. */
const trusted = (principal: Principal): Principal =>
  principal.type === 'unrestricted' ? backgroundWorker : principal;

/** Creates a database whose SQL roles are stored like the users of a server. The caller must close `access`. */
export function withRoles(data: NodeData): { database: OpenDatabase; access: AuthState } {
  const database = embedded(data, {
    // An abandoned connection must not keep its locks for ever.
    limits: {
      ...embeddedLimits,
      transactionIdleMs: configKeys['limits.transactionIdleMs'].default as number,
    },
    isAllowed: (principal, request) => access.isAllowed(trusted(principal), request),
    roles: {
      roles: () => access.snapshot.sqlRoles,
      oidMin: () => access.snapshot.nextUserOid,
      isWithinLimits: (principal, request) =>
        access.snapshot.isWithinLimits(trusted(principal), request),
      catchUp: () => access.refresh(),
      change: (caller, ...change) =>
        users.changeRoles({ ...caller, principal: trusted(caller.principal) }, ...change),
    },
  });
  const access: AuthState = new AuthState({
    env: data.env,
    database,
    loginIdleMs: Infinity,
    staleMs: Infinity,
    isSecured: false,
    isCutOff: () => false,
    onRevoked() {},
  });
  const users: Users = new Users(access, data.env.clock, {
    authenticator: {
      logIn: () =>
        Promise.reject(unsupported('a login to an embedded database', 'Start a server.')),
    },
    hasIssuer: false,
    passwordCost: configKeys['limits.passwordCost'].default as number,
    firstPasswordMs: 0,
  });
  return { database, access };
}
