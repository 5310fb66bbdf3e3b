import { limitToRouter } from '@themisdb/auth';
import { roles, type Permission, type Principal } from '@themisdb/database';
import type { RequestContext } from './request-context.ts';
import type { Route } from './route.ts';
import { requiresSignature } from './signed.ts';

const vouchedFor: ReadonlySet<Permission> = new Set([...roles.owner.permissions, 'server:observe']);

/**
 * Returns the effective principal of a request that the node `forwardedBy` has forwarded.
 *
 * A node's certificate may allow it to store only part of the data. Requests forwarded by such a node
 * are limited to reading and writing data. Otherwise the node could claim to act for an administrator,
 * and obtain a full backup or a new credential. Signed requests are exempt, because their signature is
 * verified independently of the forwarding node.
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
