// An embedded database lets no client in without a credential, whereas a server without an administrator lets in everyone on its
// machine. So a folder whose application has begun to use credentials gets a file that keeps such a server from starting.
import { readTextFile, replaceTextFile, type Env } from '@themisdb/base';
import type { AuthState } from '@themisdb/auth';
import { themisError } from '@themisdb/protocol';

const file = 'requires-login';

/** Marks the folder once a change leaves it with a password or with a key for tokens. Returns a function that waits for the file. */
export function markWhenCredentialsExist(
  access: AuthState,
  { disk, log }: Env,
): () => Promise<void> {
  let marking: Promise<void> | undefined;
  const mark = (): void => {
    marking ??= replaceTextFile(disk, file, '').catch((error: unknown) => {
      marking = undefined;
      log.write('warn', `the file ${file} could not be written`, { error: String(error) });
    });
  };
  // The application may have made its first token as the guest of a server.
  if (access.snapshot.signingKey !== undefined) mark();
  access.onChange(() => {
    const { snapshot } = access;
    const hasPassword = snapshot.users().some(({ password }) => password !== undefined);
    if (hasPassword || snapshot.signingKey !== undefined) mark();
  });
  return async () => await marking;
}

/** @throws CONFIG_INVALID if the folder is marked, and the server would ask for no login. */
export async function mustRequireLoginIfMarked(
  access: AuthState,
  { disk }: Env,
  folder: string,
): Promise<void> {
  if ((await readTextFile(disk, file)) === undefined) return;
  await access.refresh();
  if (!access.snapshot.isOpen) return;
  throw themisError('CONFIG_INVALID', {
    message: `the application of the folder ${folder} uses tokens or passwords, but without an administrator a server would give every local client full access; first run: npx themisdb user add root --role admin --data ${folder}`,
  });
}
