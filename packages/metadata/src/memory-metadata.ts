import type { MetadataEntry, MetadataStore } from './contract.ts';

/** A store for tests and simulations. Several nodes may share one, so closing it does nothing. */
export class MemoryMetadata implements MetadataStore {
  readonly description: string = 'metadata in memory';
  readonly #entries = new Map<string, MetadataEntry>();
  #writes = 0;

  async get(key: string): Promise<MetadataEntry | undefined> {
    return this.#entries.get(key);
  }

  async put(key: string, value: string, expected: string | undefined): Promise<string | undefined> {
    if (this.#entries.get(key)?.revision !== expected) return undefined;
    const revision = String(++this.#writes);
    this.#entries.set(key, { value, revision });
    return revision;
  }

  async close(): Promise<void> {}
}
