import { hasCode, utf8Decode, utf8Encode, type Env, type Reads, TimeSlice } from '@themisdb/base';
import type { KvEngine, KvOperation, KvSnapshot } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import type { IndexInfo } from '@themisdb/catalog';
import { closingError } from '../../contract/errors.ts';
import type { IndexOwner } from '../../contract/index-owner.ts';
import type { SegmentSource } from '../../contract/search-index.ts';
import { DiskSegment, section } from './disk-segment.ts';
import type { IndexSegments } from './encrypted-segments.ts';
import type { VisibleSegment } from './layout.ts';
import {
  blockKey,
  columnPageKey,
  columnPrefix,
  deletePrefix,
  segmentIdOf,
  type LocalKeys,
} from './local-keys.ts';
import { KeptSegments } from './kept-segments.ts';
import type { NodeResources } from './node-resources.ts';
import type { Layer } from './segment.ts';
import { Deletions } from './slot-sets.ts';
import {
  checked,
  decodeJournal,
  decodeManifest,
  encodeManifest,
  withChecksum,
  type JournalWrite,
  type Manifest,
  type SegmentInfo,
} from './stored-state.ts';
import { BlockWriter, writeOwners } from './write-segment.ts';

export interface SegmentStoreDeps {
  readonly env: Env;
  readonly engine: KvEngine;
  /** Given in a mirror, which only reads the segments. */
  readonly owner?: IndexOwner | undefined;
  readonly local: LocalKeys;
  readonly node: NodeResources;
  readonly index: IndexInfo;
  readonly kind: IndexSegments;
  /** Resolves when the keys of earlier instances of the index are deleted. Nothing is written before. */
  readonly cleared: Promise<void>;
  /** Asks the owner to stop this instance and to rebuild the index from the records. */
  onDamaged(what: string): void;
}

/** The progress that a manifest records. */
export type Progress = Omit<Manifest, 'segments'>;

export interface StoredIndex extends Progress {
  readonly disk: readonly Layer<DiskSegment>[];
  /** The writes after `upTo`. */
  readonly journal: readonly JournalWrite[];
}

const segmentIdEnd = 2 ** 32 - 1;

/** Reads and writes the segments, the manifest and the journal of one search index. */
export class SegmentStore {
  /** Used only in a mirror. */
  readonly kept: KeptSegments = new KeptSegments();
  readonly #deps: SegmentStoreDeps;
  #nextId = 1;
  /** The segments on disk that a manifest has named. */
  readonly #stored = new Set<DiskSegment>();
  readonly #deleted = new WeakSet<DiskSegment>();
  #stoppedBy: Error | undefined;
  #isReadable = true;

  constructor(deps: SegmentStoreDeps) {
    this.#deps = deps;
  }

  get isStopped(): boolean {
    return this.#stoppedBy !== undefined;
  }

