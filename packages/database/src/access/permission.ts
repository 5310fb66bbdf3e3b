import { themisError } from '@themisdb/protocol';
import type { Owner, Principal } from './principal.ts';

/** The permission a request needs; the route table names one for each route. */
export type Permission =
  | 'public'
  | 'entity:read'
  | 'entity:write'
  | 'encrypted:read'
  | 'query:run'
  | 'query:manage'
  | 'collection:read'
  | 'collection:manage'
  | 'transaction:use'
  | 'changes:read'
  | 'server:observe'
  | 'server:manage'
  | 'server:backup'
  | 'access:manage'
  | 'audit:read';

export const permissions: Readonly<Record<Permission, string>> = {
  public: 'Everybody has it: health checks, logging in, and the description of the API.',
  'entity:read': 'Read entities of a collection.',
  'entity:write': 'Create, change and remove entities of a collection.',
  'encrypted:read':
    'See encrypted attributes as plaintext, find them by index, and change entities that have some.',
  'query:run': 'Run AQL; what it reads and writes needs `entity:read` and `entity:write`.',
  'query:manage': 'See and stop queries under way.',
  'collection:read': 'See collections, indexes and schemas.',
  'collection:manage': 'Create, change and drop collections and indexes.',
  'transaction:use': 'Open, commit and roll back transactions.',
  'changes:read': 'Read the change feed.',
  'server:observe': 'Read metrics and the topology.',
  'server:backup': 'Read everything in the database, of all namespaces, for a backup.',
  'server:manage': 'Change the members of the cluster and who leads.',
  'access:manage': 'Manage users and API keys.',
  'audit:read': 'Read the audit logs.',
};

/** In the place of a collection: all of the namespace. */
export const everyCollection = '*';

export interface Need {
  readonly permission: Permission;
  readonly namespace: string;
  /** Default: at least one of them, which is what routes ask for. */
  readonly collection?: string;
}

/** Decides whether a principal may do something. */
export type Decide = (principal: Principal, need: Need) => boolean;

/** The access rules of a database without users. */
export const isAllowed: Decide = (principal) => principal.type === 'anyone';

/**
 * Throws PERMISSION_DENIED, which names the missing permission and reveals nothing about the data, or
 * UNAUTHENTICATED for a request without credentials.
 */
export function mustBeAllowed(
  { principal, namespace }: Owner,
  permission: Permission,
  decide: Decide,
  collection?: string,
): void {
  const need = { permission, namespace, ...(collection === undefined ? {} : { collection }) };
  if (decide(principal, need)) return;
  throw denial(principal, need);
}

export function denial(principal: Principal, { permission, namespace, collection }: Need): Error {
  if (principal.type === 'stranger') {
    return themisError('UNAUTHENTICATED', {
      message:
        'this server has users: log in (POST /auth/login), or send an API key as Authorization: Bearer',
    });
  }
  const via =
    'via' in principal
      ? `; the router that passed the request on may only ${principal.via.join(', ')}`
      : '';
  return themisError('PERMISSION_DENIED', {
    message: `this needs the permission ${permission} in ${collection === undefined ? '' : `collection ${collection} of `}namespace ${namespace}${via}`,
    details: { permission },
  });
}
