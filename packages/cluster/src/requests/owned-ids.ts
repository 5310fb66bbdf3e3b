/**
 * Generates and parses the ids of transactions and cursors, each of which exists on only one node. An id
 * begins with the node's number and four characters that change at every restart, for example `n2-x7Qa`. The
 * number lets any node forward a request to the right node. The characters let that node tell whether the
 * transaction or cursor was lost in a restart.
 */
export class OwnedIds {
  readonly #node: number;
  readonly #run: string;

  /** `run` consists of four base64url characters, and must be different at every start. */
  constructor(node: number, run: string) {
    this.#node = node;
    this.#run = run;
  }

  make(random: string): string {
    return `n${this.#node}-${this.#run}${random}`;
  }

  find(id: string): Owner {
    const match = /^n(\d{1,10})-([\w-]{4})/.exec(id);
    if (match === null) return { type: 'unknown' };
    const node = Number(match[1]);
    if (node !== this.#node) return { type: 'node', node };
    return { type: match[2] === this.#run ? 'here' : 'lost' };
  }
}

export type Owner =
  | { readonly type: 'here' }
  /** The id was issued by this node before its last restart. */
  | { readonly type: 'lost' }
  | { readonly type: 'node'; readonly node: number }
  /** The id was not made by `OwnedIds`. */
  | { readonly type: 'unknown' };
