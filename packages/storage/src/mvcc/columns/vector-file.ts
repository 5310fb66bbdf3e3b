import type { DiskFile, Env } from '@themisdb/base';
import type { Vector } from '@themisdb/columnar';
import { checksumOf, createTemporaryFile, removeTemporaryFile } from '@themisdb/kv';
import { decodeVectors, encodeVectors } from './vector-codec.ts';

export interface Extent {
  readonly file: VectorFile;
  readonly position: number;
  readonly length: number;
  readonly checksum: number;
}

/** The file does not grow on a disk with less free space. */
const freeBytesMin = 2 ** 31;

/** A temporary file of evicted vectors. They can be decoded from the records again, so any failure is only a cache miss. */
export class VectorFile {
  bytes = 0;
  readonly #env: Pick<Env, 'disk' | 'random' | 'temporaryCipher'>;
  #opening: Promise<DiskFile> | undefined;
  #isClosed = false;

  constructor(env: Pick<Env, 'disk' | 'random' | 'temporaryCipher'>) {
    this.#env = env;
  }

  async tryAppend(vector: Vector): Promise<Extent | undefined> {
    try {
      if ((await this.#env.disk.availableBytes('')) < freeBytesMin) this.close();
      if (this.#isClosed) return undefined;
      const encoded = encodeVectors([vector], vector.bytes);
      const bytes = this.#env.temporaryCipher?.encrypt(encoded) ?? encoded;
      const extent = {
        file: this,
        position: this.bytes,
        length: bytes.length,
        checksum: checksumOf(bytes, 0, bytes.length, 0),
      };
      this.bytes += bytes.length;
      await (await this.#open()).write(extent.position, bytes);
      return extent;
    } catch {
      this.close();
      return undefined;
    }
  }

  async tryRead({ position, length, checksum }: Extent): Promise<Vector | undefined> {
    const bytes = await this.#open()
      .then((file) => (this.#isClosed ? undefined : file.read(position, length)))
      .catch(() => undefined);
    return bytes !== undefined && checksumOf(bytes, 0, bytes.length, 0) === checksum
      ? decodeVectors(this.#env.temporaryCipher?.decrypt(bytes) ?? bytes)[0]
      : undefined;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Removes the file in the background. */
  close(): void {
    if (!this.#isClosed)
      this.#opening
        ?.then((file) => removeTemporaryFile(this.#env.disk, file))
        .catch(() => undefined);
    this.#isClosed = true;
  }

  #open(): Promise<DiskFile> {
    return (this.#opening ??= createTemporaryFile(this.#env));
  }
}
