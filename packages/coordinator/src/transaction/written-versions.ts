import type { CollectionInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import type { StoredRecord } from '@themisdb/storage';
import type { PendingRecord } from '@themisdb/storage/commit';
import type { KeyText } from '@themisdb/storage/format';
import { OwnRecords, type OwnWrites, type VisibleRecords } from '../read/own-records.ts';
import type { VisibleWrites } from './command-snapshot.ts';

/** A row of the staged layers. */
export interface StagedRow {
  readonly committed: StoredRecord | undefined;
  readonly after: StoredRecord | undefined;
}

/** One state of a key in the write buffer. */
interface Change {
  readonly number: number;
  readonly pending: PendingRecord | undefined;
  readonly previous: Change | undefined;
}

/** A staged row has no `pending`. */
interface Version {
  readonly text: KeyText;
  readonly pending: PendingRecord | undefined;
}

interface Listed {
  readonly records: OwnRecords;
  readonly versions: Version[];
}

/** The replaced versions that are kept, besides as many as there are rows. */
const spareVersions = 1000;

/**
 * The versions of the rows that a transaction has written to a collection, from its first search of it. They are only added,
 * and each search tests which of them it sees, so neither a write nor a rollback makes it start again. It is valid until the
 * staged layers change.
 */
export class WrittenVersions {
  readonly collection: CollectionInfo;
  /** The number of the collection's layers that it has read. */
  readonly layers: number;
  readonly #staged: Promise<ReadonlyMap<KeyText, StagedRow>>;
  readonly #changes = new Map<KeyText, Change>();
  readonly #known = new Set<PendingRecord>();
  readonly #replaced: Listed = { records: new OwnRecords(), versions: [] };
  readonly #written: Listed = { records: new OwnRecords(), versions: [] };
  #unlisted: PendingRecord[] = [];
  #stagedRows: number | undefined;
  #changeCount = 0;
  #commandMax = 0;
  /** Whether some version has been replaced or undone. */
  #hasHidden = false;

  constructor(
    collection: CollectionInfo,
    layers: number,
    staged: Promise<ReadonlyMap<KeyText, StagedRow>>,
  ) {
    this.collection = collection;
    this.layers = layers;
    this.#staged = staged;
  }

  /** Whether starting again would free most of its memory. */
  isBloated(bufferedRows: number): boolean {
    return this.#changeCount > 2 * (bufferedRows + (this.#stagedRows ?? 0)) + spareVersions;
  }

  /** Notes the new state of a key in the buffer. */
  change(text: KeyText, pending: PendingRecord | undefined): void {
    const previous = this.#changes.get(text);
    this.#hasHidden ||= previous !== undefined;
    this.#changes.set(text, { number: this.#changeCount++, pending, previous });
    if (pending !== undefined) this.#add(pending);
  }

  /** Adds a version that a snapshot sees. */
  addOlder(pending: PendingRecord): void {
    this.#hasHidden ||= !this.#known.has(pending);
    this.#add(pending);
  }

  #add(pending: PendingRecord): void {
    if (this.#known.has(pending)) return;
    this.#known.add(pending);
    this.#unlisted.push(pending);
    this.#commandMax = Math.max(this.#commandMax, pending.command);
  }

  /** Returns the writes that a snapshot sees, or else those that are made so far. */
  async seenBy(
    visible: VisibleWrites | undefined,
    among: ReadonlySet<Uuid> | undefined,
    textOf: (uuid: Uuid) => KeyText,
  ): Promise<OwnWrites> {
    const changeCount = this.#changeCount;
    const staged = await this.#staged;
    this.#listNew(staged);
    const bufferedAt = (text: KeyText): PendingRecord | undefined => {
      if (visible !== undefined) return visible.records.get(text);
      let change = this.#changes.get(text);
      while (change !== undefined && change.number >= changeCount) change = change.previous;
      return change?.pending;
    };
    const seesLast = visible ? visible.last >= this.#commandMax : changeCount === this.#changeCount;
    const isWhole = seesLast && !this.#hasHidden && among === undefined;
    const visibleIn = ({ records, versions }: Listed): VisibleRecords => {
      const end = versions.length;
      const isVisible = (slot: number): boolean =>
        among?.has(records.all[slot]!.uuid) !== false &&
        bufferedAt(versions[slot]!.text) === versions[slot]!.pending;
      return {
        records,
        slots: {
          end,
          isWhole,
          at: undefined,
          has: (slot) => slot < end && (isWhole || isVisible(slot)),
          compare: (a, b) => (versions[a]!.text < versions[b]!.text ? -1 : Number(a !== b)),
        },
      };
    };
    return {
      replaced: visibleIn(this.#replaced),
      written: visibleIn(this.#written),
      includes(uuid) {
        const text = textOf(uuid);
        return staged.has(text) || bufferedAt(text) !== undefined;
      },
    };
  }

  #listNew(staged: ReadonlyMap<KeyText, StagedRow>): void {
    if (this.#stagedRows === undefined)
      for (const [text, row] of staged) this.#list({ text, pending: undefined }, row);
    this.#stagedRows = staged.size;
    for (const pending of this.#unlisted) {
      const below = staged.get(pending.text);
      this.#hasHidden ||= below !== undefined;
      const { committed } = below ?? pending;
      this.#list(
        { text: pending.text, pending },
        { committed, after: pending.afterIn(this.collection) },
      );
    }
    this.#unlisted = [];
  }

  #list(version: Version, { committed, after }: StagedRow): void {
    for (const [{ records, versions }, record] of [
      [this.#replaced, committed],
      [this.#written, after],
    ] as const) {
      if (record === undefined) continue;
      records.all.push(record);
      versions.push(version);
    }
  }
}
