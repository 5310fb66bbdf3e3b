import {
  andThen,
  awaited,
  ByteReader,
  perform,
  rejecting,
  type Awaitable,
  type Env,
  type Task,
} from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { BufferedEngine, type BufferOptions } from '../buffer/buffered-engine.ts';
import type { PointWrite } from '../buffer/write-table.ts';
import { withReadCache, type ReadCacheOptions } from '../cache/read-cache.ts';
import type { KvBatch, KvEngine, KvOperation } from '../engine.ts';
import { openLayers, type LayeredEngine, type LayersOptions } from '../layers/layered-engine.ts';
import { BaseEngine, type OwnerCalls } from './base.ts';
import { FeedReader } from './feed.ts';
import type { MirrorStart } from './mirrors.ts';
import { readBatch, readOperations, recordType, type FedBatch } from './records.ts';

export interface MirrorOptions {
  readonly owner: OwnerCalls;
  readonly start: MirrorStart;
  /** The folder and the division into regions must be those of the owner. */
  readonly layers: LayersOptions;
  readonly buffer: BufferOptions;
  readonly readCache: ReadCacheOptions;
}

/**
 * Applies the entries that `BatchOrigin.encode` has written. It must pass the writes that follow from them to one call of
 * `KvEngine.write`, which completes at once.
 */
export type OriginListener = (log: number, entries: ByteReader) => Awaitable<void>;

/**
 * Opens a read-only copy of an engine that another process owns and serves with `Mirrors`. `env.disk` must be the owner's.
 *
 * It is the same stack of apply buffer, layers and read cache, which takes its steps from the feed. It reads the run files
 * itself, and asks the owner only for keys beneath the layers. It keeps the state of its start until `catchUp` is called.
 */
export async function openMirror(env: Env, options: MirrorOptions): Promise<EngineMirror> {
  const { owner, start } = options;
  const bases = new BaseEngine(owner, start.base);
  const inner = withReadCache(bases, options.readCache);
  const layers = await openLayers(inner, env, options.layers, owner);
  const feed = await FeedReader.open(env.disk, start.folder, start);
  return new EngineMirror(new MirroredBuffer(layers, options.buffer), {
    owner,
    bases,
    layers,
    feed,
  });
}

/** An apply buffer that takes the steps which the owner's has taken. */
class MirroredBuffer extends BufferedEngine {
  /** Set while an `OriginListener` runs. */
  onWrite: ((batch: KvBatch) => void) | undefined;

  write(batch: KvBatch): void {
    const { onWrite } = this;
    assert(onWrite !== undefined, 'a mirror writes only what its owner has written');
    this.onWrite = undefined;
    onWrite(batch);
  }

  followAdd(batch: KvBatch): void {
    this.add(batch as readonly PointWrite[]);
  }

  followSeal(): void {
    this.seal();
  }

  followDrain(unbuffered: KvBatch, pruned: readonly Uint8Array[]): void {
    this.endDrain([...this.layers.sealed!.newest(), ...unbuffered], pruned);
  }

  /** Outside a drain, a new base has the same content. Moving on to it lets the owner remove the files of the old one. */
  followEdit(): void {
    const { sealed, stored, generation } = this.layers;
    if (sealed === undefined && stored !== undefined) this.renew(generation);
  }

  async flush(): Promise<void> {}

  async compact(): Promise<void> {}

  close(): Promise<void> {
    this.isClosed = true;
    return this.inner.close();
  }

  protected onInnerSnapshot(): void {}
}

interface Parts {
  readonly owner: OwnerCalls;
  readonly bases: BaseEngine;
  readonly layers: LayeredEngine;
  readonly feed: FeedReader;
}

/** See `openMirror`. */
export class EngineMirror {
  readonly engine: KvEngine;
  onOrigin: OriginListener | undefined;
  /** Called after each batch without an origin. Its puts may appear as deletions of their keys. */
  onOtherBatch: ((writes: readonly KvOperation[]) => void) | undefined;
  /** Receives what the owner has passed to `KvMirrors.announce`. */
  onNotice: ((log: number, notice: ByteReader) => void) | undefined;
  readonly #buffer: MirroredBuffer;
  readonly #parts: Parts;
  /** Set while a record has to wait, and for ever after one has failed. */
  #applying: Promise<void> | undefined;
  /** The round that follows `#applying`, for those who have called meanwhile. */
  #nextRound: Promise<void> | undefined;
  #isInCall = false;

  constructor(buffer: MirroredBuffer, parts: Parts) {
    this.engine = this.#buffer = buffer;
    this.#parts = parts;
  }

  /**
   * Applies every batch whose `write` had completed at the owner before this call. That usually takes one read of the feed, and
   * no wait. Applying may itself need the owner, so the responses to `OwnerCalls` must not wait for it.
   * After an error, the mirror cannot be used.
   */
  catchUp(): Awaitable<void> {
    if (this.#applying !== undefined)
      return (this.#nextRound ??= this.#applying.then(() => {
        this.#nextRound = undefined;
        return this.catchUp();
      }));
    // A listener of the batch that is being applied may call too.
    if (this.#isInCall) return Promise.resolve().then(() => this.catchUp());
    this.#isInCall = true;
    const applying = rejecting(() => perform(this.#applyFeed()));
    this.#isInCall = false;
    if (applying instanceof Promise)
      return (this.#applying = applying.then(() => void (this.#applying = undefined)));
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#nextRound ?? this.#applying]);
    await this.engine.close();
    await this.#parts.feed.close();
  }

  *#applyFeed(): Task<void> {
    const { feed, owner } = this.#parts;
    for (;;) {
      const { records, next } = feed.read();
      for (const record of records) yield* awaited(this.#apply(new ByteReader(record)));
      if (next === 'nothing') return;
      if (next === 'records') continue;
      yield feed.openNextSegment();
      owner.reachSegment(feed.segment);
    }
  }

  #apply(from: ByteReader): Awaitable<void> {
    const type = from.u8();
    if (type === recordType.added)
      return this.#applyBatch(readBatch(from), (batch) => this.#buffer.followAdd(batch));
    if (type === recordType.sealed) return this.#buffer.followSeal();
    if (type === recordType.edited) return this.#applyEdit(from);
    if (type === recordType.notice) return this.onNotice?.(from.varint(), from);
    const pruned = Array.from({ length: from.varint() }, () => from.sized());
    return this.#applyBatch(readBatch(from), (batch) => this.#buffer.followDrain(batch, pruned));
  }

  #applyBatch({ origin, writes }: FedBatch, take: (batch: KvBatch) => void): Awaitable<void> {
    if (origin === undefined) {
      take(writes);
      return this.onOtherBatch?.(writes);
    }
    const buffer = this.#buffer;
    buffer.onWrite = (derived) => take(writes.length === 0 ? derived : [...derived, ...writes]);
    return andThen(this.onOrigin!(origin.log, origin.entries), () =>
      assert(buffer.onWrite === undefined, 'the entries of a batch lead to a write'),
    );
  }

  async #applyEdit(from: ByteReader): Promise<void> {
    const { bases, layers } = this.#parts;
    const { store } = layers;
    bases.next = from.varint();
    const writes = readOperations(from);
    await store.edit((edit) => edit.follow(writes, store.files));
    this.#buffer.followEdit();
  }
}
