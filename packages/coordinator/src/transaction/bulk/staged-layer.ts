import {
  allOrFirstError,
  assert,
  ByteWriter,
  copyWords,
  type Env,
  hasCode,
  type TimerHandle,
  viewOf,
} from '@themisdb/base';
import {
  blockOf,
  isRemovalMarker,
  KeyFilter,
  readRun,
  RunWriter,
  type KvBlock,
} from '@themisdb/kv';
import { themisError, retryError } from '@themisdb/protocol';
import {
  type OwnedRanges,
  type StagedPart,
  type StagedShare,
  type Stager,
  type StagingCalls,
  ownedPrefixBytes,
  type StoreLimits,
  wholeRing,
} from '@themisdb/storage';
import {
  type ChangeRecord,
  encodeCount,
  KeySpace,
  ownerBytes,
  ownerOf,
  space,
  spaceOf,
  tokenBytes,
  encodePage,
  pageChangesMax,
  coversRanges,
  sentFileBytes,
  RingFinder,
} from '@themisdb/storage/format';
import { IndexStatisticsCache } from '@themisdb/storage/indexes';
import { moved } from '@themisdb/storage/participant';
import { keyTokensIn, type Home, type TokenRange } from '@themisdb/sharding';

const heartbeatMs = 5000;
const congestedMs = 50;
/** Enough for some ten million keys. */
const filterBytesMax = 32 * 2 ** 20;

type FileSource = Pick<RunWriter, 'bytes' | 'finish'>;

/** A shard on which a layer needs an area, and the ring range that it must own, if any. */
export interface LayerShard {
  readonly shard: number;
  readonly range?: TokenRange;
}

export interface StagingDeps {
  readonly env: Env;
  readonly limits: StoreLimits;
  readonly shards: ReadonlyMap<number, Stager>;
}

/** An open staging area of one shard, and an account of what it has received. */
export class AreaClient {
  readonly keys: KeySpace;
  readonly id: bigint;
  readonly owned: OwnedRanges;
  /** See `StagedShare`. */
  count = 0;
  historyBytes = 0;
  readonly statistics: IndexStatisticsCache = new IndexStatisticsCache();
  readonly parts: (StagedPart & { removed: number })[] = [];
  /** The uuids of the inserts that are in no page yet. */
  readonly inserted: ByteWriter = new ByteWriter();
  readonly pages: RunWriter = new RunWriter(false);
  /** The other changes that are in no page yet. */
  readonly #unlisted: ChangeRecord[] = [];
  #changes = 0;
  #removals = 0;
  readonly #deps: StagingDeps;
  #heartbeat: TimerHandle | undefined;
  #sending: Promise<void> | undefined;

  private constructor(
    deps: StagingDeps,
    shard: number,
    { id, owned }: StagingCalls['openArea'][1],
  ) {
    this.#deps = deps;
    this.keys = new KeySpace(shard);
    this.id = id;
    this.owned = owned;
    this.#beat();
  }

  static async open(deps: StagingDeps, shard: number): Promise<AreaClient> {
    return new AreaClient(deps, shard, await deps.shards.get(shard)!.stage('openArea', undefined));
  }

  async call<Name extends keyof StagingCalls>(
    name: Name,
    argument: Omit<StagingCalls[Name][0], 'id'>,
  ): Promise<StagingCalls[Name][1]> {
    try {
      return await this.#deps.shards
        .get(this.keys.shard)!
        .stage(name, { ...argument, id: this.id } as StagingCalls[Name][0]);
    } catch (error) {
      // Whatever has become of this call, nothing is visible yet.
      if (!hasCode(error, 'UNKNOWN_OUTCOME')) throw error;
      throw retryError('locks lost', `staging was interrupted (${error.message})`);
    }
  }

  find({ space: of, owner }: StagedPart): AreaClient['parts'][number] | undefined {
    return this.parts.find((part) => part.space === of && part.owner === owner);
  }

