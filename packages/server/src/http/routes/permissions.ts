import { permissions, type Permission, type Principal } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { z } from 'zod';
import type { Exchange } from '../routing/exchange.ts';
import { here, leader } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { json, type Answer } from '../wire/answer.ts';

const shared = {
  tag: 'access',
  method: 'GET',
  query: z.strictObject({
    collection: z
      .string()
      .min(1)
      .max(256)
      .optional()
      .meta({ description: 'Default: in at least one collection.' }),
  }),
  answers: {
    200: {
      description: 'The permissions that are held.',
      schema: z.object({ permissions: z.array(z.string()) }),
    },
  },
} as const;

/** Routes that tell what would be allowed. They ask the same code that decides about requests. */
export const permissionRoutes: readonly Route[] = [
  defineRoute({
    ...shared,
    path: '/auth/permissions',
    permission: 'public',
    runs: here,
    summary: 'List what the sender may do in the namespace of the request.',
    errors: [],
    handle: (exchange, { query }) => heldBy(exchange.principal, exchange, query.collection),
  }),
  defineRoute({
    ...shared,
    path: '/api/admin/users/{name}/permissions',
    permission: 'access:manage',
    runs: leader,
    summary: 'List what a user may do in the namespace of the request.',
    params: { name: 'Name of the user.' },
    errors: ['USER_NOT_FOUND'],
    handle(exchange, { params, query }) {
      const name = params['name']!;
      if (exchange.services.access.book.user(name) !== undefined)
        return heldBy({ type: 'user', name }, exchange, query.collection);
      throw themisError('USER_NOT_FOUND', {
        message: `there is no user ${JSON.stringify(name.slice(0, 128))}; GET /api/admin/users lists them`,
      });
    },
  }),
];

function heldBy(
  principal: Principal,
  { services, namespace }: Exchange,
  collection: string | undefined,
): Answer {
  const place = { namespace, ...(collection !== undefined && { collection }) };
  const held = (Object.keys(permissions) as Permission[]).filter(
    (permission) =>
      permission !== 'public' && services.isAllowed(principal, { permission, ...place }),
  );
  return json(200, { permissions: held });
}
