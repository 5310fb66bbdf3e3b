import type { Value } from '@themisdb/base';
import type { IndexInfo, IndexSpec, IndexDefinition } from '@themisdb/catalog';
import type { FilterTest, PlainFilter, RowTest, SegmentKind } from './search-index.ts';

/**
 * One kind of index, selected by `type` in a declaration. The available kinds are passed to
 * `openMachine`. To add one, create a folder in `models` and register it in that package's
 * `index-kinds.ts`.
 *
 * There are two forms:
 *
 * - An **entry index** (`tuplesOf`) is an on-disk list of value tuples in AQL order, each pointing to an
 * entity. The kind only maps a document to its tuples. Storage handles transactional maintenance,
 * uniqueness, stored values, online builds and `verify`. Only the kind knows what a range of tuples
 * means, so callers of `scanIndex` must check the index's `type` first; see `isPersistent`.
 * - A **search index** (`segments`) is a structure that each replica builds for itself, and is read by
 * `TableReader.search`; see `SegmentKind`.
 *
 * An index of a kind that this build does not know is never read. Its collection rejects writes, which
 * would leave the index stale, until the index is dropped.
 */
export interface IndexKind {
  readonly type: string;
  /**
   * Validates a declaration and fills in the defaults. Declarations with equal results denote the same
   * index.
   * @throws INVALID_INDEX
   */
  define(spec: IndexSpec): IndexDefinition;
  /**
   * Returns the function that maps a document to its tuples. The function must be pure and stable across
   * releases, because its result for an old version determines which entries are removed. A tuple has at
   * most one value per field, and equal tuples produce one entry.
   */
  tuplesOf?(index: IndexInfo): (document: Value) => readonly (readonly Value[])[];
  /**
   * For a kind whose `check` and `tuplesOf` can be slow. The returned function is called before them, and returns
   * steps after which both are quick for that document, or undefined if they already are. Storage yields to the event
   * loop between the steps.
   */
  precompute?(index: IndexInfo): ((document: Value) => Iterable<void> | undefined) | undefined;
  readonly segments?: SegmentKind;
  /** Compiles a `SearchFilter`. Without it, searches ignore such filters. */
  compileFilter?(condition: Value): FilterTest;
  /** Compiles the filter of a `MeasureScope`. */
  compileRowTest?(filter: PlainFilter): RowTest;
  /**
   * Returns a pure function that is called before each write, and throws if the index cannot hold the
   * document. Defining it slows down bulk imports.
   */
  check?(index: IndexInfo): (document: Value) => void;
}
