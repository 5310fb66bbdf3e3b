import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { Disk, DiskFile, Env, TimerHandle } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

const checkMs = 1000;

/** Tells a folder from a later one with the same path. Undefined if it does not exist. */
export function identityOf(folder: string): string | undefined {
  const stats = statSync(folder, { bigint: true, throwIfNoEntry: false });
  return stats && `${stats.dev}:${stats.ino}`;
}

/** Tells a data folder from its copies. It leaves out the device, whose number can change when a volume is attached again. */
export function lastingIdentityOf(folder: string): string {
  return [folder, join(folder, 'log')].map((each) => identityOf(each)?.split(':')[1]).join();
}

/**
 * Notices that the folder of an open database has been removed, moved or replaced. Its commits would go to a log that nobody
 * reads again, and its checkpoints would delete the files of whatever has taken its place.
 */
export class FolderGuard {
  readonly #path: string;
  #identity: string | undefined;
  #onLoss: (error: Error) => void = () => undefined;
  #loss: Error | undefined;
  #timer: TimerHandle | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** Returns an environment that changes no file by its name once the folder is lost, and reports no write as durable. */
  adapt(env: Env): Env {
    const guarded =
      <Args extends unknown[], Result>(run: (...args: Args) => Promise<Result>) =>
      async (...args: Args): Promise<Result> => {
        if (this.isLost()) throw this.#loss;
        return await run(...args);
      };
    const { open, makeDirectory, rename, link, remove } = env.disk;
    const disk: Disk = {
      ...env.disk,
      open: guarded(async (...args) => this.#confirming(await open(...args))),
      makeDirectory: guarded(makeDirectory),
      rename: guarded(rename),
      link: guarded(link),
      remove: guarded(remove),
    };
    return { ...env, disk };
  }

  #confirming(file: DiskFile): DiskFile {
    const confirm = (): void => {
      if (this.isLost()) throw this.#loss;
    };
    const [datasync, writeDurably] = [file.datasync.bind(file), file.writeDurably.bind(file)];
    file.datasync = () => datasync().then(confirm);
    file.writeDurably = (position, bytes) => writeDurably(position, bytes).then(confirm);
    return file;
  }

  close(): void {
    this.#identity = undefined;
    this.#timer?.cancel();
  }

  /** Call this when the log is open. `onLoss` is called at most once. */
  watch({ timers }: Env, onLoss: (error: Error) => void): void {
    this.#identity = this.#identityNow();
    this.#onLoss = onLoss;
    const check = (): void => void (this.isLost() || (this.#timer = timers.after(checkMs, check)));
    check();
  }

  isLost(): boolean {
    if (this.#loss !== undefined) return true;
    if (this.#identity === undefined || this.#identityNow() === this.#identity) return false;
    const message = `the folder ${this.#path} was removed or replaced while it was open`;
    const loss = (this.#loss = themisError('DISK_IO', { message }));
    queueMicrotask(() => this.#onLoss(loss));
    return true;
  }

  /** That of the log also changes when the folder is only emptied. */
  #identityNow(): string | undefined {
    try {
      return identityOf(join(this.#path, 'log'));
    } catch {
      // An error other than a missing folder proves nothing.
      return this.#identity;
    }
  }
}
