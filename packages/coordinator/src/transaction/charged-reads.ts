import { andThen, awaited, perform, thresholds } from '@themisdb/base';
import type { Account, Awaitable, Task } from '@themisdb/base';
import { accountKinds } from '@themisdb/protocol';
import { unread, type Payer } from '@themisdb/storage';
import type { KeyReader } from '../read/distributed-view.ts';

type Values = (Uint8Array | undefined)[];

/** A smaller read is not charged, and a shard may always return this much. */
const chargedBytesMin = 2 ** 20;

/**
 * Reads many keys for a transaction. The size of a row is unknown until it is read, so a read cannot be charged in advance.
 * Instead, each shard stops at a limit (`readBounded`), and its response is charged before the remaining keys are asked for.
 */
export class ChargedReads {
  readonly #memory: Account | undefined;
  /** The charge for the last large read, whose rows are presumably in use until the next one. */
  #heldBytes = 0;

  constructor(payer: Payer | undefined) {
    this.#memory = payer?.openAccount(accountKinds.fetched);
  }

  /**
   * @param mayStop Whether the result may end after the first values, if they are large.
   * @throws TOO_MANY_REQUESTS, QUERY_MEMORY
   */
  read(reader: KeyReader, keys: readonly Uint8Array[], mayStop: boolean): Awaitable<Values> {
    this.#hold(0);
    return andThen(reader.get(keys, this.#bytesMax), (values) =>
      bytesOf(values) < chargedBytesMin && !values.includes(unread)
        ? values
        : perform(this.#readLarge(reader, keys, values, mayStop)),
    );
  }

  close(): void {
    this.#memory?.close();
  }

  get #bytesMax(): number {
    const room = Math.max(this.#memory?.room ?? Infinity, chargedBytesMin);
    return Math.min(Math.floor(room), thresholds.keyResponseBytesMax);
  }

  *#readLarge(
    reader: KeyReader,
    keys: readonly Uint8Array[],
    values: Values,
    mayStop: boolean,
  ): Task<Values> {
    if (mayStop && values.includes(unread)) values.length = values.indexOf(unread);
    let chargedBytes = 0;
    try {
      for (let part = values; ;) {
        const bytes = bytesOf(part);
        this.#memory?.charge(bytes);
        chargedBytes += bytes;
        const left = [...values.keys()].filter((position) => values[position] === unread);
        if (left.length === 0) return values;
        part = yield* awaited(
          reader.get(
            left.map((position) => keys[position]!),
            this.#bytesMax,
          ),
        );
        for (const [i, position] of left.entries()) values[position] = part[i];
      }
    } finally {
      this.#hold(chargedBytes);
    }
  }

  /** Releases the charge of the read before. */
  #hold(chargedBytes: number): void {
    this.#memory?.release(this.#heldBytes);
    this.#heldBytes = chargedBytes;
  }
}

function bytesOf(values: Values): number {
  let bytes = 0;
  for (let i = 0; i < values.length; i++) bytes += values[i]?.length ?? 0;
  return bytes;
}
