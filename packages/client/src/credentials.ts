import { utf8Encode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { browserChannel } from './transport/browser.ts';
import { Deadline, unlessAborted } from './transport/deadline.ts';

type TokenSource = () => string | Promise<string>;

/**
 * Returns a new access token when the server rejects the current one, or null if the user has logged out. The rejected
 * call is retried with the new token, which is also used for later calls.
 */
type Renew = () => string | null | Promise<string | null>;

/** Credentials: an API key or access token, or a username and password. */
export type Credentials =
  | {
      /** The API key or access token. A function is called for every request. */
      readonly token: string | TokenSource;
      readonly renew?: Renew | undefined;
    }
  /** The first token comes from `renew` too. */
  | { readonly renew: Renew }
  | { readonly user: string; readonly password: string };

const tokenTimeoutMs = 10_000;
/** A token of RFC 6750, unlike most error pages. */
const bearerToken = /^[\w.~+/-]+=*$/;
/** An API key, a login token or a JWT, unlike an error page of one word. */
const usualToken = /^(th[kl]_|e[\w-]+\.[\w-]+\.)/;
/** Who has logged out, according to a page that has not needed a token yet. */
const anyUser = '*';

/** Supplies the `Authorization` header, renews the access token, and knows when its user has logged out. */
export class Authorization {
  readonly #basic: string | undefined;
  readonly #renew: Renew | undefined;
  readonly #ended = new AbortController();
  /** Reaches the clients in the other tabs of this site. */
  readonly #tabs = browserChannel('themisdb-logout');
  /** Those who have logged out in other tabs since the last renewal began. Its token may be older than that. */
  readonly #loggedOut = new Set<unknown>();
  #source: string | TokenSource = '';
  #lastToken = '';
  #renewing: Promise<void> | undefined;
  #renewals = 0;

  constructor(credentials: Credentials) {
    if ('token' in credentials || 'renew' in credentials) {
      this.#renew = credentials.renew;
      if ('token' in credentials) this.#source = credentials.token;
      if (typeof this.#source === 'string') this.#lastToken = this.#source;
    } else {
      const bytes = utf8Encode(`${credentials.user}:${credentials.password}`);
      this.#basic = `Basic ${btoa(String.fromCharCode(...bytes))}`;
    }
    this.#tabs?.addEventListener('message', ({ data }: MessageEvent<unknown>) => {
      const isMeant = data === anyUser ? this.#renew !== undefined : data === this.#user;
      this.#loggedOut.add(data);
      if (isMeant) this.#end('the user has logged out');
    });
  }

  /** Aborts with UNAUTHENTICATED when the user has logged out, or another one has logged in. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  /** The number of renewals so far, or undefined if the access token is not renewable. */
  get renewals(): number | undefined {
    return this.#renew === undefined ? undefined : this.#renewals;
  }

  header(): string | Promise<string> {
    this.ended.throwIfAborted();
    const source = this.#source;
    if (typeof source === 'string') return this.#basic ?? this.#bearer(source);
    return fromApplication(source).then((token) => this.#bearer(token));
  }

  /**
   * Renews the access token. `renewals` is the number of renewals at the time when the rejected request was
   * sent. If the token has been renewed since then, nothing is done. Concurrent calls share one renewal.
   *
   * @throws CONNECTION_FAILED if another attempt may succeed, and otherwise UNAUTHENTICATED.
   */
  async renew(renewals: number): Promise<void> {
    this.ended.throwIfAborted();
    if (renewals !== this.#renewals) return;
    await (this.#renewing ??= this.#replace().finally(() => (this.#renewing = undefined)));
  }

  logOut(): void {
    if (!this.ended.aborted && this.#basic === undefined)
      // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A channel reaches only its own origin.
      this.#tabs?.postMessage(this.#lastToken === '' ? anyUser : this.#user);
    this.#end('the user has logged out');
  }

  close(): void {
    this.#tabs?.close();
  }

  get #user(): string | null {
    return subjectOf(this.#lastToken) ?? null;
  }

  async #replace(): Promise<void> {
    this.#loggedOut.clear();
    const token = await fromApplication(this.#renew!);
    // A tab that never had a token says nothing about the others.
    if (token === null && this.#lastToken === '') this.#end('the user has logged out');
    if (token === null) this.logOut();
    this.ended.throwIfAborted();
    const [before, subject] = [this.#lastToken, token].map(subjectOf);
    // A proxy can have tokens of any form, but then the application has begun with one.
    const hasOwnForm = this.#lastToken !== '' && !usualToken.test(this.#lastToken);
    const isToken =
      typeof token === 'string' &&
      bearerToken.test(token) &&
      (hasOwnForm || usualToken.test(token));
    if (!isToken || (before !== undefined && subject === undefined))
      throw noToken('the application has returned something else, such as an error page');
    if (before !== undefined && subject !== before) this.#end('another user has logged in');
    if (this.#loggedOut.has(subject ?? null)) this.#end('the user has logged out');
    this.ended.throwIfAborted();
    this.#source = this.#lastToken = token;
    this.#renewals++;
  }

  #bearer(token: string): string {
    const isValid = !/[^ -~]/.test(token);
    if (this.#renew !== undefined && (!isValid || token === ''))
      throw themisError('UNAUTHENTICATED', { message: 'the client has no token yet' });
    if (isValid) return `Bearer ${(this.#lastToken = token)}`;
    throw themisError('INVALID_FIELD', {
      message: 'the token has a character that a header cannot hold, such as a line break',
    });
  }

  #end(message: string): void {
    this.#ended.abort(themisError('UNAUTHENTICATED', { message }));
    this.close();
  }
}

/** Calls a function of the application that returns a token. Its failure counts as a lost connection. */
async function fromApplication<Token>(get: () => Token | Promise<Token>): Promise<Token> {
  const deadline = new Deadline(tokenTimeoutMs);
  try {
    return await unlessAborted(Promise.resolve(get()), deadline.signal);
  } catch (cause) {
    throw noToken(cause instanceof Error ? cause.message : String(cause), cause);
  } finally {
    deadline.end();
  }
}

function noToken(why: string, cause?: unknown): Error {
  return themisError('CONNECTION_FAILED', {
    message: `the client could not get a token: ${why}`,
    details: { sent: false },
    cause,
  });
}

/** Returns the claim `sub` of a JWT, only to compare it with another. Other tokens have none. */
function subjectOf(token: string | null): string | undefined {
  try {
    const payload = token!.split('.')[1]!.replaceAll('-', '+').replaceAll('_', '/');
    return JSON.stringify((JSON.parse(atob(payload)) as { sub?: unknown }).sub);
  } catch {
    return undefined;
  }
}
