import { roles, type Permission, type Principal } from '@themisdb/database';
import { limitToNode } from '../../requests/pipeline.ts';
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
  return limitToNode(services, forwardedBy, principal);
}
