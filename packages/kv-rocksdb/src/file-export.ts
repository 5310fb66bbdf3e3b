// Exports: reading a state of the database in a worker thread.
//
// The binding has no checkpoints, and its handles belong to one thread. RocksDB's files are enough, however, because
// table files never change, and the manifest and the logs only grow.
//
// 1. `FileExport.take` notes the size of the manifest, hard-links all files into a new folder, and notes the sizes
//    of the logs. It repeats this if the manifest has grown meanwhile, because a compaction may then have deleted a
//    table before it was linked.
// 2. For each read, a worker copies the noted parts of the manifest and the logs, and opens the result read-only.
//    RocksDB ignores an incomplete last record, as it does after a crash.
//
// An export is not durable. The folders that a crash leaves behind are removed when the database is opened.
import { once } from 'node:events';
import { linkSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import {
  packEntries,
  unpackEntries,
  type KvExport,
  type KvRange,
  type PackedEntries,
} from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { fromNative } from './errors.ts';

/** The folder of all exports, within the database's folder. */
export const exportsFolder = 'exports';

/** The `workerData` of a read. The worker sends one `ReadReply` for each message 'next', and ends after 'close'. */
export interface ReadTask extends KvRange {
  readonly folder: string;
  /** The folder that the worker creates for its copy. */
  readonly scratch: string;
  readonly files: LinkedFiles;
  readonly chunkBytes: number;
}

export type ReadReply =
  | { readonly chunk: PackedEntries | undefined; readonly mayHaveGuards: boolean }
  | { readonly error: Error };

interface LinkedFiles {
  readonly manifest: string;
  readonly tables: readonly string[];
  /** The size of the manifest and of each log at the time of the export. */
  readonly sizes: Readonly<Record<string, number>>;
}

type IsGuard = ((key: Uint8Array) => boolean) | undefined;

const attemptsMax = 5;
/** A worker cannot load TypeScript, so the sources use the compiled file too. */
const workerFile = new URL('../dist/export-worker.js', import.meta.url);

export class FileExport implements KvExport {
  readonly #folder: string;
  readonly #files: LinkedFiles;
  readonly #isGuard: IsGuard;
  /** For each running worker, a promise of its exit. */
  readonly #workers = new Map<Worker, Promise<unknown>>();
  #readCount = 0;
  #markReleased!: () => void;
  /** Resolves when the export has been released, its workers have ended, and its folder is removed. */
  readonly ended: Promise<void>;
  #isReleased = false;

  private constructor(folder: string, files: LinkedFiles, isGuard: IsGuard) {
    this.#isGuard = isGuard;
    this.#folder = folder;
    this.#files = files;
    this.ended = new Promise<void>((resolve) => (this.#markReleased = resolve))
      .then(() => Promise.all(this.#workers.values()))
      .then(() => rm(folder, { recursive: true, force: true }))
      .catch(() => undefined);
  }

  /** Links the files of `database` into the new `folder`. Returns undefined if that is impossible. */
  static take(database: string, folder: string, isGuard: IsGuard): FileExport | undefined {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      try {
        const files = linkFiles(database, folder);
        if (files !== undefined) return new FileExport(folder, files, isGuard);
      } catch {
        // A file was deleted after it was listed, the disk is full, or the file system has no hard links.
      }
      rmSync(folder, { recursive: true, force: true });
    }
    return undefined;
  }

  async *read({ gte, lt }: KvRange, chunkBytes: number): AsyncGenerator<PackedEntries, void> {
    if (this.#isReleased) throw released();
    const scratch = join(this.#folder, `read-${++this.#readCount}`);
    const files = this.#files;
    const workerData: ReadTask = { folder: this.#folder, scratch, files, gte, lt, chunkBytes };
    // Inherited flags could resolve the worker's imports to TypeScript sources.
    const worker = new Worker(workerFile, { workerData, execArgv: [] });
    let failure: Error = released();
    worker.on('error', (error) => (failure = fromNative(error, 'exporting')));
    const exited = new Promise<void>((resolve) => worker.once('exit', () => resolve()));
    this.#workers.set(worker, exited);
    const stop = new AbortController();
    void exited.then(() => stop.abort());
    const next = async (): Promise<ReadReply> => {
      // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A worker has no origin.
      worker.postMessage('next');
      return once(worker, 'message', stop).then(
        ([reply]) => reply as ReadReply,
        () => Promise.reject(failure),
      );
    };
    try {
      for (let reply = await next(); ;) {
        if ('error' in reply) throw fromNative(reply.error, 'exporting');
        if (reply.chunk === undefined) return;
        // The worker reads the next chunk while the caller sends this one.
        const ahead = next();
        ahead.catch(() => undefined);
        if (!reply.mayHaveGuards) yield reply.chunk;
        else {
          const visible = unpackEntries(reply.chunk).filter(({ key }) => !this.#isGuard?.(key));
          yield* packEntries([visible], Infinity);
        }
        reply = await ahead;
      }
    } finally {
      close(worker);
      await exited;
      this.#workers.delete(worker);
    }
  }

  release(): void {
    this.#isReleased = true;
    for (const worker of this.#workers.keys()) close(worker);
    this.#markReleased();
  }
}

/** A worker must not be terminated, because native reads may be in flight. */
function close(worker: Worker): void {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A worker has no origin.
  worker.postMessage('close');
}

function released(): Error {
  return themisError('STORE_FAILED', {
    message: 'the export of the key-value engine was released',
  });
}

/** Step 1. Returns undefined if the set of tables changed meanwhile. */
function linkFiles(database: string, folder: string): LinkedFiles | undefined {
  const currentManifest = (): string => readFileSync(join(database, 'CURRENT'), 'utf8').trim();
  const sizeOf = (name: string): number => statSync(join(database, name)).size;
  const manifest = currentManifest();
  const sizes = { [manifest]: sizeOf(manifest) };
  const names = readdirSync(database);
  const tables = names.filter((name) => /^\d+\.(sst|blob)$/.test(name));
  const logs = names.filter((name) => /^\d+\.log$/.test(name));
  mkdirSync(folder, { recursive: true });
  for (const name of [manifest, ...tables, ...logs])
    linkSync(join(database, name), join(folder, name));
  for (const log of logs) sizes[log] = sizeOf(log);
  const isUnchanged = currentManifest() === manifest && sizeOf(manifest) === sizes[manifest];
  return isUnchanged ? { manifest, tables, sizes } : undefined;
}
