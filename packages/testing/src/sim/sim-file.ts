import { assert, crc32c, hasCode, type DiskFile } from '@themisdb/base';
import { simError, type DiskOperation } from './sim-faults.ts';
import type { Extent, SimInode } from './sim-inode.ts';

/** The disk services that a file needs. */
export interface DiskOperationRunner {
  /** Incremented at each crash. */
  readonly life: number;
  bytesWritten: number;
  /** Space left for files to grow into. */
  freeBytes(): number;
  /**
   * Runs one operation. `start` applies the change immediately and returns a function that produces the
   * result after the operation's latency. If a fault is injected, `spoil` is called instead and may
   * leave a partial change.
   */
  perform<T>(
    operation: DiskOperation,
    path: string,
    note: string,
    start: () => () => T,
    spoil?: () => void,
  ): Promise<T>;
}

/** An open file of the simulated disk. It becomes invalid on `close` and when the disk crashes. */
export class SimFile implements DiskFile {
  readonly path: string;
  readonly #disk: DiskOperationRunner;
  readonly #inode: SimInode;
  readonly #readOnly: boolean;
  readonly #life: number;
  #closed = false;

  constructor(disk: DiskOperationRunner, path: string, inode: SimInode, readOnly: boolean) {
    this.path = path;
    this.#disk = disk;
    this.#inode = inode;
    this.#readOnly = readOnly;
    this.#life = disk.life;
  }

  read(position: number, length: number): Promise<Uint8Array> {
    return this.#perform('read', `${position}+${length}`, () => {
      return () => this.#inode.read(position, length);
    });
  }

  /** Succeeds for about half of all positions, so that both kinds of read are exercised. */
  tryRead(position: number, target: Uint8Array): boolean {
    assert(!this.#closed, () => `${this.path} is used after close`);
    if (position % 2 !== 0) return false;
    const bytes = this.#inode.read(position, target.length);
    target.set(bytes);
    return bytes.length === target.length;
  }

  readNow(position: number, target: Uint8Array): number {
    assert(!this.#closed, () => `${this.path} is used after close`);
    const bytes = this.#inode.read(position, target.length);
    target.set(bytes);
    return bytes.length;
  }

  writeNow(position: number, bytes: Uint8Array): void {
    assert(!this.#closed && !this.#readOnly, () => `${this.path} is not open for writing`);
    this.#disk.bytesWritten += bytes.length;
    this.#write(position, bytes.slice());
  }

  write(position: number, bytes: Uint8Array): Promise<void> {
    this.#disk.bytesWritten += bytes.length;
    const note = bytesNote(position, bytes);
    return this.#change(
      'write',
      note,
      () => this.#write(position, bytes),
      () => {
        this.#inode.write(position, bytes.subarray(0, bytes.length >> 1));
      },
    );
  }

  datasync(): Promise<void> {
    return this.#sync();
  }

  #sync(extent?: Extent): Promise<void> {
    const mark = this.#inode.mark();
    return this.#perform(
      'datasync',
      '',
      () => () => this.#inode.synced(mark, extent),
      () => this.#inode.syncFailed(mark),
    );
  }

  async writeDurably(position: number, bytes: Uint8Array): Promise<void> {
    await this.write(position, bytes);
    await this.#sync({ position, bytes }).catch((error: unknown) => {
      throw hasCode(error, 'DISK_FULL') ? simError('DISK_IO', 'datasync', this.path) : error;
    });
  }

  truncate(length: number): Promise<void> {
    return this.#change('truncate', String(length), () => {
      const growth = Math.max(length - this.#inode.size, 0);
      if (growth > this.#disk.freeBytes()) throw simError('DISK_FULL', 'truncate', this.path);
      this.#inode.truncate(length);
    });
  }

  allocate(length: number): Promise<void> {
    return this.#change('allocate', String(length), () => {
      const growth = length - this.#inode.size;
      if (growth <= 0) return;
      if (growth > this.#disk.freeBytes()) throw simError('DISK_FULL', 'allocate', this.path);
      this.#inode.truncate(length);
    });
  }

  size(): Promise<number> {
    return this.#perform('size', '', () => () => this.#inode.size);
  }

  close(): Promise<void> {
    return this.#perform('close', '', () => {
      this.#closed = true;
      return () => {};
    });
  }

  #write(position: number, bytes: Uint8Array): void {
    const growth = Math.max(position + bytes.length - this.#inode.size, 0);
    const lacking = growth - Math.min(growth, Math.max(this.#disk.freeBytes(), 0));
    if (lacking === 0) return this.#inode.write(position, bytes);
    // Like the kernel, write the bytes that fit before reporting the error.
    const fitting = bytes.length - Math.min(lacking, bytes.length);
    if (fitting > 0) this.#inode.write(position, bytes.subarray(0, fitting));
    throw simError('DISK_FULL', 'write', this.path);
  }

  #change(
    operation: DiskOperation,
    note: string,
    change: () => void,
    spoil?: () => void,
  ): Promise<void> {
    const start = (): (() => void) => {
      assert(!this.#readOnly, () => `${this.path} is open for reading only`);
      change();
      return () => {};
    };
    return this.#perform(operation, note, start, spoil);
  }

  async #perform<T>(
    operation: DiskOperation,
    note: string,
    start: () => () => T,
    spoil?: () => void,
  ): Promise<T> {
    assert(!this.#closed, () => `${this.path} is used after close`);
    assert(this.#life === this.#disk.life, () => `${this.path} was opened before a crash`);
    return this.#disk.perform(operation, this.path, note, start, spoil);
  }
}

/** Describes a byte range for the trace. */
function bytesNote(position: number, bytes: Uint8Array): string {
  return `${position}+${bytes.length} ${crc32c(bytes)}`;
}
