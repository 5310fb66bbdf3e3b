import { statfs } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { blockBytesOf } from '@themisdb/base';
import type { DiskSpace } from '@themisdb/protocol';
import type { ServerConfig } from '../config/server-config.ts';

/** Resolves `store.historyBytesMax`. Returns undefined if no limit applies. */
export async function historyBytesMaxOf(
  { store, engine, data }: ServerConfig,
  isRealDisk: boolean,
): Promise<number | undefined> {
  if (store.historyBytesMax > 0) return store.historyBytesMax;
  if (engine === 'memory' || !isRealDisk) return undefined;
  const space = await diskSpaceOf(data);
  return space && space.total_bytes / 4;
}

/** Measures the file system that holds a folder, or that will hold it. Returns undefined if it reports no size. */
export async function diskSpaceOf(folder: string): Promise<DiskSpace | undefined> {
  const path = resolve(folder);
  const found = await statfs(path).catch(() => undefined);
  if (found === undefined) return path === dirname(path) ? undefined : diskSpaceOf(dirname(path));
  if (found.blocks === 0) return undefined;
  // Blocks that only root may use count as neither free nor total, as in the percentage of df.
  return {
    total_bytes: (found.blocks - found.bfree + found.bavail) * blockBytesOf(found),
    free_bytes: found.bavail * blockBytesOf(found),
  };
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
  readonly #reserve: { readonly bytes: number } | undefined;
  #space: DiskSpace | undefined;
  #measuring: Promise<void> | undefined;

  constructor(path: string, reserve?: { readonly bytes: number }) {
    this.#reserve = reserve;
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
    const space = await diskSpaceOf(this.#path);
    this.#space = space && { ...space, reserved_bytes: this.#reserve?.bytes ?? 0 };
    this.#measuring = undefined;
  }
}
