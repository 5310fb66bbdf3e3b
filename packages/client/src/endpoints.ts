import { themisError } from '@themisdb/protocol';

/** How long a failed node is avoided, even if it leads a shard. */
const avoidMs = 5000;

/**
 * Chooses the node for each call. If the leader is one of the configured endpoints, writes go directly to it,
 * so that they need not be forwarded. Reads without a preferred node are distributed round-robin over all
 * nodes. If the database has several shards, such writes are distributed in the same way. Other calls use one
 * node until it fails. If the nodes report regions, reads and the distributed writes stay in the nearest one.
 */
export class Endpoints {
  readonly #origins: readonly string[];
  readonly #spreadReads: boolean;
  #current = 0;
  #roundRobin = 0;
  #leader: string | undefined;
  /** Maps the prefix of a transaction ID or cursor ID to the node that issued it. */
  readonly #owners = new Map<string, string>();
  readonly #avoidedUntilMs = new Map<string, number>();
  readonly #regions = new Map<string, string>();
  #nearest: { readonly region: string; readonly roundTripMs: number } | undefined;

  constructor(origins: readonly string[], { spreadReads }: { readonly spreadReads: boolean }) {
    this.#origins = origins;
    this.#spreadReads = spreadReads;
  }

  get count(): number {
    return this.#origins.length;
  }

  /**
   * Picks the node for a call. The leader of the entity's shard is preferred, but only if it is one of the
   * configured endpoints. Calls carry credentials, so they are never sent to any other address.
   */
  pick({
    isWrite,
    shardLeader,
    heldId,
    isSharded = false,
  }: {
    /** The id of the call's transaction or cursor. */
    readonly heldId?: string | undefined;
    readonly isSharded?: boolean;
    readonly isWrite: boolean;
    readonly shardLeader?: string | undefined;
  }): string {
    const preferred = (heldId && this.#owners.get(heldId.split('-')[0]!)) ?? shardLeader;
    const isFree = isWrite ? isSharded && preferred === undefined : isSharded || this.#spreadReads;
    const near = isFree && this.#nearest !== undefined ? this.#pickNear(preferred) : undefined;
    if (near !== undefined) return near;
    if (preferred !== undefined && this.#isEligible(preferred)) return preferred;
    if (isWrite && !isSharded && this.#leader !== undefined && this.#isEligible(this.#leader))
      return this.#leader;
    if (isSharded || (this.#spreadReads && !isWrite)) {
      for (let tried = 0; tried < this.count; tried++) {
        const origin = this.#origins[this.#roundRobin++ % this.count]!;
        if (this.#isEligible(origin)) return origin;
      }
    }
    return this.#origins[this.#current]!;
  }

  /** Each node gets one call first, which measures its distance. */
  #pickNear(preferred: string | undefined): string | undefined {
    const unmeasured = this.#origins.filter((origin) => !this.#regions.has(origin));
    const near = this.#origins.filter(
      (origin) => this.#regions.get(origin) === this.#nearest!.region,
    );
    const first =
      preferred !== undefined && near.includes(preferred)
        ? near.indexOf(preferred)
        : this.#roundRobin++ % near.length;
    return [...unmeasured, ...near.slice(first), ...near.slice(0, first)].find((origin) =>
      this.#isEligible(origin),
    );
  }

  /** Records a header such as `eu;dur=3`: the region of a node, and its own share of the call's duration. */
  recordRegion(header: string | undefined, origin: string, elapsedMs: number): void {
    if (header === undefined) {
      if (this.#nearest !== undefined && !this.#regions.has(origin)) this.#regions.set(origin, '');
      return;
    }
    const [region = '', workMs] = header.split(';dur=');
    const roundTripMs = elapsedMs - Number(workMs);
    this.#regions.set(origin, region);
    if (roundTripMs < (this.#nearest?.roundTripMs ?? Infinity))
      this.#nearest = { region, roundTripMs };
  }

  /** Marks a node as unreachable or unavailable, so that other nodes are preferred. */
  failed(origin: string): void {
    this.#avoidedUntilMs.set(origin, performance.now() + avoidMs);
    if (this.#leader === origin) this.#leader = undefined;
    if (this.#origins[this.#current] === origin) {
      this.#current = (this.#current + 1) % this.#origins.length;
    }
  }

  succeeded(origin: string): void {
    this.#avoidedUntilMs.delete(origin);
  }

  /**
   * Whether a call may use this node. Only configured endpoints qualify, because calls carry
   * credentials. A node that has failed is probed with one call every `avoidMs`.
   */
  #isEligible(origin: string): boolean {
    const untilMs = this.#avoidedUntilMs.get(origin);
    if (untilMs === undefined) return this.#origins.includes(origin);
    if (performance.now() < untilMs) return false;
    this.#avoidedUntilMs.set(origin, performance.now() + avoidMs);
    return true;
  }

  /**
   * Records which node issues transaction IDs with this prefix, as reported in a response header. Later calls
   * of such a transaction can then go directly to that node.
   */
  recordOwner(prefix: string | undefined, origin: string): void {
    if (prefix !== undefined) this.#owners.set(prefix, origin);
  }

  /** Records the leader's address from a response header. */
  recordLeader(leaderUrl: string | undefined): void {
    if (leaderUrl === undefined || leaderUrl === this.#leader) return;
    if (this.#origins.length > 1 && this.#origins.includes(leaderUrl)) this.#leader = leaderUrl;
  }
}

/**
 * Normalizes an address to its origin and the path under which a proxy serves the database. The scheme
 * defaults to `http`. Throws INVALID_FIELD if the address is malformed, or has a part that would be ignored.
 */
export function originOf(address: string): string {
  const full = address.includes('://') ? address : `http://${address.trim()}`;
  const url = URL.canParse(full) ? new URL(full) : undefined;
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    throw themisError('INVALID_FIELD', {
      message: `${JSON.stringify(address)} is not a valid server address; expected a URL like http://127.0.0.1:8080`,
    });
  if (url.search + url.hash + url.username + url.password !== '')
    throw themisError('INVALID_FIELD', {
      message: `the address of ${url.hostname} must not have a query, a fragment or a password; pass credentials as options`,
    });
  return url.origin + url.pathname.replace(/\/+$/, '');
}
