import { randomBytes } from 'node:crypto';
import { themisError } from '@themisdb/protocol';
import { msOfTimestamp, tryTimestamp } from '@themisdb/storage/timestamp';
import type { BackupTarget } from '../targets/target.ts';
import { unencrypted, type BackupKeys } from './backup-keys.ts';
import { writeFile, type BackupLines, type WriteOptions, type WrittenFile } from './files.ts';
import { encodeManifest, type Manifest, type Origin } from './manifest.ts';
import { withRewind } from './rewinds.ts';
import type { BackupHead } from '../format/format.ts';

export interface WriterSettings {
  /** The rate limit for writing each file. */
  readonly bytesPerSecond?: number | undefined;
  readonly compressesRuns?: boolean | undefined;
  /** Default true. A simulation cannot wait for the threads that compress. */
  readonly compressesJson?: boolean | undefined;
}

export interface BackupWriterDeps extends WriterSettings {
  readonly target: BackupTarget;
  readonly chain: string;
  readonly keys: BackupKeys | undefined;
  /** The backup that an incremental backup continues. */
  readonly previous: Manifest | undefined;
}

/** Returns the path of a manifest within a target. */
export function manifestName({ chain, number }: Pick<Manifest, 'chain' | 'number'>): string {
  return `${chain}/${String(number).padStart(6, '0')}.manifest`;
}

/** Returns the time up to which a backup contains all acknowledged writes. */
export function timeOfHead({ version, timeMs }: BackupHead): number {
  return Math.floor(Math.max(timeMs, msOfTimestamp(tryTimestamp(version)!)));
}

/** Writes the files of one backup, and then its manifest. */
export class BackupWriter {
  readonly chain: string;
  readonly encryption: Manifest['encryption'];
  readonly #deps: BackupWriterDeps;
  readonly #number: number;

  constructor(deps: BackupWriterDeps) {
    const { chain, keys, previous } = deps;
    this.#deps = deps;
    this.chain = chain;
    this.encryption = keys && { salt: keys.salt, check: keys.check };
    this.#number = (previous?.number ?? 0) + 1;
  }

  /** Stores one file, whose name contains `label`. Several files may be written at once. */
  write(label: string, lines: BackupLines, options: WriteOptions = {}): Promise<WrittenFile> {
    const {
      target,
      chain,
      keys,
      bytesPerSecond = Infinity,
      compressesRuns,
      compressesJson = true,
    } = this.#deps;
    const isCompressed = options.hasRuns ? compressesRuns : compressesJson;
    const extension = (options.hasRuns ? 'runs' : 'jsonl') + (isCompressed ? '.br' : '');
    const stem = `${String(this.#number).padStart(6, '0')}-${label}-${randomBytes(8).toString('hex')}`;
    const name = `${chain}/${stem}.${extension}${keys === undefined ? '' : '.enc'}`;
    const protection = keys?.forFile(name) ?? unencrypted;
    return writeFile({ target, name, protection }, lines, { ...options, bytesPerSecond });
  }

  /**
   * Stores the manifest, which completes the backup.
   * @throws WRITE_CONFLICT if another process has continued the chain in the meantime.
   */
  async commit(
    head: BackupHead,
    written: readonly WrittenFile[],
    { source, isDownloaded }: Origin,
  ): Promise<Manifest> {
    const { target, chain, keys, previous } = this.#deps;
    const { from, to, version } = head;
    const timeMs = timeOfHead(head);
    const rewinds = withRewind(
      previous?.rewinds ?? [],
      head.timeMs,
      Math.max(timeMs, previous?.timeMs ?? 0),
    );
    const manifest: Manifest = {
      chain,
      number: this.#number,
      from,
      to,
      version,
      timeMs,
      rewinds: rewinds.length > 0 ? rewinds : undefined,
      count: written.reduce((sum, { end }) => sum + end.count, 0),
      files: written.map(({ file }) => file),
      omittedShards: head.omitted?.shards,
      source,
      isDownloaded,
      encryption: this.encryption,
    };
    if (await target.create(manifestName(manifest), encodeManifest(manifest, keys)))
      return manifest;
    throw themisError('WRITE_CONFLICT', {
      message: `another backup was written to ${target.description} at the same time; try again`,
    });
  }
}
