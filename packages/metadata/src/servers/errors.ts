import { themisError } from '@themisdb/protocol';

/** Builds the error for a malformed URL. The message omits the URL, because it may contain a password. */
export function badUrl(fault: string): Error {
  return themisError('CONFIG_INVALID', { message: `the URL of the metadata store ${fault}` });
}

export const escapeHint = 'characters such as / ? # % in a password have to be percent-encoded';

/** Runs a call to a server under a time limit, and turns every failure into METADATA_UNAVAILABLE. */
export async function callServer<T>(
  server: string,
  timeoutMs: number,
  call: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  try {
    return await within(timeoutMs, call);
  } catch (cause) {
    // A connection that failed on several addresses of one host has a code but no message.
    const { message, code } = cause as NodeJS.ErrnoException;
    throw themisError('METADATA_UNAVAILABLE', {
      message: `the metadata store, ${server}, cannot be used: ${message || code}; check that it is running and accepts this node, then try again`,
      details: { server },
      cause,
    });
  }
}

/** Runs a call with a timeout. When it expires, the signal is aborted and the promise rejects. */
export function within<T>(
  timeoutMs: number,
  call: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const expiry = new AbortController();
    const timer = setTimeout(() => {
      reject(new Error(`no response within ${timeoutMs} ms`));
      expiry.abort();
    }, timeoutMs);
    void call(expiry.signal)
      .then(resolve, reject)
      .finally(() => clearTimeout(timer));
  });
}
