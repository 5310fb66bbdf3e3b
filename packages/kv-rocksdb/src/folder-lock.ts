import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { createServer } from 'node:net';
import { themisError } from '@themisdb/protocol';

/**
 * RocksDB's own lock ends when its process closes any descriptor of the lock file, as a copy of the folder does. So on Linux,
 * an abstract socket holds a second lock, which the kernel frees with the process. Returns the function that releases it.
 *
 * @param path An existing folder, without symbolic links.
 * @throws DATA_LOCKED
 */
export async function lockFolder(path: string): Promise<() => void> {
  if (process.platform !== 'linux') return () => undefined;
  const { dev, ino } = statSync(path, { bigint: true });
  const digest = createHash('sha256').update(`${dev} ${ino} ${path}`).digest('hex');
  const server = createServer((socket) => socket.destroy()).unref();
  try {
    // Versions of Node.js pad a shorter name in different ways.
    const name = `\0themisdb-${digest}`.padEnd(108, '-');
    await once(server.listen({ path: name, exclusive: true }), 'listening');
  } catch (error) {
    // A sandbox can forbid such sockets, which leaves the lock of RocksDB.
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE')
      throw themisError('DATA_LOCKED', {
        message: `the folder ${path} is already open; close it first`,
      });
  }
  server.on('error', () => undefined);
  return () => void server.close();
}
