import { utf8Encode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

type TokenSource = () => string | Promise<string>;

/** How a client proves who it is: an API key or the token of a login, or a name and a password. */
export type Credentials =
  | {
      /** A function is asked at each request. */
      readonly token: string | TokenSource;
      /** Called when the server refuses the token. The call is sent again with the new one, which holds from then on. */
      readonly renew?: TokenSource | undefined;
    }
  | { readonly user: string; readonly password: string };

/** Gives the value of the header Authorization. */
export class Authorization {
  #header: TokenSource;
  readonly #renew: TokenSource | undefined;
  #renewing: Promise<void> | undefined;
  #renewals = 0;

  constructor(credentials: Credentials) {
    this.#header = headerOf(credentials);
    this.#renew = 'token' in credentials ? credentials.renew : undefined;
  }

  /** How often the token was renewed; undefined if it cannot be. */
  get renewals(): number | undefined {
    return this.#renew === undefined ? undefined : this.#renewals;
  }

  header(): string | Promise<string> {
    return this.#header();
  }

  /** `renewals` is the count from before the refused call: calls that are refused together share one renewal. */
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
