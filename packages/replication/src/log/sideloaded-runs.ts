// Sideloading, as in CockroachDB: the run file in a log entry is stored beside the WAL instead of in it. The engine adds a
// hard link to that file, so a loaded or restored byte is written once. Peers and the cache get whole entries.
//
// 1. Write the file, named by the entry's shard, index and term. Sync it and its folder.
// 2. Append the entry to the WAL without the file, except for its summary. This is the commit point.
// 3. Remove the file's name once the WAL is truncated beyond its index. If the engine's copy has vanished, it is mended first.
//
// A crash before step 2 or step 3 leaves a file that the next start or truncation removes.
//
// Invariants:
// 1. A file is never modified, because the engine may share it.
// 2. The damage or loss of a file is damage to a sorted run, and not to the log: an entry that the engine has is not read again at
//    a start, and any other is ingested with its intact summary. It is marked, so each replica that gets it repairs the run at once.
// 3. The engine's copy may be the better one, even if a crash has lost the batch that named it. The engine keeps such leftovers
//    until the files of all unapplied entries have been mended from them.

import { concatBytes, writeFile, type Disk, type Env, TimeSlice } from '@themisdb/base';
import { describeRun, mendingEnding, mendRun, type KvDamage } from '@themisdb/kv';
import { ingestedFileOf, markFileAsDamaged } from '@themisdb/storage';
import type { WalRecord } from '@themisdb/wal';
import type { LogPosition } from './entry-cache.ts';

/** The kind of a WAL record whose run file is sideloaded. */
export const sideloadedKind = 19;

export interface SideloadDeps {
  readonly env: Pick<Env, 'disk' | 'log' | 'clock' | 'timers'>;
  readonly folder: string;
  readonly shard: number;
  /** The engine's copies, for step 3 and invariant 3. */
  readonly copies: Pick<KvDamage, 'leftovers' | 'findMissing'> | undefined;
  /** Is told of each write, which holds up the log as a write to the WAL does. */
  readonly watch: (writing: Promise<void>) => Promise<void>;
}

export function isSideloadable(payload: Uint8Array): boolean {
  return ingestedFileOf(payload)?.end === payload.length;
}

/** Returns the paths of the sideloaded files of all replicas. */
export async function listSideloaded(disk: Disk, folder: string): Promise<string[]> {
  const names = await disk.list(folder);
  return names.filter((name) => name.endsWith('.entry')).map((name) => `${folder}/${name}`);
}

interface SideloadedFile {
  readonly index: number;
  readonly bytes: number;
  /** Whether this process has written or verified the file. */
  readonly isIntact: boolean;
}

/** The sideloaded files of one replica. */
export class SideloadedRuns {
  readonly #deps: SideloadDeps;
  /** By path. */
  readonly #files = new Map<string, SideloadedFile>();

  private constructor(deps: SideloadDeps) {
    this.#deps = deps;
  }

  static async open(deps: SideloadDeps): Promise<SideloadedRuns> {
    const opened = new SideloadedRuns(deps);
    const { disk } = deps.env;
    for (const name of await disk.list(deps.folder)) {
      const [, shard, index] = /^(\d+)-(\d+)-\d+\.entry/.exec(name) ?? [];
      if (Number(shard) !== deps.shard) continue;
      const path = `${deps.folder}/${name}`;
      if (name.endsWith(mendingEnding)) {
        await disk.remove(path);
        continue;
      }
      const file = await disk.open(path, { readOnly: true });
      try {
        opened.#files.set(path, {
          index: Number(index),
          bytes: await file.size(),
          isIntact: false,
        });
      } finally {
        await file.close();
      }
    }
    return opened;
  }

  /** The size of all files. */
  get bytes(): number {
    return [...this.#files.values()].reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Returns the file of an entry, if it has an intact one. */
  pathOf(entry: LogPosition): string | undefined {
    const path = this.#path(entry);
    return this.#files.get(path)?.isIntact === true ? path : undefined;
  }

  /** Performs step 1 for the records of `sideloadedKind`, and returns all records as the WAL stores them. @throws DISK_FULL */
  async store(records: readonly WalRecord[]): Promise<WalRecord[]> {
    const stored: WalRecord[] = [];
    for (const record of records) {
      if (record.kind !== sideloadedKind) {
        stored.push(record);
        continue;
      }
      const { start } = ingestedFileOf(record.payload)!;
      const file = record.payload.subarray(start);
      if (this.pathOf(record) === undefined) await this.#deps.watch(this.#write(record, file));
      const summary = file.subarray(describeRun(file).summaryAt);
      stored.push({ ...record, payload: concatBytes(record.payload.subarray(0, start), summary) });
    }
    return stored;
  }

  /** Returns the whole data of a stored record. If its file is damaged or missing, the result is marked. @throws DISK_FULL */
  async load(record: WalRecord): Promise<Uint8Array> {
    const { disk, log } = this.#deps.env;
    const slice = TimeSlice.urgent(this.#deps.env);
    const { index, payload } = record;
    const { start } = ingestedFileOf(payload)!;
    const path = this.#path(record);
    const ending = payload.subarray(start);
    const summary = describeRun(ending);
    const { bytes, isIntact, wasReplaced } = await mendRun(disk, {
      path,
      summary,
      candidates: this.#deps.copies?.leftovers() ?? [],
      pause: () => slice.pause(),
    });
    if (wasReplaced) log.write('warn', 'the run file of a log entry was mended', { path });
    if (!isIntact) log.write('warn', 'the run file of a log entry is damaged or missing', { path });
    if (wasReplaced || this.#files.has(path))
      this.#files.set(path, { index, bytes: bytes.length, isIntact });
    const data = concatBytes(
      payload.subarray(0, start),
      bytes.subarray(0, summary.summaryAt),
      ending,
    );
    if (!isIntact) markFileAsDamaged(data);
    return data;
  }

  /** Performs step 3. */
  async remove(isUnused: (index: number) => boolean): Promise<void> {
    const unused = [...this.#files].filter(([, { index }]) => isUnused(index));
    if (unused.length > 0) await this.#deps.copies?.findMissing();
    for (const [path] of unused)
      if (this.#files.delete(path)) await this.#deps.env.disk.remove(path, { gradually: true });
  }

  async #write(entry: LogPosition, file: Uint8Array): Promise<void> {
    const {
      env: { disk },
      folder,
    } = this.#deps;
    const path = this.#path(entry);
    // Invariant 1.
    await disk.remove(path);
    await writeFile(disk, path, file);
    await disk.syncDirectory(folder);
    this.#files.set(path, { index: entry.index, bytes: file.length, isIntact: true });
  }

  #path({ index, term }: LogPosition): string {
    return `${this.#deps.folder}/${this.#deps.shard}-${index}-${term}.entry`;
  }
}
