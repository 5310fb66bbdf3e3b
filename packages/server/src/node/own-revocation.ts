// Its peers cut a revoked node off before the revocation has been replicated to it, so they tell it (see tls-network.ts).
// The node keeps the serial number in its folder, so that it serves nothing after a restart either.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const file = 'revoked';

export class OwnRevocation {
  readonly #path: string | undefined;
  #serial: string | undefined;

  /** @param folder Undefined for a node in memory. */
  constructor(folder: string | undefined) {
    this.#path = folder === undefined ? undefined : join(folder, file);
    if (this.#path !== undefined && existsSync(this.#path))
      this.#serial = readFileSync(this.#path, 'utf8');
  }

  get serial(): string | undefined {
    return this.#serial;
  }

  record(serial: string): void {
    if (serial === this.#serial) return;
    this.#serial = serial;
    if (this.#path !== undefined) writeFileSync(this.#path, serial, { flush: true });
  }
}
