import type { IncomingHttpHeaders } from 'node:http';
import type { Credential } from '@themisdb/auth';
import { tokenOfSession } from './session-cookie.ts';

/** A token of Entra ID with its 200 groups has about 12 kB. */
const headerLengthMax = 14 * 1024;

/** Extracts the credential from a request's Authorization header or, if there is none, from its session cookie. */
export function credentialOf(request: {
  readonly method: string;
  readonly headers: IncomingHttpHeaders;
  readonly address: string;
}): Credential | undefined {
  const header = request.headers.authorization;
  if (header === undefined) {
    const token = tokenOfSession(request);
    return token === undefined ? undefined : { type: 'session', token };
  }
  if (header.length > headerLengthMax)
    return malformed(`the header Authorization is longer than ${headerLengthMax} bytes`);
  const [, scheme = '', value = ''] = /^(\w+) +([^ ]+) *$/.exec(header) ?? [];
  if (scheme.toLowerCase() === 'bearer') return { type: 'bearer', token: value };
  if (scheme.toLowerCase() !== 'basic')
    return malformed(
      'the header Authorization must be given once, as Bearer <token> or Basic <credentials>',
    );
  const text = Buffer.from(value, 'base64').toString();
  const colon = text.indexOf(':');
  if (colon === -1) return malformed('the header Authorization holds no user and password');
  const [user, password] = [text.slice(0, colon), text.slice(colon + 1)];
  return { type: 'password', user, password, address: request.address };
}

function malformed(reason: string): Credential {
  return { type: 'malformed', reason };
}
