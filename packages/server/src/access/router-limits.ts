import { roles, stranger, type Permission, type Principal } from '@themisdb/database';

/** The principal of a request that came through a router with these capabilities. */
export function through(via: readonly string[], principal: Principal): Principal {
  if (!('name' in principal)) return stranger;
  return via.includes('admin') ? principal : { ...principal, via };
}

/** A router vouches for the certificates of its clients, so its own bounds what anybody may do through it. */
export function passes(via: readonly string[], permission: Permission): boolean {
  return roles[via.includes('write') ? 'owner' : 'viewer'].permissions.includes(permission);
}
