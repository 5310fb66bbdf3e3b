import { appended, assert, noItems } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { WriteResult } from '../contract/transaction.ts';
import { keyText, space, spaceOf, type KeyText } from '../format/keys.ts';
import {
  BufferedRecord,
  type AnyRecord,
  type CommittedRecord,
  type VersionCell,
} from '../format/record.ts';
import { SortedTexts } from '../mvcc/sorted-texts.ts';
import type { ChangeRecord } from '../format/change-codec.ts';

/** A buffered write. The text of its key is computed on demand. */
export abstract class Pending {
  readonly key: Uint8Array;
  /** The number of the command that has made the write. */
  command = 0;
  /** The newest of the replaced versions that an open snapshot sees. */
  older: this | undefined;
  #text: KeyText | undefined;

  constructor(key: Uint8Array, text?: KeyText) {
    this.key = key;
    this.#text = text;
  }

  get text(): KeyText {
    return (this.#text ??= keyText(this.key));
  }

  /** The version that a snapshot of the commands up to `last` sees. */
  versionAt(last: number): this | undefined {
    return this.command <= last ? this : this.older?.versionAt(last);
  }
}

/** Numbers the writes of a transaction. */
export interface Commands {
  /** Returns the number for a write that is made now. */
  numberWrite(): number;
  /** The open snapshots, each with the last number that it sees. */
  readonly snapshots: readonly { readonly last: number }[];
}

/** For a write set that is only validated and logged. */
const unnumbered: Commands = { numberWrite: () => 0, snapshots: [] };

export interface PendingRecordFields {
  readonly collection: CollectionInfo;
  readonly uuid: Uuid;
  /** The entity's `_key`. */
  readonly name: string;
  /** The record in the snapshot. */
  readonly committed: CommittedRecord | undefined;
  /** The record before this write: the committed one, or an earlier write of the transaction. */
  readonly before: AnyRecord | undefined;
  /** The encoded document, or undefined if the entity is removed. */
  readonly body: Uint8Array | undefined;
  readonly cell: VersionCell;
}

/** One record this transaction writes. */
export class PendingRecord extends Pending {
  readonly parts: PendingRecordFields;
  #after: BufferedRecord | undefined;

  constructor(key: Uint8Array, parts: PendingRecordFields, text?: KeyText) {
    super(key, text);
    this.parts = parts;
  }

  get committed(): CommittedRecord | undefined {
    return this.parts.committed;
  }

  /** The record after this write, or undefined if the entity is removed. */
  get after(): BufferedRecord | undefined {
    const { collection, uuid, body, cell } = this.parts;
    if (body === undefined) return undefined;
    return (this.#after ??= new BufferedRecord(collection, uuid, body, cell));
  }

  /** Like `after`, for a transaction that may have changed the table's columns since the write. */
  afterIn(collection: CollectionInfo): BufferedRecord | undefined {
    const { uuid, body, cell } = this.parts;
    if (collection.layout === this.parts.collection.layout) return this.after;
    return body && new BufferedRecord(collection, uuid, body, cell);
  }

  result(): WriteResult {
    return new PendingResult(this);
  }
}

/** Computes everything on demand, because bulk writes create millions of results that are never read. */
class PendingResult implements WriteResult {
  readonly #pending: PendingRecord;

  constructor(pending: PendingRecord) {
    this.#pending = pending;
  }

  get uuid(): Uuid {
    return this.#pending.parts.uuid;
  }

  get key(): string {
    return this.#pending.parts.name;
  }

  get before(): AnyRecord | undefined {
    return this.#pending.parts.before;
  }

  get after(): BufferedRecord | undefined {
    return this.#pending.after;
  }
}

/** An index entry that this transaction writes. It may be a claim, the entry that reserves a unique value. */
export class PendingEntry extends Pending {
  readonly index: IndexInfo;
  /** Whether the snapshot has an entry of this key. */
  readonly existed: boolean;
  /** The new value, or undefined if the entry is removed. */
  readonly value: Uint8Array | undefined;

  constructor(
    key: Uint8Array,
    entry: {
      readonly index: IndexInfo;
      readonly existed: boolean;
      readonly value: Uint8Array | undefined;
    },
  ) {
    super(key);
    this.index = entry.index;
    this.existed = entry.existed;
    this.value = entry.value;
  }

  /**
   * Whether this entry of a unique or global index is distributed by its value, and so may be on another
   * shard than its entity.
   */
  get isPlaced(): boolean {
    return spaceOf(this.key) === space.placed;
  }

  get isClaim(): boolean {
    return this.index.unique && this.isPlaced;
  }
}

/**
 * The uncommitted writes of a transaction. `mark` and `rollbackTo` act as a savepoint, to undo a write
 * that failed halfway.
 */
export class WriteBuffer {
  readonly records: PendingMap<PendingRecord>;
  readonly entries: PendingMap<PendingEntry>;
  /** Set once a published table is written. */
  events: PendingEvents | undefined;
  /** Bytes the writes will take in the log, roughly. */
  bytes = 0;

