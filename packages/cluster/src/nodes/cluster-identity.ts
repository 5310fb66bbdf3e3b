import { readTextFile, replaceTextFile, Serial, toHex, type Disk, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

const file = 'identity';
const uuidBytes = 16;

/** What a node knows about its cluster's identity. It is stored in the data folder, and sent to nodes that have none. */
export interface IdentityRecord {
  /** Undefined until the node belongs to a cluster. */
  readonly uuid?: string | undefined;
  /** A random number that names this data folder. */
  readonly folder: string;
  /** The folders from which the cluster was formed. Only their nodes keep this list. */
  readonly founders?: readonly string[] | undefined;
}

/**
 * The random identity that tells a cluster from all others of the same name. A node gets it once, when it forms a
 * cluster (see `Bootstrap`) or is added to one, and exchanges data only with nodes that have the same.
 *
 * Invariant: `record` is durable before any other node learns of it.
 */
export class ClusterIdentity {
  readonly #disk: Disk | undefined;
  readonly #writes = new Serial();
  #record: IdentityRecord;
  #isSaved: boolean;

  private constructor(disk: Disk | undefined, record: IdentityRecord, isSaved: boolean) {
    this.#disk = disk;
    this.#record = record;
    this.#isSaved = isSaved;
  }

  /**
   * Reads the identity, and writes nothing. A folder without a log is empty, whatever else is left in it.
   *
   * @param disk Undefined for a node that stores nothing.
   * @param stateUuid The identity in the node's copy of the cluster state, which stands in for a missing file.
   * @throws FORMAT_UNKNOWN
   */
  static async open(
    { random }: Pick<Env, 'random'>,
    disk?: Disk,
    stateUuid?: string,
  ): Promise<ClusterIdentity> {
    const hasData = disk !== undefined && (await disk.exists('log'));
    const text = hasData ? await readTextFile(disk, file) : undefined;
    if (text !== undefined) return new ClusterIdentity(disk, parse(text), true);
    const folder = toHex(random.bytes(uuidBytes));
    return new ClusterIdentity(disk, { uuid: hasData ? stateUuid : undefined, folder }, false);
  }

  get uuid(): string | undefined {
    return this.#record.uuid;
  }

  /** Undefined until it has been saved. */
  get record(): IdentityRecord | undefined {
    return this.#isSaved ? this.#record : undefined;
  }

  /** Creates the file if it is missing. The caller must hold the folder's lock. */
  save(): Promise<void> {
    return this.#writes.run(async () => {
      if (!this.#isSaved) await this.#write(this.#record);
    });
  }

  /** Takes this identity, unless the node has one already. Resolves with whether it did. */
  adopt(uuid: string, founders?: readonly string[]): Promise<boolean> {
    return this.#writes.run(async () => {
      if (this.uuid !== undefined) return false;
      await this.#write({ ...this.#record, uuid, founders });
      return true;
    });
  }

  /** Takes the identity of the cluster that this folder forms together with `others`. Each of them computes the same. */
  found(others: readonly string[]): Promise<boolean> {
    const founders = [this.#record.folder, ...others];
    const sum = founders.reduce((bits, folder) => bits ^ BigInt(`0x${folder}`), 0n);
    return this.adopt(sum.toString(16).padStart(2 * uuidBytes, '0'), founders);
  }

  async #write(record: IdentityRecord): Promise<void> {
    if (this.#disk !== undefined) await replaceTextFile(this.#disk, file, JSON.stringify(record));
    this.#record = record;
    this.#isSaved = true;
  }
}

export function isIdentityRecord(value: unknown): value is IdentityRecord {
  if (typeof value !== 'object' || value === null) return false;
  const { folder, uuid = folder, founders = [] } = value as IdentityRecord;
  return Array.isArray(founders) && [folder, uuid, ...founders].every(isUuid);
}

export function isUuid(value: unknown): value is string {
  return typeof value === 'string' && /^[0-9a-f]{32}$/.test(value);
}

function parse(text: string): IdentityRecord {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    // Reported below.
  }
  if (isIdentityRecord(value)) return value;
  throw themisError('FORMAT_UNKNOWN', {
    message: `the file ${file} in the data folder is damaged: delete it, and the node takes its identity from the file cluster-state`,
  });
}
