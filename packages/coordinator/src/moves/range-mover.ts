import { hasCode, retry, type Env, type RetryPolicy } from '@themisdb/base';
import { tokensPerValue, valueBoundary, overlapOf, type TokenRange } from '@themisdb/sharding';
import {
  withoutRange,
  type OwnedRanges,
  type Shard,
  type ShardSnapshot,
  CatalogView,
} from '@themisdb/storage';
import { AreaClient } from '../transaction/bulk/staged-layer.ts';
import {
  decodeAnalyzers,
  decodeEntry,
  decodeGraphs,
  encodeStep,
  type CatalogEntry,
  type SchemaStep,
} from '@themisdb/storage/catalog';
import {
  decodeCount,
  idAtEnd,
  KeySpace,
  metaName,
  ownerOf,
  rangeOf,
  space,
  spaceOf,
  withRange,
} from '@themisdb/storage/format';
import {
  encodeTransfer,
  keyRangesOf,
  readsOfTransfer,
  writeSetOfTransfer,
} from '@themisdb/storage/participant';
import type { TwoPhaseCommit } from '../commit/two-phase-commit.ts';
import { StepContent } from './step-content.ts';
import type { ShardContext } from '@themisdb/storage/commit';

/** A range of ring tokens to move from one shard to another. */
export interface RangeMove {
  readonly from: number;
  readonly to: number;
  readonly range: TokenRange;
}

/** The result of one step of a move. */
export interface MoveStep {
  readonly range: TokenRange;
  readonly entities: number;
  readonly bytes: number;
}

export interface RangeMoverDeps {
  readonly env: Pick<Env, 'timers' | 'random'>;
  readonly shards: ReadonlyMap<number, Shard>;
  readonly context: ShardContext;
  readonly twoPhaseCommit: Pick<TwoPhaseCommit, 'commit'>;
}

/** The default target size of a step. Reads that span all shards wait while a step commits. */
export const stepBytesMax: number = 4 * 1024 * 1024;
const scansAtOnce = 16;
const stepsFirst = 256n;
/** The factor by which a step is wider than an empty one before it. */
const emptyGrowth = 16;
const attemptsMax = 200;
const retryMs = 10;

/**
 * Moves a range of the hash ring between shards in small steps. Each step handles a few ring tokens
 * (positions on the ring) in one two-phase commit: it copies their data to the target, deletes the data from
 * the source, and transfers ownership.
 *
 * The data of one token is therefore never split between shards, and an interrupted move resumes after its
 * last step. A single-shard request waits only if it needs data that the current step is moving.
 */
export class RangeMover {
  readonly #deps: RangeMoverDeps;
  /**
   * The number of ring tokens to move per step. It is adjusted according to how much data the previous step
   * moved.
   */
  #width: bigint | undefined;
  /** The start of a tenant or a home with much data. A step that begins before it ends there. */
  #denseStart = 0n;
  #stepBytes = stepBytesMax;

  constructor(parts: RangeMoverDeps) {
    this.#deps = parts;
  }

  /**
   * Moves the next part of the range: the first ring tokens that the source shard still owns. Returns
   * undefined if none remain.
   */
  async step(
    { from, to, range }: RangeMove,
    bytes: number = stepBytesMax,
  ): Promise<MoveStep | undefined> {
    this.#stepBytes = bytes;
    const { env, shards } = this.#deps;
    const policy: RetryPolicy = {
      attemptsMax,
      isTransient: (error) => hasCode(error, 'WRITE_CONFLICT', 'SNAPSHOT_TOO_OLD'),
      pause: (_, attempt) => {
        // The range is write-heavy, and a smaller step is less likely to conflict.
        if (attempt % 3 === 0) this.#halve();
        return env.timers.sleep(retryMs * (0.5 + env.random.float()));
      },
    };
    for (;;) {
      const found = await retry(policy, async () =>
        this.#tryStep(await currentState(shards.get(from)!), { from, to, range }),
      );
      if (found !== 'too much') return found;
    }
  }

