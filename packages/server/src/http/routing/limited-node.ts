import { limitToRouter } from '@themisdb/auth';
import { roles, type Permission, type Principal } from '@themisdb/database';
import type { RequestContext } from './request-context.ts';
import type { Route } from './route.ts';
import { requiresSignature } from './signed.ts';

const vouchedFor: ReadonlySet<Permission> = new Set([...roles.owner.permissions, 'server:observe']);

/**
 * Returns the principal of a request that node `forwardedBy` has passed on. A node whose certificate limits
 * it to some shards or tokens vouches only for ordinary work with data. Otherwise it could name an
 * administrator, and get a backup or a new credential. A signed request proves itself.
 */
export function principalVia(
  forwardedBy: number,
  route: Route,
  { principal, services }: RequestContext,
): Principal {
  if (vouchedFor.has(route.permission) || requiresSignature(route)) return principal;
  const { shards, tokens } = services.cluster.nodes.limitsOf(forwardedBy);
  return (shards ?? tokens) === undefined ? principal : limitToRouter(['read', 'write'], principal);
}