  constructor(commands: Commands = unnumbered) {
    this.records = new PendingMap(commands);
    this.entries = new PendingMap(commands);
  }

  /** The number of records and index entries that are held as objects. */
  get items(): number {
    return this.records.size + this.entries.size;
  }

  get isEmpty(): boolean {
    return this.records.isEmpty && this.entries.isEmpty;
  }

  mark(): WriteBufferMark {
    return {
      records: this.records.mark(),
      entries: this.entries.mark(),
      bytes: this.bytes,
      events: this.events,
    };
  }

  /** The current end of the writes. It stays valid for `forEachSince` while a mark is held. */
  get position(): WriteBufferMark {
    return {
      records: this.records.position,
      entries: this.entries.position,
      bytes: this.bytes,
      events: this.events,
    };
  }

  /** Visits the newest state of everything that was written after a position, possibly several times. */
  forEachSince(position: WriteBufferMark, visitor: WriteVisitor): void {
    this.records.forEachSince(position.records, visitRecord, visitor);
    this.entries.forEachSince(position.entries, visitEntry, visitor);
  }

  /** Whether the writes after a position have at most updated `row`, and have taken or freed no unique value. */
  onlyUpdates(row: CommittedRecord | undefined, position: WriteBufferMark): boolean {
    return (
      !this.records.someSince(position.records, isOtherWrite, row) &&
      !this.entries.someSince(position.entries, isClaim, undefined)
    );
  }

  rollbackTo(mark: WriteBufferMark): void {
    this.records.rollbackTo(mark.records);
    this.entries.rollbackTo(mark.entries);
    this.bytes = mark.bytes;
    this.events = mark.events;
  }

  /** Releases the last savepoint. */
  forgetMark(): void {
    this.records.forgetMark();
    this.entries.forgetMark();
  }
}

interface WriteVisitor {
  addRecord(record: PendingRecord): void;
  addEntry(entry: PendingEntry): void;
}

const visitRecord = (record: PendingRecord, visitor: WriteVisitor): void =>
  visitor.addRecord(record);
const visitEntry = (entry: PendingEntry, visitor: WriteVisitor): void => visitor.addEntry(entry);

/** The events of a transaction (`row-events.ts`). It is immutable, so that a savepoint only has to keep it. */
export interface PendingEvents {
  readonly count: number;
  /** The number of the event that has each description. */
  readonly described: ReadonlyMap<Uint8Array, number>;
  /** The newest of those that are not staged. */
  readonly last: PendingEvent | undefined;
}

export interface PendingEvent {
  readonly record: ChangeRecord;
  /** The key of the row, on whose shard the event is logged. That of a truncation goes to shard 1. */
  readonly key: Uint8Array | undefined;
  readonly previous: PendingEvent | undefined;
}

/** Lists the events that are not staged, oldest first. */
export function bufferedEvents({ events }: WriteBuffer): readonly PendingEvent[] {
  if (events === undefined) return noItems;
  const all: PendingEvent[] = [];
  for (let each = events.last; each !== undefined; each = each.previous) all.push(each);
  return all.reverse();
}

export interface WriteBufferMark {
  readonly events: PendingEvents | undefined;
  readonly records: number;
  readonly entries: number;
  readonly bytes: number;
}

/** What a key had before a write. A map stands for the eviction of all its items, and takes no time to make. */
type Undo<T> = KeyUndo<T> | Map<KeyText, T>;

interface KeyUndo<T> {
  readonly text: KeyText;
  readonly previous: T | undefined;
}

function keyUndos<T>(undo: Undo<T>): readonly KeyUndo<T>[] {
  return undo instanceof Map
    ? Array.from(undo, ([text, previous]) => ({ text, previous }))
    : [undo];
}

function isOtherWrite(
  { committed, parts }: PendingRecord,
  row: CommittedRecord | undefined,
): boolean {
  return row === undefined || committed !== row || parts.body === undefined;
}

const isClaim = (entry: PendingEntry): boolean => entry.isClaim;

/**
 * Pending items by key. The items are indexed lazily, in three stages. They start in a plain list if they
 * are known to be new, which is all that bulk inserts need. A hash map is built for lookups by key, and a
 * sorted map for range reads.
 */
export class PendingMap<T extends Pending> {
  /** Is told of each write and each undone write, with what its key now has. It is not told of evictions. */
  onChange: ((item: T, current: T | undefined) => void) | undefined;
  readonly #commands: Commands;
  /** Items that are in neither map yet. Their keys are known to be distinct from all others. */
  #fresh: T[] = [];
  #map: Map<KeyText, T> | undefined;
  #sorted: SortedTexts<T> | undefined;
  #undo: Undo<T>[] = [];
  #marks = 0;

  constructor(commands: Commands) {
    this.#commands = commands;
  }

  get isEmpty(): boolean {
    return this.size === 0;
  }

  get size(): number {
    return this.#fresh.length + (this.#map?.size ?? 0);
  }

  /** Allocated on first use, because most transactions only read. */
  get #byText(): Map<KeyText, T> {
    return (this.#map ??= new Map());
  }

  get(text: KeyText): T | undefined {
    this.#settle();
    return this.#map?.get(text);
  }

