// The layout of backups in a target. A chain is a folder with one full backup and the incremental backups
// that continue it:
//
//   20261226T074000.123Z-1f3a9c/source                         the cluster that has begun the chain
//                               000001.manifest                the manifest of the full backup
//                               000001-shard-002-….runs        one of its files
//                               000002.manifest                the manifest of the first incremental backup
//
// A backup first writes its files and then creates its manifest, which is the commit point. A crash leaves
// only files that no manifest lists. They are removed with their chain.
//
// Invariants:
// 1. No file is ever overwritten, so a deposed leader that is still writing cannot damage a backup.
// 2. The manifests of a chain are numbered without gaps, and each begins at the token where its predecessor
//    ends. A chain is therefore removed from its last manifest to its first.
// 3. All manifests of a chain have the same source, and only `list` and `ErasureList` read the chains of several (see sources.ts).
// 4. Only a chain that is known to be the caller's is ever removed (see prune.ts).

import { randomBytes } from 'node:crypto';
import type { ListedErasure } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { formatTimestamp, timestampOfMs } from '@themisdb/storage/timestamp';
import { damagedFile, type BackupTarget } from '../targets/target.ts';
import { BackupKeys, unencrypted, type FileProtection } from './backup-keys.ts';
import { BackupWriter, manifestName, timeOfHead, type WriterSettings } from './backup-writer.ts';
import { Chain, chainNames, markSource, timeOfChain } from './chain.ts';
import { ErasureList } from './erasure-list.ts';
import { checkedBytes, readFile } from './files.ts';
import {
  chainFormat,
  type BackupFile,
  type Manifest,
  type Origin,
  type StoredManifest,
} from './manifest.ts';
import { pruneChains, type PruneOptions } from './prune.ts';
import { mustIdentifyVersion, withRewind } from './rewinds.ts';
import { askForSource, chooseSource, type SourceChoice, type SourceSummary } from './sources.ts';
import type { BackupHead } from '../format/format.ts';
import type { Part } from '../restore/part-reader.ts';
import type { Predecessor } from '../restore/predecessors.ts';

/** The backups that lead to one point in time. Their bytes are verified as they are read. */
export interface RestorePlan {
  /** Whether a client has written the chain, of which the cluster keeps no record. */
  readonly isDownloaded: boolean;
  readonly source: string;
  readonly parts: readonly Part[];
  readonly erasures: readonly ListedErasure[];
  /** The last version to restore. */
  readonly upTo: string | undefined;
  /** The time that is reached. */
  readonly timeMs: number;
  /** The number of documents, changes and points in the parts. */
  readonly count: number;
}

/** The period that one chain can restore. */
export interface ChainSummary {
  readonly name: string;
  /** The identity of the cluster whose data it has. */
  readonly source: string;
  readonly from_ms: number;
  readonly to_ms: number;
  readonly backups: number;
  readonly bytes: number;
  readonly is_encrypted: boolean;
  readonly is_partial: boolean;
}

const readsAtOnce = 8;

/**
 * The backups in one target. Methods reject with BACKUP_TARGET_FAILED, BACKUP_CORRUPT for a missing or altered
 * file, and BACKUP_KEY_MISMATCH.
 */
export class BackupRepository {
  readonly target: BackupTarget;
  readonly #passphrase: string | undefined;
  readonly #settings: WriterSettings;

  constructor(target: BackupTarget, passphrase: string | undefined, settings: WriterSettings = {}) {
    this.#settings = settings;
    this.target = target;
    this.#passphrase = passphrase;
  }

  /** Lists the chains, oldest first. It needs no passphrase. */
  async list(): Promise<ChainSummary[]> {
    const summaries: ChainSummary[] = [];
    for await (const chain of this.#newestFirst()) {
      const [first, last] = await Promise.all([chain.manifest(1), chain.manifest(chain.length)]);
      summaries.unshift({
        name: chain.name,
        source: first.source,
        from_ms: first.timeMs,
        to_ms: last.timeMs,
        backups: chain.length,
        bytes: [...chain.sizes.values()].reduce((sum, bytes) => sum + bytes, 0),
        is_encrypted: first.encryption !== undefined,
        is_partial: first.omittedShards !== undefined,
      });
    }
    return summaries;
  }

