import { BackupRepository } from '../repository/repository.ts';
import { damagedFile, type BackupTarget, type Listing } from '../targets/target.ts';

/** A target in memory, with a repository that works in simulated time. */
export class MemoryBackups implements BackupTarget {
  readonly description = 'memory';
  readonly files: Map<string, Uint8Array> = new Map();
  readonly repository: BackupRepository = new BackupRepository(this, undefined, {
    compressesJson: false,
  });

  async write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const all: Uint8Array[] = [];
    for await (const chunk of chunks) all.push(chunk);
    this.files.set(name, Buffer.concat(all));
  }

  create(name: string, bytes: Uint8Array): Promise<boolean> {
    const isNew = !this.files.has(name);
    if (isNew) this.files.set(name, bytes);
    return Promise.resolve(isNew);
  }

  async *read(name: string): AsyncIterable<Uint8Array> {
    const bytes = this.files.get(name);
    if (bytes === undefined) throw damagedFile(this, name, 'is missing');
    yield await Promise.resolve(bytes);
  }

  list(folder: string): Promise<Listing> {
    const files = new Map<string, number>();
    const folders = new Set<string>();
    for (const [path, { length }] of this.files) {
      const [parent, name] = path.split('/');
      if (folder === '') folders.add(parent!);
      else if (parent === folder) files.set(name!, length);
    }
    return Promise.resolve({ files, folders: [...folders] });
  }

  remove(name: string): Promise<void> {
    this.files.delete(name);
    return Promise.resolve();
  }

  removeFolder(folder: string): Promise<void> {
    for (const name of this.files.keys())
      if (name.startsWith(`${folder}/`)) this.files.delete(name);
    return Promise.resolve();
  }
}
