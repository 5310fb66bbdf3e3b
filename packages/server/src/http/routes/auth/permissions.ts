import { permissions, type Permission, type Principal } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { z } from 'zod';
import type { RequestContext } from '../../routing/request-context.ts';
import { here, leader } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json, type HttpResponse } from '../../transport/response.ts';
import { checkedNameIn } from '../../../requests/table-names.ts';

const shared = {
  tag: 'access',
  method: 'GET',
  query: z.strictObject({
    collection: z.string().min(1).max(256).optional().meta({
      description:
        'The collection to check. By default, a permission is listed if it applies to at least one collection.',
    }),
  }),
  responses: {
    200: {
      description: 'The granted permissions.',
      schema: z.object({ permissions: z.array(z.string()) }),
    },
  },
} as const;

/** Routes that list effective permissions. They use the same code that authorizes requests. */
export const permissionRoutes: readonly Route[] = [
  defineRoute({
    ...shared,
    path: '/auth/permissions',
    permission: 'public',
    runs: here,
    summary: 'List the permissions of the caller in the namespace of the request.',
    errors: [],
    handle: (ctx, { query }) => heldBy(ctx.principal, ctx, query.collection),
  }),
  defineRoute({
    ...shared,
    path: '/api/admin/users/{name}/permissions',
    permission: 'access:manage',
    runs: leader,
    summary: 'List the permissions of a user in the namespace of the request.',
    params: { name: 'Name of the user.' },
    errors: ['USER_NOT_FOUND'],
    handle(ctx, { params, query }) {
      const name = params['name']!;
      if (ctx.services.access.snapshot.user(name) !== undefined)
        return heldBy({ type: 'user', name }, ctx, query.collection);
      throw themisError('USER_NOT_FOUND', {
        message: `there is no user ${JSON.stringify(name.slice(0, 128))}; GET /api/admin/users lists them`,
      });
    },
  }),
];

function heldBy(
  principal: Principal,
  { services, namespace }: RequestContext,
  collection: string | undefined,
): HttpResponse {
  const place = {
    namespace,
    ...(collection !== undefined && { collection: checkedNameIn(services, namespace, collection) }),
  };
  const held = (Object.keys(permissions) as Permission[]).filter(
    (permission) =>
      permission !== 'public' && services.isAllowed(principal, { permission, ...place }),
  );
  return json(200, { permissions: held });
}
