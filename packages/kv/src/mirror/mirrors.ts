import { isThemisError, type ByteWriter, type Env } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { themisError } from '@themisdb/protocol';
import { ApplyBuffer, type BufferObserver } from '../buffer/apply-buffer.ts';
import type { BatchOrigin, KvBatch, KvEngine, KvEntry, KvRange } from '../engine.ts';
import { isManifestKey, keyOfInner } from '../layers/inner-keys.ts';
import type { View } from '../layers/layer-store.ts';
import { LayeredEngine } from '../layers/layered-engine.ts';
import { plainOperations } from '../batch.ts';
import type { OwnerCalls, Page, PageRequest } from './base.ts';
import { FeedWriter, type FeedOptions, type FeedPosition } from './feed.ts';
import { recordType, writeBuffered, writeOperations, writeUnbuffered } from './records.ts';

export interface MirrorsOptions extends Pick<FeedOptions, 'folder'> {
  /** Default 8 MiB. */
  readonly segmentBytes?: number | undefined;
  /** A mirror is evicted when this much of the feed is kept for it. Default 256 MiB. */
  readonly lagBytesMax?: number | undefined;
}

/** Where a mirror begins. Its base has every batch that precedes its place in the feed. */
export interface MirrorStart extends FeedPosition {
  readonly folder: string;
  readonly base: number;
}

/** The owner's end of one mirror. After `end` or an eviction, its calls fail with CONNECTION_FAILED. */
export interface MirrorLease extends OwnerCalls {
  readonly start: MirrorStart;
  /** Releases all that the owner keeps for the mirror. */
  end(): void;
}

interface Member {
  /** The oldest segment that the mirror may still read. */
  segment: number;
  readonly onEvicted: (reason: string) => void;
}

/** The last index of each log that some state includes. A log that is missing has an unknown one. */
type LogIndexes = ReadonlyMap<number, number>;

interface Base {
  readonly view: View;
  readonly includes: LogIndexes;
  readonly readers: Set<Member>;
}

const pageBytesMax = 2 ** 20;
const purgePollMs = 50;

/**
 * Lets other processes mirror an engine; see `openMirror`. It appends each step of the apply buffer and of the layers to the
 * feed, and keeps the bases that the mirrors read. Without mirrors, it writes nothing.
 *
 * Invariants:
 * 1. A batch is in the feed before its `write` completes, and before any read can see it.
 * 2. The engine never waits for a mirror. It evicts one that lags too far. If the feed cannot be written, it evicts all
 *    before the `write` completes.
 * 3. A base, with its run files, is kept until every mirror that was present at its creation has released it or ended.
 */
export class Mirrors implements BufferObserver {
  readonly #env: Pick<Env, 'disk' | 'timers'>;
  readonly #options: MirrorsOptions;
  readonly #buffer: ApplyBuffer;
  readonly #layers: LayeredEngine;
  readonly #members = new Set<Member>();
  /** Oldest first. */
  readonly #bases = new Map<number, Base>();
  /** The indexes of the logs in all tables, in the sealed one, and in the engine beneath them. */
  readonly #added = new Map<number, number>();
  #sealed: LogIndexes = new Map();
  #drained: LogIndexes = new Map();
  #lastBase = 0;
  /** The bases from this one on have the same content. */
  #lastEditedBase = 0;
  #feed: FeedWriter | undefined;
  /** Settles when the last feed has been opened or removed. */
  #changingFeed: Promise<unknown> = Promise.resolve();

  /** @param engine The result of `withApplyBuffer` on that of `withLayers`. */
  constructor(engine: KvEngine, env: Pick<Env, 'disk' | 'timers'>, options: MirrorsOptions) {
    assert(engine instanceof ApplyBuffer, 'a mirrored engine has an apply buffer');
    assert(engine.inner instanceof LayeredEngine, 'a mirrored engine has layers');
    this.#env = env;
    this.#options = options;
    this.#buffer = engine;
    this.#layers = engine.inner;
    this.#buffer.mirrors = this;
    this.#layers.store.onWritten = (writes) => this.#noteEdited(writes);
  }

