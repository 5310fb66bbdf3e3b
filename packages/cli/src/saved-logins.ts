import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

/**
 * Stores the access tokens from `themisdb login` by server address, in a file that only the user can
 * read.
 */
export class SavedLogins {
  readonly #path: string;

  /** `THEMIS_CLI_LOGINS` overrides the default path, `~/.themis_logins`. */
  constructor(variables: Readonly<Record<string, string | undefined>>) {
    this.#path = variables['THEMIS_CLI_LOGINS'] ?? join(homedir(), '.themis_logins');
  }

  find(url: string): string | undefined {
    return this.#read()[keyOf(url)];
  }

  save(url: string, token: string): void {
    this.#write({ ...this.#read(), [keyOf(url)]: token });
  }

  forget(url: string): void {
    const { [keyOf(url)]: _, ...others } = this.#read();
    this.#write(others);
  }

  #read(): Readonly<Record<string, string>> {
    if (!existsSync(this.#path)) return {};
    try {
      return JSON.parse(readFileSync(this.#path, 'utf8')) as Record<string, string>;
    } catch (error) {
      // Ignore a damaged file: the user can simply log in again.
      if (error instanceof SyntaxError) return {};
      throw error;
    }
  }

  #write(logins: Readonly<Record<string, string>>): void {
    writeFileSync(this.#path, `${JSON.stringify(logins, undefined, 2)}\n`, { mode: 0o600 });
  }
}

function keyOf(url: string): string {
  const full = url.includes('://') ? url : `http://${url}`;
  if (!URL.canParse(full)) return url;
  // Logins are stored by origin and path. A proxy may serve two databases under different paths of one host,
  // and neither must receive the other's token.
  const { origin, pathname } = new URL(full);
  return origin + pathname.replace(/\/+$/, '');
}
