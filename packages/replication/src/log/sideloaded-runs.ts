// Sideloading, as in CockroachDB: the run file in a log entry is stored beside the WAL instead of in it. The engine adds a
// hard link to that file, so a loaded or restored byte is written once. Peers and the cache get whole entries.
//
// 1. Write the file, named by the entry's shard, index and term. Sync it and its folder.
// 2. Append the entry to the WAL without the file, except for its summary. This is the commit point.
// 3. Remove the file's name once the WAL is truncated beyond its index.
//
// A crash before step 2 or step 3 leaves a file that the next start or truncation removes.
//
// Invariants:
// 1. A file is never modified, because the engine may share it.
// 2. Damage to a file is damage to a sorted run, and not to the log: an entry that the engine has is not read again at a start,
//    and any other is ingested with its intact summary. It is marked, so each replica that gets it repairs the run at once.
//    A missing file is a loss of the log, like a missing segment.

import { concatBytes, hasCode, readFile, writeFile, type Env } from '@themisdb/base';
import { describeRun, verifyRun } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { ingestedFileOf, markFileAsDamaged } from '@themisdb/storage';
import type { WalRecord } from '@themisdb/wal';
import type { LogPosition } from './entry-cache.ts';

/** The kind of a WAL record whose run file is sideloaded. */
export const sideloadedKind = 19;

export interface SideloadDeps {
  readonly env: Pick<Env, 'disk' | 'log' | 'timers'>;
  readonly folder: string;
  readonly shard: number;
  /** Is told of each write, which holds up the log as a write to the WAL does. */
  readonly watch: (writing: Promise<void>) => Promise<void>;
}

export function isSideloadable(payload: Uint8Array): boolean {
  return ingestedFileOf(payload)?.end === payload.length;
}

/** The sideloaded files of one replica. */
export class SideloadedRuns {
  readonly #deps: SideloadDeps;
  /** By path. A file is intact if this process has written or verified it. */
  readonly #files = new Map<string, { readonly index: number; readonly isIntact: boolean }>();

  private constructor(deps: SideloadDeps) {
    this.#deps = deps;
  }

  static async open(deps: SideloadDeps): Promise<SideloadedRuns> {
    const opened = new SideloadedRuns(deps);
    for (const name of await deps.env.disk.list(deps.folder)) {
      const [, shard, index] = /^(\d+)-(\d+)-\d+\.entry$/.exec(name) ?? [];
      if (Number(shard) === deps.shard)
        opened.#files.set(`${deps.folder}/${name}`, { index: Number(index), isIntact: false });
    }
    return opened;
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

  /** Returns the whole data of a stored record. If its file is damaged, the result is marked. @throws LOG_CORRUPT */
  async load(record: WalRecord): Promise<Uint8Array> {
    const { disk, log, timers } = this.#deps.env;
    const { index, payload } = record;
    const { start, end } = ingestedFileOf(payload)!;
    const path = this.#path(record);
    const data = new Uint8Array(end);
    let isIntact = false;
    try {
      data.set((await readFile(disk, path)).subarray(0, end - start), start);
      await verifyRun(data.subarray(start), () => timers.yield());
      isIntact = true;
    } catch (error) {
      if (hasCode(error, 'FILE_NOT_FOUND'))
        throw themisError('LOG_CORRUPT', {
          message: `${path} is missing; put it back, restore a backup, or replace this node of the cluster`,
          details: { file: path },
        });
      if (!hasCode(error, 'DATA_CORRUPT')) throw error;
      log.write('warn', 'the run file of a log entry is damaged', { path });
    }
    if (this.#files.has(path)) this.#files.set(path, { index, isIntact });
    data.set(payload.subarray(0, start));
    data.set(payload.subarray(start), end - (payload.length - start));
    if (!isIntact) markFileAsDamaged(data);
    return data;
  }

  /** Performs step 3. */
  async remove(isUnused: (index: number) => boolean): Promise<void> {
    for (const [path, { index }] of Array.from(this.#files))
      if (isUnused(index) && this.#files.delete(path))
        await this.#deps.env.disk.remove(path, { gradually: true });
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
    this.#files.set(path, { index: entry.index, isIntact: true });
  }

  #path({ index, term }: LogPosition): string {
    return `${this.#deps.folder}/${this.#deps.shard}-${index}-${term}.entry`;
  }
}
