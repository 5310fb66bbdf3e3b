import { themisError } from '@themisdb/protocol';
import type { CollectionInfo } from '../contract/catalog.ts';
import type { RememberedAnswer } from '../contract/transaction.ts';
import { answerPlace } from '../changes/answers.ts';
import type { StoreContext } from '../context.ts';
import { keyText, metaName, type KeyText } from '../keys.ts';
import type { Locks } from '../participant/prepared-book.ts';
import type { PendingPoints } from '../series/pending-points.ts';
import type { BulkWrites, Overlay } from './overlay.ts';
import type { ReadSet } from './read-set.ts';

/** What is committed: a whole transaction, or the part of one that concerns this shard. */
export interface Effects {
  /** The state it has seen; what was written after that log index may conflict. */
  readonly view: { readonly index: number };
  readonly overlay: Overlay;
  /** Absent where reads are not validated. */
  readonly reads: ReadSet | undefined;
  /** Keys that must not have changed, whatever the isolation. */
  readonly guards: ReadonlySet<KeyText>;
  /** Change of the number of entities, by collection. */
  readonly counts: ReadonlyMap<number, number>;
  readonly answers: ReadonlyMap<string, RememberedAnswer>;
  /** What was done to points of time series, if anything was. */
  readonly points?: PendingPoints | undefined;
  /** What a change of the catalogue writes. */
  readonly locks?: Locks | undefined;
}

/**
 * Throws WRITE_CONFLICT when something that a transaction read or wrote was changed since its view, or is
 * locked by a transaction over several shards.
 */
export class Validation {
  readonly #context: StoreContext;
  readonly #effects: Effects;

  constructor(context: StoreContext, effects: Effects) {
    this.#context = context;
    this.#effects = effects;
  }

  run(): void {
    const { view, overlay, reads, guards, answers } = this.#effects;
    const { recent, prepared, keys, pipeline } = this.#context;
    if (!prepared.isEmpty && prepared.locksOut(this.#effects, keys, pipeline.catalog))
      this.#conflict('something it read or wrote is being changed by another transaction');
    const from = view.index;
    if (recent.isForgotten(from)) this.#conflict('it was open for too long, or the leader changed');
    if (recent.lastIndex <= from) return;
    for (const id of overlay.bulk === undefined
      ? this.#validateOverlay(from)
      : this.#validateBulk(overlay.bulk, from)) {
      const text = keyText(keys.meta(metaName.collection, id));
      if (recent.changedSince(text, from))
        this.#conflict('the definition of a collection it wrote to was changed');
    }
    for (const text of guards) {
      if (recent.changedSince(text, from))
        this.#conflict('a series it wrote to was removed, or an index was being built');
    }
    for (const key of answers.keys()) {
      const text = keyText(keys.answer(answerPlace(key)));
      if (recent.changedSince(text, from)) this.#conflict('its idempotency key was used');
    }
    if (reads?.conflicts(recent, from)) this.#conflict('something it read was changed');
  }

  /** Returns the collections written to. */
  #validateOverlay(from: number): Iterable<number> {
    const { overlay } = this.#effects;
    const { recent } = this.#context;
    const collections = new Set<number>();
    overlay.records.forEach(({ text, parts }) => {
      if (recent.changedSince(text, from)) this.#conflict(changedEntity(parts.collection));
      collections.add(parts.collection.id);
    });
    overlay.entries.forEach((entry) => {
      const { index } = entry;
      if (entry.isClaim && recent.changedSince(entry.text, from))
        this.#conflict(`a value of unique index "${index.name}" was taken or freed`);
      collections.add(index.collectionId);
    });
    return collections;
  }

  #validateBulk(bulk: BulkWrites, from: number): Iterable<number> {
    const { collection } = bulk;
    if (bulk.isChangedSince(from)) this.#conflict(changedEntity(collection));
    return [collection.id];
  }

  #conflict(why: string): never {
    this.#context.conflicts++;
    throw themisError('WRITE_CONFLICT', {
      message: `the transaction was not committed because ${why} meanwhile; run it again`,
    });
  }
}

function changedEntity({ name }: CollectionInfo): string {
  return `an entity of collection "${name}" it wrote was changed`;
}
