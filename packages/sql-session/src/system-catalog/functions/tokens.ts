// Signed tokens for browsers. They are made in SQL, so that one call serves every driver, ORM and kind of deployment.
import type { TokenIssuer } from '@themisdb/database';
import { defaultTokenSeconds } from '@themisdb/protocol';
import { types, unsupported, utcContext } from '@themisdb/sql';
import type { Value } from '@themisdb/base';
import type { SessionCatalog } from '../session-catalog.ts';
import { defineAdministrative } from './administrative.ts';
import { scopeOf } from './define-function.ts';

export function defineTokenFunctions(): void {
  defineAdministrative<[string, Value, number?, Value?]>(
    'themis_token',
    '(text, jsonb, int4?, jsonb?) → text',
    ([role, claims, lifeSeconds = defaultTokenSeconds, queries], catalog) =>
      issuerOf(catalog).sign(catalog.session.caller, {
        role,
        claims: types.jsonb.output(claims, utcContext),
        lifeSeconds,
        queries: queries === undefined ? undefined : types.jsonb.output(queries, utcContext),
      }),
    { needs: 'session' },
  );
  defineAdministrative(
    'themis_rotate_token_key',
    '() → void',
    async (_, catalog) => {
      const { caller, namespace } = catalog.session;
      const issuer = issuerOf(catalog);
      const scope = scopeOf(catalog);
      await scope.beforeLastingEffect();
      const event = {
        namespace,
        operation: 'access',
        statement: 'themis_rotate_token_key()',
      } as const;
      await scope.audited([event], () => issuer.rotateKey(caller));
      return '';
    },
    { needs: 'session', isLasting: true },
  );
}

function issuerOf({ session }: SessionCatalog): TokenIssuer {
  const { tokens } = session.database.privileges.directory;
  if (tokens !== undefined) return tokens;
  throw unsupported('a token of this database', 'Open it with open(), or start a server.');
}
