import type { Catalog } from '@themisdb/catalog';
import { everyCollection, type Authorizer } from './permission.ts';
import type { Owner } from './principal.ts';

const permissions = ['entity:read', 'encrypted:read'] as const;

/**
 * For each read permission, the collections of a namespace on which a principal holds it. A permission
 * that the principal holds on all collections is omitted.
 */
export type ReadRights = { [Name in (typeof permissions)[number]]?: readonly string[] };

/** Returns the owner's read rights, or undefined if the owner may read everything in the namespace. */
export function readRightsOf(
  catalog: Catalog,
  { principal, namespace }: Owner,
  authorizer: Authorizer,
): ReadRights | undefined {
  if (principal.type === 'unrestricted') return undefined;
  let rights: ReadRights | undefined;
  for (const permission of permissions) {
    const holds = (collection: string): boolean =>
      authorizer(principal, { permission, namespace, collection });
    if (holds(everyCollection)) continue;
    (rights ??= {})[permission] = catalog
      .collections(namespace)
      .map(({ name }) => name)
      .filter(holds);
  }
  return rights;
}

/** Whether the owner may read everything that `rights` covers. */
export function hasReadRights(
  { principal, namespace }: Owner,
  authorizer: Authorizer,
  rights: ReadRights = {},
): boolean {
  if (principal.type === 'unrestricted') return true;
  return permissions.every((permission) =>
    (rights[permission] ?? [everyCollection]).every((collection) =>
      authorizer(principal, { permission, namespace, collection }),
    ),
  );
}
