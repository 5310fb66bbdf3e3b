import { accessSync, constants, mkdirSync, readSync, statSync, write, writeSync } from 'node:fs';
import {
  access,
  link,
  mkdir,
  open,
  readdir,
  rename,
  rm,
  statfs,
  type FileHandle,
} from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import {
  blockBytesOf,
  assert,
  assertDiskPath,
  PendingCalls,
  type Awaitable,
  type Disk,
  type DiskFile,
  type OpenOptions,
} from '@themisdb/base';
import { themisError, type ErrorCode } from '@themisdb/protocol';
import { syncFolder } from '@themisdb/backup/sync-folder';
import { BlockingReads } from './blocking-reads.ts';
import { GradualRemoval } from './gradual-removal.ts';
import { scavengeBuffers } from './tune-gc.ts';

/** The reads of all files of a disk: those on the main thread, and those in the thread pool. */
interface Reads {
  readonly blocking: BlockingReads;
  readonly pending: PendingCalls;
}

/** A disk with its files under `root`, which is created if missing. Throws CONFIG_INVALID if that fails. */
export function makeNodeDisk(root: string): Disk {
  const base = resolve(root);
  makeRoot(base);
  const reads = {
    blocking: new BlockingReads(() => performance.now()),
    pending: new PendingCalls(),
  };
  const removal = new GradualRemoval(() => availableBytes(base));
  const native = (path: string): string => {
    assertDiskPath(path);
    return resolve(base, path);
  };
  return {
    nativePath: native,
    pendingReads: reads.pending,
    open: async (path, options) => openFile(path, native(path), options, reads),
    async list(path) {
      const names = await attempt('list', path, readdir(native(path))).catch(
        absentIs<string[]>([]),
      );
      return names.sort();
    },
    async exists(path) {
      const found = attempt('exists', path, access(native(path))).then(() => true);
      return found.catch(absentIs(false));
    },
    async makeDirectory(path) {
      await attempt('makeDirectory', path, mkdir(native(path), { recursive: true, mode: 0o700 }));
    },
    rename: async (from, to) => attempt('rename', from, rename(native(from), native(to))),
    link: async (from, to) => attempt('link', from, link(native(from), native(to))),
    async remove(path, options) {
      assert(path !== '', 'the root folder cannot be removed');
      if (options?.gradually === true) await removal.tryRemove(native(path)).catch(() => undefined);
      await attempt('remove', path, rm(native(path), { recursive: true, force: true }));
    },
    syncDirectory: async (path) => attempt('syncDirectory', path, syncFolder(native(path))),
    availableBytes: async (path) => attempt('availableBytes', path, availableBytes(native(path))),
  };
}

function makeRoot(path: string): void {
  try {
    makeFolders(path);
    accessSync(path, constants.W_OK);
  } catch (cause) {
    const { code = '', message } = cause as NodeJS.ErrnoException;
    const why = folderFaults[code] ?? (code || message);
    throw themisError('CONFIG_INVALID', {
      message: `${path} cannot be the data folder: ${why}; give another folder to --data or open()`,
      cause,
    });
  }
}

const folderFaults: Readonly<Record<string, string>> = {
  EEXIST: 'a file is in its place',
  ENOTDIR: 'a file is in its place',
  ENOENT: 'no folder can be created there',
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EROFS: 'the file system is read-only',
};

/** Avoids `mkdirSync` with `recursive`, which hangs where folders cannot be created, such as in /proc. */
function makeFolders(path: string): void {
  if (isFolder(path)) return;
  const parent = dirname(path);
  if (parent !== path) makeFolders(parent);
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    // Another process may have created the folder in the meantime.
    if (!isFolder(path)) throw error;
  }
}

