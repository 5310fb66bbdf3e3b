import { shownNameOf, temporaryOwnerOf, type Named } from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';
import type { Owner, Principal } from './principal.ts';

/** The permission a request needs; the route table names one for each route. */
export type Permission =
  | 'public'
  | 'entity:read'
  | 'entity:write'
  | 'entity:erase'
  | 'encrypted:read'
  | 'query:run'
  | 'query:manage'
  | 'token:issue'
  | 'collection:read'
  | 'collection:manage'
  | 'transaction:use'
  | 'changes:read'
  | 'server:observe'
  | 'server:manage'
  | 'server:backup'
  | 'server:replicate'
  | 'access:manage'
  | 'audit:read';

export const permissions: Readonly<Record<Permission, string>> = {
  public: 'Granted to everyone: health checks, logging in, and the API description.',
  'entity:read': 'Read entities of a collection.',
  'entity:write': 'Create, change and remove entities of a collection.',
  'entity:erase':
    'Erase a person from a namespace, its history and its restores, and read the receipts.',
  'encrypted:read':
    'See encrypted attributes as plaintext, find them by index, and change entities that contain them.',
  'query:run': 'Run AQL. Its reads and writes also need `entity:read` and `entity:write`.',
  'query:manage': 'List and stop running queries.',
  'token:issue': 'Make signed tokens for browsers, for the roles that one may take on.',
  'collection:read': 'See collections, indexes and schemas.',
  'collection:manage': 'Create, change and drop collections and indexes.',
  'transaction:use': 'Open, commit and roll back transactions.',
  'changes:read': 'Read the change feed, and earlier versions of entities.',
  'server:observe': 'Read metrics and the topology.',
  'server:backup':
    'Read all namespaces for a backup, schedule backups, and restore them into the running cluster.',
  'server:replicate':
    'Read all namespaces as a standby, and make the cluster read-only to take over from it.',
  'server:manage': 'Change cluster membership and leadership.',
  'access:manage': 'Manage users and API keys.',
  'audit:read': 'Read the audit logs.',
};

/** A wildcard that matches every collection of a namespace. */
export const everyCollection = '*';

/** A permission that an operation needs, and the scope in which it needs it. */
export interface AccessRequest {
  readonly permission: Permission;
  readonly namespace: string;
  /** If omitted, the permission on any one collection is enough. The check of an HTTP route omits it. */
  readonly collection?: string;
  /** For `entity:write`: the letter of INSERT, UPDATE or DELETE. By default, any of them is enough. */
  readonly privilege?: string;
  /** Leaves out the roles `viewer` and `editor`, whose permissions nobody has chosen one by one. */
  readonly mustBeExplicit?: boolean;
}

/** Decides whether a principal is granted an access request. */
export type Authorizer = (principal: Principal, accessRequest: AccessRequest) => boolean;

/** The authorizer of a database without users: it allows only the unrestricted principal. */
export const isAllowed: Authorizer = (principal) => principal.type === 'unrestricted';

/** Whether a collection is a temporary table of another SQL session. */
export function isOfOtherSession(
  session: { readonly temporarySchema?: string | undefined },
  collection: string,
): boolean {
  const owner = temporaryOwnerOf(collection);
  return owner !== undefined && owner.schema !== session.temporarySchema;
}

/** Adds the rule that no grant covers the rows of another session's temporary table. */
export function withPrivateTables(authorizer: Authorizer): Authorizer {
  return (principal, request) => {
    const { permission, collection } = request;
    const isAboutRows =
      collection !== undefined && (permission === 'entity:read' || permission === 'entity:write');
    return (
      authorizer(principal, request) &&
      !(isAboutRows && 'name' in principal && isOfOtherSession(principal, collection))
    );
  };
}

/**
 * Checks that the owner has a permission in its namespace, or in one collection of it.
 *
 * @throws PERMISSION_DENIED, which names the missing permission and reveals nothing about the data.
 * @throws UNAUTHENTICATED if the principal is anonymous.
 */
export function mustBeAllowed(
  { principal, namespace }: Owner,
  permission: Permission,
  authorizer: Authorizer,
  scope?: string | Named,
): void {
  const collection = typeof scope === 'object' ? scope.name : scope;
  const accessRequest =
    collection === undefined ? { permission, namespace } : { permission, namespace, collection };
  if (authorizer(principal, accessRequest)) return;
  throw denial(
    principal,
    typeof scope === 'object'
      ? { ...accessRequest, collection: shownNameOf(scope) }
      : accessRequest,
  );
}

/**
 * Builds the error for a denied request: UNAUTHENTICATED if the principal is anonymous, else
 * PERMISSION_DENIED.
 * @param sqlObject Such as `table t`, for the message that the programs of PostgreSQL expect.
 */
export function denial(
  principal: Principal,
  { permission, namespace, collection }: AccessRequest,
  sqlObject?: string,
): Error {
  if (principal.type === 'anonymous') {
    return themisError('UNAUTHENTICATED', {
      message:
        'this request needs a credential: log in (POST /auth/login), or send an API key or a token as Authorization: Bearer',
    });
  }
  const via =
    'via' in principal
      ? `; the node or router that passed the request on may only ${principal.via.join(', ')}`
      : '';
  const message = `this needs the permission ${permission} in ${collection === undefined ? '' : `collection ${collection} of `}namespace ${namespace}${via}`;
  return themisError(
    'PERMISSION_DENIED',
    sqlObject === undefined
      ? { message, details: { permission } }
      : { message: `permission denied for ${sqlObject}`, details: { permission, detail: message } },
  );
}
