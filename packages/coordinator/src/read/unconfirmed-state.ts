import type { Awaitable, Value } from '@themisdb/base';
import type { KvCursor, KvEntry, KvRange, KvSpan } from '@themisdb/kv';
import {
  keyText,
  type CatalogView,
  type SchemaVersions,
  type ShardSnapshot,
  type Timestamp,
} from '@themisdb/storage';
import { ReadSet } from '@themisdb/storage/commit';
import {
  idAtEnd,
  isMeta,
  KeySpace,
  metaName,
  space,
  spaceOf,
  textRangeOf,
  virtualShard,
} from '@themisdb/storage/format';

type Method<Name extends keyof ShardSnapshot> = NonNullable<ShardSnapshot[Name]>;

const keys = new KeySpace(virtualShard);
/** A leader knows which keys of these spaces have changed. */
const validatedSpaces: ReadonlySet<number> = new Set([
  space.record,
  space.index,
  space.placed,
  space.dedup,
]);

/** The reads of a state that may lack acknowledged commits, as far as the leader has not confirmed them. */
export class UnconfirmedReads {
  /** Grows with each read. */
  count = 0;
  /** Whether something was read whose changes the leader cannot report. */
  isOpaque = false;
  /** Undefined on the leader, which confirms its whole state. */
  #set: ReadSet | undefined;
  #confirmedCount = 0;

  constructor(isOnFollower: boolean) {
    this.#set = isOnFollower ? new ReadSet() : undefined;
  }

  get set(): ReadSet | undefined {
    return this.#set;
  }

  get isEmpty(): boolean {
    return this.count === this.#confirmedCount;
  }

  /** @param count The value of `count` when the leader was asked. */
  confirm(count: number): void {
    if (count !== this.count) return;
    this.#confirmedCount = count;
    this.#set &&= new ReadSet();
  }

  addKey(key: Uint8Array): void {
    if (isMeta(key, metaName.count)) return this.addCollection(idAtEnd(key));
    this.count++;
    if (validatedSpaces.has(spaceOf(key))) this.#set?.addKey(keyText(key));
    else this.isOpaque = true;
  }

  addRange({ gte, lt }: KvRange): void {
    this.count++;
    if (gte && lt && validatedSpaces.has(spaceOf(gte)))
      this.#set?.addRange({ gte: keyText(gte), lt: keyText(lt) });
    else this.isOpaque = true;
  }

  addCollection(id: number | undefined): void {
    this.count++;
    if (id !== undefined) this.#set?.addRange(textRangeOf(keys.owned(space.record, id)));
    else this.isOpaque = true;
  }
}

/** Reads this node's replica of the only shard, and records every read in `UnconfirmedReads`. */
export class UnconfirmedState implements Required<Omit<ShardSnapshot, 'node' | 'ping'>> {
  readonly index: number;
  readonly timestamp: Timestamp;
  readonly historyStart: Timestamp;
  readonly owned: ShardSnapshot['owned'];
  readonly isLogPrefix: boolean;
  readonly catalog: CatalogView;
  readonly #inner: ShardSnapshot;
  readonly #reads: UnconfirmedReads;

  constructor(inner: ShardSnapshot, reads: UnconfirmedReads) {
    this.index = inner.index;
    this.timestamp = inner.timestamp;
    this.historyStart = inner.historyStart;
    this.owned = inner.owned;
    this.isLogPrefix = inner.isLogPrefix;
    this.catalog = inner.catalog!;
    this.#inner = inner;
    this.#reads = reads;
  }

  withSchema(schema: SchemaVersions): ShardSnapshot {
    return new UnconfirmedState(this.#inner.withSchema(schema), this.#reads);
  }

  get(
    wanted: readonly Uint8Array[],
    areExpected?: boolean,
    bytesMax?: number,
  ): ReturnType<Method<'get'>> {
    for (const key of wanted) this.#reads.addKey(key);
    return this.#inner.get(wanted, areExpected, bytesMax);
  }

  getOne(key: Uint8Array, isExpected: boolean): Awaitable<Uint8Array | undefined> {
    this.#reads.addKey(key);
    return this.#inner.getOne!(key, isExpected);
  }

  scan(range: KvRange, options: Parameters<Method<'scan'>>[1]): AsyncGenerator<KvEntry[], void> {
    this.#reads.addRange(range);
    return this.#inner.scan(range, options);
  }

  scanFiles(range: KvRange): ReturnType<Method<'scanFiles'>> {
    this.#reads.addRange(range);
    return this.#inner.scanFiles!(range);
  }

  scanColumns(...args: Parameters<Method<'scanColumns'>>): ReturnType<Method<'scanColumns'>> {
    this.#reads.addRange(args[0]);
    return this.#inner.scanColumns!(...args);
  }

  cursor(range: KvSpan, reverse: boolean): KvCursor {
    this.#reads.addRange(range);
    return this.#inner.cursor!(range, reverse);
  }

  search(...args: Parameters<Method<'search'>>): ReturnType<Method<'search'>> {
    this.#addIndex(args[0]);
    return this.#inner.search(...args);
  }

  measure(
    index: number,
    query: Value,
    scope?: Parameters<Method<'measure'>>[2],
  ): ReturnType<Method<'measure'>> {
    this.#addIndex(index);
    return this.#inner.measure(index, query, scope);
  }

  tryLocalIndex(index: number): ReturnType<Method<'tryLocalIndex'>> {
    this.#addIndex(index);
    return this.#inner.tryLocalIndex!(index);
  }

  edges(...args: Parameters<Method<'edges'>>): ReturnType<Method<'edges'>> {
    this.#reads.addCollection(args[0]);
    return this.#inner.edges(...args);
  }

  tryEdges(...args: Parameters<Method<'tryEdges'>>): ReturnType<Method<'tryEdges'>> {
    this.#reads.addCollection(args[0]);
    return this.#inner.tryEdges!(...args);
  }

  tryReach(...args: Parameters<Method<'tryReach'>>): ReturnType<Method<'tryReach'>> {
    this.#reads.addCollection(args[0]);
    return this.#inner.tryReach!(...args);
  }

  run(request: Parameters<Method<'run'>>[0]): ReturnType<Method<'run'>> {
    this.#reads.addCollection(undefined);
    return this.#inner.run({ ...request, states: new Map([[virtualShard, this.#inner]]) });
  }

  confirm(): Awaitable<void> {
    return this.#inner.confirm();
  }

  release(): void {
    this.#inner.release();
  }

  #addIndex(id: number): void {
    this.#reads.addCollection(this.catalog.indexById(id)?.collectionId);
  }
}
