import type { Credential, IssuedToken } from '@themisdb/auth';
import type { Env } from '@themisdb/base';
import { z } from 'zod';
import { localSuperuser } from '../../../contract/local-clients.ts';
import { credentialOf } from '../../transport/credential.ts';
import { portSessionMs, type LocalPort } from '../../transport/local-port.ts';
import { sessionCookie } from '../../transport/session-cookie.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { here, leader } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { empty, json, type HttpResponse } from '../../transport/response.ts';
import { grant, password } from './access-schemas.ts';
import { shownGrants } from '../../../requests/table-names.ts';

const place = { tag: 'access', permission: 'public' } as const;

const login = z
  .strictObject({ user: z.string().min(1).max(256), password: z.string().min(1).max(1024) })
  .meta({ id: 'Login' });

/** Routes for logging in and out, and for managing one's own credentials. */
export const loginRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'POST',
    path: '/auth/login',
    runs: leader,
    summary: 'Log in with a password.',
    description:
      'Send the returned access token as `Authorization: Bearer` with later requests. Repeated failures are delayed progressively. `Authorization: Basic` also works on every route.',
    body: {
      schema: login
        .extend({
          client: z.enum(['browser', 'program']).optional().meta({
            description:
              'By default the token is safe to give to a web page: it has the limits for browsers, unless the user is an owner or administrator. With `program` it can do all that the password can.',
          }),
        })
        .meta({ id: 'TokenLogin' }),
    },
    responses: {
      200: {
        description: 'Logged in.',
        schema: z
          .object({ user: z.string(), token: z.string(), expires: z.string() })
          .meta({ id: 'LoginResponse' }),
      },
    },
    errors: ['UNAUTHENTICATED', 'TOO_MANY_REQUESTS'],
    async handle({ services, transport }, { body }) {
      const { user, password: given, client } = body;
      const made = await services.users.logIn(user, given, transport.address, client !== 'program');
      return { ...json(200, loginResponse(made)), isLeadershipConfirmed: true };
    },
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/auth/codes',
    runs: leader,
    summary: 'Create a one-time code that logs a browser in as the caller.',
    description: 'Open `/ui#code=…` with the code within one minute.',
    responses: {
      201: {
        description: 'Created.',
        schema: z.object({ code: z.string(), expires: z.string() }).meta({ id: 'LoginCode' }),
      },
    },
    errors: ['UNAUTHENTICATED', 'TOO_MANY_REQUESTS'],
    async handle({ services, principal }) {
      const { text: code, record } = await services.users.addCode(principal);
      const expires = new Date(record.expiresMs!).toISOString();
      return { ...json(201, { code, expires }), isLeadershipConfirmed: true };
    },
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/auth/session',
    runs: leader,
    summary: 'Log in a browser with a code, or with a password.',
    description: 'The login is kept in a cookie that scripts cannot read.',
    body: {
      schema: z.union([
        z.strictObject({ code: z.string().min(1).max(256) }).meta({ id: 'SessionStart' }),
        login,
      ]),
    },
    responses: {
      200: {
        description: 'Logged in.',
        schema: z.object({ user: z.string(), expires: z.string() }).meta({ id: 'SessionResponse' }),
        headers: ['Set-Cookie'],
      },
    },
    errors: ['UNAUTHENTICATED', 'TOO_MANY_REQUESTS'],
    async handle(ctx, { body }) {
      const {
        transport,
        services: { users, env },
      } = ctx;
      const { localPort, address } = transport;
      const credential: Credential =
        'code' in body
          ? { type: 'bearer', token: body.code }
          : { type: 'password', ...body, address };
      if (localPort?.isPassword(credential) === true) {
        await logOut(ctx);
        return portSession(localPort, env);
      }
      const { text, record } = await ('code' in body
        ? users.logInByCode(body.code)
        : users.logIn(body.user, body.password, transport.address));
      // The new cookie replaces the previous one, so end that login.
      await logOut(ctx, record);
      const lifeMs = record.expiresMs! - record.createdMs;
      const headers = { 'set-cookie': sessionCookie(text, lifeMs) };
      const expires = new Date(record.expiresMs!).toISOString();
      return { ...json(200, { user: record.user, expires }), headers, isLeadershipConfirmed: true };
    },
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/auth/logout',
    runs: leader,
    summary: 'Log out: invalidate the access token of the request.',
    description:
      'Logins and codes that were derived from this login end with it. API keys are not affected.',
    responses: { 204: { description: 'The access token is no longer valid.' } },
    errors: ['REVOCATION_INCOMPLETE'],
    async handle(ctx) {
      await logOut(ctx);
      return empty(204, { 'set-cookie': sessionCookie('', 0) });
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/auth/logins',
    runs: leader,
    summary: 'List your own logins.',
    description: 'If you do not recognize a login, change your password, which ends all of them.',
    responses: {
      200: {
        description: 'Oldest first. `is_current` marks the login of this request.',
        schema: z.object({
          logins: z.array(
            z.object({
              id: z.string(),
              created: z.string(),
              expires: z.string(),
              is_current: z.boolean(),
            }),
          ),
        }),
      },
    },
    errors: ['UNAUTHENTICATED'],
    async handle({ services, principal }) {
      const own = await services.users.loginsOf(principal);
      const logins = own
        .toSorted((a, b) => a.createdMs - b.createdMs)
        .map(({ id, createdMs, expiresMs }) => ({
          id,
          created: new Date(createdMs).toISOString(),
          expires: new Date(expiresMs!).toISOString(),
          is_current: 'token' in principal && principal.token === id,
        }));
      return json(200, { logins });
    },
  }),
  defineRoute({
    ...place,
    method: 'PUT',
    path: '/auth/password',
    audit: 'ACCESS_CHANGED',
    runs: leader,
    summary: 'Change your own password.',
    description: 'Ends all logins of the user, including the current one.',
    body: {
      schema: z
        .strictObject({ old: z.string().min(1).max(1024), new: password })
        .meta({ id: 'PasswordChange' }),
    },
    responses: { 204: { description: 'Changed.' } },
    errors: ['UNAUTHENTICATED', 'TOO_MANY_REQUESTS'],
    async handle({ services, principal, transport }, { body }) {
      const who = { principal, address: transport.address };
      await services.users.changeOwnPassword(who, { old: body.old, next: body.new });
      return { ...empty(204), isLeadershipConfirmed: true };
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/auth/whoami',
    runs: here,
    summary: 'Show the identity and permissions of the caller.',
    responses: {
      200: {
        description:
          'While no users exist, every caller is `unrestricted`. An `anonymous` caller must log in. An `operator` was authenticated by a client certificate.',
        schema: z
          .object({
            type: z.enum(['unrestricted', 'anonymous', 'user', 'operator']),
            user: z.string().optional(),
            grants: z.array(grant),
          })
          .meta({ id: 'Caller' }),
      },
    },
    errors: [],
    handle: whoAmI,
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/auth/session',
    runs: here,
    summary:
      'Return the idle timeout of the console session, and the key with which the console encrypts the data that it stores in the browser.',
    responses: {
      200: {
        description: 'Empty for anonymous callers and API keys.',
        schema: z.object({
          storage_key: z.string().optional().meta({
            description:
              'The key with which the browser encrypts its local data for this user: 32 bytes in base64.',
          }),
          idle_ms: z
            .int()
            .optional()
            .meta({ description: 'The idle time after which the login expires.' }),
        }),
      },
    },
    errors: [],
    handle({ services: { access, config }, principal }) {
      const isLogin =
        'token' in principal && access.snapshot.token(principal.token ?? '')?.kind === 'login';
      return json(200, {
        storage_key: access.snapshot.storageKeyOf(principal),
        idle_ms: isLogin ? config.limits.loginIdleMs : undefined,
      });
    },
  }),
];

/** The password of a port of `listen()` belongs to no user, so no login is stored. */
function portSession(port: LocalPort, { clock }: Env): HttpResponse {
  const expires = new Date(clock.nowMs() + portSessionMs).toISOString();
  const headers = { 'set-cookie': sessionCookie(port.beginSession(), portSessionMs) };
  return { ...json(200, { user: localSuperuser, expires }), headers };
}

async function logOut(
  { services, principal, transport }: RequestContext,
  successor?: IssuedToken['record'],
): Promise<void> {
  transport.localPort?.endSession(credentialOf(transport));
  await services.users.logOut(principal, successor);
}

function loginResponse({ text: token, record }: IssuedToken): object {
  return { user: record.user, token, expires: new Date(record.expiresMs!).toISOString() };
}

function whoAmI({ services, principal }: RequestContext): HttpResponse {
  const user = 'name' in principal ? principal.name : undefined;
  const grants = shownGrants(services, services.access.snapshot.grantsOf(principal));
  return json(200, { type: principal.type, user, grants });
}
