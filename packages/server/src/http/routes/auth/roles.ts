import { permissions as described, roles, type Permission } from '@themisdb/database';
import { z } from 'zod';
import { leader } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { empty, json } from '../../transport/response.ts';

const grantable = Object.keys(described).filter((name) => name !== 'public') as Permission[];
const definition = z
  .strictObject({
    permissions: z.array(z.enum(grantable)).max(grantable.length),
    summary: z.string().max(256).optional(),
  })
  .meta({ id: 'RoleDefinition' });
const role = z
  .object({ name: z.string(), ...definition.shape, is_built_in: z.boolean() })
  .meta({ id: 'Role' });

const place = { tag: 'access', permission: 'access:manage', runs: leader } as const;
const one = {
  ...place,
  path: '/api/admin/roles/{name}',
  params: { name: 'Name of the role.' },
  audit: 'ACCESS_CHANGED',
} as const;

/** Routes for managing custom roles. */
export const roleRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'GET',
    path: '/api/admin/roles',
    summary: 'List the roles and their permissions.',
    responses: {
      200: {
        description: 'The roles, built-in ones first.',
        schema: z.object({ roles: z.array(role) }),
      },
    },
    errors: [],
    async handle({ services }) {
      await services.access.refresh();
      const all = [...services.access.snapshot.roles].map(([name, { summary, permissions }]) => {
        return { name, summary, permissions, is_built_in: Object.hasOwn(roles, name) };
      });
      return json(200, { roles: all });
    },
  }),
  defineRoute({
    ...one,
    method: 'PUT',
    summary: 'Create or update a role. Changes apply immediately to all its holders.',
    body: { schema: definition },
    responses: { 200: { description: 'The created or updated role.', schema: role } },
    errors: ['LAST_ADMIN'],
    async handle(ctx, { params, body: { permissions, summary = '' } }) {
      const made = { name: params['name']!, summary, permissions };
      await ctx.services.users.putRole(made, ctx);
      return { ...json(200, { ...made, is_built_in: false }), isLeadershipConfirmed: true };
    },
  }),
  defineRoute({
    ...one,
    method: 'DELETE',
    summary: 'Remove a role that is not in use.',
    responses: { 204: { description: 'Removed.' } },
    errors: ['ROLE_NOT_FOUND', 'ROLE_IN_USE'],
    async handle(ctx, { params }) {
      await ctx.services.users.removeRole(params['name']!, ctx);
      return { ...empty(204), isLeadershipConfirmed: true };
    },
  }),
];
