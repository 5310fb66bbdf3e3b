import type { Catalog } from '@themisdb/catalog';
import { everyCollection, type Authorizer } from './permission.ts';
import { isOwner, type Owner, type Principal } from './principal.ts';

/** Whether a caller may use a cursor or transaction that `owner` opened. */
export type MayTakeOver = (owner: Owner, caller: Owner) => boolean;

const permissions = ['entity:read', 'encrypted:read', 'entity:write'] as const;

/**
 * Creates the check that decides whether a user may continue a cursor or transaction with a different
 * credential, such as a renewed login. The new credential needs at least the data permissions of the
 * original one, because the cursor's rows and the transaction's writes were authorized only for the
 * original.
 */
export function takeOverRule(catalog: () => Catalog, authorizer: Authorizer): MayTakeOver {
  return (owner, caller) => {
    if (!isOwner(owner, caller)) return false;
    if (haveSameLimits(owner.principal, caller.principal)) return true;
    const { namespace } = owner;
    const names = catalog()
      .collections(namespace)
      .map(({ name }) => name);
    return [everyCollection, ...names].every((collection) =>
      permissions.every((permission) => {
        const accessRequest = { permission, namespace, collection };
        return (
          authorizer(caller.principal, accessRequest) || !authorizer(owner.principal, accessRequest)
        );
      }),
    );
  };
}

function haveSameLimits(a: Principal, b: Principal): boolean {
  if (!('name' in a && 'name' in b)) return true;
  return a.token === b.token && a.certificate === b.certificate && a.via?.join() === b.via?.join();
}
