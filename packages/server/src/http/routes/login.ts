import { z } from 'zod';
import { sessionCookie } from '../../access/session-cookie.ts';
import type { MadeToken } from '../../access/users.ts';
import type { Exchange } from '../routing/exchange.ts';
import { here, leader } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { empty, json, type Answer } from '../wire/answer.ts';
import { grant, password } from './access-schemas.ts';

const place = { tag: 'access', permission: 'public' } as const;

const login = z
  .strictObject({ user: z.string().min(1).max(256), password: z.string().min(1).max(1024) })
  .meta({ id: 'Login' });

/** Routes by which users prove who they are. */
export const loginRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'POST',
    path: '/auth/login',
    runs: leader,
    summary: 'Log in with a password.',
    description:
      'Send the token as `Authorization: Bearer` from then on. Wrong passwords are answered more and more slowly. `Authorization: Basic` works as well, on any route.',
    body: {
      schema: login,
    },
    answers: {
      200: {
        description: 'Logged in.',
        schema: z
          .object({ user: z.string(), token: z.string(), expires: z.string() })
          .meta({ id: 'LoginAnswer' }),
      },
    },
    errors: ['UNAUTHENTICATED', 'TOO_MANY_REQUESTS'],
    async handle({ services, carrier }, { body }) {
      const made = await services.users.logIn(body.user, body.password, carrier.address);
      return { ...json(200, loginAnswer(made)), isProven: true };
    },
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/auth/codes',
    runs: leader,
    summary: 'Make a code that logs in a browser as the sender of the request.',
    description: 'Open `/ui#code=…` with it, once and within a minute.',
    answers: {
      201: {
        description: 'Made.',
        schema: z.object({ code: z.string(), expires: z.string() }).meta({ id: 'LoginCode' }),
      },
    },
    errors: ['UNAUTHENTICATED'],
    async handle({ services, principal }) {
      const { text: code, record } = await services.users.addCode(principal);
      const expires = new Date(record.expiresMs!).toISOString();
      return { ...json(201, { code, expires }), isProven: true };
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
    answers: {
      200: {
        description: 'Logged in.',
        schema: z.object({ user: z.string(), expires: z.string() }).meta({ id: 'SessionAnswer' }),
        headers: ['Set-Cookie'],
      },
    },
    errors: ['UNAUTHENTICATED', 'TOO_MANY_REQUESTS'],
    async handle({ services: { users }, carrier, principal }, { body }) {
      const { text, record } = await ('code' in body
        ? users.logInByCode(body.code)
        : users.logIn(body.user, body.password, carrier.address));
      // The new cookie takes the place of the one before.
      await users.logOut(principal);
      const lifeMs = record.expiresMs! - record.createdMs;
      const headers = { 'set-cookie': sessionCookie(text, lifeMs) };
      const expires = new Date(record.expiresMs!).toISOString();
      return { ...json(200, { user: record.user, expires }), headers, isProven: true };
    },
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/auth/logout',
    runs: leader,
    summary: 'End the login whose token the request has.',
    description: 'API keys are not affected.',
    answers: { 204: { description: 'The token is not valid any more.' } },
    errors: [],
    async handle({ services, principal }) {
      await services.users.logOut(principal);
      return empty(204, { 'set-cookie': sessionCookie('', 0) });
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/auth/logins',
    runs: leader,
    summary: 'List your own logins.',
    description: 'If one is not yours, change your password, which ends them all.',
    answers: {
      200: {
        description: 'The oldest first. `is_current` marks that of this request.',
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
    description: 'All logins of the user end, this one included.',
    body: {
      schema: z
        .strictObject({ old: z.string().min(1).max(1024), new: password })
        .meta({ id: 'PasswordChange' }),
    },
    answers: { 204: { description: 'Changed.' } },
    errors: ['UNAUTHENTICATED', 'TOO_MANY_REQUESTS'],
    async handle({ services, principal, carrier }, { body }) {
      const who = { principal, address: carrier.address };
      await services.users.changeOwnPassword(who, { old: body.old, next: body.new });
      return { ...empty(204), isProven: true };
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/auth/whoami',
    runs: here,
    summary: 'Tell who the request comes from, and what they may do.',
    answers: {
      200: {
        description:
          'Without users everybody is `anyone` and may do everything; a `stranger` has to log in. An `operator` has proved it by a certificate.',
        schema: z
          .object({
            type: z.enum(['anyone', 'stranger', 'user', 'operator']),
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
    summary: 'Tell a browser how to protect the session of the person who is signed in.',
    answers: {
      200: {
        description: 'Empty for strangers and API keys.',
        schema: z.object({
          storage_key: z.string().optional().meta({
            description: 'Encrypts what the browser keeps for this person: 32 bytes in base64.',
          }),
          idle_ms: z
            .int()
            .optional()
            .meta({ description: 'The login ends when it is not used for so long.' }),
        }),
      },
    },
    errors: [],
    handle({ services: { access, config }, principal }) {
      const isLogin =
        'token' in principal && access.book.token(principal.token ?? '')?.kind === 'login';
      return json(200, {
        storage_key: access.book.storageKeyOf(principal),
        idle_ms: isLogin ? config.limits.loginIdleMs : undefined,
      });
    },
  }),
];

function loginAnswer({ text: token, record }: MadeToken): object {
  return { user: record.user, token, expires: new Date(record.expiresMs!).toISOString() };
}

function whoAmI({ services, principal }: Exchange): Answer {
  const user = 'name' in principal ? principal.name : undefined;
  const grants = services.access.book.grantsOf(principal);
  return json(200, { type: principal.type, user, grants });
}
