import type { TokenRecord, UserRecord } from '@themisdb/auth';
import { databaseNameOf } from '@themisdb/catalog';
import { objectNamingRole, rolesNamedBy, type Grant } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { runSchemaChange } from '@themisdb/storage';
import { z } from 'zod';
import { leader } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { empty, json } from '../../transport/response.ts';
import { grant, isLocalName, password, userName } from './access-schemas.ts';
import type { Services } from '../../../requests/services.ts';
import { shownGrants, withStoredGrants } from '../../../requests/table-names.ts';

const place = { tag: 'access', permission: 'access:manage', runs: leader } as const;

const user = z
  .object({
    name: z.string(),
    oidc: z.boolean().optional(),
    groups: z
      .array(z.string())
      .optional()
      .meta({ description: 'The mapped groups of single sign-on, if the roles follow them.' }),
    can_log_in: z.boolean().optional().meta({ description: 'False for a role with NOLOGIN.' }),
    member_of: z
      .array(z.string())
      .optional()
      .meta({ description: 'The roles that GRANT has given the user.' }),
    password_expires: z
      .string()
      .optional()
      .meta({ description: 'Set by VALID UNTIL, or by `limits.firstPasswordMs`.' }),
    grants: z.array(grant),
    created: z.string(),
  })
  .meta({ id: 'User' });

const apiKey = z
  .object({
    id: z.string(),
    user: z.string(),
    label: z.string().optional(),
    grants: z.array(grant).optional(),
    created: z.string(),
    expires: z.string().optional(),
  })
  .meta({ id: 'ApiKey' });

const isProven = true;

