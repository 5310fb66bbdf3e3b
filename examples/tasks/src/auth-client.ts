import { createAuthClient } from 'better-auth/react';

export const authClient = createAuthClient();

/** Returns the reason why a request of Better Auth has failed, or undefined if it has succeeded. */
export function failureOf(request: Promise<{ error: { message?: string } | null }>) {
  return request.then(
    ({ error }) => (error === null ? undefined : (error.message ?? 'The server has failed.')),
    () => 'The server cannot be reached.',
  );
}
