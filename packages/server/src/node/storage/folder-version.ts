import {
  clusterVersions,
  readTextFile,
  replaceTextFile,
  Serial,
  type ClusterVersion,
  type Disk,
} from '@themisdb/base';
import { themisError, version } from '@themisdb/protocol';
import { z } from 'zod';
import { logMissing } from './missing-files.ts';

/** The name and the two fields of this file must never change, because every build has to be able to read them. */
const file = 'format-version';
/** The first builds read this file instead. Where it exists, it is kept up to date, so that they refuse a later folder. */
const earlierFile = 'version.json';
const stored = z.object({ active: z.int().positive(), required: z.int().positive() });
type Stored = z.infer<typeof stored>;

/** The version of data that was written before the file existed. */
const firstClusterVersion = 1;

/**
 * The cluster version of one data folder. The manager finalizes an upgrade to version V in two phases:
 *
 * 1. Every member durably raises `required` to V. From then on, no older build opens its folder.
 * 2. When all members have done so, the manager stores V in the cluster state. This is the commit point. Each node
 *    raises `active` when it applies that state, and only then writes the formats of V.
 *
 * If the manager crashes before the commit point, the cluster keeps its old version, and the operator finalizes again.
 *
 * Invariant: if any node is active at V, every member requires V. No build ever meets a format that it cannot read.
 */
export class FolderVersion implements ClusterVersion {
  readonly #disk: Disk | undefined;
  readonly #writes = new Serial();
  #current: Stored;
  #isSaved: boolean;

  private constructor(disk: Disk | undefined, current: Stored, isSaved: boolean) {
    this.#disk = disk;
    this.#current = current;
    this.#isSaved = isSaved;
  }

  /**
   * Reads the version, and writes nothing. A new database starts at the newest version. A node that joins a cluster
   * starts at the oldest, and then learns the version of that cluster.
   *
   * @param disk Undefined with the memory engine.
   * @throws FORMAT_UNKNOWN if the folder is too new for this build, or LOG_CORRUPT if its data is gone.
   */
  static async open(
    disk: Disk | undefined,
    { joins = false }: { readonly joins?: boolean } = {},
  ): Promise<FolderVersion> {
    const text =
      disk && ((await readTextFile(disk, file)) ?? (await readTextFile(disk, earlierFile)));
    const hasData = disk !== undefined && (await disk.exists('log'));
    // The file is created after the log.
    if (text !== undefined && !hasData) throw logMissing();
    const { oldest, newest } = clusterVersions;
    const active = hasData ? firstClusterVersion : joins ? oldest : newest;
    const found = text === undefined ? { active, required: active } : parse(text);
    mustSupport(found);
    return new FolderVersion(disk, found, text !== undefined);
  }

  get active(): number {
    return this.#current.active;
  }

  /** Whether the folder has to be migrated before it is used. */
  get isOutdated(): boolean {
    return this.active < clusterVersions.oldest;
  }

  /** Whether the previous build can still open the folder. */
  get canRollBack(): boolean {
    return this.#current.required === this.active;
  }

  /** Creates the file if it is missing. The caller must hold the folder's lock. */
  save(): Promise<void> {
    return this.#change((current) => current);
  }

  /** Phase 1. @throws FORMAT_UNKNOWN if this build does not support the version. */
  require(wanted: number): Promise<void> {
    return this.#change(({ active, required }) => ({
      active,
      required: Math.max(required, wanted),
    }));
  }

  /** Phase 2. @throws FORMAT_UNKNOWN if this build does not support the version. */
  activate(version: number = firstClusterVersion): Promise<void> {
    // The cluster state does not record migrations.
    const active = Math.max(version, clusterVersions.oldest);
    return this.#change(({ required }) => ({ active, required: Math.max(required, active) }));
  }

  #change(change: (current: Stored) => Stored): Promise<void> {
    return this.#writes.run(async () => {
      const next = change(this.#current);
      const text = JSON.stringify(next);
      if (this.#isSaved && text === JSON.stringify(this.#current)) return;
      mustSupport(next);
      if (this.#disk !== undefined) await writeFiles(this.#disk, text);
      this.#current = next;
      this.#isSaved = true;
    });
  }
}

async function writeFiles(disk: Disk, text: string): Promise<void> {
  await replaceTextFile(disk, file, text);
  if (await disk.exists(earlierFile)) await replaceTextFile(disk, earlierFile, text);
}

function parse(text: string): Stored {
  try {
    return stored.parse(JSON.parse(text));
  } catch (cause) {
    const message = `the file ${file} in the data folder is damaged: copy it from another node`;
    throw themisError('FORMAT_UNKNOWN', { message, cause });
  }
}

function mustSupport({ required: found }: Stored): void {
  const { oldest, newest } = clusterVersions;
  if (found <= newest) return;
  throw themisError('FORMAT_UNKNOWN', {
    message: `the data has cluster version ${found}, but ThemisDB ${version} supports cluster versions ${oldest} to ${newest}: start the build that wrote it. An upgrade cannot be rolled back, but themisdb export and import can copy the data`,
    details: { found, oldest, newest },
  });
}
