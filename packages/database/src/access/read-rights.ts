import type { Catalog } from '@themisdb/storage';
import { everyCollection, type Decide } from './permission.ts';
import type { Owner } from './principal.ts';

const permissions = ['entity:read', 'encrypted:read'] as const;

/** The collections of a namespace in which somebody may read and decrypt. A permission that is absent holds in all. */
export type ReadRights = { [Name in (typeof permissions)[number]]?: readonly string[] };

/** Undefined for somebody who may read everything in the namespace. */
export function readRightsOf(
  catalog: Catalog,
  { principal, namespace }: Owner,
  decide: Decide,
): ReadRights | undefined {
  if (principal.type === 'anyone') return undefined;
  let rights: ReadRights | undefined;
  for (const permission of permissions) {
    const holds = (collection: string): boolean =>
      decide(principal, { permission, namespace, collection });
    if (holds(everyCollection)) continue;
    (rights ??= {})[permission] = catalog
      .collections(namespace)
      .map(({ name }) => name)
      .filter(holds);
  }
  return rights;
}

/** Whether the owner may read all that `rights` allowed. */
export function hasReadRights(
  { principal, namespace }: Owner,
  decide: Decide,
  rights: ReadRights = {},
): boolean {
  if (principal.type === 'anyone') return true;
  return permissions.every((permission) =>
    (rights[permission] ?? [everyCollection]).every((collection) =>
      decide(principal, { permission, namespace, collection }),
    ),
  );
}
