import type { Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { EdgeLists, EdgeRequest } from '../contract/adjacency.ts';
import type { IndexInfo } from '../contract/catalog.ts';
import type { SearchHit, SearchRequest } from '../contract/resident-index.ts';
import type { StoredRecord } from '../contract/transaction.ts';
import type { View } from '../transaction/views.ts';

/**
 * Reads resident indexes as one view sees them, on one shard or over several. `changes` are entities that the caller
 * sees otherwise: they are found as they are there. See `Transaction.search` and `Transaction.measure`.
 */
export interface IndexReader {
  search(
    view: View,
    index: IndexInfo,
    request: SearchRequest,
    changes: readonly EntityChange[],
  ): AsyncGenerator<readonly SearchHit[], void>;
  edges(
    view: View,
    collectionId: number,
    request: EdgeRequest,
    changes: readonly EntityChange[],
  ): Promise<EdgeLists>;
  measure(
    view: View,
    index: IndexInfo,
    query: Value,
    changes: readonly EntityChange[],
  ): AsyncGenerator<void, readonly number[], void>;
}

export interface EntityChange {
  readonly uuid: Uuid;
  /** What the view has of it. Left out by those who read one shard, whose indexes know. */
  readonly committed?: StoredRecord | undefined;
  /** Undefined: removed. */
  readonly after: StoredRecord | undefined;
}
