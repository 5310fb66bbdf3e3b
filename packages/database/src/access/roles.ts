import { exactNameOf, type Catalog } from '@themisdb/catalog';
import { isName, systemNamespace } from '@themisdb/protocol';
import { everyCollection, type AccessRequest, type Permission } from './permission.ts';

export type RoleName =
  'viewer' | 'editor' | 'owner' | 'monitor' | 'operator' | 'replicator' | 'admin';

export interface Role {
  readonly summary: string;
  readonly permissions: readonly Permission[];
}

const viewer: readonly Permission[] = [
  'entity:read',
  'encrypted:read',
  'query:run',
  'collection:read',
  'transaction:use',
  'changes:read',
  'server:observe',
];
const editor: readonly Permission[] = [...viewer, 'entity:write'];
const owner: readonly Permission[] = [
  ...editor,
  'collection:manage',
  'query:manage',
  'token:issue',
];
const operator: readonly Permission[] = ['server:observe', 'server:manage'];

/** The built-in roles, and the permissions that each grants. */
export const roles: Readonly<Record<RoleName, Role>> = {
  viewer: { summary: 'Reads data.', permissions: viewer },
  editor: { summary: 'Reads and writes data.', permissions: editor },
  owner: {
    summary:
      'Also creates, changes and drops collections and indexes, stops queries, and makes tokens.',
    permissions: owner,
  },
  monitor: { summary: 'Reads metrics and the topology.', permissions: ['server:observe'] },
  operator: { summary: 'Operates the cluster, without access to data.', permissions: operator },
  replicator: {
    summary: 'Follows the cluster as a standby, and takes over from it.',
    permissions: ['server:replicate'],
  },
  admin: {
    summary: 'May do everything, backups and users included.',
    permissions: [
      ...owner,
      ...operator,
      'entity:erase',
      'server:backup',
      'server:replicate',
      'access:manage',
      'audit:read',
    ],
  },
};

/** A wildcard that matches every namespace, including future ones. */
export const allNamespaces = '*';

/** A role and its scope: whole namespaces, or only some collections in them. */
export interface Grant {
  /** A built-in role, or one that an administrator defined. */
  readonly role: string;
  readonly namespaces: readonly string[];
  /** Each is the name of a collection, or the `exactName` of a table. */
  readonly collections?: readonly string[] | undefined;
}

export { systemNamespace };

/** Permissions that affect every namespace, and therefore require a grant for all namespaces. */
export const serverWide: ReadonlySet<Permission> = new Set([
  'server:manage',
  'server:backup',
  'server:replicate',
  'access:manage',
  'audit:read',
]);

/**
 * The permissions that a collection-level grant can give. A route checks them without naming a
 * collection; the transaction checks them again for each collection.
 */
const inCollections: ReadonlySet<Permission> = new Set([
  'entity:read',
  'entity:write',
  'encrypted:read',
  'query:run',
  'collection:read',
  'transaction:use',
  'changes:read',
]);

const none: ReadonlySet<Permission> = new Set();

/** The grants of one user or key, compiled so that a decision takes a few look-ups. */
export class Rights {
  readonly #byNamespace = new Map<string, Set<Permission>>();
  /** Maps each namespace to the permissions granted on at least one of its collections. */
  readonly #inAnyCollection = new Map<string, Set<Permission>>();
  /** Maps `namespace/collection` to the permissions granted on that collection. */
  readonly #byCollection = new Map<string, Set<Permission>>();

  readonly #hasExactNames: boolean;

  /** Those for `AccessRequest.mustBeExplicit`, if they differ. */
  readonly #explicit: Rights | undefined;

  constructor(
    grants: readonly Grant[],
    known: ReadonlyMap<string, Role> = new Map(Object.entries(roles)),
  ) {
    const explicit = grants.filter(({ role }) => role !== 'viewer' && role !== 'editor');
    this.#explicit = explicit.length < grants.length ? new Rights(explicit, known) : undefined;
    this.#hasExactNames = grants.some(({ collections = [] }) => !collections.every(isName));
    for (const { role, namespaces, collections } of grants) {
      // An unknown role, for example one from a newer version, grants nothing on this node.
      const permissions = known.get(role)?.permissions ?? none;
      for (const namespace of namespaces) {
        if (collections === undefined) add(this.#byNamespace, namespace, permissions);
        else {
          const given = [...permissions].filter((permission) => inCollections.has(permission));
          add(this.#inAnyCollection, namespace, given);
          for (const name of collections) add(this.#byCollection, `${namespace}/${name}`, given);
        }
      }
    }
  }

  /** @param catalog Tells which table a collection holds. */
  allow(request: AccessRequest, catalog?: () => Catalog): boolean {
    if (request.mustBeExplicit === true && this.#explicit)
      return this.#explicit.allow(request, catalog);
    const { permission, namespace, collection } = request;
    if (namespace === systemNamespace) return false;
    if (this.#byNamespace.get(allNamespaces)?.has(permission) === true) return true;
    if (serverWide.has(permission)) return false;
    if (this.#byNamespace.get(namespace)?.has(permission) === true) return true;
    if (this.#inAnyCollection.size === 0 || collection === everyCollection) return false;
    const scopes = [namespace, allNamespaces];
    if (collection === undefined) {
      return scopes.some((scope) => this.#inAnyCollection.get(scope)?.has(permission));
    }
    const covers = (name: string): boolean =>
      scopes.some((scope) => this.#byCollection.get(`${scope}/${name}`)?.has(permission));
    if (covers(collection)) return true;
    const table = this.#hasExactNames ? catalog?.().find(namespace, collection) : undefined;
    return table !== undefined && covers(exactNameOf(table));
  }
}

function add(
  held: Map<string, Set<Permission>>,
  scope: string,
  permissions: Iterable<Permission>,
): void {
  let all = held.get(scope);
  if (all === undefined) held.set(scope, (all = new Set()));
  for (const permission of permissions) all.add(permission);
}
