/**
 * The budget for all that the server holds for callers who have not logged in: connections of any protocol, pipelined requests and
 * gRPC calls. Each takes one slot, which stands for its headers and a small body.
 *
 * When the slots run out, the address that has the most loses its oldest. Refusing the newest would let anyone prevent all logins.
 */
export class LoginBudget {
  readonly #slotsMax: number;
  /** By address, the functions that close the holders of slots, oldest first. */
  readonly #held = new Map<string, Set<() => void>>();
  #slots = 0;

  constructor(slotsMax: number) {
    this.#slotsMax = slotsMax;
  }

  /** Takes a slot. Returns the function that frees it, at the login or at the end, and that may be called repeatedly. */
  take(address: string, close: () => void): () => void {
    const own = this.#held.get(address) ?? new Set();
    const free = (): void => {
      if (!own.delete(evict)) return;
      this.#slots--;
      if (own.size === 0) this.#held.delete(address);
    };
    const evict = (): void => {
      free();
      close();
    };
    this.#held.set(address, own.add(evict));
    if (++this.#slots > this.#slotsMax) {
      const [oldest] = [...this.#held.values()].reduce((a, b) => (b.size > a.size ? b : a));
      oldest!();
    }
    return free;
  }
}