  set(item: T): void {
    this.#settle();
    item.command = this.#commands.numberWrite();
    if (this.#commands.snapshots.length > 0) this.#link(item, this.#byText.get(item.text));
    this.#put(item);
    this.onChange?.(item, item);
  }

  /** Keeps those of the replaced versions that an open snapshot sees. */
  #link(item: T, replaced: T | undefined): void {
    let newer = item;
    for (let version = replaced; version !== undefined; version = version.older) {
      const { command } = version;
      if (!this.#commands.snapshots.some(({ last }) => command <= last && last < newer.command))
        continue;
      newer.older = version;
      newer = version;
    }
    newer.older = undefined;
  }

  /** A faster `set` for a key that is known to have no pending item. */
  append(item: T): void {
    if (this.#marks > 0) return this.set(item);
    item.command = this.#commands.numberWrite();
    this.#fresh = appended(this.#fresh, item);
    this.onChange?.(item, item);
  }

  forEach(visit: (item: T) => void): void {
    this.#map?.forEach(visit);
    this.#fresh.forEach(visit);
  }

  /** Items of [gte, lt) in key order, as they are now. */
  slice(gte: KeyText, lt: KeyText): T[] {
    if (this.isEmpty) return [];
    this.#settle();
    if (this.#sorted === undefined) {
      this.#sorted = new SortedTexts<T>();
      for (const item of this.#byText.values()) this.#sorted.set(item.text, item);
    }
    return this.#sorted.slice(gte, lt);
  }

  mark(): number {
    this.#settle();
    this.#marks++;
    return this.#undo.length;
  }

  get position(): number {
    assert(this.#marks > 0, 'writes are logged only while a mark is held');
    return this.#undo.length;
  }

  forEachSince<Input>(
    position: number,
    visit: (item: T, input: Input) => void,
    input: Input,
  ): void {
    for (let i = position; i < this.#undo.length; i++) {
      const item = this.#writtenAt(i);
      if (item !== undefined) visit(item, input);
    }
  }

  someSince<Input>(
    position: number,
    matches: (item: T, input: Input) => boolean,
    input: Input,
  ): boolean {
    for (let i = position; i < this.#undo.length; i++) {
      const item = this.#writtenAt(i);
      if (item !== undefined && matches(item, input)) return true;
    }
    return false;
  }

  #writtenAt(position: number): T | undefined {
    const undo = this.#undo[position]!;
    return undo instanceof Map ? undefined : this.#byText.get(undo.text);
  }

  /** Removes items. Only the state that they had at the newest mark stays in memory, for a rollback. */
  evict(items: readonly T[], mark: number | undefined): void {
    if (items.length === this.size) return this.#evictAll(mark);
    this.#settle();
    const before = new Map<KeyText, T | undefined>(items.map((item) => [item.text, item]));
    for (const text of before.keys()) this.#byText.delete(text);
    this.#sorted = undefined;
    if (mark === undefined) return;
    const since = this.#undo.splice(mark).flatMap(keyUndos);
    for (const { text, previous } of since.toReversed())
      if (!this.#byText.has(text)) before.set(text, previous);
    for (const undo of since) if (!before.has(undo.text)) this.#undo.push(undo);
    for (const [text, previous] of before)
      if (previous !== undefined) this.#undo.push({ text, previous });
  }

  #evictAll(mark: number | undefined): void {
    if (mark !== undefined) {
      let atMark = this.#byText;
      const since = this.#undo.splice(mark);
      const earlier = since.findIndex((undo) => undo instanceof Map);
      if (earlier >= 0) atMark = since.splice(earlier)[0] as Map<KeyText, T>;
      for (const { text, previous } of since.reverse() as KeyUndo<T>[])
        if (previous === undefined) atMark.delete(text);
        else atMark.set(text, previous);
      this.#undo.push(atMark);
    }
    this.#fresh = [];
    this.#map = this.#sorted = undefined;
  }

  rollbackTo(mark: number): void {
    while (this.#undo.length > mark)
      for (const { text, previous } of keyUndos(this.#undo.pop()!)) {
        const undone = this.onChange && (this.#byText.get(text) ?? previous);
        if (undone !== undefined) this.onChange!(undone, previous);
        if (previous === undefined) {
          this.#byText.delete(text);
          this.#sorted?.delete(text);
        } else {
          this.#byText.set(text, previous);
          this.#sorted?.set(text, previous);
        }
      }
    this.forgetMark();
  }

  forgetMark(): void {
    assert(this.#marks > 0, 'a mark is forgotten once');
    this.#marks--;
    if (this.#marks === 0 && this.#undo.length > 0) this.#undo = [];
  }

  #settle(): void {
    if (this.#fresh.length === 0) return;
    for (const item of this.#fresh) this.#put(item);
    this.#fresh = [];
  }

  #put(item: T): void {
    const { text } = item;
    if (this.#marks > 0)
      this.#undo = appended(this.#undo, { text, previous: this.#byText.get(text) });
    this.#byText.set(text, item);
    this.#sorted?.set(text, item);
  }
}