  get stats(): { readonly mirrors: number; readonly bases: number; readonly feedBytes: number } {
    const feedBytes = this.#feed?.bytesWritten ?? 0;
    return { mirrors: this.#members.size, bases: this.#bases.size, feedBytes };
  }

  oldestIndex(log: number): number {
    for (const { includes } of this.#bases.values()) return includes.get(log) ?? 0;
    return Infinity;
  }

  /**
   * Adds a mirror, after a drain of the apply buffer.
   *
   * @param onEvicted Must stop the mirror from serving reads before it returns, because the mirror misses writes from then on.
   * @throws DISK_FULL, DISK_IO, STORE_FAILED
   */
  async join(onEvicted: Member['onEvicted']): Promise<MirrorLease> {
    for (;;) {
      await this.#openFeed();
      // The feed may fail during the drain.
      const lease = await this.#buffer.whenEmpty(() => this.#feed && this.#add(onEvicted));
      if (lease !== undefined) return lease;
    }
  }

  /**
   * Waits until nothing keeps the data that has been deleted so far for a mirror: neither a segment of the feed, nor a base.
   * @throws DISK_FULL, DISK_IO
   */
  async purge(signal: AbortSignal): Promise<void> {
    const feed = this.#feed;
    if (feed === undefined) return;
    const { segment } = feed.end;
    const base = this.#lastEditedBase;
    const isKept = (): boolean =>
      feed.oldestSegment <= segment || [...this.#bases.keys()].some((number) => number < base);
    while (this.#feed === feed && isKept()) {
      if (feed.end.segment === segment) feed.endSegment();
      this.#removeReadSegments();
      await this.#env.timers.sleep(purgePollMs, signal);
    }
    await Promise.all([feed.removed(), this.#changingFeed]);
  }

  /** Evicts all mirrors, and removes the feed. */
  async close(): Promise<void> {
    await this.#changingFeed;
    this.#abandonFeed('the engine is closing');
    await this.#changingFeed;
  }

  announce(log: number, encode: (out: ByteWriter) => void): void {
    this.#append(recordType.notice, (out) => {
      out.varint(log);
      encode(out);
    });
  }

  noteAdded(batch: KvBatch, origin: BatchOrigin | undefined): void {
    if (origin !== undefined) this.#added.set(origin.log, origin.index);
    this.#append(recordType.added, (out) => writeBuffered(out, batch, origin));
  }

  noteSealed(): void {
    this.#sealed = new Map(this.#added);
    this.#append(recordType.sealed, () => {});
  }

  noteDrained(
    batch: KvBatch,
    origin: BatchOrigin | undefined,
    pruned: readonly Uint8Array[],
  ): void {
    this.#drained = this.#sealed;
    if (origin !== undefined) this.#added.set(origin.log, origin.index);
    this.#append(recordType.drained, (out) => {
      out.varint(pruned.length);
      for (const region of pruned) out.sized(region);
      writeUnbuffered(out, batch, origin);
    });
  }

  /** A mirror needs the values of the manifest, and of the deltas that it may have cached. */
  #noteEdited(writes: KvBatch): void {
    const { settings } = this.#layers;
    const needsValue = (key: Uint8Array): boolean =>
      isManifestKey(key) || settings.isIndex(keyOfInner(key));
    if (writes.length === 0) return;
    this.#append(recordType.edited, (out) => {
      this.#lastEditedBase = this.#addBase(this.#members);
      out.varint(this.#lastEditedBase);
      writeOperations(out, plainOperations(writes), needsValue);
    });
  }

  #append(type: number, fill: (out: ByteWriter) => void): void {
    const feed = this.#feed;
    if (feed === undefined || this.#members.size === 0) return;
    try {
      feed.append((out) => {
        out.u8(type);
        fill(out);
      });
    } catch (error) {
      if (!isThemisError(error)) throw error;
      return this.#abandonFeed(`the feed cannot be written: ${error.message}`);
    }
    const { lagBytesMax = 256 * 2 ** 20 } = this.#options;
    for (const member of this.#members)
      if (feed.bytesSince(member.segment) > lagBytesMax)
        this.#evict(member, `it lags by more than ${lagBytesMax} bytes`);
  }

  #openFeed(): Promise<void> {
    const { folder, segmentBytes = 8 * 2 ** 20 } = this.#options;
    const opening = this.#changingFeed.then(async () => {
      this.#feed ??= await FeedWriter.open(this.#env.disk, { folder, segmentBytes });
    });
    this.#changingFeed = opening.catch(() => undefined);
    return opening;
  }

  #abandonFeed(reason: string): void {
    const feed = this.#feed;
    for (const member of this.#members) this.#evict(member, reason);
    this.#feed = undefined;
    this.#changingFeed = this.#changingFeed.then(() => feed?.close());
  }

  #add(onEvicted: Member['onEvicted']): MirrorLease {
    const position = this.#feed!.end;
    const member: Member = { segment: position.segment, onEvicted };
    this.#members.add(member);
    const { inner, files } = this.#layers.store;
    return {
      start: { ...position, folder: this.#options.folder, base: this.#addBase([member]) },
      get: async (base, keys) => await inner.multiGet(keys, this.#viewOf(member, base)),
      scan: (base, request) => this.#readPage(member, base, request),
      approximateSize: (range: KvRange) => inner.approximateSize(range),
      releaseBase: (base) => this.#release(member, base),
      reachSegment: (segment) => {
        member.segment = segment;
        this.#removeReadSegments();
      },
      trim: (region, gte, lt) => this.#layers.maintenance.trim(region, { gte, lt }),
      inspect: async (id) => {
        const file = files.all.get(id);
        if (file !== undefined) await files.inspect(file);
      },
      end: () => this.#remove(member),
    };
  }

  #addBase(readers: Iterable<Member>): number {
    const view = this.#layers.store.hold();
    this.#bases.set(++this.#lastBase, { view, includes: this.#drained, readers: new Set(readers) });
    return this.#lastBase;
  }

  #viewOf(member: Member, number: number): View {
    if (!this.#members.has(member))
      throw themisError('CONNECTION_FAILED', { message: 'the mirror has ended' });
    const base = this.#bases.get(number);
    assert(
      base?.readers.has(member) === true,
      'invariant 3: a mirror reads only bases that it holds',
    );
    return base.view;
  }

  async #readPage(member: Member, base: number, request: PageRequest): Promise<Page> {
    const { store } = this.#layers;
    const { gte, lt, reverse, keysOnly, limit } = request;
    const view = store.hold(this.#viewOf(member, base));
    const entries: KvEntry[] = [];
    let bytes = 0;
    try {
      const options = { snapshot: view.snapshot, reverse, keysOnly, limit };
      for await (const batch of store.inner.scan({ gte, lt }, options))
        for (const entry of batch) {
          entries.push(entry);
          bytes += entry.key.length + entry.value.length;
          if (bytes >= pageBytesMax) return { entries, isLast: false };
        }
      return { entries, isLast: entries.length < limit };
    } finally {
      store.release(view);
    }
  }

  #release(member: Member, number: number): void {
    const base = this.#bases.get(number);
    if (base?.readers.delete(member) !== true || base.readers.size > 0) return;
    this.#bases.delete(number);
    this.#layers.store.release(base.view);
  }

  #evict(member: Member, reason: string): void {
    this.#remove(member);
    member.onEvicted(reason);
  }

  #remove(member: Member): void {
    if (!this.#members.delete(member)) return;
    for (const number of this.#bases.keys()) this.#release(member, number);
    this.#removeReadSegments();
  }

  #removeReadSegments(): void {
    const inUse = [...this.#members].map(({ segment }) => segment);
    this.#feed?.removeBefore(Math.min(this.#feed.end.segment, ...inUse));
  }
}
