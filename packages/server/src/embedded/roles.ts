import { randomUUID } from 'node:crypto';
import { AuthState, Users } from '@themisdb/auth';
import { backgroundWorker, type Principal } from '@themisdb/database';
import { unsupported } from '@themisdb/sql';
import { configKeys } from '../config/keys.ts';
import type { ServerLimits } from '../config/server-config.ts';
import type { NodeData } from '../contract/node-data.ts';
import type { EmbeddedParts } from '../node/node.ts';
import { embedded, embeddedLimits } from '../node/storage/open.ts';

/** The program owns the folder, so it keeps every permission after a server has created users there. */
const trusted = (principal: Principal): Principal =>
  principal.type === 'unrestricted' ? backgroundWorker : principal;

const serverDefault = (limit: keyof ServerLimits): number =>
  configKeys[`limits.${limit}`].default as number;

/** Creates a database whose SQL roles are stored like the users of a server. The caller must close `access`. */
export function withRoles(
  data: NodeData,
  isInMemory: boolean,
): Pick<EmbeddedParts, 'database' | 'access' | 'useIds'> {
  // Only requests over HTTP need ids.
  let makeId: () => string;
  const database = embedded(data, {
    makeId: () => makeId(),
    // An abandoned connection must not keep its locks for ever.
    limits: {
      ...embeddedLimits,
      transactionIdleMs: serverDefault('transactionIdleMs'),
      cursorsMax: serverDefault('cursorsMax'),
      cursorIdleMs: serverDefault('cursorIdleMs'),
    },
    tokenLimits: {
      tokenStatementMs: serverDefault('tokenStatementMs'),
      tokenLockWaitMs: serverDefault('tokenLockWaitMs'),
      tokenTransactionMs: serverDefault('tokenTransactionMs'),
      tokenIdleMs: serverDefault('tokenIdleMs'),
      tokenConcurrencyMax: serverDefault('tokenConcurrencyMax'),
      tokenRowBytesMax: serverDefault('tokenRowBytesMax'),
    },
    isAllowed: (principal, request) => access.isAllowed(trusted(principal), request),
    roles: {
      roles: () => access.snapshot.sqlRoles,
      oidMin: () => access.snapshot.nextUserOid,
      isWithinLimits: (principal, request) => access.isWithinLimits(trusted(principal), request),
      catchUp: () => access.refresh(),
      get fence() {
        return access.fence;
      },
      get tokens() {
        return access.signedTokens;
      },
      change: (caller, ...change) =>
        users.changeRoles({ ...caller, principal: trusted(caller.principal) }, ...change),
    },
  });
  const access: AuthState = new AuthState({
    env: data.env,
    database,
    loginIdleMs: serverDefault('loginIdleMs'),
    staleMs: Infinity,
    isSecured: false,
    keySalt: isInMemory ? randomUUID() : undefined,
    isCutOff: () => false,
    onRevoked() {},
  });
  const users: Users = new Users(access, data.env.clock, {
    authenticator: {
      logIn: () =>
        Promise.reject(unsupported('a login to an embedded database', 'Start a server.')),
    },
    hasIssuer: false,
    passwordCost: serverDefault('passwordCost'),
    firstPasswordMs: 0,
  });
  return { database, access, useIds: (source) => (makeId = source) };
}
