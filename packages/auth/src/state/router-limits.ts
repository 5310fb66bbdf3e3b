import { roles, anonymous, type Permission, type Principal } from '@themisdb/database';

/** Restricts a principal to the capabilities (`via`) of the router that relayed its request. */
export function limitToRouter(via: readonly string[], principal: Principal): Principal {
  // A role is assumed within an SQL session, and never by a relayed request.
  if (!('name' in principal) || 'login' in principal || 'definerIn' in principal) return anonymous;
  return via.includes('admin') ? principal : { ...principal, via };
}

/**
 * Whether the capabilities in a router's certificate allow a permission. No client that connects through
 * the router may do more than the router itself.
 */
export function routerAllows(via: readonly string[], permission: Permission): boolean {
  return roles[via.includes('write') ? 'owner' : 'viewer'].permissions.includes(permission);
}
