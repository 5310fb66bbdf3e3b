import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { ThemisClient } from '@themisdb/client';

export const timeoutMs: number = 3 * 3_600_000;

export interface SummedDocument {
  readonly sum: number;
  readonly text: string;
}

export function mustBeIntact({ sum, text }: SummedDocument): void {
  if (crc32(text) >>> 8 !== sum) throw new Error('a text has changed');
}

/** Documents with random text, each of which carries its own checksum. */
export class SummedDocuments {
  readonly #rows: number;
  readonly #textBytes: number;
  #total = 0;

  constructor(rows: number, documentBytes: number) {
    this.#rows = rows;
    this.#textBytes = documentBytes - 60;
  }

  async *chunks(from = 0): AsyncIterable<Uint8Array> {
    const pool = randomBytes(2 ** 24).toString('base64url');
    for (let n = from; n < this.#rows;) {
      const lines: string[] = [];
      for (; n < this.#rows && lines.length < 100; n++) {
        const start = (n * 7919) % 2 ** 24;
        const text = pool.slice(start, start + this.#textBytes);
        const sum = crc32(text) >>> 8;
        this.#total += sum;
        lines.push(`{"_key":"k${n}","sum":${sum},"text":"${text}"}\n`);
      }
      yield Buffer.from(lines.join(''), 'latin1');
    }
  }

  /** Adds up the checksums of all records and of all index entries, and recomputes one in a hundred. */
  async verify(client: ThemisClient): Promise<void> {
    const query = <Row>(text: string) =>
      client.query<Row>(`FOR d IN large ${text}`, {}, { timeoutMs });
    for (const filter of [`d.text > ""`, 'd.sum >= 0']) {
      const found = await query(
        `FILTER ${filter} COLLECT AGGREGATE n = COUNT(1), s = SUM(d.sum) RETURN [n, s]`,
      ).all();
      if (found.join() !== [this.#rows, this.#total].join())
        throw new Error(`${filter}: found ${found.join()}`);
    }
    for await (const document of query<SummedDocument>(`FILTER d.sum < ${2 ** 24 / 100} RETURN d`))
      mustBeIntact(document);
  }
}
