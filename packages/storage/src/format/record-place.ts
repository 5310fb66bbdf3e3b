import { type CollectionInfo, entryOf } from '@themisdb/catalog';
import { uuidFromBytes, type Uuid } from '@themisdb/protocol';
import { tokenOf, uuidOfKey } from '@themisdb/sharding';
import { keyText, ownerBytes, type KeyText, type KeySpace } from './keys.ts';

/** The key of a record. The steps of a write share it, because it takes a hash to compute, and another to look up its text. */
export class RecordPlace {
  readonly collectionId: number;
  readonly uuid: Uuid;
  readonly key: Uint8Array;
  #text: KeyText | undefined;

  constructor(collectionId: number, uuid: Uuid, key: Uint8Array) {
    this.collectionId = collectionId;
    this.uuid = uuid;
    this.key = key;
  }

  get text(): KeyText {
    return (this.#text ??= keyText(this.key));
  }
}

/**
 * The offsets in a slot, which fills one line of the processor's cache. `table` is 0 in a free slot, `owner` is the token and
 * the uuid, and zeros follow a short `name`. The longest name is the text of a UUID.
 */
const field = { table: 0, owner: 4, name: 28, end: 64 } as const;
/** A name is in one of this many adjacent slots. */
const probesMax = 4;
/** Enough for the lists of keys in a short transaction. */
const recentMax = 256;

/**
 * Finds the places of records. A uuid costs a SHA-1 of the `_key`, and a token another hash of the uuid, so both are
 * cached. A place never changes for one definition of a table, and therefore cannot be stale.
 */
export class RecordPlaces {
  /** The number of uuids and tokens that had to be computed. */
  hashes = 0;
  readonly #keys: KeySpace;
  readonly #slots: Uint8Array;
  readonly #view: DataView;
  readonly #tableNumbers = new WeakMap<CollectionInfo, number>();
  #lastTableNumber = 0;
  #victim = 0;
  /** Direct-mapped by uuid, for the reads, locks and writes that follow `ofKey`. */
  readonly #recent = Array<{ table: CollectionInfo; place: RecordPlace } | undefined>(
    recentMax,
  ).fill(undefined);

  /** @param bytes The memory for the slots. */
  constructor(keys: KeySpace, bytes = 0) {
    this.#keys = keys;
    this.#slots = new Uint8Array(Math.max(probesMax, Math.floor(bytes / field.end)) * field.end);
    this.#view = new DataView(this.#slots.buffer);
  }

  ofUuid(collection: CollectionInfo, uuid: Uuid): RecordPlace {
    const table = entryOf(collection);
    return this.#findRecent(table, uuid) ?? this.#compute(table, uuid);
  }

  /** @param name A `_key`. */
  ofKey(collection: CollectionInfo, name: string): RecordPlace {
    const table = entryOf(collection);
    const number = this.#numberOf(table);
    const at = this.#slotFor(number, name);
    if (at !== undefined && this.#holds(at, number, name))
      return this.ofOwner(table, this.#slots, at + field.name);
    this.hashes++;
    const place = this.#compute(table, uuidOfKey(table, name));
    if (at !== undefined) this.#fill(at, number, name, place);
    return this.#addRecent(table, place);
  }

  /** Takes the token and the uuid that precede `end`, as in the key of an index entry. */
  ofOwner(collection: CollectionInfo, bytes: Uint8Array, end: number = bytes.length): RecordPlace {
    const table = entryOf(collection);
    const uuid = uuidFromBytes(bytes, end - 16);
    return (
      this.#findRecent(table, uuid) ??
      this.#addRecent(
        table,
        new RecordPlace(table.id, uuid, this.#keys.recordOfEntry(table.id, bytes, end)),
      )
    );
  }

  #compute(table: CollectionInfo, uuid: Uuid): RecordPlace {
    this.hashes++;
    return new RecordPlace(table.id, uuid, this.#keys.record(table.id, tokenOf(table, uuid), uuid));
  }

  #findRecent(table: CollectionInfo, uuid: Uuid): RecordPlace | undefined {
    const recent = this.#recent[recentIndexOf(table, uuid)];
    return recent?.table === table && recent.place.uuid === uuid ? recent.place : undefined;
  }

  #addRecent(table: CollectionInfo, place: RecordPlace): RecordPlace {
    this.#recent[recentIndexOf(table, place.uuid)] = { table, place };
    return place;
  }

  #numberOf(table: CollectionInfo): number {
    let number = this.#tableNumbers.get(table);
    if (number === undefined) this.#tableNumbers.set(table, (number = ++this.#lastTableNumber));
    return number;
  }

  /** Returns the slot that has a name, or else the one that it should take. Undefined if no slot can hold it. */
  #slotFor(table: number, name: string): number | undefined {
    if (name.length > field.end - field.name) return undefined;
    let hash = Math.imul(table, 0x9e3779b1);
    for (let i = 0; i < name.length; i++) {
      const code = name.charCodeAt(i);
      if (code === 0 || code > 0xff) return undefined;
      hash = Math.imul(hash ^ code, 0x01000193);
    }
    hash = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d) >>> 2;
    const first = hash % (this.#slots.length / field.end - probesMax + 1);
    for (let slot = first; slot < first + probesMax; slot++) {
      const at = slot * field.end;
      if (this.#view.getUint32(at + field.table) === 0 || this.#holds(at, table, name)) return at;
    }
    this.#victim = (this.#victim + 1) % probesMax;
    return (first + this.#victim) * field.end;
  }

  #holds(at: number, table: number, name: string): boolean {
    if (this.#view.getUint32(at + field.table) !== table) return false;
    const start = at + field.name;
    for (let i = 0; i < name.length; i++)
      if (this.#slots[start + i] !== name.charCodeAt(i)) return false;
    return name.length === field.end - field.name || this.#slots[start + name.length] === 0;
  }

  #fill(at: number, table: number, name: string, { key }: RecordPlace): void {
    this.#view.setUint32(at + field.table, table);
    for (let i = 0; i < ownerBytes; i++)
      this.#slots[at + field.owner + i] = key[key.length - ownerBytes + i]!;
    for (let i = 0; i < field.end - field.name; i++)
      this.#slots[at + field.name + i] = i < name.length ? name.charCodeAt(i) : 0;
  }
}

function recentIndexOf({ id }: CollectionInfo, uuid: Uuid): number {
  return (
    (id + uuid.charCodeAt(35) + 17 * uuid.charCodeAt(34) + 89 * uuid.charCodeAt(33)) % recentMax
  );
}
