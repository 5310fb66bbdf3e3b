import { namespaceOfDatabase } from '@themisdb/catalog';
import { boundScramMechanism, limitToRouter, scramMechanism } from '@themisdb/auth';
import { hasCode } from '@themisdb/base';
import { signedScopeOf, systemNamespace, type Principal } from '@themisdb/database';
import {
  decodeSaslInitialResponse,
  decodeString,
  protocolViolation,
  type Frame,
} from '@themisdb/pgwire';
import { defaultNamespace, isName } from '@themisdb/protocol';
import { decodeText, sqlError } from '@themisdb/sql';
import type { Services } from '../requests/services.ts';
import type { ClientFacts } from './startup.ts';
import type { Wire } from './wire.ts';

/** The user whose password is an API key or an OIDC token. */
const tokenUser = 'token';

/**
 * Authenticates a client: not at all on a server without users, and otherwise by its certificate, by a token,
 * or by SCRAM.
 *
 * @throws 28P01 for a wrong password or token, and 28000 for the certificate of another user.
 */
export async function logIn(
  services: Services,
  wire: Wire,
  client: ClientFacts,
  user: string,
): Promise<Principal> {
  // Even on an open server, a signed token stands for its role or for nothing.
  if (services.access.snapshot.isOpen && user !== tokenUser) {
    // The first user may have been created on another node just now.
    await services.access.catchUp().catch(() => undefined);
    const principal = await services.authenticator.authenticate(undefined);
    if (principal.type === 'unrestricted') return principal;
  }
  try {
    const principal = await identify(services, wire, client, user);
    if (signedScopeOf(principal)?.queries !== undefined)
      throw sqlError(
        '42501',
        'the token is restricted to given queries, which it can run only over HTTP',
      );
    return client.via === undefined ? principal : limitToRouter(client.via, principal);
  } catch (error) {
    if (!hasCode(error, 'UNAUTHENTICATED') || error.details['sqlstate'] !== undefined) throw error;
    throw sqlError('28P01', `password authentication failed for user "${user}"`, {
      detail: error.message,
    });
  }
}

async function identify(
  { authenticator }: Services,
  wire: Wire,
  client: ClientFacts,
  user: string,
): Promise<Principal> {
  const ask = async (step: 'password' | 'sasl' | 'saslContinue', data?: string): Promise<Frame> => {
    wire.out.authentication(step, data);
    await wire.flush();
    const frame = await wire.read();
    if (frame?.type !== 'p') throw protocolViolation('expected a password response');
    return frame;
  };
  if (client.principal !== undefined) {
    if ('name' in client.principal && client.principal.name === user) return client.principal;
    throw sqlError('28000', `certificate authentication failed for user "${user}"`, {
      hint: 'Connect as the user that the certificate names.',
    });
  }
  if (user === tokenUser)
    return authenticator.authenticate({
      type: 'bearer',
      token: decodeString(await ask('password')),
    });
  const channelBinding =
    client.channelBinding === undefined ? undefined : Buffer.from(client.channelBinding, 'base64');
  const mechanisms =
    channelBinding === undefined ? [scramMechanism] : [boundScramMechanism, scramMechanism];
  const { mechanism, response } = decodeSaslInitialResponse(
    await ask('sasl', `${mechanisms.join('\0')}\0\0`),
  );
  const login = await authenticator.beginScram(user, client.address, {
    mechanism,
    clientFirst: response,
    channelBinding,
  });
  const { principal, serverFinal } = await login.finish(
    decodeText((await ask('saslContinue', login.challenge)).body),
  );
  wire.out.authentication('saslFinal', serverFinal);
  return principal;
}

/**
 * The namespace that a database name means. Clients default to `postgres` or to the name of the user, which
 * both mean the default namespace, unless a namespace has that name.
 */
export async function namespaceOf(
  { database: { store } }: Pick<Services, 'database'>,
  database: string,
  user: string,
): Promise<string> {
  const namespace = namespaceOfDatabase(database);
  if (!store.catalog().namespaces().includes(namespace)) {
    await store.syncCatalog();
    if (database === user && !store.catalog().namespaces().includes(namespace))
      return defaultNamespace;
  }
  if (isName(namespace) && database !== systemNamespace) return namespace;
  throw sqlError('3D000', `database "${database}" does not exist`);
}
