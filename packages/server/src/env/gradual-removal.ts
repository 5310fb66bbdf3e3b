import { open, unlink, type FileHandle } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { Serial } from '@themisdb/base';

const stepBytes = 4 * 2 ** 20;
const pauseMs = 20;
const filesMax = 256;
const freeBytesMin = 4 * 2 ** 30;

/**
 * Frees the space of removed files in small steps, as RocksDB's `SstFileManager` does. A file system that discards blocks
 * otherwise holds up every sync meanwhile: on ext4, removing 600 MB delayed five in a row by up to 170 ms each.
 */
export class GradualRemoval {
  readonly #availableBytes: () => Promise<number>;
  readonly #queue = new Serial();
  #files = 0;

  constructor(availableBytes: () => Promise<number>) {
    this.#availableBytes = availableBytes;
  }

  /** Removes a file that is not open. Does nothing if space is short, or if too many files are waiting. */
  async tryRemove(path: string): Promise<void> {
    if (this.#files >= filesMax || (await this.#availableBytes()) < freeBytesMin) return;
    const file = await open(path, 'r+');
    await unlink(path).catch(() => undefined);
    this.#files++;
    void this.#queue
      .run(async () => {
        try {
          await this.#shrink(file);
        } finally {
          await file.close();
        }
      })
      .catch(() => undefined)
      .finally(() => this.#files--);
  }

  /** Resolves when the space of all files that were removed so far is free. */
  settled(): Promise<void> {
    return this.#queue.run(() => Promise.resolve());
  }

  async #shrink(file: FileHandle): Promise<void> {
    const { size, nlink } = await file.stat();
    // The file has another name, such as in a copy that was made with hard links.
    if (nlink > 0) return;
    for (
      let left = size;
      left >= stepBytes / 4 && (await this.#availableBytes()) >= freeBytesMin;
    ) {
      await file.truncate((left = Math.max(0, left - stepBytes)));
      await file.datasync();
      await sleep(pauseMs, undefined, { ref: false });
    }
  }
}