  #halve(): void {
    this.#width = (this.#width ?? 2n) / 2n || 1n;
  }

  /** Makes one attempt at a step, and releases `source` afterwards. */
  async #tryStep(
    source: ShardSnapshot,
    { from, to, range }: RangeMove,
  ): Promise<MoveStep | 'too much' | undefined> {
    const { shards, context, twoPhaseCommit } = this.#deps;
    let area: AreaClient | undefined;
    try {
      const before = source.owned;
      const left = firstWithin(before, range);
      if (left === undefined) return undefined;
      this.#width ??= (range.end - range.start) / stepsFirst || 1n;
      const wanted = left.start + this.#width;
      const end =
        left.start < this.#denseStart && this.#denseStart < wanted ? this.#denseStart : wanted;
      const part = { start: left.start, end: end < left.end ? end : left.end };
      const catalog = await readCatalog(source, new KeySpace(from));
      const content = await this.#read(source, { from, to, range: part }, catalog);
      if (content.isTooMuch) return this.#narrow(part, content);
      if (content.files.length > 0)
        area = await AreaClient.open({ env: context.env, limits: context.limits, shards }, to);
      const targetOwned = area?.owned ?? (await ownedBy(shards.get(to)!));
      const definitions = definitionsOf(catalog, targetOwned.length === 0 && to !== 1);
      const counts = [...content.counts];
      const given = encodeTransfer({
        range: part,
        before,
        after: withoutRange(before, part),
        operations: content.sourceWrites,
        counts: counts.map(([id, count]) => [id, -count]),
        addsOwner: targetOwned.length === 0,
      });
      const taken = encodeTransfer({
        range: part,
        before: targetOwned,
        after: withRange(targetOwned, part),
        source: from,
        operations: content.targetWrites.concat(area ? content.linksFrom(area) : []),
        counts,
      });
      const ranges = readsOfTransfer(new KeySpace(from), catalog, part);
      const parts = new Map([
        [from, writeSetOfTransfer(given, { since: source.index, reads: { keys: [], ranges } })],
        [to, writeSetOfTransfer(taken, { definitions, staged: area && [area.share(0)] })],
      ]);
      // The files are sent only once the source has locked the range, because any write to it would make them useless.
      await twoPhaseCommit.commit(parts, to, async () => area && content.stageIn(area));
      this.#learnWidth(content);
      return { range: part, entities: content.entities, bytes: content.bytes };
    } finally {
      source.release();
      area?.close();
    }
  }

  /** Halving alone would need thirty attempts to find a tenant, each of which reads several steps' worth. */
  #narrow({ start, end }: TokenRange, { reached = end }: StepContent): 'too much' {
    const block = valueBoundary(reached);
    if (block > start && reached < block + tokensPerValue) this.#denseStart = block;
    else {
      const [half, seen] = [(end - start) / 2n, (reached - start) / 4n];
      this.#width = (seen < half ? seen : half) || 1n;
    }
    return 'too much';
  }

  #learnWidth({ load }: StepContent): void {
    const factor = load === 0 ? emptyGrowth : Math.min(4, Math.max(0.5, 1 / load));
    this.#width = (this.#width! * BigInt(Math.round(factor * 16))) / 16n || 1n;
  }

  /** Reads all data that one step moves. */
  async #read(
    source: ShardSnapshot,
    { from, to, range }: RangeMove,
    catalog: CatalogView,
  ): Promise<StepContent> {
    const keys = new KeySpace(from);
    const isOneToken = range.end - range.start === 1n;
    const scope = { from, to, catalog, stepBytes: this.#stepBytes, isOneToken };
    const content = new StepContent(this.#deps.context, scope);
    // Each collection has three key ranges. Most are empty, but scanning one still costs a round trip.
    const empty = await emptyCollections(source, keys, catalog);
    const waiting = keyRangesOf(keys, catalog, range).filter(
      ({ gte }) => !(spaceOf(gte) === space.record && empty.has(ownerOf(gte))),
    );
    while (waiting.length > 0 && !content.isTooMuch) {
      const reads = waiting.splice(0, scansAtOnce).map((each) => content.read(source, each));
      // The snapshot is released after a failure, so all scans must have ended by then.
      await Promise.allSettled(reads);
      await Promise.all(reads);
    }
    return content;
  }
}

/**
 * Finds the empty collections, so that they are not scanned. A RocksDB scan ends only at the next live
 * key, so scanning an empty collection would step over all tombstones that earlier steps left in the
 * next collection, and each step would be slower than the last.
 */
async function emptyCollections(
  state: ShardSnapshot,
  keys: KeySpace,
  catalog: CatalogView,
): Promise<ReadonlySet<number>> {
  const ids = Array.from(catalog.content.entries, ({ info }) => info.id);
  const counts = await state.get(ids.map((id) => keys.meta(metaName.count, id)));
  return new Set(ids.filter((_, i) => decodeCount(counts[i]) === 0));
}

/** Returns the first part of `range` that intersects an owned range. */
function firstWithin(owned: OwnedRanges, range: TokenRange): TokenRange | undefined {
  return owned.map((each) => overlapOf(each, range)).find(Boolean);
}

export async function ownedBy(shard: Shard): Promise<OwnedRanges> {
  const state = await currentState(shard);
  state.release();
  return state.owned;
}

export async function currentState(shard: Shard): Promise<ShardSnapshot> {
  return shard.open(await shard.latest(), []);
}

/**
 * Reads the collection definitions that the source shard has. The shard holds no data of any other
 * collection.
 */
export async function readCatalog(source: ShardSnapshot, keys: KeySpace): Promise<CatalogView> {
  const entries: CatalogEntry[] = [];
  for await (const batch of source.scan(rangeOf(keys.meta(metaName.collection)), {}))
    for (const { key, value } of batch) entries.push(decodeEntry(idAtEnd(key), value));
  const pages = [];
  for await (const batch of source.scan(rangeOf(keys.meta(metaName.forgotten)), {}))
    for (const { key, value } of batch) pages.push({ number: idAtEnd(key), bits: value });
  const [graphs, analyzers] = await source.get([
    keys.meta(metaName.graphs),
    keys.meta(metaName.analyzers),
  ]);
  return new CatalogView(1, entries, {
    graphs: graphs === undefined ? [] : decodeGraphs(graphs),
    analyzers: analyzers === undefined ? [] : decodeAnalyzers(analyzers),
    colocated: new Map(),
  }).without([], pages);
}

/**
 * Encodes the definitions that the target shard needs.
 * @param withNamed Whether to include graphs and analyzers. A shard that owns no data is not told about
 * changes to them, so its copies may be out of date.
 */
export function definitionsOf(
  { content: { entries, named }, forgotten }: CatalogView,
  withNamed: boolean,
): Uint8Array[] {
  // Dropped collections come first, because a later collection may have taken the name.
  const sorted = [...entries].sort((a, b) => Number(b.isDropped) - Number(a.isDropped));
  const steps = sorted.map((entry): SchemaStep => ({ type: 'collection', entry }));
  steps.unshift({ type: 'forgotten', pages: forgotten.pagesSince() });
  if (withNamed)
    steps.push(
      { type: 'graphs', graphs: named.graphs },
      { type: 'analyzers', analyzers: named.analyzers },
    );
  return steps.map(encodeStep);
}
