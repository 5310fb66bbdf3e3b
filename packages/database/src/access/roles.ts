import { everyCollection, type Need, type Permission } from './permission.ts';

export type RoleName = 'viewer' | 'editor' | 'owner' | 'monitor' | 'operator' | 'admin';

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
const owner: readonly Permission[] = [...editor, 'collection:manage', 'query:manage'];
const operator: readonly Permission[] = ['server:observe', 'server:manage'];

/** What each role allows in the namespaces for which a user has it. */
export const roles: Readonly<Record<RoleName, Role>> = {
  viewer: { summary: 'Reads data.', permissions: viewer },
  editor: { summary: 'Reads and writes data.', permissions: editor },
  owner: {
    summary: 'Also creates, changes and drops collections and indexes, and stops queries.',
    permissions: owner,
  },
  monitor: { summary: 'Reads metrics and the topology.', permissions: ['server:observe'] },
  operator: { summary: 'Runs the cluster and sees no data.', permissions: operator },
  admin: {
    summary: 'May do everything, backups and users included.',
    permissions: [...owner, ...operator, 'server:backup', 'access:manage', 'audit:read'],
  },
};

/** In the place of namespaces: all of them, also those to come. */
export const allNamespaces = '*';

/** A role, and where it holds: in whole namespaces, or only in some collections of them. */
export interface Grant {
  /** A built-in role, or one that an administrator defined. */
  readonly role: string;
  readonly namespaces: readonly string[];
  readonly collections?: readonly string[] | undefined;
}

/** Holds users and keys. No grant reaches it, not even one for all namespaces. */
export const systemNamespace = '_system';

/** These concern all namespaces at once, so only a grant for all of them gives them. */
const serverWide: ReadonlySet<Permission> = new Set([
  'server:manage',
  'server:backup',
  'access:manage',
  'audit:read',
]);

/**
 * All that a role gives in single collections. Routes ask for it without a collection; the transaction asks
 * again for each one.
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
  /** What holds in some collection of a namespace. */
  readonly #somewhere = new Map<string, Set<Permission>>();
  /** By `namespace/collection`. */
  readonly #byCollection = new Map<string, Set<Permission>>();

  constructor(
    grants: readonly Grant[],
    known: ReadonlyMap<string, Role> = new Map(Object.entries(roles)),
  ) {
    for (const { role, namespaces, collections } of grants) {
      // A role of a later version is one this node does not know: it gives nothing here.
      const permissions = known.get(role)?.permissions ?? none;
      for (const namespace of namespaces) {
        if (collections === undefined) add(this.#byNamespace, namespace, permissions);
        else {
          const given = [...permissions].filter((permission) => inCollections.has(permission));
          add(this.#somewhere, namespace, given);
          for (const name of collections) add(this.#byCollection, `${namespace}/${name}`, given);
        }
      }
    }
  }

  allow({ permission, namespace, collection }: Need): boolean {
    if (namespace === systemNamespace) return false;
    if (this.#byNamespace.get(allNamespaces)?.has(permission) === true) return true;
    if (serverWide.has(permission)) return false;
    if (this.#byNamespace.get(namespace)?.has(permission) === true) return true;
    if (this.#somewhere.size === 0 || collection === everyCollection) return false;
    const places = [namespace, allNamespaces];
    if (collection === undefined) {
      return places.some((place) => this.#somewhere.get(place)?.has(permission));
    }
    return places.some((place) =>
      this.#byCollection.get(`${place}/${collection}`)?.has(permission),
    );
  }
}

function add(
  held: Map<string, Set<Permission>>,
  place: string,
  permissions: Iterable<Permission>,
): void {
  let all = held.get(place);
  if (all === undefined) held.set(place, (all = new Set()));
  for (const permission of permissions) all.add(permission);
}
