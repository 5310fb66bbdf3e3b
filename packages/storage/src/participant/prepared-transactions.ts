import type { CatalogView } from '../catalog/catalog.ts';
import { idempotencySuffix } from '../changes/idempotency-records.ts';
import type { Timestamp } from '../contract/transaction.ts';
import {
  keyText,
  metaName,
  ownerOf,
  type KeySpace,
  type KeyText,
  type TextRange,
} from '../format/keys.ts';
import { PendingPoints } from '../series/pending-points.ts';
import { Footprint, footprintOf, writesInto } from '../transaction/footprint.ts';
import type { Effects, Locks } from '../transaction/validation.ts';
import { isAwaited, isLockedOut } from './rules.ts';
import { decodeWriteSet, indexOfEntry, type ShardWriteSet } from './write-set.ts';

/** A transaction over several shards that is prepared on this one: it will be finished or aborted. */
export class Prepared {
  readonly id: string;
  /** The shard that decides it. */
  readonly primaryShard: number;
  /** When it was prepared: its version will be above. */
  readonly prepareTimestamp: Timestamp;
  readonly bytes: Uint8Array;
  /** Resolves when its end is visible. */
  readonly ended: Promise<void>;
  /** False once its end is on its way to the log: what it changed is then validated like any commit. */
  isLocking = true;
  /** Its end while that is on its way. It may be lost, which all who ask for it meanwhile must hear. */
  ending: Promise<unknown> | undefined;
  settle!: () => void;
  #writeSet: ShardWriteSet | undefined;
  #locks: HeldLocks | undefined;

  constructor(given: Pick<Prepared, 'id' | 'primaryShard' | 'prepareTimestamp' | 'bytes'>) {
    this.id = given.id;
    this.primaryShard = given.primaryShard;
    this.prepareTimestamp = given.prepareTimestamp;
    this.bytes = given.bytes;
    this.ended = new Promise((resolve) => (this.settle = resolve));
  }

  get writeSet(): ShardWriteSet {
    return (this.#writeSet ??= decodeWriteSet(this.bytes));
  }

  /** They are made when somebody asks: followers never do. */
  locks(
    keys: KeySpace,
    catalog: CatalogView,
    changeLocks: (writeSet: ShardWriteSet) => Locks | undefined,
  ): HeldLocks {
    return (this.#locks ??= locksOf(this.writeSet, keys, catalog, changeLocks(this.writeSet)));
  }
}

interface HeldLocks {
  readonly written: Footprint;
  /** What is written or was read. */
  readonly touched: Footprint;
  /** Where points are added. Others may add theirs, but must not rely on what they have read there. */
  readonly appended: Footprint;
}

function locksOf(
  writeSet: ShardWriteSet,
  keys: KeySpace,
  catalog: CatalogView,
  change: Locks | undefined,
): HeldLocks {
  const texts = new Set<KeyText>(change?.keys);
  const touched = new Set<KeyText>([...writeSet.guards, ...(writeSet.reads?.keys ?? [])]);
  const collections = new Set<number>();
  for (const { key } of writeSet.records) {
    texts.add(keyText(key));
    collections.add(ownerOf(key));
  }
  for (const { key } of writeSet.entries) {
    texts.add(keyText(key));
    const index = indexOfEntry(catalog, key);
    if (index !== undefined) collections.add(index.collectionId);
  }
  // The definitions it was planned with must stay as they are, or it could not be finished.
  for (const id of collections) touched.add(keyText(keys.meta(metaName.collection, id)));
  for (const [name] of writeSet.idempotencyRecords)
    texts.add(keyText(keys.idempotencyRecord(idempotencySuffix(name))));
  const days: TextRange[] = [];
  PendingPoints.of(writeSet.points).forEachRange((range) => days.push(range));
  const written = new Footprint(texts, change?.ranges ?? []);
  return {
    written,
    touched: written.with(new Footprint(touched, writeSet.reads?.ranges ?? [])),
    appended: new Footprint(new Set(), days),
  };
}

/** A transaction over several shards that this one has decided to commit. */
export interface Decision {
  readonly version: Timestamp;
  /** The shards that have to be told. */
  readonly others: readonly number[];
}

/**
 * Transactions over several shards as far as this shard knows them: those prepared here, and those decided here
 * whose other shards may not know it yet. Rebuilt from txn space at opening, and kept by followers as they
 * apply.
 */
export class PreparedTransactions {
  readonly #entries = new Map<string, Prepared>();
  readonly decisions: Map<string, Decision> = new Map<string, Decision>();

  readonly #changeLocks: (writeSet: ShardWriteSet) => Locks | undefined;

  /** @param changeLocks Returns the keys that a schema change or a range move locks. */
  constructor(changeLocks: (writeSet: ShardWriteSet) => Locks | undefined) {
    this.#changeLocks = changeLocks;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  get all(): readonly Prepared[] {
    return [...this.#entries.values()];
  }

  get(id: string): Prepared | undefined {
    return this.#entries.get(id);
  }

  add(entry: Prepared): void {
    this.#entries.set(entry.id, entry);
  }

  /** Its end is visible, or it never came into the log. */
  remove(id: string): void {
    this.#entries.get(id)?.settle();
    this.#entries.delete(id);
  }

  clear(): void {
    for (const { settle } of this.#entries.values()) settle();
    this.#entries.clear();
    this.decisions.clear();
  }

  /** Whether a commit writes what is locked here, or has read what is being written. */
  locksOut(effects: Effects, keys: KeySpace, catalog: CatalogView): boolean {
    let all: Footprint | undefined;
    const wanted = {
      writesInto: (locked: Footprint) => writesInto(effects, keys, locked),
      touches: (locked: Footprint) => (all ??= withDefinitions(effects, keys)).overlaps(locked),
    };
    return this.all.some((entry) => {
      if (!entry.isLocking) return false;
      const held = entry.locks(keys, catalog, this.#changeLocks);
      if (entry.writeSet.points.length > 0 && hasScanned(effects, held.appended)) return true;
      return isLockedOut(wanted, held);
    });
  }

  /** What was prepared at or before `moment`, or at all. */
  upTo(readTimestamp?: Timestamp): readonly Prepared[] {
    return this.all.filter(
      (entry) => readTimestamp === undefined || isAwaited(entry, readTimestamp),
    );
  }
}

/** Resolves when all have ended and that is visible; undefined if there are none. */
export function endOf(entries: readonly Prepared[]): Promise<unknown> | undefined {
  return entries.length === 0 ? undefined : Promise.all(entries.map(({ ended }) => ended));
}

function hasScanned({ reads }: Effects, footprint: Footprint): boolean {
  let isTouched = false;
  reads?.forEach(
    () => {},
    (range) => (isTouched ||= footprint.hasPartOf(range)),
  );
  return isTouched;
}

/** All that was read and written, answers too, with the definitions of the collections written to. */
function withDefinitions(effects: Effects, keys: KeySpace): Footprint {
  const texts = new Set<KeyText>();
  const note = (id: number): unknown => texts.add(keyText(keys.meta(metaName.collection, id)));
  const { writeBuffer } = effects;
  if (writeBuffer.bulk !== undefined) note(writeBuffer.bulk.collection.id);
  else writeBuffer.records.forEach(({ parts }) => note(parts.collection.id));
  writeBuffer.entries.forEach(({ index }) => note(index.collectionId));
  for (const name of effects.idempotencyRecords.keys())
    texts.add(keyText(keys.idempotencyRecord(idempotencySuffix(name))));
  return footprintOf(effects, keys).with(new Footprint(texts, []));
}
