import { randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { link, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isThemisError } from '@themisdb/base';
import {
  damagedFile,
  targetFailed,
  type BackupTarget,
  type FailureReason,
  type Listing,
} from './target.ts';
import { syncFolder } from './sync-folder.ts';

const unfinished = '.partial';
const reasons: Readonly<Record<string, FailureReason>> = {
  EACCES: 'denied',
  EPERM: 'denied',
  EROFS: 'denied',
  ENOSPC: 'full',
  EDQUOT: 'full',
  EEXIST: 'invalid',
  ENOTDIR: 'invalid',
};

/** Stores backups in a folder that only its owner can read. */
export class FolderTarget implements BackupTarget {
  readonly description: string;

  constructor(path: string) {
    this.description = path;
  }

  write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#publish(name, chunks, rename);
  }

  async create(name: string, bytes: Uint8Array): Promise<boolean> {
    let isCreated = true;
    await this.#publish(name, [bytes], async (from, to) => {
      try {
        await link(from, to);
      } catch {
        // Either the name is taken, or the file system has no hard links.
        isCreated = (await stat(to).catch(ifMissing(undefined))) === undefined;
        if (isCreated) await rename(from, to);
      }
    });
    return isCreated;
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    try {
      yield* createReadStream(join(this.description, name), { highWaterMark: 2 ** 21 });
    } catch (error) {
      if (codeOf(error) === 'ENOENT') throw damagedFile(this, name, 'is missing');
      throw this.#failure('read', name, error);
    }
  }

  async list(folder: string): Promise<Listing> {
    const path = join(this.description, folder);
    try {
      const entries = await readdir(path, { withFileTypes: true }).catch(ifMissing([]));
      const files = new Map<string, number>();
      for (const { name } of entries.filter((entry) => !entry.isDirectory())) {
        const stats = await stat(join(path, name)).catch(ifMissing(undefined));
        if (stats !== undefined && !name.endsWith(unfinished)) files.set(name, stats.size);
      }
      const folders = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
      return { files, folders };
    } catch (error) {
      throw this.#failure('list', folder, error);
    }
  }

  async remove(name: string): Promise<void> {
    try {
      await rm(join(this.description, name), { force: true, recursive: true });
    } catch (error) {
      throw this.#failure('remove', name, error);
    }
  }

  removeFolder(folder: string): Promise<void> {
    return this.remove(folder);
  }

  async #publish(
    name: string,
    chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    move: (from: string, to: string) => Promise<void>,
  ): Promise<void> {
    const path = join(this.description, name);
    const partial = `${path}.${randomBytes(4).toString('hex')}${unfinished}`;
    try {
      const created = await mkdir(dirname(path), { recursive: true, mode: 0o700 });
      const file = await open(partial, 'wx', 0o600);
      try {
        for await (const chunk of chunks) await file.writeFile(chunk);
        await file.sync();
      } finally {
        await file.close();
      }
      await move(partial, path);
      await syncFolder(dirname(path));
      if (created !== undefined) await syncFolder(this.description);
    } catch (error) {
      throw this.#failure('write', name, error);
    } finally {
      await rm(partial, { force: true }).catch(() => undefined);
    }
  }

  /** Converts an error of the file system. Other errors come from the source of the data, and pass unchanged. */
  #failure(action: string, name: string, error: unknown): unknown {
    if (isThemisError(error) || (error as NodeJS.ErrnoException).syscall === undefined)
      return error;
    const code = codeOf(error)!;
    const problem = `cannot ${action} ${join(this.description, name)} (${code})`;
    return targetFailed(reasons[code] ?? 'unavailable', problem, error);
  }
}

function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code;
}

function ifMissing<Fallback>(fallback: Fallback): (error: unknown) => Fallback {
  return (error) => {
    if (codeOf(error) === 'ENOENT') return fallback;
    throw error;
  };
}
