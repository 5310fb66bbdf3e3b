import type { Value } from '@themisdb/base';
import { describeErasure, erasePerson, previewErasure } from '@themisdb/database';
import { sqlError, types, utcContext } from '@themisdb/sql';
import type { SessionCatalog } from '../session-catalog.ts';
import { defineAdministrative } from './administrative.ts';
import { scopeOf } from './define-function.ts';

export function defineErasureFunctions(): void {
  defineAdministrative<[string, string, boolean?]>(
    'themis_erase',
    '(text, text, bool?) → jsonb',
    async ([collection, key, isDryRun = false], catalog) => {
      const [session, scope] = [sessionOf(catalog), scopeOf(catalog)];
      if (isDryRun) return jsonbOf(await previewErasure(session, { collection, key }));
      if (
        catalog.statement!.transaction?.readOnly === true ||
        scope.setting('transaction_read_only') === 'on'
      )
        throw sqlError('25006', 'cannot execute themis_erase() in a read-only transaction');
      await scope.beforeLastingEffect();
      const erasure = await erasePerson(session, { collection, key }, (facts, commit) =>
        scope.audited([{ ...facts, operation: 'erase' }], commit),
      );
      return jsonbOf(erasure);
    },
    { needs: 'session', isLasting: true },
  );
  defineAdministrative<[string]>(
    'themis_erasure',
    '(text) → jsonb',
    async ([id], catalog) => jsonbOf(await describeErasure(catalog.session, id)),
    { needs: 'session' },
  );
}

/** An erasure commits on its own, so it could wait for the locks of its caller. */
function sessionOf(catalog: SessionCatalog): SessionCatalog['session'] {
  const { isExplicit, locks } = scopeOf(catalog).block;
  if (isExplicit || locks !== undefined || catalog.session.isInClientTransaction)
    throw sqlError('25001', 'an erasure cannot run inside a transaction block');
  return catalog.session;
}

function jsonbOf(value: object): Value {
  return types.jsonb.input(JSON.stringify(value), utcContext);
}
