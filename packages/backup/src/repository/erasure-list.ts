// The erasures that every restore from a target applies:
//
//   erasures/<source>-<id>.erasure                   the keyed hashes of the rows
//   20261226T074000.123Z-1f3a9c/<id>.erased          their secret, in each chain that began before the erasure
//   erasures/<source>-<hash>.predecessor             a source from which that one has its data
//
// The secret is thus protected like the data that it could reveal, and goes with it. Each of the first two files also reveals the loss
// of the other. Neither is ever changed.
//
// A cluster that has its data from another one, by a restore, as a standby or by a move of its folder, has a new source. It
// therefore also adds its erasures to the lists of those predecessors, and of theirs, if their backups end before its own begin. A restore
// ignores such an entry if the predecessor has a later backup after all, because the erasure then belongs to a copy, such as a drill.
import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { hasCode } from '@themisdb/base';
import type { ListedErasure } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { msOfTimestamp } from '@themisdb/storage/timestamp';
import { z } from 'zod';
import type { Predecessor } from '../restore/predecessors.ts';
import type { BackupTarget } from '../targets/target.ts';
import type { BackupKeys } from './backup-keys.ts';
import { Chain, chainNames, timeOfChain } from './chain.ts';
import { tryJson, type Manifest } from './manifest.ts';

const folder = 'erasures';
const listFormat = 1;
const linkSuffix = '.predecessor';

const hashes = z.array(z.string()).optional();
const entrySchema = z.object({
  id: z.string().regex(/^[\da-f]{32}$/),
  namespace: z.string(),
  version: z.string().regex(/^[\da-f]{16}$/),
  origin: z.string().optional(),
  tables: z.array(
    z.object({
      oid: z.int(),
      name: z.string(),
      isSubject: z.boolean(),
      primaryKey: z.array(z.string()).optional(),
      marks: z.object({ keys: hashes, primaryKeys: hashes }),
    }),
  ),
});
const predecessorSchema = z.object({
  source: z.string(),
  namespace: z.string().optional(),
  sinceMs: z.number(),
});
const secretSchema = z.object({ secret: z.hex(), isEncrypted: z.boolean() });
const envelope = z.object({ format: z.int(), content: z.unknown(), sha256: z.string() });

const checksumOf = (content: unknown): string =>
  createHash('sha256')
    .update(JSON.stringify(content ?? null))
    .digest('hex');

type Dated = Pick<ListedErasure, 'version'>;
type Scoped = Pick<ListedErasure, 'version' | 'namespace'>;

function covers({ namespace, sinceMs }: Predecessor, erasure: Scoped): boolean {
  return sinceMs <= timeOf(erasure) && (namespace ?? erasure.namespace) === erasure.namespace;
}

function timeOf({ version }: Dated): number {
  return msOfTimestamp(BigInt(`0x${version}`));
}

function precedes({ name }: Chain, erasure: Dated): boolean {
  return timeOfChain(name) <= timeOf(erasure);
}

/** The list of one source. */
export class ErasureList {
  readonly #target: BackupTarget;
  readonly #source: string;
  readonly #keysOf: (manifest: Manifest) => Promise<BackupKeys | undefined>;
  readonly #predecessors: readonly Predecessor[];

  /** @param keysOf Returns the keys of a chain, or throws BACKUP_KEY_MISMATCH. */
  constructor(
    target: BackupTarget,
    source: string,
    keysOf: (manifest: Manifest) => Promise<BackupKeys | undefined>,
    predecessors: readonly Predecessor[] = [],
  ) {
    this.#target = target;
    this.#source = source;
    this.#keysOf = keysOf;
    this.#predecessors = predecessors;
  }

