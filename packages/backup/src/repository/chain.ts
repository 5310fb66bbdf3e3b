// Reads the folder of one chain; `repository.ts` describes the layout.
import { buffer, text } from 'node:stream/consumers';
import { hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { damagedFile, type BackupTarget, type Listing } from '../targets/target.ts';
import { manifestName } from './backup-writer.ts';
import { decodeManifest, type Manifest, type StoredManifest } from './manifest.ts';

const chainPattern = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z-[\da-f]{6}$/;
/** The first builds of format 3 called a manifest `.json`. */
const manifestPattern = /^(\d{6,7})\.(?:manifest|json)$/;
const dataPattern = /^\d{6,7}-[\w-]+\.(?:jsonl|runs)(?:\.br)?(?:\.enc)?$/;
/** File managers leave these in the folders that they show. */
const harmlessPattern = /^(?:\.DS_Store|\._.*|Thumbs\.db|desktop\.ini)$/;
const erasurePattern = /^([\da-f]{32})\.erased$/;
const sourceFile = 'source';

/** A full backup with the incremental backups that continue it. */
export class Chain {
  readonly name: string;
  /** The number of its last manifest, or 0. */
  readonly length: number;
  /** The size of each stored file, by its path within the target. */
  readonly sizes: ReadonlyMap<string, number>;
  /** The files and folders that no known format has. */
  readonly unknownNames: readonly string[];
  /** The ids of the later erasures whose secrets the chain has. */
  readonly erasures: Set<string> = new Set();
  readonly #target: BackupTarget;
  /** The path of each manifest, by its number. */
  readonly #manifests = new Map<number, string>();

  private constructor(target: BackupTarget, name: string, { files, folders }: Listing) {
    this.#target = target;
    this.name = name;
    this.sizes = new Map([...files].map(([file, bytes]) => [`${name}/${file}`, bytes]));
    const unknown = [...folders];
    for (const file of files.keys()) {
      const number = manifestPattern.exec(file)?.[1];
      const erasure = erasurePattern.exec(file)?.[1];
      if (erasure !== undefined) this.erasures.add(erasure);
      else if (number !== undefined) this.#manifests.set(Number(number), `${name}/${file}`);
      else if (file !== sourceFile && !dataPattern.test(file) && !harmlessPattern.test(file))
        unknown.push(file);
    }
    this.unknownNames = unknown;
    this.length = [...this.#manifests.keys()].reduce((a, b) => Math.max(a, b), 0);
  }

  static async open(target: BackupTarget, name: string): Promise<Chain> {
    return new Chain(target, name, await target.list(name));
  }

  /** Whether no backup was completed here. A folder with unknown files may hold one in a later format. */
  get isUnfinished(): boolean {
    return this.length === 0 && this.unknownNames.length === 0;
  }

  hasManifest(number: number): boolean {
    return this.#manifests.has(number);
  }

  /** @throws BACKUP_CORRUPT, FORMAT_UNKNOWN */
  async manifest(number: number): Promise<StoredManifest> {
    if (this.length === 0)
      throw themisError('FORMAT_UNKNOWN', {
        message: `${this.#target.description}/${this.name} has no manifest, but files that this version does not know, such as ${this.unknownNames[0]}; use the version that wrote it, or move that folder away`,
      });
    const expected = manifestName({ chain: this.name, number });
    const path = this.#manifests.get(number) ?? expected;
    const manifest = decodeManifest(await buffer(this.#target.read(path)));
    if (manifest !== undefined && manifestName(manifest) === expected) return manifest;
    throw damagedFile(this.#target, path, 'is damaged');
  }

  /** Returns the last manifest, or else the first, unless neither can be decoded. */
  async intactManifest(): Promise<StoredManifest | undefined> {
    for (const number of new Set([this.length, 1]))
      try {
        return await this.manifest(number);
      } catch (error) {
        if (!hasCode(error, 'BACKUP_CORRUPT', 'FORMAT_UNKNOWN')) throw error;
      }
    return undefined;
  }

  /** A chain that is too damaged to name its source counts for every source. Skipping it could restore older data unnoticed. */
  async mayBeOf(source: string): Promise<boolean> {
    return ((await this.intactManifest())?.source ?? source) === source;
  }

  /** Returns the source that `markSource` has stored, if any. */
  async markedSource(): Promise<string | undefined> {
    const path = `${this.name}/${sourceFile}`;
    return this.sizes.has(path) ? await text(this.#target.read(path)) : undefined;
  }

  /** @throws BACKUP_CORRUPT unless the files of these backups are there, with their sizes. */
  mustHaveFiles(manifests: readonly Manifest[]): void {
    for (const { name, bytes } of manifests.flatMap(({ files }) => files))
      if (this.sizes.get(name) !== bytes)
        throw damagedFile(this.#target, name, 'is missing or truncated');
  }

  /** An interrupted removal leaves a shorter chain, or an unfinished one of the same source. */
  async remove(source: string): Promise<void> {
    // This fails on a full disk, which must not keep the removal from making room.
    await markSource(this.#target, this.name, source).catch(() => undefined);
    for (const [, path] of [...this.#manifests].sort(([a], [b]) => b - a))
      await this.#target.remove(path);
    await this.#target.removeFolder(this.name);
  }
}

/** Records whose chain this is, for the time in which it has no manifest. */
export async function markSource(
  target: BackupTarget,
  chain: string,
  source: string,
): Promise<void> {
  await target.create(`${chain}/${sourceFile}`, Buffer.from(source));
}

/** Returns the names of the folders that hold chains, newest first. */
export async function chainNames(target: BackupTarget): Promise<string[]> {
  const { folders } = await target.list('');
  return folders
    .filter((name) => chainPattern.test(name))
    .sort()
    .reverse();
}

export function timeOfChain(name: string): number {
  return Date.parse(name.replace(chainPattern, '$1-$2-$3T$4:$5:$6Z'));
}
