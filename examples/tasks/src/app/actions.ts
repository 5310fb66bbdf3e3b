'use server';

import { headers } from 'next/headers';
import { auth } from '../auth';
import { tokenFor } from '../db/users';

/** Exchanges the session of Better Auth for a token of the database. */
export async function databaseToken(): Promise<string> {
  const session = await auth.api.getSession({ headers: await headers() });
  if (session === null) throw new Error('Log in first.');
  return await tokenFor(session.user.id);
}
