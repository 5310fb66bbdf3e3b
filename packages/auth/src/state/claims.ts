// The claims of a token are kept as the text of its payload, because `JSON.parse` rounds large numbers.

import type { Person } from '@themisdb/database';
import { hashToken } from './token.ts';

type Claims = Readonly<Record<string, unknown>>;

/** These change with every refresh: the times, and the identifiers of the token itself. The last three are those of Entra ID. */
const claimsOfIssue = new Set(['exp', 'iat', 'nbf', 'jti', 'aio', 'rh', 'uti']);

/** Parses claims, with each number as the string of its digits. */
function parseExactly(claims: string): Claims {
  const quoted = claims.replace(/"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g, (token) =>
    token.startsWith('"') ? token : `"${token}"`,
  );
  return JSON.parse(quoted) as Claims;
}

function withSortedKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** A browser that has logged in with a password. It is the only person of its user. */
export const passwordHolder: Person = { id: '', lastingId: '', claimsDigest: '' };

export function personWith(claims: string): Person {
  const exact = parseExactly(claims);
  // One form has the digits of the numbers, and the other tells them from strings.
  const lasting = [exact, JSON.parse(claims) as Claims].map((form) =>
    Object.fromEntries(Object.entries(form).filter(([name]) => !claimsOfIssue.has(name))),
  );
  const claimsDigest = hashToken(JSON.stringify(lasting, withSortedKeys));
  const subject = exact['sub'] ?? '';
  if (subject === '')
    return { id: hashToken(claims), lastingId: claimsDigest, claims, claimsDigest };
  const id = JSON.stringify(subject);
  return { id, lastingId: id, claims, claimsDigest };
}

/** Tests a `claim=value` requirement: the claim must equal or contain the value. Only scopes are space-separated. */
export function hasClaim(claims: string, wanted: string): boolean {
  const [name] = wanted.split('=', 1) as [string];
  const claim = parseExactly(claims)[name];
  const values =
    typeof claim === 'string' && ['scope', 'scp'].includes(name)
      ? claim.split(' ')
      : [claim].flat();
  return values.some(
    (one) => `${name}=${typeof one === 'string' ? one : JSON.stringify(one)}` === wanted,
  );
}

/** Returns the texts in a claim. Unless a claim has the whole name, its dots lead into objects. */
export function groupsIn(claims: string, name: string): string[] {
  const all = parseExactly(claims);
  let claim: unknown = all;
  for (const step of Object.hasOwn(all, name) ? [name] : name.split('.'))
    claim = typeof claim === 'object' ? (claim as Claims | null)?.[step] : undefined;
  return [claim].flat().filter((each) => typeof each === 'string');
}