  /**
   * Returns the backup that an incremental backup continues, or undefined if a full backup is needed.
   * It first checks that the chain has all its manifests and the files of its first and last backup.
   */
  async lastOf({ source, isDownloaded }: Origin): Promise<Manifest | undefined> {
    for await (const chain of this.#newestOf(source)) {
      if (chain.length === 0) continue;
      const last = await chain.manifest(chain.length);
      if (last.isDownloaded !== isDownloaded) continue;
      await this.#authenticate(last);
      // The release that has written a chain must remain able to restore it.
      if (last.format !== chainFormat) return undefined;
      for (let number = 1; number < chain.length; number++)
        if (!chain.hasManifest(number))
          throw damagedFile(this.target, manifestName({ chain: chain.name, number }), 'is missing');
      chain.mustHaveFiles([await chain.manifest(1), last]);
      return last;
    }
    return undefined;
  }

  /** Begins a new chain for a full backup, or continues the chain of `previous`. */
  async begin(
    head: BackupHead,
    previous: Manifest | undefined,
    source: string,
  ): Promise<BackupWriter> {
    const { target } = this;
    if (previous !== undefined)
      return new BackupWriter({
        ...this.#settings,
        target,
        chain: previous.chain,
        keys: await this.#keysOf(previous),
        previous,
      });
    const time = new Date(timeOfHead(head)).toISOString().replaceAll(/[-:]/g, '');
    // While versions are in the future, several chains can begin at the same time. Their names must still be in order.
    const twin = (await chainNames(target)).find((name) => name.startsWith(time));
    const random = randomBytes(3).readUIntBE(0, 3);
    const suffix =
      twin === undefined ? random >> 1 : Number.parseInt(twin.slice(-6), 16) + 1 + (random % 64);
    const chain = `${time}-${suffix.toString(16).padStart(6, '0')}`;
    await markSource(target, chain, source);
    const keys =
      this.#passphrase === undefined
        ? undefined
        : await BackupKeys.derive(this.#passphrase, randomBytes(16).toString('hex'));
    return new BackupWriter({
      ...this.#settings,
      target,
      chain,
      keys,
      previous,
    });
  }

  /**
   * Takes part in a full backup that another node has begun. Reading that node's file `header` proves that
   * both nodes use the same target and passphrase.
   */
  async join(header: BackupFile, encryption: Manifest['encryption']): Promise<BackupWriter> {
    const chain = header.name.split('/')[0]!;
    const keys = await this.#keysOf({ chain, encryption });
    await this.#verifyFile(header, keys?.forFile(header.name) ?? unencrypted);
    return new BackupWriter({
      ...this.#settings,
      target: this.target,
      chain,
      keys,
      previous: undefined,
    });
  }

  /**
   * Selects the backups for a restore to a time, by default the latest.
   * @throws BACKUP_NOT_FOUND, or INVALID_FIELD if the source is not clear.
   */
  async plan({
    toMs,
    nowMs = Infinity,
    signal,
    ...choice
  }: PlanOptions = {}): Promise<RestorePlan> {
    const { source, chains, lastManifests, others } = await this.#choose(choice);
    const chain = await this.#chainFor(chains, toMs ?? Infinity);
    if (chain === undefined) {
      const oldest = new Date(timeOfChain(chains.at(-1)!.name)).toISOString();
      const earlier = others.filter(({ fromMs }) => fromMs <= toMs!);
      const way =
        earlier.length === 0
          ? ''
          : `. To restore the data of another one, ${askForSource(earlier)}`;
      throw themisError('BACKUP_NOT_FOUND', {
        message: `the oldest full backup is from ${oldest}: this cluster cannot be restored to an earlier time${way}`,
      });
    }
    const manifests = await this.#manifestsOf(chain, toMs);
    chain.mustHaveFiles(manifests);
    if (toMs !== undefined)
      mustIdentifyVersion(
        toMs,
        manifests.map(({ timeMs }) => timeMs),
        lastManifests.flatMap((last) => withRewind(last.rewinds ?? [], nowMs, last.timeMs)),
      );
    const upTo = toMs === undefined ? undefined : formatTimestamp(timestampOfMs(toMs + 1) - 1n);
    const timeMs = Math.min(toMs ?? Infinity, manifests.at(-1)!.timeMs);
    if (toMs !== undefined && timeMs < toMs) {
      const [from, to] = [timeMs, toMs].map((ms) => new Date(ms).toISOString());
      throw themisError('BACKUP_NOT_FOUND', {
        message: `the backup does not have the changes from ${from} to ${to}; give the time ${from}, or take a newer backup first`,
      });
    }
    return {
      source,
      erasures: await this.erasuresOf(source).of(chain, lastManifests),
      parts: manifests.map((manifest) => () => this.#read(manifest, signal)),
      upTo,
      timeMs,
      isDownloaded: manifests[0]!.isDownloaded === true,
      count: manifests.reduce((sum, { count }) => sum + count, 0),
    };
  }

  /**
   * Reads every file of a source's chains, or of its newest one, and compares its checksum. Returns the number of backups.
   * @throws BACKUP_NOT_FOUND, or INVALID_FIELD if the source is not clear.
   */
  async verify(
    options: VerifyOptions & SourceChoice & { readonly isLatestOnly: boolean },
  ): Promise<number> {
    let count = 0;
    const { source, chains, lastManifests } = await this.#choose(options);
    for (const chain of chains) {
      await this.erasuresOf(source).of(chain, lastManifests);
      await this.#verify(await this.#manifestsOf(chain, undefined), options);
      count += chain.length;
      if (options.isLatestOnly) break;
    }
    return count;
  }

  erasuresOf(source: string, predecessors?: readonly Predecessor[]): ErasureList {
    return new ErasureList(this.target, source, (manifest) => this.#keysOf(manifest), predecessors);
  }

  /** See `pruneChains`. */
  prune(options: PruneOptions): Promise<void> {
    return pruneChains(this.target, options);
  }

  async *#newestFirst(): AsyncGenerator<Chain> {
    for (const name of await chainNames(this.target)) {
      const chain = await Chain.open(this.target, name);
      if (!chain.isUnfinished) yield chain;
    }
  }

  async *#newestOf(source: string): AsyncGenerator<Chain> {
    for await (const chain of this.#newestFirst()) if (await chain.mayBeOf(source)) yield chain;
  }

  /** Returns the chains of the chosen source, newest first, and a summary of the other sources. */
  async #choose(choice: SourceChoice): Promise<{
    source: string;
    chains: Chain[];
    lastManifests: Manifest[];
    others: SourceSummary[];
  }> {
    const found: { readonly chain: Chain; readonly manifest: Manifest | undefined }[] = [];
    const summaries = new Map<string, SourceSummary>();
    for await (const chain of this.#newestFirst()) {
      const manifest = await chain.intactManifest();
      found.push({ chain, manifest });
      if (manifest === undefined) continue;
      const { source, timeMs } = manifest;
      const toMs = Math.max(timeMs, summaries.get(source)?.toMs ?? 0);
      summaries.set(source, { source, fromMs: timeOfChain(chain.name), toMs });
    }
    const { description } = this.target;
    if (summaries.size === 0) {
      // If there is a chain, this reports why it cannot be read.
      await found[0]?.chain.manifest(1);
      const [unfinished] = await chainNames(this.target);
      if (unfinished !== undefined)
        throw themisError('BACKUP_CORRUPT', {
          message: `${description}/${unfinished} has no manifest: that backup has not finished, or has lost files`,
        });
      throw themisError('BACKUP_NOT_FOUND', {
        message: `there is no backup in ${description}; give the target that themisdb backup wrote to`,
      });
    }
    const all = [...summaries.values()];
    const source = chooseSource(description, all, choice);
    // See `Chain.mayBeOf`.
    const chosen = found.filter(({ manifest }) => (manifest?.source ?? source) === source);
    return {
      source,
      chains: chosen.map(({ chain }) => chain),
      lastManifests: chosen.flatMap(({ manifest }) => manifest ?? []),
      others: all.filter((each) => each.source !== source),
    };
  }

  async #chainFor(newestFirst: readonly Chain[], toMs: number): Promise<Chain | undefined> {
    let found: { readonly chain: Chain; readonly endMs: number } | undefined;
    for (const chain of newestFirst) {
      if (found === undefined) {
        if (timeOfChain(chain.name) > toMs) continue;
        found = { chain, endMs: (await chain.manifest(chain.length)).timeMs };
        if (found.endMs >= toMs) break;
        continue;
      }
      // Incremental backups continue the previous chain while a full backup runs, so it may reach further.
      // Damage to that chain must not prevent the restore of the newer one.
      const last = await chain.manifest(chain.length).catch(() => undefined);
      return last !== undefined && last.timeMs > found.endMs ? chain : found.chain;
    }
    return found?.chain;
  }

