import type { Catalog } from '@themisdb/storage';
import { everyCollection, type Decide } from './permission.ts';
import { isOwner, type Owner, type Principal } from './principal.ts';

/** Whether a caller may go on with the cursor or transaction that `owner` opened. */
export type MayTakeOver = (owner: Owner, caller: Owner) => boolean;

const permissions = ['entity:read', 'encrypted:read', 'entity:write'] as const;

/**
 * Other credentials of the same user, such as a renewed login, may take over unless they may do less with the data:
 * the rows of a cursor and the writes of a transaction were checked for the owner alone.
 */
export function takeOverRule(catalog: () => Catalog, decide: Decide): MayTakeOver {
  return (owner, caller) => {
    if (!isOwner(owner, caller)) return false;
    if (haveSameLimits(owner.principal, caller.principal)) return true;
    const { namespace } = owner;
    const names = catalog()
      .collections(namespace)
      .map(({ name }) => name);
    return [everyCollection, ...names].every((collection) =>
      permissions.every((permission) => {
        const need = { permission, namespace, collection };
        return decide(caller.principal, need) || !decide(owner.principal, need);
      }),
    );
  };
}

function haveSameLimits(a: Principal, b: Principal): boolean {
  if (!('name' in a && 'name' in b)) return true;
  return a.token === b.token && a.certificate === b.certificate && a.via?.join() === b.via?.join();
}
