import { createHash, timingSafeEqual } from 'node:crypto';
import { unrestricted, type OpenDatabase, type Principal } from '@themisdb/database';
import { decodeString } from '@themisdb/pgwire';
import { sqlError } from '@themisdb/sql';
import type { LocalClient } from '../contract/sql-connections.ts';
import type { Wire } from './wire.ts';

export const localSuperuser = 'postgres';
export const localAddress = '127.0.0.1';

/** @throws 28P01 for a wrong password, and 28000 for an unknown role. */
export async function logInLocally(
  database: OpenDatabase,
  wire: Wire,
  { password }: LocalClient,
  user: string,
): Promise<Principal> {
  if (password !== undefined) {
    wire.out.authentication('password');
    await wire.flush();
    const frame = await wire.read();
    if (frame?.type !== 'p' || !isSecret(decodeString(frame), password))
      throw sqlError('28P01', `password authentication failed for user "${user}"`, {
        hint: 'Use the URL that listen() has returned.',
      });
  }
  // A misspelled role must not become the superuser.
  if (user !== localSuperuser && !database.privileges.directory.roles().has(user))
    throw sqlError('28000', `role "${user}" does not exist`);
  return unrestricted;
}

/** Compares in constant time. */
export function isSecret(given: unknown, secret: string): boolean {
  const hashOf = (text: string): Buffer => createHash('sha256').update(text).digest();
  return typeof given === 'string' && timingSafeEqual(hashOf(given), hashOf(secret));
}