  /** Makes all later reads and writes fail with `reason`. The engine applies writes in call order. */
  stop(reason: Error = closingError()): void {
    this.stopWriting(reason);
    this.#isReadable = false;
    this.kept.close();
    // Other blocks age out, and still serve the searches that are running.
    if (this.#deps.kind.cipher !== undefined) for (const { cache } of this.#stored) cache.close();
  }

  /** Like `stop`, but searches continue. They fail with `reason` when they find that a block has been deleted. */
  stopWriting(reason: Error): void {
    this.#stoppedBy ??= reason;
  }

  mustBeReadable(): void {
    if (!this.#isReadable) this.mustBeCurrent();
  }

  mustBeCurrent(): void {
    if (this.#stoppedBy !== undefined) throw this.#stoppedBy;
  }

  /** Runs a computation outside of a query. It does not rest, because writes wait for memory that a seal frees. */
  async run<T>(steps: Reads<T>): Promise<T> {
    const slice = TimeSlice.urgent(this.#deps.env);
    for (;;) {
      this.mustBeCurrent();
      const next = steps.next();
      if (next.done === true) return next.value;
      await (next.value ?? slice.pause());
    }
  }

  /**
   * Reads the stored state as of log index `at`, and deletes the segments that a crash has left behind. Returns
   * undefined if no segment has been sealed yet.
   */
  async recover(at: number): Promise<StoredIndex | undefined> {
    // A failed attempt may have opened the same segments already.
    this.#stored.clear();
    try {
      const stored = await this.#read(at);
      await this.#deleteOrphans();
      return stored;
    } catch (error) {
      throw hasCode(error, 'DATA_CORRUPT') ? this.#damaged(String(error)) : error;
    }
  }

  /** In a mirror: returns a snapshot for `readOwners`. From now on, the owner may delete the segments that are open. */
  holdManifest(): KvSnapshot {
    return this.kept.hold(this.#deps.engine.snapshot(), this.#stored);
  }

  /** In a mirror: reads the state of the owner as of log index `at`. Segments that are open already keep their caches. */
  async readOwners(at: number, snapshot: KvSnapshot): Promise<StoredIndex | undefined> {
    try {
      return await this.#read(at, snapshot);
    } catch (error) {
      throw hasCode(error, 'DATA_CORRUPT') ? this.#damaged(String(error)) : error;
    }
  }

  /**
   * Writes a segment with the visible entities of others. It stays an orphan until it is passed to `commit`. The
   * result has no segment if no entity is visible.
   */
  async write(
    inputs: readonly VisibleSegment[],
  ): Promise<{ segment: DiskSegment | undefined; sources: readonly SegmentSource[] }> {
    const { local, node, index, kind } = this.#deps;
    const id = this.#nextId++;
    const prefix = local.segment(index.id, id);
    const out = new BlockWriter(prefix, node.writeBytes, kind.cipher, (batch) =>
      this.#write(batch),
    );
    try {
      const sources = await this.run(writeOwners(inputs, out));
      if (sources === undefined) throw this.#damaged('an entity is in two segments');
      if (out.count === 0) return { segment: undefined, sources };
      await this.run(kind.write(index, sources, out));
      await this.run(out.flush());
      const versionMin = Math.min(...inputs.map(({ segment }) => segment.versionMin));
      const versionMax = Math.max(...inputs.map(({ segment }) => segment.versionMax));
      const { count, bytes } = out;
      return { segment: this.#open({ id, count, bytes, versionMin, versionMax }), sources };
    } catch (error) {
      this.#delete(prefix);
      throw error;
    }
  }

  /** Replaces the manifest and the changed deletions, and trims the journal, all in one atomic batch. */
  async commit(
    before: readonly Layer<DiskSegment>[],
    after: readonly Layer<DiskSegment>[],
    progress: Progress,
  ): Promise<void> {
    const { local, index, kind } = this.#deps;
    const known = new Map(before.map(({ segment, deletions }) => [segment, deletions]));
    const changed = after.filter(
      ({ segment, deletions }) => deletions.count > 0 && deletions !== known.get(segment),
    );
    const segments = after.map(({ segment, deletions }) => ({
      ...segment.info,
      deleted: deletions.count,
    }));
    const [gte, lt] = [local.journal(index.id, 0), local.journal(index.id, progress.upTo + 1)];
    try {
      await this.#write([
        ...changed.map(({ segment, deletions }) =>
          put(blockKey(segment.prefix, section.deletions, 0), deletions.bits),
        ),
        put(local.manifest(index.id), encodeManifest({ ...progress, segments }, kind.version)),
        { type: 'deleteRange', gte, lt },
      ]);
    } catch (error) {
      for (const { segment } of after) if (!known.has(segment)) this.#delete(segment.prefix);
      throw error;
    }
  }

  /** Notes a segment that `write` has returned, so that `retain` deletes it when it is no longer used. */
  adopt(segment: DiskSegment): void {
    this.#stored.add(segment);
  }

  /** Deletes all other adopted segments. */
  retain(used: ReadonlySet<DiskSegment>): void {
    for (const segment of this.#stored) {
      if (used.has(segment)) continue;
      this.#stored.delete(segment);
      this.#deleted.add(segment);
      this.kept.forget(segment);
      segment.cache.close();
      this.#delete(segment.prefix);
    }
  }

  /** Returns none if they are damaged. */
  async readColumnNames(): Promise<readonly string[]> {
    const { engine, local, index } = this.#deps;
    const key = local.columnNames(index.id);
    try {
      const bytes = checked(key, await engine.get(key));
      return bytes === undefined ? [] : (JSON.parse(utf8Decode(bytes)) as string[]);
    } catch (error) {
      if (hasCode(error, 'DATA_CORRUPT')) return [];
      throw error;
    }
  }

  writeColumnNames(names: readonly string[]): Promise<void> {
    const { local, index } = this.#deps;
    return this.#write([put(local.columnNames(index.id), utf8Encode(JSON.stringify(names)))]);
  }

  async writeColumnPage(
    segment: DiskSegment,
    name: string,
    number: number,
    bytes: Uint8Array,
  ): Promise<void> {
    if (!this.#deleted.has(segment))
      await this.#write([put(columnPageKey(segment.prefix, name, number), bytes)]);
  }

  async deleteColumn(segments: readonly DiskSegment[], name: string): Promise<void> {
    if (segments.length > 0)
      await this.#write(segments.map(({ prefix }) => deletePrefix(columnPrefix(prefix, name))));
  }

  async #read(at: number, snapshot?: KvSnapshot): Promise<StoredIndex | undefined> {
    const { engine, local, index, kind } = this.#deps;
    const manifestKey = local.manifest(index.id);
    const value = await engine.get(manifestKey, { snapshot });
    if (value === undefined) return undefined;
    const manifest = decodeManifest(
      this.#checked(manifestKey, value, 'the manifest'),
      kind.version,
    );
    if (manifest === undefined) throw this.#damaged('it was written in another format');
    const disk: Layer<DiskSegment>[] = [];
    for (const { deleted, ...info } of manifest.segments) {
      const segment =
        [...this.#stored].find((each) => each.info.id === info.id) ?? this.#open(info);
      this.adopt(segment);
      if (snapshot !== undefined && this.#isReadable) this.kept.keep(segment, snapshot);
      this.#nextId = Math.max(this.#nextId, info.id + 1);
      const [bits] = deleted > 0 ? await this.run(segment.read(section.deletions, [0])) : [];
      disk.push({ segment, deletions: bits ? new Deletions(bits, deleted) : Deletions.none });
    }
    const journal: JournalWrite[] = [];
    const gte = local.journal(index.id, manifest.upTo + 1);
    for await (const batch of engine.scan(
      { gte, lt: local.journal(index.id, at + 1) },
      { snapshot },
    ))
      for (const entry of batch)
        for (const write of decodeJournal(this.#checked(entry.key, entry.value, 'the journal')))
          journal.push(write);
    return { upTo: manifest.upTo, position: manifest.position, disk, journal };
  }

  /** Visits the first key of each segment, so that the cost does not depend on their sizes. */
  async #deleteOrphans(): Promise<void> {
    const { engine, local, index } = this.#deps;
    const named = new Set([...this.#stored].map(({ info }) => info.id));
    const lt = local.segment(index.id, segmentIdEnd);
    for (let id: number | undefined = 0; id !== undefined;) {
      const range: { gte: Uint8Array; lt: Uint8Array } = {
        gte: local.segment(index.id, id + 1),
        lt,
      };
      id = undefined;
      for await (const [entry] of engine.scan(range, { limit: 1, keysOnly: true }))
        id = segmentIdOf(entry!.key);
      if (id === undefined || named.has(id)) continue;
      this.#nextId = Math.max(this.#nextId, id + 1);
      this.#delete(local.segment(index.id, id));
    }
  }

  #open(info: SegmentInfo): DiskSegment {
    const { engine, local, node, index, kind } = this.#deps;
    const segment: DiskSegment = new DiskSegment(info, {
      read: (keys) => engine.multiGet(keys, { snapshot: this.kept.snapshotOf(segment) }),
      prefix: local.segment(index.id, info.id),
      cache: node.newCache(),
      cipher: kind.cipher,
      open: (blocks) => kind.open(index, blocks),
      mustBeCurrent: () => {
        this.mustBeReadable();
        if (!this.#stored.has(segment)) throw replacedError(index);
      },
      damaged: (what) => this.#damaged(what),
    });
    return segment;
  }

  #checked(key: Uint8Array, value: Uint8Array, what: string): Uint8Array {
    const bytes = checked(key, value);
    if (bytes === undefined) throw this.#damaged(what);
    return bytes;
  }

  #damaged(what: string): Error {
    if (!this.isStopped) this.#deps.onDamaged(what);
    return this.#stoppedBy!;
  }

  /** If the deletion fails, the next start removes the segment as an orphan. */
  #delete(prefix: Uint8Array): void {
    this.#write([deletePrefix(prefix)]).catch(() => undefined);
  }

  async #write(operations: readonly KvOperation[]): Promise<void> {
    if (this.#deps.owner !== undefined) return;
    await this.#deps.cleared;
    this.mustBeCurrent();
    await this.#deps.engine.write(operations);
  }
}

function put(key: Uint8Array, bytes: Uint8Array): KvOperation {
  return { type: 'put', key, value: withChecksum(key, bytes) };
}

/** The error for a snapshot that the index can no longer serve. */
export function replacedError({ name }: IndexInfo): Error {
  return themisError('WRITE_CONFLICT', {
    message: `index "${name}" was rebuilt after this transaction began; begin another one`,
  });
}