  /** Starts to send the writer's file, if it has one, once the previous file is logged. */
  async send(part: StagedPart, writer: FileSource, removed = 0): Promise<void> {
    await this.#sending;
    if (writer.bytes === 0) return;
    if (this.find(part) === undefined) this.parts.push({ ...part, removed: 0 });
    this.find(part)!.removed += removed;
    this.#sending = this.#add(part, writer.finish());
    this.#sending.catch(() => undefined);
  }

  get listsRemovals(): boolean {
    return this.#removals > 0;
  }

  /** Whether its pages have inserts or updates. */
  get listsRows(): boolean {
    return this.#changes > this.#removals;
  }

  addChange(change: ChangeRecord): void {
    if (change.operation === 'remove') this.#removals++;
    if (this.#unlisted.push(change) === pageChangesMax) this.addPage(this.#unlisted.splice(0));
  }

  /** Withdraws the pages from the commit, because another layer lists their changes. */
  leaveChangesTo({ areas }: StagedLayer): void {
    assert(this.#changes > 0, 'pages are withdrawn once');
    const successor = areas.find(({ keys }) => keys.shard === this.keys.shard);
    if (successor === undefined) throw moved();
    successor.historyBytes += this.historyBytes;
    this.parts.splice(this.parts.indexOf(this.find(pagesPart)!), 1);
    this.#changes = this.#removals = this.historyBytes = 0;
  }

  /** Adds a page with some changes, or by default with `inserted`. */
  addPage(changes?: readonly ChangeRecord[]): void {
    const count = changes?.length ?? this.inserted.length / 16;
    if (count === 0) return;
    this.pages.addBlock(
      blockOf([
        {
          key: encodeCount((this.#changes += count) - 1),
          value: encodePage(changes ?? this.inserted.subarray()),
        },
      ]),
      0,
    );
    this.inserted.length = 0;
  }

  /** Resolves when everything is logged. */
  async flush(): Promise<void> {
    this.addPage();
    this.addPage(this.#unlisted.splice(0));
    await this.send(pagesPart, this.pages);
    await this.#sending;
  }

  share(collectionId: number): StagedShare {
    const { id, count, historyBytes, statistics } = this;
    const parts = this.parts.map(({ removed, ...part }) => ({
      ...part,
      sketch: part.space === space.index ? statistics.save(part.owner, removed) : undefined,
    }));
    return { id, collectionId, parts, count, changes: this.#changes, historyBytes };
  }

  /** If the call is lost, the area expires. */
  close(): void {
    this.#heartbeat?.cancel();
    this.call('closeArea', {}).catch(() => undefined);
  }

  async #add(part: StagedPart, file: Uint8Array): Promise<void> {
    while (!(await this.call('addRun', { ...part, file })))
      await this.#deps.env.timers.sleep(congestedMs);
  }

  #beat(): void {
    this.#heartbeat = this.#deps.env.timers.after(heartbeatMs, () => {
      this.#beat();
      this.call('touchArea', {}).catch(() => undefined);
    });
  }
}

export const pagesPart: StagedPart = { space: space.loaded, owner: 0 };

export interface LayerWrite extends StagedPart {
  /** The number of bytes to leave out at the start of each key, and at the end of each value. */
  readonly prefixBytes?: number;
  readonly suffixBytes?: number;
  /** Whether these are new records, which are counted and listed in the change feed. */
  readonly areInserts?: boolean;
  /** Whether the caller has passed all keys to `noteKey`. */
  readonly areNoted?: boolean;
}

interface Output {
  readonly area: AreaClient;
  /** Absent if the entries are only counted. */
  readonly writer?: RunWriter;
  removed: number;
}

/** Sorted entries of one collection, divided among staging areas on the shards that can have them. */
export class StagedLayer {
  readonly collectionId: number;
  readonly areas: readonly AreaClient[];
  /** Whether the table and those that refer to it are locked, so that its rows need no locks while this layer exists. */
  isExclusive = false;
  /** The view since which these tables are known to be unchanged. */
  checkedFor: object | undefined;
  /** The values that lookups have found in this layer. */
  readonly values: WeakSet<Uint8Array> = new WeakSet();
  /** A Bloom filter of the keys. A layer loses it to a load, or by its size. */
  #filter: KeyFilter | undefined = new KeyFilter();
  readonly #ring: RingFinder;
  /** For each range of the ring, the position of its area. */
  readonly #owners: readonly number[];
  readonly #fileBytes: number;

  private constructor(
    collectionId: number,
    home: Home,
    areas: readonly AreaClient[],
    limits: StoreLimits,
  ) {
    const ranges = areas
      .flatMap(({ owned }, area) => keyTokensIn(home, owned).map((range) => ({ ...range, area })))
      .sort((a, b) => (a.start < b.start ? -1 : 1));
    this.collectionId = collectionId;
    this.areas = areas;
    this.#ring = new RingFinder(ranges);
    this.#owners = ranges.map(({ area }) => area);
    this.#fileBytes = Math.min(sentFileBytes(limits), limits.sortBytes / areas.length);
  }

  /**
   * @param only The shards to which all entries belong. Default: all.
   * @throws WRITE_CONFLICT if this node does not know all shards yet.
   */
  static async open(
    deps: StagingDeps,
    collectionId: number,
    home: Home,
    only?: readonly LayerShard[],
  ): Promise<StagedLayer> {
    const areas: AreaClient[] = [];
    const shards = new Set(only?.map(({ shard }) => shard) ?? deps.shards.keys());
    try {
      await allOrFirstError(
        [...shards].map(async (shard) => areas.push(await AreaClient.open(deps, shard))),
      );
      if (ownAll(areas, only)) return new StagedLayer(collectionId, home, areas, deps.limits);
    } catch (error) {
      for (const area of areas) area.close();
      throw error;
    }
    for (const area of areas) area.close();
    // The ranges have moved.
    if (only !== undefined) return await StagedLayer.open(deps, collectionId, home);
    throw themisError('WRITE_CONFLICT', {
      message: 'a shard has just been added; run the request again',
    });
  }

  /** Whether the layer has an area on some shards, or by default on those of the whole ring. */
  reaches(only: readonly LayerShard[] | undefined): boolean {
    return ownAll(this.areas, only);
  }

  /** Returns the area on the shard of a whole key. */
  areaOf(key: Uint8Array): AreaClient {
    return this.areas[this.#ownerOf(spaceOf(key), key, ownedPrefixBytes, key.length)]!;
  }

  /** Call this with a whole key before it is staged. */
  noteKey(key: Uint8Array): void {
    if (this.#filter === undefined) return;
    this.#filter.add(key);
    if (this.#filter.bytes > filterBytesMax) this.#filter = undefined;
  }

  /** Whether a lookup of a whole key has to ask its area. Most statements never read a row again after writing it. */
  mayHave(key: Uint8Array): boolean {
    if (this.#filter?.mayHave(key) === false) return false;
    return this.areaOf(key).find({ space: spaceOf(key), owner: ownerOf(key) }) !== undefined;
  }

  get isEmpty(): boolean {
    return this.areas.every(({ parts }) => parts.length === 0);
  }

  /** Makes one call on each of its shards. */
  async callAll<Name extends keyof StagingCalls>(
    name: Name,
    argument: Omit<StagingCalls[Name][0], 'id'>,
  ): Promise<StagingCalls[Name][1][]> {
    return await Promise.all(this.areas.map((area) => area.call(name, argument)));
  }

  /** Stages sorted entries above the earlier ones. Call `flush` after the last. */
  async write(how: LayerWrite, blocks: AsyncIterable<KvBlock> | Iterable<KvBlock>): Promise<void> {
    if (how.areNoted !== true) this.#filter = undefined;
    const part = { space: how.space, owner: how.owner };
    const outputs = this.areas.map((area): Required<Output> => ({
      area,
      writer: new RunWriter(how.space === space.record || how.space === space.placed),
      removed: 0,
    }));
    const sendFrom = async (bytesMin: number): Promise<void> => {
      for (const output of outputs) {
        const { area, writer, removed } = output;
        if (writer.bytes < bytesMin) continue;
        output.removed = 0;
        await area.send(part, writer, removed);
      }
    };
    for await (const block of blocks) {
      this.#divide(how, block, outputs);
      await sendFrom(this.#fileBytes);
      await this.sendFullPages();
    }
    await sendFrom(1);
  }

  /** Like `write`, for a run file without removals. It is passed on unchanged if one shard owns all of it, and it fits into the log. */
  async writeFile(how: LayerWrite, file: Uint8Array): Promise<void> {
    this.#filter = undefined;
    const block = readRun(file);
    if (file.length > 1.25 * this.#fileBytes) return await this.write(how, [block]);
    const { bytes, places } = block;
    const first = this.#ownerOf(how.space, bytes, places[0]!, places[1]!);
    for (let at = 4; at < places.length; at += 4)
      if (this.#ownerOf(how.space, bytes, places[at]!, places[at + 1]!) !== first)
        return await this.write(how, [block]);
    this.#divide(
      how,
      block,
      this.areas.map((area) => ({ area, removed: 0 })),
    );
    const area = this.areas[first]!;
    await area.send(
      { space: how.space, owner: how.owner },
      { bytes: file.length, finish: () => file },
    );
    await this.sendFullPages();
  }

  async sendFullPages(): Promise<void> {
    for (const area of this.areas)
      if (area.pages.bytes >= this.#fileBytes) await area.send(pagesPart, area.pages);
  }

  async flush(): Promise<void> {
    await allOrFirstError(this.areas.map((area) => area.flush()));
  }

  close(): void {
    for (const area of this.areas) area.close();
  }

  /** Returns the position of the area for a key without its prefix. */
  #ownerOf(of: number, bytes: Uint8Array, start: number, end: number): number {
    return this.areas.length === 1
      ? 0
      : this.#owners[this.#ring.find(bytes, of === space.index ? end - ownerBytes : start)]!;
  }

  #divide(
    { space: of, owner, prefixBytes = 0, suffixBytes = 0, areInserts }: LayerWrite,
    { bytes, places }: KvBlock,
    outputs: readonly Output[],
  ): void {
    const view = viewOf(bytes);
    for (let at = 0; at < places.length; at += 4) {
      const start = places[at]! + prefixBytes;
      const end = places[at + 1]!;
      const output = outputs[this.#ownerOf(of, bytes, start, end)]!;
      const { area } = output;
      output.writer?.add(bytes, start, end, places[at + 2]!, places[at + 3]! - suffixBytes);
      if (areInserts === true) {
        const { inserted } = area;
        inserted.reserve(16);
        inserted.length = copyWords(view, start + tokenBytes, end, inserted.view, inserted.length);
        area.count++;
        if (inserted.length === 16 * pageChangesMax) area.addPage();
      } else if (isRemovalMarker(bytes, places[at + 2], places[at + 3])) output.removed++;
      else if (of === space.index) area.statistics.notePut(owner, bytes, start, end);
    }
  }
}

function ownAll(areas: readonly AreaClient[], only: readonly LayerShard[] | undefined): boolean {
  const wanted = only?.flatMap(({ range }) => range ?? []) ?? wholeRing;
  return (
    (only ?? []).every(({ shard }) => areas.some(({ keys }) => keys.shard === shard)) &&
    coversRanges(
      areas.flatMap(({ owned }) => owned),
      wanted,
    )
  );
}
