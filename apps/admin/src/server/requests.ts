import { makeTransport, type Transport, type TransportRequest } from '@themisdb/client';
import { makeStore } from '../lib/store.ts';

/** A request the console made, for the status bar. */
export interface SentRequest {
  readonly method: string;
  readonly path: string;
  readonly namespace: string | undefined;
  /** The request body, truncated if it is too long to display. */
  readonly body: string | undefined;
  readonly ms: number;
  readonly status: number | undefined;
}

/** The most recent request caused by a user action or by opening a page. */
export const lastRequest = makeStore<SentRequest | undefined>(undefined);

/** Whether the last request reached the server. */
export const isOnline = makeStore(true);

/** Whether the server requires the user to sign in. */
export const needsSignIn = makeStore(false);

/**
 * The time at which the session last changed. A 401 response to a request that was sent before this time is
 * ignored, because it concerns the previous session.
 */
let sessionChangedMs = 0;
needsSignIn.subscribe(() => (sessionChangedMs = performance.now()));

/** Marks polling requests, so that they do not replace the last request in the status bar. */
export const quietHeader = 'x-console-quiet';

const bodyMax = 100_000;
/** The bodies of these requests may hold passwords, and are not kept. */
const confidential = /^\/(auth|api\/admin\/users)\b/;

/** Wraps the client's transport to record requests and the connection state. */
export function watchedTransport(): Transport {
  const inner = makeTransport({ connectionsMax: 6 });
  return {
    async send(request) {
      const { [quietHeader]: quiet, ...headers } = request.headers;
      const started = performance.now();
      const note = (status: number | undefined): void => {
        if (quiet === undefined)
          lastRequest.set(noteOf(request, performance.now() - started, status));
        if (isOnline.get() !== (status !== undefined)) isOnline.set(status !== undefined);
      };
      try {
        const response = await inner.send({ ...request, headers });
        note(response.status);
        // Under /auth/, a 401 means a wrong password rather than an expired session.
        const isSignedOut = response.status === 401 && !request.path.startsWith('/auth/');
        if (isSignedOut && started >= sessionChangedMs) needsSignIn.set(true);
        return response;
      } catch (error) {
        if (request.signal?.aborted !== true) note(undefined);
        throw error;
      }
    },
    close: () => inner.close(),
  };
}

function noteOf(request: TransportRequest, ms: number, status: number | undefined): SentRequest {
  const { method, path, headers, body } = request;
  const text =
    typeof body === 'string' && body.length <= bodyMax && !confidential.test(path)
      ? body
      : undefined;
  return { method, path, namespace: headers['x-themis-namespace'], body: text, ms, status };
}

/** Formats a request as a curl command. */
export function asCurl({ method, path, namespace, body }: SentRequest, origin: string): string {
  const parts = ['curl'];
  if (method !== 'GET') parts.push('-X', method);
  parts.push(shellWord(origin + path));
  if (namespace !== undefined && namespace !== 'default') {
    parts.push('-H', shellWord(`x-themis-namespace: ${namespace}`));
  }
  if (body !== undefined)
    parts.push('-H', shellWord('content-type: application/json'), '-d', shellWord(body));
  return parts.join(' ');
}

export function shellWord(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}
