import { namespaceOfDatabase } from '@themisdb/catalog';
import {
  describeOrmSession,
  describeSession,
  mustBeSameServer,
  mustBeSameSession,
  onConnectionOfOrm,
  themisError,
  type OrmQuery,
  type SessionDescription,
} from '@themisdb/protocol';
import { localSuperuser } from '../contract/local-clients.ts';
import type { Backend } from '../sharing/backend.ts';
import type { OrmLiveOptions } from './types.ts';

type LiveOptions = Parameters<Backend['live']>[3];

/**
 * Subscribes to the statement of a query with the database, the role and the settings of the ORM's connection. The option `role`
 * replaces only the role. The results are in the notation `text`.
 */
export async function* liveInOrmSession(
  backend: Backend,
  query: OrmQuery<unknown>,
  statement: { readonly text: string; readonly params: readonly unknown[] },
  options: OrmLiveOptions,
): AsyncGenerator<unknown, void> {
  const session = await onConnectionOfOrm(query, describeOrmSession);
  const hasOwnRole = 'role' in options;
  const namespace = namespaceOfDatabase(session.database);
  const live = (text: string, params: readonly unknown[]): AsyncIterable<unknown> =>
    backend.live(namespace, text, params, {
      ...(hasOwnRole ? { settings: session.settings } : optionsLike(session)),
      ...options,
      language: 'sql',
      notation: 'text',
    });
  const own = await describeSession({ selectValue: (text) => firstValue(live(text, [])) });
  if (hasOwnRole) mustBeSameServer(session, own);
  else mustBeSameSession(session, own);
  yield* live(statement.text, statement.params);
}

function optionsLike({ sessionUser, currentUser, settings }: SessionDescription): LiveOptions {
  return {
    ...(sessionUser !== localSuperuser && { role: sessionUser }),
    settings: currentUser === sessionUser ? settings : { ...settings, role: currentUser },
  };
}

async function firstValue(results: AsyncIterable<unknown>): Promise<unknown> {
  for await (const result of results) {
    const [_columns, row] = result as [unknown, unknown[]];
    return row[0];
  }
  throw themisError('SHUTTING_DOWN', {
    message: 'the live query has ended before its first result',
  });
}
