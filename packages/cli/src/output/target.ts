import { once } from 'node:events';
import { createWriteStream, renameSync, rmSync, type WriteStream } from 'node:fs';
import { createGzip } from 'node:zlib';
import { themisError } from '@themisdb/protocol';

/** The destination of an export. */
export interface Target {
  write(text: string | Uint8Array): Promise<void>;
  /** Completes the output. */
  finish(): Promise<void>;
  /** Abandons the partial output. */
  discard(): void;
}

export function streamTarget(stream: NodeJS.WritableStream): Target {
  return {
    async write(text) {
      if (!stream.write(text)) await once(stream, 'drain');
    },
    finish: () => Promise.resolve(),
    discard: () => undefined,
  };
}

/**
 * Writes to a temporary file that is renamed to `path` when complete. A `.gz` suffix enables
 * compression.
 */
export async function fileTarget(path: string): Promise<Target> {
  const part = `${path}.part`;
  const file = createWriteStream(part);
  const failed = once(file, 'error').then(([error]) => {
    throw cannotWrite(path, error as NodeJS.ErrnoException);
  });
  failed.catch(() => undefined);
  /** Waits for a stream event, and rejects if the file fails first. */
  const until = (stream: NodeJS.EventEmitter, name: string): Promise<unknown> =>
    Promise.race([new Promise((resolve) => stream.once(name, resolve)), failed]);
  await until(file, 'open');
  const out = path.toLowerCase().endsWith('.gz') ? packed(file) : file;
  return {
    async write(text) {
      if (!out.write(text)) await until(out, 'drain');
    },
    async finish() {
      const closed = until(file, 'close');
      out.end();
      await closed;
      renameSync(part, path);
    },
    discard() {
      file.destroy();
      rmSync(part, { force: true });
    },
  };
}

function packed(file: WriteStream): NodeJS.WritableStream {
  const gzip = createGzip();
  gzip.pipe(file);
  return gzip;
}

/** Converts a file system error to DISK_FULL or FILE_NOT_FOUND. */
function cannotWrite(path: string, cause: NodeJS.ErrnoException): Error {
  const why = reasons[cause.code ?? ''] ?? cause.code ?? cause.message;
  return themisError(cause.code === 'ENOSPC' ? 'DISK_FULL' : 'FILE_NOT_FOUND', {
    message: `cannot write ${path}: ${why}`,
    cause,
  });
}

const reasons: Readonly<Record<string, string>> = {
  ENOSPC: 'the disk is full',
  ENOENT: 'its folder does not exist',
  EEXIST: 'a file with that name exists',
  ENOTDIR: 'a part of its path is a file, not a folder',
  EISDIR: 'it is a folder',
  EACCES: 'permission denied',
  EROFS: 'the disk is read-only',
};
