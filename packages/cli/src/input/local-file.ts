import { createReadStream, statSync } from 'node:fs';
import { pipeline } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { createGunzip } from 'node:zlib';
import type { InputFile } from '@themisdb/files';
import { themisError } from '@themisdb/protocol';

/** A file on the disk, which may be compressed with gzip. */
export class LocalFile implements InputFile {
  readonly name: string;
  readonly #sizeBytes: number;
  #readBytes = 0;

  /** @throws FILE_NOT_FOUND */
  constructor(path: string) {
    this.name = path;
    this.#sizeBytes = mustBeFile(path);
  }

  /** How much of the file the latest pass has read. */
  readonly fraction = (): number => this.#readBytes / Math.max(1, this.#sizeBytes);

  async *bytes(): AsyncIterable<Uint8Array> {
    const start = await buffer(createReadStream(this.name, { end: 1 }));
    const isGzip = start[0] === 0x1f && start[1] === 0x8b;
    const file = createReadStream(this.name);
    try {
      for await (const piece of isGzip ? pipeline(file, createGunzip(), () => undefined) : file) {
        this.#readBytes = file.bytesRead;
        yield piece as Buffer;
      }
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      if (code?.startsWith('Z_') !== true) throw cause;
      throw themisError('BAD_REQUEST', { message: `${this.name} is damaged: ${message}`, cause });
    }
  }
}

/** Returns the file's size in bytes. @throws FILE_NOT_FOUND */
export function mustBeFile(path: string): number {
  try {
    const facts = statSync(path);
    if (facts.isFile()) return facts.size;
  } catch (error) {
    throw themisError('FILE_NOT_FOUND', { message: `there is no file ${path}`, cause: error });
  }
  throw themisError('FILE_NOT_FOUND', { message: `${path} is not a file` });
}