function isFolder(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

async function openFile(
  path: string,
  native: string,
  options: OpenOptions,
  reads: Reads,
): Promise<DiskFile> {
  const { create = false, readOnly = false } = options;
  assert(!(create && readOnly), () => `${path}: a file cannot be created read-only`);
  const flags = readOnly ? constants.O_RDONLY : constants.O_RDWR | (create ? constants.O_CREAT : 0);
  const mode = 0o600;
  return new NodeFile(path, native, await attempt('open', path, open(native, flags, mode)), reads);
}

async function availableBytes(native: string): Promise<number> {
  const space = await statfs(native);
  return space.bavail * blockBytesOf(space);
}

class NodeFile implements DiskFile {
  readonly path: string;
  readonly #native: string;
  readonly #reads: Reads;
  #handle: FileHandle | undefined;
  /** A second handle with O_DSYNC, which the first durable write opens. */
  #synchronous: Awaitable<FileHandle> | undefined;
  readonly #durableWrites = new Set<Promise<void>>();

  constructor(path: string, native: string, handle: FileHandle, reads: Reads) {
    this.#reads = reads;
    this.path = path;
    this.#native = native;
    this.#handle = handle;
  }

  async read(position: number, length: number): Promise<Uint8Array> {
    const handle = this.#open();
    scavengeBuffers();
    const out = new Uint8Array(Buffer.allocUnsafeSlow(length).buffer, 0, length);
    let filled = 0;
    while (filled < length) {
      const { bytesRead } = await this.#attempt(
        'read',
        this.#reads.pending.watch(handle.read(out, filled, length - filled, position + filled)),
      );
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return filled === length ? out : out.fill(0, filled).subarray(0, filled);
  }

  tryRead(position: number, target: Uint8Array): boolean {
    const { fd } = this.#open();
    const { length } = target;
    return this.#reads.blocking.attempt(() => readSync(fd, target, 0, length, position)) === length;
  }

  readNow(position: number, target: Uint8Array): number {
    const { fd } = this.#open();
    try {
      return readSync(fd, target, 0, target.length, position);
    } catch (error) {
      throw diskError('read', this.path, error);
    }
  }

  writeNow(position: number, bytes: Uint8Array): void {
    const { fd } = this.#open();
    try {
      for (let done = 0; done < bytes.length;)
        done += writeSync(fd, bytes, done, bytes.length - done, position + done);
    } catch (error) {
      throw diskError('write', this.path, error);
    }
  }

  async write(position: number, bytes: Uint8Array): Promise<void> {
    scavengeBuffers();
    await this.#writeAll(this.#open(), position, bytes);
  }

  async datasync(): Promise<void> {
    await this.#attempt('datasync', this.#open().datasync());
  }

  /** With O_DSYNC, the write and the sync need only one hand-off to the thread pool. */
  writeDurably(position: number, bytes: Uint8Array): Promise<void> {
    // On macOS, O_DSYNC does not flush the drive's cache, and Windows lacks the flag.
    if (process.platform !== 'linux')
      return this.write(position, bytes).then(() => this.datasync());
    const written = new Promise<void>((resolve, reject) => {
      this.#open();
      const end = (error: unknown): void => {
        this.#durableWrites.delete(written);
        if (error === null) resolve();
        else reject(diskError('write', this.path, error));
      };
      const writeFrom = (fd: number, done: number): void =>
        write(fd, bytes, done, bytes.length - done, position + done, (error, count) => {
          if (error === null && done + count < bytes.length) writeFrom(fd, done + count);
          else end(error);
        });
      const handle = (this.#synchronous ??= this.#openSynchronous());
      if (handle instanceof Promise) handle.then(({ fd }) => writeFrom(fd, 0), end);
      else writeFrom(handle.fd, 0);
    });
    this.#durableWrites.add(written);
    return written;
  }

  async #openSynchronous(): Promise<FileHandle> {
    return (this.#synchronous = await open(this.#native, constants.O_WRONLY | constants.O_DSYNC));
  }

  async truncate(length: number): Promise<void> {
    await this.#attempt('truncate', this.#open().truncate(length));
  }

  /**
   * Preallocates space by writing and syncing zeros. Using ftruncate would have two drawbacks. It does
   * not reserve the space, so a later write could still find the disk full. And the first write to each
   * block would change file metadata, which makes the following sync slower.
   *
   * Median latency on ext4 of a 6.4 kB write plus fdatasync in a 64 MiB file: 0.28 ms in a growing file,
   * 0.22 ms after ftruncate, 0.15 ms after zeros. Writing the zeros takes 60 to 240 ms.
   *
   * Each MiB is synced separately. That takes 30% longer in total, but delays concurrent syncs of other
   * files by at most 15 ms instead of 40 ms.
   */
  async allocate(length: number): Promise<void> {
    const handle = this.#open();
    let position = (await this.#attempt('allocate', handle.stat())).size;
    await this.#mustHaveRoom(length - position);
    // Linux caches a large write in large folios, and each later commit would then walk a whole one.
    const zeros = new Uint8Array(Math.min(1 << 16, Math.max(length - position, 0)));
    for (let count = 1; position < length; count++) {
      const part = zeros.subarray(0, Math.min(zeros.length, length - position));
      await this.#writeAll(handle, position, part);
      position += part.length;
      if (count % 16 === 0 || position === length)
        await this.#attempt('allocate', handle.datasync());
    }
  }

  /**
   * Throws DISK_FULL unless twice the requested space is free, so that preallocation never fills the
   * disk. The margin is needed because the storage engine later writes a second copy of everything in
   * the log, and an engine that has run out of space resumes only when 64 MiB are free.
   */
  async #mustHaveRoom(bytes: number): Promise<void> {
    if (bytes <= 0) return;
    const free = await this.#attempt('allocate', availableBytes(dirname(this.#native)));
    if (free >= 2 * bytes) return;
    throw themisError('DISK_FULL', {
      message: `allocate of ${this.path} failed: twice ${bytes} bytes must be free, but only ${free} are`,
      details: { operation: 'allocate', path: this.path },
    });
  }

  async size(): Promise<number> {
    return (await this.#attempt('size', this.#open().stat())).size;
  }

  async close(): Promise<void> {
    const handle = this.#open();
    this.#handle = undefined;
    await Promise.allSettled(this.#durableWrites);
    const second = this.#synchronous instanceof Promise ? undefined : this.#synchronous;
    await this.#attempt('close', Promise.all([handle.close(), second?.close()]));
  }

  async #writeAll(handle: FileHandle, position: number, bytes: Uint8Array): Promise<void> {
    for (let done = 0; done < bytes.length;) {
      const { bytesWritten } = await this.#attempt(
        'write',
        handle.write(bytes, done, bytes.length - done, position + done),
      );
      done += bytesWritten;
    }
  }

  #open(): FileHandle {
    assert(this.#handle !== undefined, () => `${this.path} is used after close`);
    return this.#handle;
  }

  #attempt<T>(operation: string, work: Promise<T>): Promise<T> {
    return attempt(operation, this.path, work);
  }
}

async function attempt<T>(operation: string, path: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw diskError(operation, path, error);
  }
}

function diskError(operation: string, path: string, cause: unknown): unknown {
  const errno = (cause as NodeJS.ErrnoException | undefined)?.code;
  if (errno === undefined) return cause;
  return themisError(codeOf(errno), {
    message: `${operation} of ${path === '' ? 'the data folder' : path} failed: ${errno}`,
    details: { operation, path, errno },
    cause,
  });
}

function codeOf(errno: string): ErrorCode {
  if (errno === 'ENOSPC' || errno === 'EDQUOT') return 'DISK_FULL';
  return errno === 'ENOENT' ? 'FILE_NOT_FOUND' : 'DISK_IO';
}

function absentIs<T>(value: T): (error: unknown) => T {
  return (error) => {
    if ((error as { code?: unknown } | undefined)?.code === 'FILE_NOT_FOUND') return value;
    throw error;
  };
}
