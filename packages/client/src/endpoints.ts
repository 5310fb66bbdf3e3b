import { themisError } from '@themisdb/protocol';

/** A node that failed is passed over for this long, even where it leads a shard. */
const avoidMs = 5000;

/**
 * Chooses the endpoint for each call. One endpoint is used until it fails, then the next. Writes go
 * directly to the leader if it is a known endpoint, which saves a hop; any other endpoint forwards
 * them.
 */
export class Endpoints {
  readonly #origins: readonly string[];
  readonly #spreadReads: boolean;
  #current = 0;
  #turn = 0;
  #leader: string | undefined;
  readonly #avoidedUntilMs = new Map<string, number>();

  constructor(origins: readonly string[], { spreadReads }: { readonly spreadReads: boolean }) {
    this.#origins = origins;
    this.#spreadReads = spreadReads;
  }

  get count(): number {
    return this.#origins.length;
  }

  /** `shardLeader` leads the shard of the entity that the call is about. */
  pick({
    isWrite,
    shardLeader,
  }: {
    readonly isWrite: boolean;
    readonly shardLeader?: string | undefined;
  }): string {
    if (shardLeader !== undefined && this.#admits(shardLeader)) return shardLeader;
    if (isWrite && this.#leader !== undefined && this.#admits(this.#leader)) return this.#leader;
    if (this.#spreadReads && !isWrite) {
      for (let tried = 0; tried < this.count; tried++) {
        const origin = this.#origins[this.#turn++ % this.count]!;
        if (this.#admits(origin)) return origin;
      }
    }
    return this.#origins[this.#current]!;
  }

  /** Reports that an endpoint did not answer or cannot serve; others are tried first from now on. */
  failed(origin: string): void {
    this.#avoidedUntilMs.set(origin, performance.now() + avoidMs);
    if (this.#leader === origin) this.#leader = undefined;
    if (this.#origins[this.#current] === origin) {
      this.#current = (this.#current + 1) % this.#origins.length;
    }
  }

  answered(origin: string): void {
    this.#avoidedUntilMs.delete(origin);
  }

  /** Credentials go to given addresses only. After a failure, single calls find out whether the node is back. */
  #admits(origin: string): boolean {
    const untilMs = this.#avoidedUntilMs.get(origin);
    if (untilMs === undefined) return this.#origins.includes(origin);
    if (performance.now() < untilMs) return false;
    this.#avoidedUntilMs.set(origin, performance.now() + avoidMs);
    return true;
  }

  /** Records the leader's address, which the server names in its answers. */
  heard(leaderUrl: string | undefined): void {
    if (leaderUrl === undefined || leaderUrl === this.#leader) return;
    if (this.#origins.length > 1 && this.#origins.includes(leaderUrl)) this.#leader = leaderUrl;
  }
}

/** The origin of a server's address. `localhost:8080` is short for `http://localhost:8080`. INVALID_FIELD. */
export function originOf(address: string): string {
  const full = address.includes('://') ? address : `http://${address.trim()}`;
  const url = URL.canParse(full) ? new URL(full) : undefined;
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return url.origin;
  throw themisError('INVALID_FIELD', {
    message: `${JSON.stringify(address)} is not the address of a server, which looks like http://127.0.0.1:8080`,
  });
}
