import type { DiskFile } from '@themisdb/base';

/** An in-memory file, which holds the audit log of a node with the `memory` engine. */
export class MemoryFile implements DiskFile {
  readonly path = 'memory';
  #bytes = new Uint8Array(0);

  readonly open = async (): Promise<DiskFile> => this;

  async read(position: number, length: number): Promise<Uint8Array> {
    return this.#bytes.subarray(position, position + length);
  }

  async write(position: number, bytes: Uint8Array): Promise<void> {
    const all = new Uint8Array(Math.max(this.#bytes.length, position + bytes.length));
    all.set(this.#bytes);
    all.set(bytes, position);
    this.#bytes = all;
  }

  writeDurably(position: number, bytes: Uint8Array): Promise<void> {
    return this.write(position, bytes);
  }

  async truncate(length: number): Promise<void> {
    this.#bytes = this.#bytes.slice(0, length);
  }

  async size(): Promise<number> {
    return this.#bytes.length;
  }

  async datasync(): Promise<void> {}
  async allocate(): Promise<void> {}
  async close(): Promise<void> {}
}
