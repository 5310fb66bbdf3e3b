import type { Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { StoredRecord } from './transaction.ts';

/**
 * An index that lives in the memory of each replica, made from the records: text and vectors. It costs
 * a commit nothing, and neither log nor disk hold anything of it. `IndexKind.open` makes one.
 *
 * Storage gives every version of every entity a number of its own, its **slot**, and tells the index what
 * stands there. An update is a new slot; the old one is dead from then on, but transactions that began before
 * still see it. So the index never changes or removes anything: it is asked for hits among the slots that a
 * transaction sees (`SlotSet`), and leaves the others out. When too many slots are dead, storage makes a new
 * index from the records beside the old one, and lets the old one go.
 *
 * All calls are synchronous, and none may take longer than a few milliseconds.
 *
 * What differs from `persistent` and its like: an index that was just opened is filled in the background
 * (`IndexStatistics.resident` tells how far it is); searches wait for that for a while, then end with INDEX_LOADING. They
 * never see a part.
 */
export interface ResidentIndex {
  /**
   * A new slot; numbers rise by one, beginning with 0. Slots that nobody will ever see come as well. Copies what
   * it needs: keeping the record would keep the command it came with. Called between the commit and the moment
   * others see it, so put off what takes long, and search what is put off in a slower way: it must be found at once.
   * It must not throw; what it cannot hold was refused by `IndexKind.check`.
   */
  put(slot: number, record: StoredRecord): void;
  /** Does a slice of about 2 ms of what was put off; true while there is more. Called when others have had their turn. */
  work?(): boolean;
  /** How many slots are put off. */
  readonly waiting?: number;
  /** An index that is being loaded, for which searches wait, has no more put off than so many. Default 1000. */
  readonly waitingMax?: number;
  /**
   * Looks at the request, and at statistics of the slots if it needs any. Throws a ThemisError where the
   * request makes no sense.
   */
  search(request: SearchRequest, visible: SlotSet): IndexSearch;
  /**
   * Numbers that say something of all slots in sight, such as how many hold a word. They are sums: those of other
   * shards are added, and so is what `measureOf` gives for documents the transaction wrote. Pauses with each `yield`.
   */
  measure?(query: Value, visible: SlotSet): Generator<void, readonly number[], void>;
  measureOf?(query: Value, record: StoredRecord): readonly number[];
  /** How many slots match, roughly and at once: for the planner. */
  estimate?(query: Value): number;
  /** Memory taken, roughly. */
  readonly bytes: number;
}

/** One search, over what one transaction sees. */
export interface IndexSearch {
  /**
   * Given where the scores of `hits` are estimates: how much they are off at most. Storage then takes those of `score`
   * instead, and hands a hit on once nothing that comes later can be better.
   */
  readonly error?: number;
  /**
   * All slots that match, best first, in lists of any length: the reader takes as many as it needs. An empty
   * list after a few milliseconds of work lets others have their turn. New slots may be put between two lists;
   * they are not visible to this search.
   */
  hits(): Iterable<readonly SlotHit[]>;
  /**
   * The exact score of a document, whether it is in a slot or not; undefined when it does not match. Called for
   * what the transaction itself has written, too.
   */
  score(record: StoredRecord): number | undefined;
}

export interface SearchRequest {
  /** What to look for, in terms of the kind; a plain value, so that it can be sent to other shards. */
  readonly query: Value;
  /** How many hits the reader will probably take. Default: all. */
  readonly wanted?: number | undefined;
  /** Only these entities are looked for, as some condition needs no others. */
  readonly among?: ReadonlySet<Uuid> | undefined;
  /** What fails one of these may be left out. The reader still has to test the hits. */
  readonly where?: readonly Comparison[] | undefined;
}

/** Compares an attribute, given by its steps, with a value as AQL does. */
export type Comparison = readonly [
  steps: readonly string[],
  operator: '==' | '<' | '<=' | '>' | '>=' | 'IN',
  value: Value,
];

export interface SlotHit {
  readonly slot: number;
  /** Higher is better. */
  readonly score: number;
}

/** What `Transaction.search` gives. */
export interface SearchHit {
  readonly record: StoredRecord;
  /** Higher is better. */
  readonly score: number;
}

/** The slots that one snapshot sees: one for every entity there was. */
export interface SlotSet {
  has(slot: number): boolean;
  /** All visible slots are below. */
  readonly end: number;
  /** Given where it is known that exactly these slots are visible; in rising order. */
  readonly few?: Int32Array;
  /** Whether every slot below `end` is visible. */
  readonly isWhole: boolean;
  /** Sets with equal numbers and equal ends hold the same slots; undefined where that is not known. */
  readonly at: number | undefined;
  /** The order of two slots in a scan of the collection: hits with equal scores come in it, at every replica. */
  compare(a: number, b: number): number;
}
