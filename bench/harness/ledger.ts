import { createHash } from 'node:crypto';
import type { ThemisClient } from '@themisdb/client';

interface Item {
  readonly _key: string;
  readonly version: number;
  readonly pad: string;
}

const batchBytes = 2_000_000;

/**
 * A collection whose exact content the benchmark can verify. Only one caller at a time may use a
 * document.
 */
export class Ledger {
  readonly rows: number;
  readonly #itemBytes: number;
  readonly #client: ThemisClient;
  /** The versions last acknowledged and last sent; they differ after a write that failed. */
  readonly #acknowledged: Uint32Array;
  readonly #sent: Uint32Array;

  constructor(client: ThemisClient, rows: number, itemBytes: number) {
    this.#itemBytes = itemBytes;
    this.rows = rows;
    this.#client = client;
    this.#acknowledged = new Uint32Array(rows);
    this.#sent = new Uint32Array(rows);
  }

  async create(): Promise<void> {
    const collection = await this.#client.createCollection({ name: 'ledger' });
    // Like most data of a large shard, imported documents lie in run files.
    await collection.import(this.#lines());
  }

  async *#lines(): AsyncGenerator<Uint8Array> {
    const batchRows = Math.min(2000, Math.ceil(batchBytes / this.#itemBytes));
    for (let from = 0; from < this.rows; from += batchRows) {
      const length = Math.min(batchRows, this.rows - from);
      yield Buffer.from(
        Array.from({ length }, (_, n) => `${JSON.stringify(this.#itemOf(from + n, 0))}\n`).join(''),
      );
    }
  }

  async write(n: number): Promise<void> {
    const version = ++this.#sent[n]!;
    await this.#client.put(`ledger/${n}`, this.#itemOf(n, version));
    this.#acknowledged[n] = version;
  }

  async read(n: number): Promise<void> {
    this.#check(n, await this.#client.get<Item>(`ledger/${n}`));
  }

  /** Throws unless a scan returns every document exactly once, with its last written content. */
  async verify(): Promise<void> {
    const seen = new Uint8Array(this.rows);
    for await (const item of this.#client.query<Item>('FOR d IN ledger RETURN d')) {
      this.#check(Number(item._key), item);
      seen[Number(item._key)]!++;
    }
    const n = seen.findIndex((count) => count !== 1);
    if (n >= 0) throw new Error(`a scan found document ${n} ${seen[n]} times`);
  }

  /** Generates pseudo-random content from the key and version. */
  #itemOf(n: number, version: number): Item {
    const hash = createHash('shake256', { outputLength: Math.ceil(0.75 * this.#itemBytes) });
    return { _key: String(n), version, pad: hash.update(`${n} ${version}`).digest('base64') };
  }

  #check(n: number, item: Omit<Item, '_key'> | undefined): void {
    if (item === undefined) throw new Error(`document ${n} is missing`);
    const { version, pad } = item;
    if (pad !== this.#itemOf(n, version).pad) throw new Error(`document ${n} has other content`);
    if (version >= this.#acknowledged[n]! && version <= this.#sent[n]!) return;
    throw new Error(
      `document ${n} has version ${version}, but ${this.#acknowledged[n]} was acknowledged`,
    );
  }
}