  /** Lists the chains that may have the rows of an erasure, including unfinished ones. Those of each source are in order. */
  async holdersOf(erasure: Scoped): Promise<Chain[]> {
    const lists = (await this.#superseded()).filter(({ gets }) => gets(erasure));
    const chains = new Map<string, Chain>();
    for (const list of [...lists.map((each) => each.list), this])
      for (const chain of await list.chains())
        if (precedes(chain, erasure)) chains.set(chain.name, chain);
    return [...chains.values()];
  }

  /** Lists the chains that may have data of the source, including unfinished ones, oldest first. */
  async chains(): Promise<Chain[]> {
    const chains: Chain[] = [];
    for (const name of await chainNames(this.#target)) {
      const chain = await Chain.open(this.#target, name);
      const isOwn = chain.isUnfinished
        ? ((await chain.markedSource()) ?? this.#source) === this.#source
        : await chain.mayBeOf(this.#source);
      if (isOwn) chains.unshift(chain);
    }
    return chains;
  }

  /** Adds the files that the target lacks. A chain that is still unfinished needs another call. */
  async add(erasures: readonly ListedErasure[]): Promise<void> {
    for (const link of this.#predecessors) {
      const name = this.#linkName(link);
      if (!(await this.#namesOf(this.#source, linkSuffix)).includes(name))
        await this.#write(name, link);
    }
    if (erasures.length === 0) return;
    await this.#addToChains(erasures);
    for (const { list, gets } of await this.#superseded())
      await list.#addToChains(
        erasures.filter(gets).map((erasure) => ({ ...erasure, origin: this.#source })),
      );
  }

  /** Keeps the erasures whose people are those of another source too. */
  async sharedWith<Erasure extends Scoped>(
    source: string,
    erasures: readonly Erasure[],
  ): Promise<Erasure[]> {
    const links = (await this.#lineage()).filter((each) => each.source === source);
    return erasures.filter((erasure) => links.some((link) => covers(link, erasure)));
  }

  /** Lists the predecessors, and theirs in turn. */
  async #lineage(): Promise<Predecessor[]> {
    const links = new Map<string, Predecessor>();
    const add = (link: Predecessor): void => {
      if (link.source !== this.#source) links.set(this.#linkName(link), link);
    };
    for (const link of this.#predecessors) add(link);
    for (const { source, namespace, sinceMs } of links.values())
      for (const name of await this.#namesOf(source, linkSuffix)) {
        const earlier = await this.#read(name, predecessorSchema);
        const common = namespace ?? earlier.namespace;
        if ((earlier.namespace ?? common) === common)
          add({ source: earlier.source, namespace: common, sinceMs });
      }
    return [...links.values()];
  }

  /** Lists the predecessors whose backups end before those of this source begin, and tells which erasures each gets. */
  async #superseded(): Promise<{ list: ErasureList; gets: (erasure: Scoped) => boolean }[]> {
    const links = await this.#lineage();
    const ends = new Map<string, number>();
    let startMs = Infinity;
    for (const name of links.length === 0 ? [] : await chainNames(this.#target)) {
      const chain = await Chain.open(this.#target, name);
      const manifest = await chain.intactManifest();
      const source = manifest?.source ?? (await chain.markedSource());
      if (source === this.#source) startMs = timeOfChain(name);
      else if (source !== undefined)
        ends.set(source, Math.max(ends.get(source) ?? 0, manifest?.timeMs ?? timeOfChain(name)));
    }
    return [...ends]
      .filter(([, endMs]) => endMs < startMs)
      .map(([source, endMs]) => ({
        list: new ErasureList(this.#target, source, this.#keysOf),
        gets: (erasure) =>
          endMs < timeOf(erasure) &&
          links.some((link) => link.source === source && covers(link, erasure)),
      }));
  }

  async #addToChains(erasures: readonly ListedErasure[]): Promise<void> {
    const listed = new Set(await this.#entryNames());
    for (const chain of await this.chains())
      for (const erasure of erasures.filter((each) => precedes(chain, each))) {
        const entry = entrySchema.parse(erasure);
        const name = this.#entryName(entry.id);
        if (!listed.has(name)) await this.#write(name, entry);
        listed.add(name);
        if (!chain.erasures.has(entry.id)) await this.#addSecret(chain, erasure);
      }
  }

  /**
   * Reads the erasures that apply to a chain.
   * @param lastManifests Those of all chains of the source.
   * @throws BACKUP_CORRUPT, FORMAT_UNKNOWN
   */
  async of(chain: Chain, lastManifests: readonly Manifest[]): Promise<ListedErasure[]> {
    const names = await this.#entryNames();
    for (const name of Array.from(chain.erasures, (id) => this.#entryName(id)))
      if (!names.includes(name)) throw this.#unreadable(name, 'is missing');
    const erasures: ListedErasure[] = [];
    let keys: BackupKeys | undefined;
    for (const name of names) {
      const entry = await this.#read(name, entrySchema);
      if (name !== this.#entryName(entry.id)) throw this.#unreadable(name, 'is damaged');
      const isOfCopy =
        entry.origin !== undefined && lastManifests.some(({ timeMs }) => timeMs > timeOf(entry));
      if (isOfCopy || !precedes(chain, entry)) continue;
      const path = secretName(chain, entry.id);
      if (!chain.erasures.has(entry.id)) throw this.#unreadable(path, 'is missing');
      const { secret, isEncrypted } = await this.#read(path, secretSchema);
      if (isEncrypted) keys ??= await this.#keysOf(await chain.manifest(1));
      erasures.push({ ...entry, hashKey: isEncrypted ? ciphered(secret, path, keys) : secret });
    }
    return erasures;
  }

  /** A chain with another passphrase gets the secret as it is, because it could not be restored otherwise. */
  async #addSecret(chain: Chain, { id, hashKey }: ListedErasure): Promise<void> {
    const manifest = await chain.intactManifest();
    if (manifest === undefined) return;
    const keys = await this.#keysOf(manifest).catch((error: unknown) => {
      if (!hasCode(error, 'BACKUP_KEY_MISMATCH')) throw error;
      return undefined;
    });
    const path = secretName(chain, id);
    await this.#write(path, {
      secret: ciphered(hashKey, path, keys),
      isEncrypted: keys !== undefined,
    });
  }

  #entryName(id: string): string {
    return `${folder}/${this.#source}-${id}.erasure`;
  }

  #linkName({ source, namespace, sinceMs }: Predecessor): string {
    return `${folder}/${this.#source}-${checksumOf([source, namespace, sinceMs]).slice(0, 32)}${linkSuffix}`;
  }

  #entryNames(): Promise<string[]> {
    return this.#namesOf(this.#source, '.erasure');
  }

  async #namesOf(source: string, suffix: string): Promise<string[]> {
    const { files } = await this.#target.list(folder);
    return [...files.keys()]
      .filter((file) => file.startsWith(`${source}-`) && file.endsWith(suffix))
      .map((file) => `${folder}/${file}`);
  }

  async #write(name: string, content: object): Promise<void> {
    const stored = { format: listFormat, content, sha256: checksumOf(content) };
    await this.#target.create(name, Buffer.from(`${JSON.stringify(stored)}\n`));
  }

  async #read<Content>(name: string, schema: z.ZodType<Content>): Promise<Content> {
    const stored = envelope.safeParse(tryJson(await buffer(this.#target.read(name)))).data;
    if (stored?.sha256 !== checksumOf(stored?.content)) throw this.#unreadable(name, 'is damaged');
    if (stored.format !== listFormat)
      throw themisError('FORMAT_UNKNOWN', {
        message: `the list of erasures has format ${stored.format}, and this version reads format ${listFormat}; restore with the version that wrote it`,
      });
    const { data } = schema.safeParse(stored.content);
    if (data === undefined) throw this.#unreadable(name, 'is damaged');
    return data;
  }

  #unreadable(name: string, problem: string): Error {
    return themisError('BACKUP_CORRUPT', {
      message: `${this.#target.description}/${name} ${problem}, so a restore would bring back an erased person; put back a copy of that file, or remove it and take a backup, which writes it again`,
      details: { file: name },
    });
  }
}

function secretName({ name }: Chain, id: string): string {
  return `${name}/${id}.erased`;
}

/** Encrypts or decrypts a secret in hexadecimal. */
function ciphered(secret: string, path: string, keys: BackupKeys | undefined): string {
  if (keys === undefined) return secret;
  return Buffer.from(keys.forFile(path).cipher()(Buffer.from(secret, 'hex'))).toString('hex');
}