  /** Returns the manifests of a chain, up to the first one that ends after `toMs`. */
  async #manifestsOf(chain: Chain, toMs: number = Infinity): Promise<Manifest[]> {
    const manifests: Manifest[] = [];
    while (manifests.length < chain.length && (manifests.at(-1)?.timeMs ?? 0) <= toMs) {
      const manifest = await chain.manifest(manifests.length + 1);
      await this.#authenticate(manifest);
      if (manifest.from !== manifests.at(-1)?.to)
        throw damagedFile(
          this.target,
          manifestName(manifest),
          'does not continue the previous backup',
        );
      manifests.push(manifest);
    }
    return manifests;
  }

  async #authenticate(manifest: StoredManifest): Promise<void> {
    const keys = await this.#keysOf(manifest);
    if (keys !== undefined && !manifest.isSignedBy(keys))
      throw damagedFile(this.target, manifestName(manifest), 'was altered');
  }

  async #verify(manifests: readonly Manifest[], options: VerifyOptions): Promise<void> {
    const files = manifests.flatMap((manifest) =>
      manifest.files.map((file) => ({ manifest, file })),
    );
    for (let at = 0; at < files.length; at += readsAtOnce)
      await Promise.all(
        files
          .slice(at, at + readsAtOnce)
          .map(async ({ manifest, file }) =>
            this.#verifyFile(file, await this.#protectionOf(manifest, file), options),
          ),
      );
  }

  async #verifyFile(
    file: BackupFile,
    protection: FileProtection,
    { signal, onBytes }: VerifyOptions = {},
  ): Promise<void> {
    for await (const { length } of checkedBytes(this.target, file, protection)) {
      signal?.throwIfAborted();
      onBytes?.(length);
    }
  }

  async *#read(manifest: Manifest, signal: AbortSignal | undefined): AsyncGenerator<Uint8Array> {
    for (const file of manifest.files) {
      for await (const chunk of readFile(
        this.target,
        file,
        await this.#protectionOf(manifest, file),
      )) {
        signal?.throwIfAborted();
        yield chunk;
      }
    }
  }

  async #protectionOf(manifest: Manifest, { name }: BackupFile): Promise<FileProtection> {
    return (await this.#keysOf(manifest))?.forFile(name) ?? unencrypted;
  }

  async #keysOf({
    chain,
    encryption,
  }: Pick<Manifest, 'chain' | 'encryption'>): Promise<BackupKeys | undefined> {
    if (encryption === undefined) {
      // Otherwise an attacker could replace an encrypted backup with a forged one.
      if (this.#passphrase !== undefined)
        throw this.#mismatch(chain, 'is not encrypted, but a passphrase was given');
      return undefined;
    }
    const keys = await BackupKeys.derive(this.#mustHavePassphrase(chain), encryption.salt);
    if (keys.check !== encryption.check)
      throw this.#mismatch(chain, 'cannot be decrypted: the passphrase is wrong');
    return keys;
  }

  #mustHavePassphrase(name: string): string {
    if (this.#passphrase !== undefined) return this.#passphrase;
    throw this.#mismatch(name, 'is encrypted, but no passphrase was given');
  }

  #mismatch(name: string, problem: string): Error {
    return themisError('BACKUP_KEY_MISMATCH', {
      message: `${this.target.description}/${name} ${problem}; check --passphrase-file or the setting backup.passphraseFile. To change the passphrase of future backups, take one with --full`,
    });
  }
}

interface PlanOptions extends SourceChoice {
  readonly toMs?: number | undefined;
  /** The present, which shows whether the newest backups are in the future. */
  readonly nowMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface VerifyOptions {
  readonly signal?: AbortSignal | undefined;
  /** Called with the size of each chunk that was read. */
  readonly onBytes?: ((bytes: number) => void) | undefined;
}
