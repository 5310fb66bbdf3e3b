import { themisError } from '@themisdb/protocol';
import { everyCollection, type Authorizer } from './permission.ts';
import type { Owner } from './principal.ts';
import { allNamespaces } from './roles.ts';

/** Whether a caller stands above the tenants, and may therefore set their limits. */
export function managesLimits({ principal }: Owner, isAllowed: Authorizer): boolean {
  return isAllowed(principal, {
    permission: 'collection:manage',
    namespace: allNamespaces,
    collection: everyCollection,
  });
}

/** @throws PERMISSION_DENIED */
export function mustManageLimits(caller: Owner, isAllowed: Authorizer): void {
  if (managesLimits(caller, isAllowed)) return;
  throw themisError('PERMISSION_DENIED', {
    message:
      'changing the limits of a database, or dropping one that has limits, needs the permission collection:manage in all namespaces',
    details: { permission: 'collection:manage' },
  });
}
