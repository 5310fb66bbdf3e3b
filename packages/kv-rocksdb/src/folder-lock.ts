import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { themisError } from '@themisdb/protocol';

export interface FolderLock {
  /** False if only the lock of RocksDB protects the folder. */
  readonly isHeld: boolean;
  release(): void;
}

export interface PinnedFolder extends Pick<FolderLock, 'release'> {
  /** The path to give RocksDB. */
  readonly path: string;
  /** Whether `path` now names another folder. */
  isReplaced(): boolean;
}

/**
 * Two locks close the gaps of RocksDB's own. That one ends when its process closes any descriptor of the lock file, as
 * a copy of the folder does. And it does not protect a new folder that takes the place of a removed one, although the
 * process still creates and deletes files under that path.
 *
 * @param path An existing folder, without symbolic links.
 * @throws DATA_LOCKED, with the detail `replaced` in the second case.
 */
export async function lockFolder(path: string): Promise<FolderLock> {
  // There, the lock of RocksDB lasts, and an open folder cannot be replaced.
  if (process.platform === 'win32') return { isHeld: false, release() {} };
  const folderLock = await tryLock(`${identityOf(path)} ${path}`);
  if (folderLock === undefined)
    throw themisError('DATA_LOCKED', {
      message: `the folder ${path} is already open; close it first`,
    });
  // In another container, the same path names another folder.
  const mountNamespace = process.platform === 'linux' ? tryIdentityOf('/proc/self/ns/mnt') : '';
  if (mountNamespace === undefined) return folderLock;
  const pathLock = await tryLock(`${mountNamespace} ${identityOf('/')} ${path}`);
  if (pathLock !== undefined)
    return { ...folderLock, release: () => (pathLock.release(), folderLock.release()) };
  folderLock.release();
  throw themisError('DATA_LOCKED', {
    message: `the folder ${path} was removed or replaced while a process had it open, which would damage a new database there; end that process first`,
    details: { replaced: true },
  });
}

/**
 * RocksDB creates files by their paths, and deletes those that it does not know, which would ruin a copy that has taken the
 * place of its folder. On Linux, the path of a descriptor keeps naming the original. RocksDB's own lock tells the folders of one
 * process apart by their paths, so such a path is safe only with our lock.
 */
export function pinFolder(path: string, lock: FolderLock): PinnedFolder {
  const identity = identityOf(path);
  const isOriginal = (name: string): boolean => tryIdentityOf(name) === identity;
  if (lock.isHeld) {
    const descriptor = openSync(path, 'r');
    const pinned = `/proc/self/fd/${descriptor}`;
    const release = (): void => (closeSync(descriptor), lock.release());
    if (isOriginal(pinned)) return { path: pinned, isReplaced: () => false, release };
    closeSync(descriptor);
  }
  return { ...lock, path, isReplaced: () => existsSync(path) && !isOriginal(path) };
}

/** A bundler that traces files would try to copy a constant path that is given to `node:fs` directly. */
function tryIdentityOf(path: string): string | undefined {
  return existsSync(path) ? identityOf(path) : undefined;
}

function identityOf(path: string): string {
  const { dev, ino } = statSync(path, { bigint: true });
  return `${dev} ${ino}`;
}

/** The lock is a listening socket, which the kernel closes with the process. Returns undefined if it is held. */
async function tryLock(key: string): Promise<FolderLock | undefined> {
  const name = `themisdb-${createHash('sha256').update(key).digest('hex')}`;
  // Only Linux has abstract sockets. Versions of Node.js pad a shorter name of one in different ways.
  const isAbstract = process.platform === 'linux';
  const path = isAbstract ? `\0${name}`.padEnd(108, '-') : `/tmp/${name}`;
  if (!isAbstract) {
    if (await isListening(path)) return undefined;
    // A process that was killed has left its file. If that of another user stays, the lock of RocksDB has to do.
    await rm(path, { force: true }).catch(() => undefined);
  }
  const server = createServer((socket) => socket.destroy()).unref();
  try {
    await once(server.listen({ path, exclusive: true }), 'listening');
  } catch (error) {
    // A sandbox can forbid such sockets, which leaves the lock of RocksDB.
    const isTaken = (error as NodeJS.ErrnoException).code === 'EADDRINUSE';
    if (isTaken && (isAbstract || (await isListening(path)))) return undefined;
  }
  server.on('error', () => undefined);
  return { isHeld: server.listening, release: () => void server.close() };
}

async function isListening(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
