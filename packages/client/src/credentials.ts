import { utf8Encode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

type TokenSource = () => string | Promise<string>;

/** Credentials: an API key or access token, or a username and password. */
export type Credentials =
  | {
      /** The API key or access token. A function is called for every request. */
      readonly token: string | TokenSource;
      /**
       * A function that returns a new access token when the server rejects the current one. The
       * call is retried with the new token, which is also used for later calls.
       */
      readonly renew?: TokenSource | undefined;
    }
  | { readonly user: string; readonly password: string };

/** Supplies the `Authorization` header, and renews the access token. */
export class Authorization {
  #header: TokenSource;
  readonly #renew: TokenSource | undefined;
  #renewing: Promise<void> | undefined;
  #renewals = 0;

  constructor(credentials: Credentials) {
    this.#header = headerOf(credentials);
    this.#renew = 'token' in credentials ? credentials.renew : undefined;
  }

  /** The number of renewals so far, or undefined if the access token is not renewable. */
  get renewals(): number | undefined {
    return this.#renew === undefined ? undefined : this.#renewals;
  }

  header(): string | Promise<string> {
    return this.#header();
  }

  /**
   * Renews the access token. `renewals` is the number of renewals at the time when the rejected request was
   * sent. If the token has been renewed since then, nothing is done. Concurrent calls share one renewal.
   */
  async renew(renewals: number): Promise<void> {
    if (renewals !== this.#renewals) return;
    await (this.#renewing ??= this.#replace().finally(() => (this.#renewing = undefined)));
  }

  async #replace(): Promise<void> {
    this.#header = headerOf({ token: await this.#renew!() });
    this.#renewals++;
  }
}

function headerOf(credentials: Credentials): TokenSource {
  if ('token' in credentials) {
    const { token } = credentials;
    if (typeof token === 'function') return async () => bearer(await token());
    return () => bearer(token);
  }
  const bytes = utf8Encode(`${credentials.user}:${credentials.password}`);
  const basic = `Basic ${btoa(String.fromCharCode(...bytes))}`;
  return () => basic;
}

function bearer(token: string): string {
  if (!/[^ -~]/.test(token)) return `Bearer ${token}`;
  throw themisError('INVALID_FIELD', {
    message: 'the token has a character that a header cannot hold, such as a line break',
  });
}
