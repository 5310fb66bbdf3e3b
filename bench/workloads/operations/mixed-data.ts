import { makeDocument } from '@themisdb/testing/bulk-rows';
import { Prng } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import { definitions } from '../../harness/definitions.ts';

const dimension = 96;
const timeoutMs = 3_600_000;
const indexes = {
  documents: { fields: ['amount'] },
  texts: { type: 'text', fields: ['text'] },
  vectors: { type: 'vector', fields: ['v'], params: { dimension } },
} as const;

type Kind = 'documents' | 'texts' | 'vectors';

/** Fills, indexes and searches the collections `documents`, `texts` and `vectors`. */
export class MixedData {
  readonly prng: Prng = new Prng(1);
  readonly #client: ThemisClient;
  readonly #sentences = definitions();
  readonly #counts = { documents: 0, texts: 0, vectors: 0 };

  constructor(client: ThemisClient) {
    this.#client = client;
  }

  async createCollections(): Promise<void> {
    for (const name of Object.keys(indexes)) await this.#client.createCollection({ name });
  }

  /** Streams further documents in one request. */
  async load(kind: Kind, count: number, into: string = kind): Promise<void> {
    const { errors } = await this.#client
      .collection(into)
      .import(this.#chunks(kind, count), { timeoutMs });
    if (errors.length > 0) throw new Error(JSON.stringify(errors[0]));
  }

  buildIndex(kind: Kind): Promise<unknown> {
    return this.#client.collection(kind).createIndex(indexes[kind], { timeoutMs });
  }

  query(text: string, values: Record<string, unknown> = {}): Promise<unknown[]> {
    return this.#client.query(text, values, { timeoutMs }).all();
  }

  searchTexts(words: string): Promise<unknown[]> {
    return this.query(
      'FOR t IN texts LET s = FULLTEXT(t.text, @words) FILTER s > 0 SORT s DESC LIMIT 10 RETURN t._key',
      { words },
    );
  }

  searchVectors(target: readonly number[]): Promise<unknown[]> {
    return this.query(
      'FOR d IN vectors SORT APPROX_NEAR_COSINE(d.v, @target) DESC LIMIT 10 RETURN d._key',
      { target },
    );
  }

  text(sentences: number): string {
    return Array.from({ length: sentences }, () => this.prng.pick(this.#sentences)).join('. ');
  }

  vector(): number[] {
    return Array.from({ length: dimension }, () => this.prng.below(2000) / 1000 - 1);
  }

  async *#chunks(kind: Kind, count: number): AsyncIterable<Uint8Array> {
    for (let left = Math.ceil(count); left > 0; left -= 1000) {
      const lines = Array.from(
        { length: Math.min(1000, left) },
        () => `${JSON.stringify(this.#next(kind))}\n`,
      );
      yield Buffer.from(lines.join(''));
    }
  }

  #next(kind: Kind): object {
    const n = this.#counts[kind]++;
    if (kind === 'texts') return { _key: `t${n}`, text: this.text(2) };
    if (kind === 'vectors') return { _key: `v${n}`, v: this.vector() };
    return { ...makeDocument(n), body: this.text(1).padEnd(150, '.') };
  }
}
