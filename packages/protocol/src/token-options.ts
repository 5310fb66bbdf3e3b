import { themisError } from './errors.ts';

export const defaultTokenSeconds = 900;

/** The user for whom an application vouches. */
export interface TokenOptions {
  /** The SQL role whose privileges and policies apply. It must not administer, own objects or bypass policies. */
  readonly role: string;
  /** Policies read them from the setting `request.jwt.claims`, and the holder can read them too. `sub` is the user's id. */
  readonly claims: { readonly sub: string; readonly [name: string]: unknown };
  /** At most a day. Default: 900, which is 15 minutes. */
  readonly lifeSeconds?: number | undefined;
}

/** Implements `tokenFor` by means of the `sql` of a client or an embedded database. @throws INVALID_FIELD */
export async function requestToken(
  options: TokenOptions,
  sql: (text: string, params: unknown[]) => Promise<{ readonly rows: readonly unknown[] }>,
): Promise<string> {
  const { role, claims, lifeSeconds = defaultTokenSeconds, ...others } = { ...options };
  const [unknown] = Object.keys(others);
  // An option that is ignored could make a token more powerful than its maker believes.
  if (
    unknown !== undefined ||
    typeof role !== 'string' ||
    !claims ||
    !Number.isInteger(lifeSeconds)
  )
    throw themisError('INVALID_FIELD', {
      message: `tokenFor() ${unknown === undefined ? 'needs' : `has no option ${unknown}; it takes`} a role, claims such as { sub: 'id of the user' }, and optionally a whole number lifeSeconds`,
    });
  const { rows } = await sql('SELECT themis_token($1, $2, $3) AS token', [
    role,
    claims,
    lifeSeconds,
  ]);
  return (rows[0] as { token: string }).token;
}
