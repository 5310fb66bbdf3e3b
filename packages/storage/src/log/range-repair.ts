import { compareBytes, hasCode, retentionNowMs, toHex, TimeSlice } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import {
  blockOf,
  entriesOfBlock,
  keyAfter,
  liveBlocks,
  piecesOf,
  RunWriter,
  type DamagedRange,
  type KvBlock,
  type KvPiece,
} from '@themisdb/kv';
import { shownNameOf } from '@themisdb/catalog';
import type { RangeCopy, RangeRepair, RegionOwner } from '../contract/command-log.ts';
import { metaName, ownedPrefixBytes, ownerOf, space, spaceOf } from '../format/keys.ts';
import { regions, sentFileBytes } from '../format/regions.ts';
import { timedKeyMsMax } from '../format/timed-keys.ts';
import { msOfTimestamp } from '../format/timestamp.ts';
import { isCollectedUpTo } from '../mvcc/garbage-collector.ts';
import { ReadView } from '../mvcc/read-views.ts';
import { type Applied, decodeApplied } from './applied.ts';
import type { Checkpointer } from './checkpoint.ts';
import type { StoreContext } from './context.ts';
import { sharedFlush } from './shared-flush.ts';

type Span = Pick<DamagedRange, 'gte' | 'lt'>;

/** A merge holds a buffer for each of its files. */
const mergedFilesMax = 32;

export class ShardRepair implements RangeRepair {
  readonly #context: StoreContext;
  readonly #checkpointer: Checkpointer;
  /** For each lost file, a position of the log at which it existed. */
  readonly #lostAt = new Map<string, Applied>();

  constructor(context: StoreContext, checkpointer: Checkpointer) {
    this.#context = context;
    this.#checkpointer = checkpointer;
  }

  describe(region: Uint8Array): RegionOwner {
    const of = spaceOf(region);
    if (region.length !== ownedPrefixBytes) {
      const name =
        of === space.staged
          ? 'an unfinished load'
          : of === space.dedup
            ? 'the idempotency log'
            : 'the change log';
      return { name, isDropped: false };
    }
    const { catalog } = this.#context.views.current;
    const isIndex = of === space.index || of === space.placed;
    const index = isIndex ? catalog.indexById(ownerOf(region)) : undefined;
    const id = isIndex ? index?.collectionId : ownerOf(region);
    const entry = id === undefined ? undefined : catalog.entry(id);
    if (entry === undefined) return { name: 'a dropped table or index', isDropped: true };
    const { info, isDropped } = entry;
    const part = index
      ? `index "${index.name}" of `
      : of === space.history
        ? 'the history of '
        : '';
    const kind = info.columns === undefined ? 'collection' : 'table';
    return {
      name: `${part}${isDropped ? 'the dropped ' : ''}${kind} "${shownNameOf(info)}"`,
      namespace: info.namespace,
      isDropped,
    };
  }

  async isReplicated(): Promise<boolean> {
    const { engine, keys } = this.#context;
    return (await engine.get(keys.meta(metaName.stagedCopy))) === undefined;
  }

  async read({ gte, lt: end }: Span): Promise<RangeCopy> {
    const { engine, views } = this.#context;
    const view = views.hold();
    try {
      const extents = this.#piecesOf(view, { gte, lt: end }).flatMap(({ extent }) => extent ?? []);
      let lt = startsWithin(extents, { gte, lt: end })[mergedFilesMax] ?? end;
      for (;;) {
        try {
          return await this.#copy(view, { gte, lt });
        } catch (error) {
          const [damagedFrom] = startsWithin(engine.damage?.ranges() ?? [], { gte, lt });
          if (!hasCode(error, 'DATA_CORRUPT') || damagedFrom === undefined) throw error;
          lt = damagedFrom;
        }
      }
    } finally {
      views.release(view);
    }
  }

  async write(range: DamagedRange, { index, lt, file }: RangeCopy): Promise<void> {
    const { engine, views, recentStates } = this.#context;
    assert(index <= views.current.index, 'a repair adds nothing that the replica has yet to apply');
    // A crash must not keep the repair and lose a write that it contains.
    await sharedFlush(engine);
    await range.replace(lt, file);
    await sharedFlush(engine);
    views.renew(new ReadView(engine, views.current));
    recentStates.clear();
  }

  async giveUp(range: DamagedRange): Promise<void> {
    this.#checkpointer.noteLostFile(range.path);
    // Deleting expired keys only covers them with tombstones, because a damaged run is never merged.
    if (await this.#hasExpired(range))
      await this.write(range, { index: 0, lt: range.lt, file: undefined });
  }

  /** Whether all entries of the damaged layer, and of the layers beneath it, have expired. */
  async #hasExpired({ region, path }: DamagedRange): Promise<boolean> {
    const { env, engine, keys, retention, views } = this.#context;
    const of = spaceOf(region);
    if (of !== space.history && of !== space.dedup) return false;
    // The view can lag behind the engine.
    const stored = await engine.get(keys.meta(metaName.applied));
    if (stored === undefined || !(await this.isReplicated())) return false;
    const name = `${path} ${toHex(region)}`;
    const lostAt = this.#lostAt.get(name) ?? decodeApplied(stored);
    this.#lostAt.set(name, lostAt);
    if (lostAt.index > views.current.index) return false;
    if (of === space.history) return await isCollectedUpTo(this.#context, lostAt.timestamp);
    const ageMs = retentionNowMs(env.clock) - msOfTimestamp(lostAt.timestamp);
    return ageMs > Math.max(retention.idempotencyMs, timedKeyMsMax);
  }

  /** Unlike a scan, the pieces do not wait for a repair, which may itself be waiting for the replica that asks. */
  #piecesOf(view: ReadView, span: Span): KvPiece[] {
    return piecesOf(this.#context.engine, span, { snapshot: view.snapshot() });
  }

  async #copy(view: ReadView, span: Span): Promise<RangeCopy> {
    const { env, limits, splits } = this.#context;
    const { index } = view;
    const isOwned = splits.disowned.filterFor(view, span.gte) ?? (() => true);
    const writer = new RunWriter(regions.hasFilter(span.gte));
    const sources = this.#piecesOf(view, span).toReversed().map(blocksOf);
    for await (const block of TimeSlice.background(env).each(liveBlocks(sources))) {
      const entries = entriesOfBlock(block).filter(isOwned);
      writer.addBlock(blockOf(entries), regions.regionBytes(span.gte));
      if (writer.bytes >= sentFileBytes(limits))
        return { index, lt: keyAfter(entries.at(-1)!.key), file: writer.finish() };
    }
    return { index, lt: span.lt, file: writer.bytes === 0 ? undefined : writer.finish() };
  }
}

async function* blocksOf(piece: KvPiece): AsyncGenerator<KvBlock, void> {
  yield* piece.blocks();
}

/** Returns the starts of some spans that lie strictly within another, in order. */
function startsWithin(spans: readonly Span[], { gte, lt }: Span): Uint8Array[] {
  return spans
    .map((span) => span.gte)
    .filter((start) => compareBytes(gte, start) < 0 && compareBytes(start, lt) < 0)
    .sort(compareBytes);
}
