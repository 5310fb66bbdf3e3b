import type { Value, ValueObject } from '@themisdb/base';
import type { IndexInfo, IndexSpec } from './catalog.ts';
import type { ResidentIndex } from './resident-index.ts';

/**
 * One kind of index: what `type` in a declaration names. `openMachine` is given the kinds there are, as
 * it is given the rules of collections; a new one is a folder in `models` and a line in its
 * `index-kinds.ts`.
 *
 * There are two forms:
 *
 * - An **entry index** (`tuplesOf`) is a list of tuples of values, sorted in AQL's order, each followed by the
 *   entity it leads to. A kind only says which tuples a document stands under. Storage does the rest the same way
 *   for all of them: entries change in the commit that changes the document, uniqueness, stored values, building
 *   over existing data, a transaction's own writes, `verify`. What a range of tuples means is known to the kind
 *   alone. Whoever reads an index (`scanIndex`) must therefore have looked at its `type`; see `isPersistent`.
 * - A **resident index** (`open`) is a structure in the memory of each replica, read by `Transaction.search`: see
 *   `ResidentIndex`.
 *
 * An index whose kind this program does not know is never read, and its collection refuses writes,
 * since they would leave the index wrong. Dropping the index ends that.
 */
export interface IndexKind {
  readonly type: string;
  /**
   * Checks a declaration and fills in the defaults: INVALID_INDEX. Two declarations with equal results
   * ask for the same index.
   */
  define(spec: IndexSpec): IndexDefinition;
  /**
   * Called once per index; the function it returns is called for every version of every document. It
   * must be pure and never change: what it says of an old version decides which entries are removed.
   * Tuples have at most one value per field of the definition. Equal tuples make one entry.
   */
  tuplesOf?(index: IndexInfo): (document: Value) => readonly (readonly Value[])[];
  /** Makes an empty resident index. */
  open?(index: IndexInfo): ResidentIndex;
  /**
   * For indexes that cannot hold every document. Called once per index; the function it returns gets each
   * document before it is written, and throws to refuse it. Pure. Bulk imports are slower with it.
   */
  check?(index: IndexInfo): (document: Value) => void;
}

/** What the catalog remembers of a declaration. */
export interface IndexDefinition {
  /** Attribute paths, such as "name.last" or "items[*].sku". */
  readonly fields: readonly string[];
  readonly unique: boolean;
  readonly sparse: boolean;
  readonly deduplicate: boolean;
  readonly storedValues: readonly string[];
  /** What only this kind knows; empty for most. */
  readonly params: ValueObject;
}
