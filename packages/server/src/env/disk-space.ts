import { statfs } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { DiskSpace } from '@themisdb/protocol';
import type { ServerConfig } from '../config/server-config.ts';

/** Resolves `store.historyBytesMax` to the share of one process. Returns undefined if no limit applies. */
export async function historyBytesMaxOf(
  { store, engine, data, processes }: ServerConfig,
  isRealDisk: boolean,
): Promise<number | undefined> {
  const count = processes === 'auto' ? 1 : processes;
  if (store.historyBytesMax > 0) return store.historyBytesMax / count;
  if (engine === 'memory' || !isRealDisk) return undefined;
  // The data folder may not exist yet.
  for (let path = resolve(data); ; path = dirname(path)) {
    const found = await statfs(path).catch(() => undefined);
    if (found !== undefined) return (found.blocks * found.bsize) / 4 / count || undefined;
    if (path === dirname(path)) return undefined;
  }
}

/** Tracks free disk space. Readers never wait, because the disk may hang. */
export interface DiskGauge {
  /** Returns the last measurement and starts the next one. Undefined if there is none. */
  read(): DiskSpace | undefined;
  refresh(): Promise<void>;
}

/** Measures the file system that holds a folder. */
export class FolderGauge implements DiskGauge {
  readonly #path: string;
  #space: DiskSpace | undefined;
  #measuring: Promise<void> | undefined;

  constructor(path: string) {
    this.#path = path;
    void this.refresh();
  }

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
