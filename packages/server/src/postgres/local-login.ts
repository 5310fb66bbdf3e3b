import { unrestricted, type OpenDatabase, type Principal } from '@themisdb/database';
import { decodeString } from '@themisdb/pgwire';
import { sqlError } from '@themisdb/sql';
import { isSecret, localSuperuser, type LocalClient } from '../contract/local-clients.ts';
import type { Wire } from './wire.ts';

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
