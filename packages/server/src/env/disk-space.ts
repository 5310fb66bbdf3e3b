import { statfs } from 'node:fs/promises';
import type { DiskSpace } from '@themisdb/protocol';

/** Tracks the free space of the file system that holds a folder. Readers never wait, because the disk may hang. */
export class DiskGauge {
  readonly #path: string;
  #space: DiskSpace | undefined;
  #measuring: Promise<void> | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** Returns the last measurement and starts the next one. Undefined if the folder does not exist. */
  read(): DiskSpace | undefined {
    void this.refresh();
    return this.#space;
  }

  refresh(): Promise<void> {
    return (this.#measuring ??= this.#measure());
  }

  async #measure(): Promise<void> {
    const found = await statfs(this.#path).catch(() => undefined);
    // Blocks that only root may use count as neither free nor total, as in the percentage of df.
    this.#space = found && {
      total_bytes: (found.blocks - found.bfree + found.bavail) * found.bsize,
      free_bytes: found.bavail * found.bsize,
    };
    this.#measuring = undefined;
  }
}
