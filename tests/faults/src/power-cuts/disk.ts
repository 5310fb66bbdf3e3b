import { execFile, fork, spawnSync, type ChildProcess } from 'node:child_process';
import { mkdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { untilSuccess } from '@themisdb/testing/until';
import type { DiskCommand, DiskEvent, UnflushedBlocks } from './disk-protocol.ts';

const run = promisify(execFile);
const imageBytes = 2 ** 30;
const unmountTimeoutMs = 10_000;
const ext4Flags = '-b 4096 -m 0 -N 20000 -E lazy_itable_init=0,lazy_journal_init=0'.split(' ');

/**
 * A file system on a loop device, behind which `disk-server.ts` acts as a drive with a write cache. A power cut loses the
 * kernel's page cache and a random part of the blocks that were written since the last flush, so it also tears and reorders writes.
 */
export class Disk {
  readonly folder: string;
  /** Resolves when the power has gone. */
  whenCut!: Promise<UnflushedBlocks>;
  readonly #type: string;
  readonly #child: ChildProcess;
  readonly #waiting: (() => void)[] = [];
  #onCut: (blocks: UnflushedBlocks) => void = () => {};

  private constructor(folder: string, type: string, seed: number) {
    this.folder = folder;
    this.#type = type;
    const server = join(import.meta.dirname, 'disk-server.js');
    // Ctrl-C must not end the disk before its file system is unmounted.
    this.#child = fork(server, [`${folder}.image`, this.#device, String(seed)], { detached: true });
    this.#child.on('message', (event: DiskEvent) =>
      'done' in event ? this.#waiting.shift()!() : this.#onCut(event.cut),
    );
  }

  /** Mounts a new file system at `folder`. Its image lies beside that. */
  static async create(folder: string, type: string, seed: number): Promise<Disk> {
    const image = `${folder}.image`;
    mkdirSync(folder, { recursive: true });
    for (const file of [image, `${folder}.device`]) writeFileSync(file, '');
    truncateSync(image, imageBytes);
    await run(`mkfs.${type}`, ['-q', ...(type === 'ext4' ? ext4Flags : []), image]);
    const disk = new Disk(folder, type, seed);
    await new Promise<void>((resolve) => disk.#waiting.push(resolve));
    await disk.#mount();
    return disk;
  }

  send(command: DiskCommand): Promise<void> {
    this.#child.send(command);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Makes the kernel write its page cache back. */
  async sync(): Promise<void> {
    await run('sync', ['-f', this.folder]);
  }

  async cut(): Promise<UnflushedBlocks> {
    await this.send({ command: 'cut' });
    return await this.whenCut;
  }

  /**
   * Mounts what has survived a cut.
   * @param ended Resolves when the killed processes that used the disk are gone, which they can be only once it responds.
   */
  async restart(ended?: Promise<unknown>): Promise<void> {
    await this.send({ command: 'restart' });
    await ended;
    try {
      await untilSuccess(() => run('umount', [this.folder]), {
        pauseMs: 100,
        timeoutMs: unmountTimeoutMs,
      });
    } catch {
      await run('umount', ['--lazy', this.folder]);
    }
    await this.#mount();
  }

  remove(): void {
    this.#child.kill('SIGKILL');
    for (const path of [this.folder, this.#device]) spawnSync('umount', ['--lazy', path]);
  }

  /** Proves that a cut keeps a synced write, and loses one in the page cache and one in the drive's cache. */
  async mustLoseUnsyncedWrites(): Promise<void> {
    const names = ['synced', 'unsynced', 'unflushed'];
    const bytes = Buffer.alloc(2 ** 18, 'x');
    const source = `${this.folder}.bytes`;
    const write = (name: string, ...flags: string[]): Promise<unknown> =>
      run('dd', [
        `if=${source}`,
        `of=${join(this.folder, name)}`,
        'bs=256K',
        'conv=notrunc',
        ...flags,
      ]);
    writeFileSync(source, bytes);
    for (const name of names) writeFileSync(join(this.folder, name), Buffer.alloc(bytes.length));
    await this.sync();
    await write('synced', 'oflag=dsync');
    await write('unsynced');
    await this.send({ lies: true });
    await write('unflushed', 'oflag=direct');
    await this.cut();
    await this.restart();
    const kept = names.filter((name) => readFileSync(join(this.folder, name)).equals(bytes));
    if (kept.join() !== 'synced') throw new Error(`a cut has kept the writes [${kept.join()}]`);
  }

  get #device(): string {
    return `${this.folder}.device`;
  }

  async #mount(): Promise<void> {
    this.whenCut = new Promise((resolve) => (this.#onCut = resolve));
    const loop = (await run('losetup', ['--find', '--show', this.#device])).stdout.trim();
    try {
      await run('mount', ['-t', this.#type, '-o', 'noatime', loop, this.folder]);
    } finally {
      // A loop device that is detached while in use goes away with its last user.
      await run('losetup', ['--detach', loop]);
    }
  }
}
