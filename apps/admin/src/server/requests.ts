import { makeTransport, type Transport, type TransportRequest } from '@themisdb/client';
import { makeStore } from '../parts/store.ts';

/** A request the console made, for the status bar. */
export interface SentRequest {
  readonly method: string;
  readonly path: string;
  readonly namespace: string | undefined;
  /** Cut off where it is too long to be read. */
  readonly body: string | undefined;
  readonly ms: number;
  readonly status: number | undefined;
}

/** The last one that a person's action, or the opening of a page, has caused. */
export const lastRequest = makeStore<SentRequest | undefined>(undefined);

/** Whether the last request reached the server. */
export const isOnline = makeStore(true);

/** Whether the server wants to know who is there before it answers. */
export const needsSignIn = makeStore(false);

/** A refusal of a request from before the last sign-in says nothing about the session now. */
let sessionChangedMs = 0;
needsSignIn.subscribe(() => (sessionChangedMs = performance.now()));

/** Sent with requests that repeat by themselves, so that they do not push the last one out of sight. */
export const quietHeader = 'x-console-quiet';

const bodyMax = 100_000;
/** The bodies of these requests may hold passwords, and are not kept. */
const confidential = /^\/(auth|api\/admin\/users)\b/;

/** The client's own transport, with a note of what passes. */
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
        // Under /auth/ the status means a wrong password.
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

/** The same request for a terminal. */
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