/** Routes for managing users and API keys. */
export const userRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'GET',
    path: '/api/admin/users',
    summary: 'List the users.',
    responses: {
      200: { description: 'The list, sorted by name.', schema: z.object({ users: z.array(user) }) },
    },
    errors: [],
    async handle({ services }) {
      await services.access.refresh();
      const users = services.access.snapshot.users();
      return json(200, { users: users.map((each) => userBody(services, each)).toSorted(byName) });
    },
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/api/admin/users',
    audit: 'ACCESS_CHANGED',
    summary: 'Create a user.',
    createsAdministrator: true,
    description:
      'The first user must have the role `admin` for all namespaces. Once a user exists, all clients must authenticate.',
    body: {
      schema: z
        .strictObject({
          name: userName,
          oidc: z.boolean().optional().meta({
            description:
              'The user has no password and authenticates with access tokens from `oidc.issuer`.',
          }),
          password: password.optional().meta({ description: 'Default: a random one.' }),
          grants: z.array(grant).min(1),
        })
        .refine((one) => !one.oidc || one.password === undefined, 'give oidc or password, not both')
        .refine((one) => one.oidc === true || isLocalName(one.name), {
          path: ['name'],
          message: 'expected 1 to 128 letters, digits or _.@+-, a letter first',
        })
        .meta({ id: 'NewUser' }),
    },
    responses: {
      201: {
        description: 'Created. A random password is shown only here.',
        schema: user.extend({ password: z.string().optional() }),
      },
    },
    errors: ['USER_EXISTS', 'LAST_ADMIN'],
    async handle(ctx, { body }) {
      const made = await ctx.services.users.add(withStoredGrants(ctx.services, body), ctx);
      const shown = body.password === undefined && !body.oidc ? { password: made.password } : {};
      return {
        ...json(201, { ...userBody(ctx.services, made.user), ...shown }),
        isLeadershipConfirmed: isProven,
      };
    },
  }),
  defineRoute({
    ...place,
    method: 'PATCH',
    path: '/api/admin/users/{name}',
    audit: 'ACCESS_CHANGED',
    summary: 'Change the grants or the password of a user.',
    description:
      'The change takes effect immediately: requests, cursors and transactions that are no longer permitted are cancelled. A new password ends all logins of the user.',
    params: { name: 'Name of the user.' },
    body: {
      schema: z
        .strictObject({ password: password.optional(), grants: z.array(grant).min(1).optional() })
        .meta({ id: 'UserChange' }),
    },
    responses: { 200: { description: 'The updated user.', schema: user } },
    errors: ['USER_NOT_FOUND', 'LAST_ADMIN'],
    async handle(ctx, { params, body }) {
      const changed = await ctx.services.users.alter(
        params['name']!,
        withStoredGrants(ctx.services, body),
        ctx,
      );
      return { ...json(200, userBody(ctx.services, changed)), isLeadershipConfirmed: isProven };
    },
  }),
  defineRoute({
    ...place,
    method: 'DELETE',
    path: '/api/admin/users/{name}',
    audit: 'ACCESS_CHANGED',
    summary: 'Remove a user, with all API keys and logins.',
    params: { name: 'Name of the user.' },
    responses: { 204: { description: 'Removed.' } },
    errors: ['USER_NOT_FOUND', 'LAST_ADMIN', 'ROLE_IN_USE'],
    async handle(ctx, { params }) {
      const name = params['name']!;
      const { database, users } = ctx.services;
      await runSchemaChange(database, { signal: ctx.signal }, async (schema, transaction) => {
        await schema.lockName(`role ${name}`, 'update', (each) =>
          rolesNamedBy(each).includes(name),
        );
        const object = objectNamingRole(schema.catalog(), name);
        if (object !== undefined)
          throw themisError('ROLE_IN_USE', {
            message: `${name} has objects or privileges in the database ${databaseNameOf(object.namespace)}: run REASSIGN OWNED and DROP OWNED there first. ALTER ROLE … NOLOGIN locks the user out at once`,
          });
        return await users.remove(name, ctx, transaction);
      });
      await ctx.services.access.fence.enforce();
      return { ...empty(204), isLeadershipConfirmed: isProven };
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/api/admin/api-keys',
    summary: 'List the API keys, without their secrets.',
    responses: {
      200: { description: 'Oldest first.', schema: z.object({ keys: z.array(apiKey) }) },
    },
    errors: [],
    async handle({ services }) {
      await services.access.refresh();
      const keys = services.access.snapshot.tokens('key');
      return json(200, {
        keys: keys
          .toSorted((a, b) => a.createdMs - b.createdMs)
          .map((key) => keyBody(services, key)),
      });
    },
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/api/admin/api-keys',
    audit: 'ACCESS_CHANGED',
    summary: 'Create an API key with which a program acts on behalf of a user.',
    body: {
      schema: z
        .strictObject({
          user: userName,
          label: z.string().max(256).optional().meta({ description: 'What the key is for.' }),
          grants: z.array(grant).min(1).optional().meta({
            description: 'Restricts the key to a subset of the permissions of its user.',
          }),
          expires_in_ms: z.int().min(1000).optional().meta({ description: 'Default: never.' }),
        })
        .meta({ id: 'NewApiKey' }),
    },
    responses: {
      201: {
        description: 'Created. The key is shown only once. Send it as `Authorization: Bearer`.',
        schema: apiKey.extend({ key: z.string() }),
      },
    },
    errors: ['USER_NOT_FOUND'],
    async handle(ctx, { body }) {
      const { expires_in_ms: lifeMs, ...rest } = withStoredGrants(ctx.services, body);
      const { text: key, record } = await ctx.services.users.addKey({ ...rest, lifeMs }, ctx);
      return {
        ...json(201, { ...keyBody(ctx.services, record), key }),
        isLeadershipConfirmed: isProven,
      };
    },
  }),
  defineRoute({
    ...place,
    method: 'DELETE',
    path: '/api/admin/api-keys/{id}',
    audit: 'ACCESS_CHANGED',
    summary: 'Remove an API key. It stops working at once.',
    params: { id: 'Id of the API key: the middle part of `thk_<id>_<secret>`.' },
    responses: { 204: { description: 'Removed.' } },
    errors: ['USER_NOT_FOUND'],
    async handle(ctx, { params }) {
      await ctx.services.users.removeKey(params['id']!, ctx);
      return { ...empty(204), isLeadershipConfirmed: isProven };
    },
  }),
];

interface UserBody {
  readonly name: string;
  readonly grants: readonly Grant[];
  readonly oidc?: true;
  readonly created: string;
}

function userBody(
  services: Services,
  { name, password: hash, passwordEndsMs, grants, createdMs, sql, sso }: UserRecord,
): UserBody {
  return {
    name,
    ...(sql?.canLogIn === false ? { can_log_in: false } : hash === undefined && { oidc: true }),
    ...(sso && hash === undefined && { groups: sso.groups }),
    ...(sql && { member_of: sql.memberOf }),
    ...(passwordEndsMs !== undefined && { password_expires: timeOf(passwordEndsMs) }),
    grants: shownGrants(services, grants),
    created: timeOf(createdMs),
  };
}

function byName(a: UserBody, b: UserBody): number {
  return a.name < b.name ? -1 : 1;
}

function keyBody(
  services: Services,
  { id, user: name, label, grants, createdMs, expiresMs }: TokenRecord,
): object {
  return {
    id,
    user: name,
    label,
    grants: grants && shownGrants(services, grants),
    created: timeOf(createdMs),
    expires: expiresMs === undefined ? undefined : timeOf(expiresMs),
  };
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString();
}
