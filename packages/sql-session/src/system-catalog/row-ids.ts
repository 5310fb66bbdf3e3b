import type { SessionMemory } from '../settings/session-memory.ts';

/** As in PostgreSQL, offsets start at 1. */
const offsetsPerBlock = 65_535;

/** The values of `ctid`. Rows have no address, so a transaction numbers the keys of each table as it first uses them. */
export class RowIds {
  readonly #memory: SessionMemory;
  readonly #tables = new Map<
    number,
    { readonly keys: string[]; readonly numbers: Map<string, number> }
  >();
  #bytes = 0;

  constructor(memory: SessionMemory) {
    this.#memory = memory;
  }

  ctidOf(tableOid: number, key: string): number {
    if (!this.#tables.has(tableOid)) this.#tables.set(tableOid, { keys: [], numbers: new Map() });
    const { keys, numbers } = this.#tables.get(tableOid)!;
    if (!numbers.has(key)) {
      const bytes = 80 + 2 * key.length;
      this.#memory.charge(bytes, 'the values of ctid');
      this.#bytes += bytes;
      numbers.set(key, keys.push(key) - 1);
    }
    const number = numbers.get(key)!;
    return number + 1 + Math.floor(number / offsetsPerBlock);
  }

  /** Returns the empty string, which is the key of no row, for a value that was not handed out. */
  keyOf(tableOid: number, ctid: number): string {
    const [block, offset] = [Math.floor(ctid / 2 ** 16), ctid % 2 ** 16];
    return offset === 0
      ? ''
      : (this.#tables.get(tableOid)?.keys[block * offsetsPerBlock + offset - 1] ?? '');
  }

  release(): void {
    this.#memory.release(this.#bytes);
  }
}
